package client

import (
	"testing"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

const resolvedPoint = "time:2026-03-01T00:00:00Z"

func TestEachBatchHasTheResolvedPoint(t *testing.T) {
	first := resultPart(1, "")
	first.At = resolvedPoint
	c, s := scriptQueries(t, []any{first, resultPart(2, "p")})
	batches := 0
	for batch, err := range c.QueryBatches(t.Context(), Query{SQL: "select", At: "-2h"}) {
		if err != nil || batch.At != resolvedPoint {
			t.Fatalf("got %+v, %v", batch, err)
		}
		batches++
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if batches != 2 || s.requests[0].GetAt() != "-2h" {
		t.Errorf("got %d batches for %v", batches, s.requests)
	}
}

func TestServerMustConfirmThePoint(t *testing.T) {
	present := []any{resultPart(1, ""), resultPart(2, "p")}
	c, _ := scriptQueries(t, present, present, present)
	q := Query{SQL: "select", At: "-2h"}
	check := func(result *QueryResult, err error) bool {
		if result != nil || CodeOf(err) != CodeUnsupported {
			t.Errorf("got %+v, %v", result, err)
		}
		return true
	}
	check(c.Query(t.Context(), q))
	c.QueryBatches(t.Context(), q)(check)
	c.Watch(t.Context(), q)(check)
}

// marchLookups answers queries in lookups. It confirms only the point time:2026-03-01.
type marchLookups struct {
	gestav1.UnimplementedLookupsServer
}

func (marchLookups) LookupStream(s gestav1.Lookups_LookupStreamServer) error {
	for {
		in, err := s.Recv()
		if err != nil {
			return err
		}
		out := &gestav1.LookupStreamResponse{}
		for _, call := range in.GetCalls() {
			result := resultPart(1, "p")
			if call.GetQuery().GetAt() == "time:2026-03-01" {
				result.At = resolvedPoint
			}
			outcome := &gestav1.LookupReply_Query{Query: result}
			out.Replies = append(out.Replies, &gestav1.LookupReply{CallId: call.GetCallId(), Outcome: outcome})
		}
		if err := s.Send(out); err != nil {
			return err
		}
	}
}

func TestLookupMustConfirmThePoint(t *testing.T) {
	queries := &scriptedQueries{calls: [][]any{{resultPart(0, "p")}}} // it refuses all later calls
	c := newClient(t, Options{}, newFakeWith(t, func(g *grpc.Server) {
		gestav1.RegisterLookupsServer(g, marchLookups{})
		gestav1.RegisterQueriesServer(g, queries)
	}))
	if _, err := c.Query(t.Context(), Query{SQL: "select"}); err != nil {
		t.Fatal(err)
	}
	// gRPC can finish the first call before it reports the connection as ready.
	testkit.Eventually(t, "the client is connected", c.nodes.current().connected)
	c.shortQueries.set("select", true) // however long that took
	result, err := c.Query(t.Context(), Query{SQL: "select", At: "time:2026-03-01"})
	if err != nil || result.At != resolvedPoint {
		t.Errorf("got %+v, %v", result, err)
	}
	result, err = c.Query(t.Context(), Query{SQL: "select", At: "-2h"})
	if result != nil || CodeOf(err) != CodeUnsupported {
		t.Errorf("without a confirmation: got %+v, %v", result, err)
	}
}
