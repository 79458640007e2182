package runner

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func TestUntypedKindsKeepEachOthersColumns(t *testing.T) {
	for _, c := range []struct {
		topics, key string
		keeps       bool
	}{
		{`"topic": "user-profile"`, "key", false},
		{`"topics": ["user-profile"]`, "key", false},
		{`"topics": ["user-profile", "user-billing"]`, "key", true},
		{`"topics": ["user-profile", "user-billing"]`, "topic + key", false},
		{`"topic": "user-*"`, "key", true},
		{`"topic": "user-*"`, "topic + key", false},
	} {
		const format = `{%s, "with_state": true, "to": {"sqlite": {"upsert": {"id": %q}, "delete": "state == null"}}}`
		var s definition
		if err := json.Unmarshal(fmt.Appendf(nil, format, c.topics, c.key), &s.spec); err != nil {
			t.Fatal(err)
		}
		untyped := func() *declared.Type { return nil }
		of := stateCopy{newStateCopier(&Options{}, &s), kindVersion{"user-profile", 1}, untyped}
		if reason := of.WhyKeep([][]string{{"card"}}); (reason != "") != c.keeps {
			t.Errorf("%s by %s: got the reason %q, want one: %t", c.topics, c.key, reason, c.keeps)
		}
	}
}

// The sink has received no event from the history that it followed, so the lane starts again from its initial checkpoint.
func TestEmptyLaneKeepsClearsFieldsInAnotherHistory(t *testing.T) {
	for _, clearsFields := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			log, table := subscriptiontest.NewMemLog(), subscriptiontest.NewMemTable()
			log.Add("orders", "a", "Paid", 1)
			foreign := position.Position{Shard: 1, History: log.Position(0).History + 1, Offset: 5}
			stored := subscription.Checkpoint{Position: foreign, ClearsFields: clearsFields}
			table.Row.Cursor = stored.Encode()

			_, stop := start(t, ordersPipeline(Pipeline{TxSink: table, copier: &stateCopier{}}), log)
			synctest.Wait()
			stop()

			if err := stored.Apply(table.Row.Cursor); err != nil {
				t.Fatal(err)
			}
			if stored.Position != log.Position(1) || stored.ClearsFields != clearsFields {
				t.Errorf("got the checkpoint %+v, want it at the end of the log with ClearsFields %t", stored, clearsFields)
			}
		})
	}
}
