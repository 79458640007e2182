package ownership_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestNewLeaderSkipsFinishedRecords(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var o ownership.Options
		f := start(t, []string{"n1"}, node.WithOwnership(func(current *ownership.Options) { o = *current }))
		store := func(owner, eventType, data string) {
			log := must(o.Router.Shard(1))(t)
			must(log.Append(t.Context(), ownership.RecordCommit(owner, eventType, json.RawMessage(data))))(t)
		}
		finish := func(owner string) { store(owner, "owner.finished", `{"request": {"finished": true}}`) }
		expect := func(maxEvents, wantOpen int) {
			t.Helper()
			<-time.After(3 * time.Second) // the worker polls
			f.Crash("n1")
			f.Start("n1")
			events, open, err := ownership.ReadAsNewLeader(t.Context(), o)
			if err != nil || events > maxEvents || open != wantOpen {
				t.Fatalf("read %d events with %d open records, %v; want at most %d with %d", events, open, err, maxEvents, wantOpen)
			}
		}
		for eventType, data := range map[string]string{
			"owner.pending":  `{"stored": 1}`, // its batch is missing, so it never advances
			"owner.finished": `{"request": {"finished": true, "repeated": true, "refused": [{}]}}`,
		} {
			for i := range 200 {
				if i == 100 {
					store("open", eventType, data)
				}
				finish(fmt.Sprint(eventType, i))
			}
			expect(101, 1)
			finish("open")
			expect(0, 0)
		}
		f.put("user/17", `"$"`)
		f.erase(client.EraseOwnerOptions{Now: true})
		f.awaitErased()
	})
}
