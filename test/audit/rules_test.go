package audit

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// wantRules checks the rules in the newest audit record, and that its Requested record has the same request.
func (u user) wantRules(requested, granted, revoked string) {
	u.t.Helper()
	var first, second struct {
		Request struct{ Rules json.RawMessage }
		Result  struct{ Granted, Revoked json.RawMessage }
	}
	all := u.read(client.TopicScope("audit"), client.ReadOptions{})
	noError(u.t, json.Unmarshal(all[len(all)-2].Data, &first))
	noError(u.t, json.Unmarshal(all[len(all)-1].Data, &second))
	got := [...]string{string(first.Request.Rules), string(second.Result.Granted), string(second.Result.Revoked)}
	if want := [...]string{requested, granted, revoked}; got != want {
		u.t.Errorf("requested, granted and revoked rules:\n got %s\nwant %s", got, want)
	}
}

func TestRulesAreRecorded(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		const (
			reader  = `[{"actions":["read"],"name":"temp","subjects":["token:bob"],"topics":["payroll"]}]`
			querier = `[{"actions":["query"],"name":"temp","subjects":["token:eve"],"views":["pay*"]}]`
			read    = "subjects: ['token:bob'], actions: [read], topics: [payroll]}"
		)
		ann.apply("{kind: topic, name: payroll}", "{kind: access, name: temp, "+read)
		ann.wantRules(reader, reader, "")
		ann.apply("{kind: topic, name: other}", "{kind: access, name: temp, "+read)
		ann.wantRules(reader, "", "")
		ann.apply("{kind: access, name: temp, subjects: ['token:eve'], actions: [query], views: ['pay*']}")
		ann.wantRules(querier, querier, reader)
		_, _, err := ann.RollbackResource(t.Context(), "access", "temp", 0)
		noError(t, err)
		ann.wantRules(reader, reader, querier)

		renamed := strings.Replace(reader, "temp", "new", 1)
		ann.apply("{kind: access, name: new, was: temp, " + read)
		ann.wantRules(renamed, renamed, reader)
		noError(t, ann.DeleteResource(t.Context(), "access", "new"))
		ann.wantRules(renamed, "", renamed)

		_, err = ann.tryApply("{kind: access, name: temp, "+read, "{kind: audit, name: second, callers: [plain]}")
		if client.CodeOf(err) != client.CodeConflict {
			t.Fatalf("got %v, want a conflict", err)
		}
		ann.wantRules(reader, "", "")
	})
}

func TestLargeRuleIsTruncated(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		topics := make([]string, 3000)
		for i := range topics {
			topics[i] = fmt.Sprint("t", i)
		}
		ann.apply("{kind: access, name: large, subjects: [anyone], actions: [read], topics: [" + strings.Join(topics, ",") + "]}")
		ann.wantRecords("data.truncated && data.result.granted[0].subjects == ['anyone']",
			"token:ann Completed Resources.ApplyResources access/large")
	})
}
