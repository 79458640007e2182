package queries

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
)

// audience runs live queries on a node's engine, without connections.
type audience struct {
	*fixture
	engine *query.Engine
	calls  sync.WaitGroup
}

func startAudience(t testing.TB) *audience {
	a := &audience{}
	a.fixture = startLibrary(t, node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
		service, err := viewnode.Start(h)
		if err == nil {
			a.engine = service.(*viewnode.Service).Queries
		}
		return service, err
	}))
	t.Cleanup(a.calls.Wait)
	return a
}

// follow starts a live query. Its client is blocked until each result has been received from the channel.
func (a *audience) follow(ctx context.Context, q *gestav1.QueryRequest) <-chan *gestav1.QueryResponse {
	results := make(chan *gestav1.QueryResponse)
	q.Follow = true
	a.calls.Go(func() {
		defer close(results)
		var anonymous gateway.Caller
		_ = a.engine.Query(ctx, anonymous, q, func(r *gestav1.QueryResponse) error {
			select {
			case results <- r:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	})
	return results
}

const countLoans = "select count(*) from loans"

func (a *audience) followCount(ctx context.Context, queries int) (all []<-chan *gestav1.QueryResponse) {
	for range queries {
		all = append(all, a.follow(ctx, &gestav1.QueryRequest{Sql: countLoans}))
	}
	return all
}

func (a *audience) wantCount(want int, queries ...<-chan *gestav1.QueryResponse) {
	a.t.Helper()
	for _, results := range queries {
		if r := <-results; r == nil || r.Rows[0].Values[0].GetInteger() != int64(want) {
			a.t.Fatalf("got %v, want %d", r, want)
		}
	}
}

func TestIdenticalLiveQueriesShareExecutions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := startAudience(t)
		ctx, disconnect := context.WithCancel(t.Context())
		defer disconnect()
		leaving := a.followCount(ctx, 10)
		slow := a.followCount(t.Context(), 1)
		others := a.followCount(t.Context(), 989)
		a.wantCount(3, leaving...)
		a.wantCount(3, others...)
		before := a.engine.LiveExecutions()
		const changes = 3
		for i := range changes {
			a.put("loan", strconv.Itoa(i), "{}")
			a.wantCount(4+i, others...)
			disconnect()
		}
		a.wantCount(3, slow...)
		a.wantCount(3+changes, slow...)
		if got := a.engine.LiveExecutions() - before; got != changes {
			t.Errorf("%d changes took %d executions", changes, got)
		}

		position := a.put("loan", "last", "{}")
		a.wantCount(4+changes, a.follow(t.Context(), &gestav1.QueryRequest{Sql: countLoans, After: position}))
	})
}

func TestLiveQueriesWithOtherParametersDoNotShare(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := startAudience(t)
		follow := func(member string) <-chan *gestav1.QueryResponse {
			params := []*gestav1.Parameter{{Value: &gestav1.Value{Kind: &gestav1.Value_Text{Text: member}}}}
			return a.follow(t.Context(), &gestav1.QueryRequest{Sql: countLoans + " where member != ?", Params: params})
		}
		ann, bob := follow("ann"), follow("bob")
		a.wantCount(2, ann)
		a.wantCount(1, bob)
		a.put("loan", "l-4", `{"member": "cy"}`)
		a.wantCount(3, ann)
		a.wantCount(2, bob)
	})
}

func TestSharedLiveQueryChecksEachCaller(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, reader := enforce(startLibrary(t))
		admin.apply("{kind: view, name: moved, topic: loan}")
		const countMoved = "select count(*) from moved"
		revoked, kept := reader.watch(countLoans), admin.watch(countLoans)
		hidden, visible := reader.watch(countMoved), admin.watch(countMoved)
		for _, next := range []func() (string, error){revoked, kept, hidden, visible} {
			must(next())(t)
		}

		admin.put("salary", "ann", "{}")
		admin.apply("{kind: view, name: moved, topic: salary}")
		for must(visible())(t) != "1" {
		}
		got, err := hidden()
		for got == "3" { // the previous definition, with a warning
			got, err = hidden()
		}
		if client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("after the view has moved to another topic: got %q, %v", got, err)
		}

		admin.apply(strings.Replace(readerRule, "[loan]", "[other]", 1))
		admin.put("loan", "l-4", "{}")
		if got, err := revoked(); client.CodeOf(err) != client.CodeForbidden {
			t.Errorf("after the revocation: got %q, %v", got, err)
		}
		if got := must(kept())(t); got != "4" {
			t.Errorf("the other caller got %q", got)
		}
	})
}

func BenchmarkIdenticalLiveQueries(b *testing.B) {
	a := startAudience(b)
	queries := a.followCount(b.Context(), 1000)
	a.wantCount(3, queries...)
	before := a.engine.LiveExecutions()
	loans := 3
	for b.Loop() {
		loans++
		a.put("loan", strconv.Itoa(loans), "{}")
		a.wantCount(loans, queries...)
	}
	b.ReportMetric(float64(a.engine.LiveExecutions()-before)/float64(b.N), "executions/change")
}
