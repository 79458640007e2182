package queries

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// timeouts returns the lines of the node's log that report a timeout.
func (f *fixture) timeouts() (lines []string) {
	for line := range strings.Lines(f.node.Log()) {
		if strings.Contains(line, "query timed out") {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestSlowQueryIsLoggedWithoutItsValues(t *testing.T) {
	testkit.Slow(t, "runs endless queries in real time")
	t.Parallel()
	q := client.Query{
		SQL: endless + "select count(*) from n /* Annabel */ where i in ('Annabel', 18491849, ?" +
			strings.Repeat(", 'Annabel'", 5000) + ")",
		Params: []any{"Annabel"},
	}
	for name, c := range map[string]struct{ server, caller time.Duration }{
		"the server's limit":    {300 * time.Millisecond, time.Hour},
		"the caller's deadline": {time.Hour, time.Second},
	} {
		f := start(t, withLimits(func(l *query.Limits) { l.Time = c.server }))
		ctx, cancel := context.WithTimeout(t.Context(), c.caller)
		_, err := f.Query(ctx, q)
		cancel()
		if err == nil {
			t.Fatalf("%s has not ended the query", name)
		}
		f.node.Await("the query is logged", func() bool { return len(f.timeouts()) > 0 })
		line := f.timeouts()[0]
		hasValue := strings.Contains(line, "Annabel") || strings.Contains(line, "18491849")
		if hasValue || len(line) > 1500 || !strings.Contains(line, "from n where i in (?, ?, ?") {
			t.Errorf("after %s, the log has %.2000s, want the start of the statement without its values", name, line)
		}
	}
}

func TestOnlyTimeoutsAreLogged(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.put("tally", "k", `{"n": 1}`)
		f.apply(stateView) // it cannot be built without a handler
		f.want("1", "select 1")
		f.fail(client.CodeInvalid, client.Query{SQL: "select missing"})
		must(f.Tables(t.Context()))(t) // it samples the view

		canceled, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, _ = f.Query(canceled, client.Query{SQL: sumOfView})
		limited, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for range f.Watch(limited, client.Query{SQL: "select 2"}) {
		}
		f.node.Settle()
		if lines := f.timeouts(); len(lines) > 0 {
			t.Errorf("the log has %q, want no timeout", lines)
		}

		f.fail(client.CodeUnavailable, client.Query{SQL: sumOfView})
		if lines := f.timeouts(); len(lines) == 0 || !strings.Contains(lines[0], sumOfView) {
			t.Errorf("the log has %q, want the query that has waited for its view", lines)
		}
	})
}
