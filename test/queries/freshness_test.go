package queries

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// outcomes starts a query on the member. Each call of the result describes the next response, as its first cell and its
// warning codes, or as the status of its error.
func (m member) outcomes(q *gestav1.QueryRequest) func() string {
	ctx, cancel := context.WithTimeout(m.t.Context(), 3*time.Minute)
	m.t.Cleanup(cancel)
	stream := must(m.queries.Query(ctx, q))(m.t)
	return func() string {
		r, err := stream.Recv()
		if err != nil {
			return status.Code(err).String()
		}
		return fmt.Sprint(r.Rows[0].Values[0].GetInteger(), r.WarningCodes)
	}
}

func (m member) wantOutcome(q *gestav1.QueryRequest, want ...string) {
	m.t.Helper()
	if got := m.outcomes(q)(); !slices.Contains(want, got) {
		m.t.Errorf("%v on %s: got %s, want one of %q", q, m.node.ID(), got, want)
	}
}

func wantNext(t *testing.T, next func() string, want string) {
	t.Helper()
	if got := next(); got != want {
		t.Fatalf("the live query got %s, want %s", got, want)
	}
}

type (
	tally struct {
		N int64 `json:"n"`
	}
	tallied tally
)

// serveTallies attaches a handler for the topic tally, whose state is the sum of n, until stop is called or the test ends.
func (f *fixture) serveTallies() (stop func()) {
	kind := &client.Entity[tally, tally, tallied]{
		Kind: "tally", SnapshotEvery: -1,
		Decide: func(tally, tally, *client.About) (client.Decision[tallied], error) {
			return client.Decision[tallied]{}, nil
		},
		Fold:     func(s tally, e tallied) tally { return tally{s.N + e.N} },
		Commands: client.Commands[tally]{"Add": tally{}}, Events: client.Events[tallied]{"Changed": {0: tallied{}}},
	}
	return testcluster.Serve(f.t, f.Client, client.Service{Name: "tallies", Kinds: []client.Kind{kind}})
}

const (
	eventView = "{kind: view, name: v, topic: tally, columns: {n: data.n}}"
	stateView = "{kind: view, name: v, topic: tally, with_state: true, columns: {n: state.n}}"
	sumOfView = "select sum(n) from v"
)

var unavailable = codes.Unavailable.String()

func TestFreshnessWhileStalled(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		stop := members[0].serveTallies()
		members[0].apply(stateView)
		members[0].put("tally", "k", `{"n": 1}`)
		var live []func() string
		for _, m := range members {
			live = append(live, m.outcomes(&gestav1.QueryRequest{Sql: sumOfView, Follow: true}))
			wantNext(t, live[len(live)-1], "1 []")
		}
		stop()
		position := members[0].put("tally", "k", `{"n": 1}`)
		var waiting []func() string
		for i, m := range members {
			waiting = append(waiting,
				m.outcomes(&gestav1.QueryRequest{Sql: sumOfView}), m.outcomes(&gestav1.QueryRequest{Sql: sumOfView, After: position}))
			wantNext(t, live[i], "1 [view_stalled]")
			m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, Stale: true}, "1 [view_stalled]")
		}
		for _, next := range waiting {
			wantNext(t, next, unavailable)
		}
		members[0].serveTallies()
		for _, next := range live {
			for got := next(); got != "2 []"; got = next() {
				if !strings.HasSuffix(got, "[view_stalled]") {
					t.Fatalf("after the stall, the live query got %s", got)
				}
			}
		}
	})
}

func TestFreshnessWithoutLeader(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		m := members[2]
		m.apply(eventView)
		position := m.put("tally", "k", `{"n": 1}`)
		live := m.outcomes(&gestav1.QueryRequest{Sql: sumOfView, Follow: true})
		wantNext(t, live, "1 []")
		stale := m.outcomes(&gestav1.QueryRequest{Sql: sumOfView, Follow: true, Stale: true})
		wantNext(t, stale, "1 []")

		members[0].node.Crash()
		members[1].node.Crash()
		lost := time.Now()
		wantNext(t, live, "1 [no_leader]")
		wantNext(t, stale, "1 [no_leader]")
		m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, unavailable)
		m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, After: position}, "1 [no_leader]")
		m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, Stale: true}, "1 [no_leader]")
		wantNext(t, live, unavailable)
		if lasted := time.Since(lost); lasted < 30*time.Second || lasted > 40*time.Second {
			t.Errorf("the live query ended after %s", lasted)
		}
		members[0].node.Start()
		for got := stale(); got != "1 []"; got = stale() {
			if got != "1 [no_leader]" {
				t.Fatalf("with a quorum, the stale query got %s", got)
			}
		}
	})
}

func TestFreshnessOfDefinitions(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		members[0].put("tally", "k", `{"n": 1}`)
		for factor := 1; factor <= 6; factor++ {
			members[factor%3].apply(strings.Replace(eventView, "data.n", fmt.Sprint("data.n * ", factor), 1))
			for _, m := range members {
				m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, fmt.Sprint(factor, " []"), fmt.Sprint(factor-1, " [outdated_definition]"))
			}
			for _, m := range members {
				m.node.Await("the new table serves", func() bool { // a stale query is not forwarded
					return m.outcomes(&gestav1.QueryRequest{Sql: sumOfView, Stale: true})() == fmt.Sprint(factor, " []")
				})
			}
		}

		live := members[1].outcomes(&gestav1.QueryRequest{Sql: sumOfView, Follow: true})
		wantNext(t, live, "6 []")
		position := members[0].put("other", "k", "{}")
		members[0].apply(stateView) // it cannot be built without a handler
		const outdated = "6 [outdated_definition]"
		for _, m := range members {
			m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, outdated)
			m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, After: position}, outdated)
			m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView, Stale: true}, outdated)
		}
		wantNext(t, live, outdated)

		if err := members[0].DeleteResource(t.Context(), "view", "v"); err != nil {
			t.Fatal(err)
		}
		for _, m := range members {
			m.wantOutcome(&gestav1.QueryRequest{Sql: sumOfView}, codes.InvalidArgument.String())
		}
		wantNext(t, live, codes.InvalidArgument.String())
	})
}
