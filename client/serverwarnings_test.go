package client

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// warningServer adds a warning to each response, with a count that grows.
type warningServer struct {
	gestav1.UnimplementedQueriesServer
	gestav1.UnimplementedErasuresServer
	gestav1.UnimplementedOwnersServer
	count atomic.Int32
}

var testWarningCodes = []string{"some_code"}

func (s *warningServer) warnings(about string) []string {
	return []string{fmt.Sprintf("%s has %d problems", about, s.count.Add(1))}
}

func (s *warningServer) Query(r *gestav1.QueryRequest, stream grpc.ServerStreamingServer[gestav1.QueryResponse]) error {
	return stream.Send(&gestav1.QueryResponse{Complete: true, Warnings: s.warnings(r.GetSql()), WarningCodes: testWarningCodes})
}

func (s *warningServer) Erase(context.Context, *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	receipt := &gestav1.Erasure{Warnings: s.warnings("backup"), WarningCodes: testWarningCodes}
	return &gestav1.EraseResponse{Erasures: []*gestav1.Erasure{receipt}}, nil
}

func (s *warningServer) EraseOwner(_ context.Context, r *gestav1.EraseOwnerRequest) (*gestav1.EraseOwnerResponse, error) {
	receipt := &gestav1.OwnerErasure{Owner: r.GetOwner(), Warnings: s.warnings("search"), WarningCodes: testWarningCodes}
	return &gestav1.EraseOwnerResponse{Erasure: receipt}, nil
}

func TestServerWarningsAreLoggedOnce(t *testing.T) {
	server := &warningServer{}
	f := newFakeWith(t, func(g *grpc.Server) {
		gestav1.RegisterQueriesServer(g, server)
		gestav1.RegisterErasuresServer(g, server)
		gestav1.RegisterOwnersServer(g, server)
	})
	var log strings.Builder
	c := newClient(t, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}, f)
	ctx := t.Context()
	stop := func(*QueryResult, error) bool { return false }
	for range 3 {
		if r, err := c.Query(ctx, Query{SQL: "view1"}); err != nil || len(r.Warnings) != 1 {
			t.Fatalf("Query returned %v, %v; want a warning", r, err)
		}
		c.QueryBatches(ctx, Query{SQL: "view2"})(stop)
		c.Watch(ctx, Query{SQL: "view3"})(stop)
		receipts, err := c.Erase(ctx, "t", []string{"k"}, EraseOptions{})
		if err != nil || len(receipts[0].Warnings) != 1 || !slices.Equal(receipts[0].WarningCodes, testWarningCodes) {
			t.Fatalf("Erase returned %v, %v; want a warning and its code", receipts, err)
		}
		for _, owner := range []string{"ann", "bob"} {
			r, err := c.EraseOwner(ctx, "person", owner, EraseOwnerOptions{})
			if err != nil || !slices.Equal(r.WarningCodes, testWarningCodes) {
				t.Fatalf("EraseOwner returned %v, %v; want a warning's code", r, err)
			}
		}
	}
	for text, want := range map[string]int{"view1": 1, "view2": 1, "view3": 1, "backup": 1, "search": 2, "some_code": 6, "bob": 0} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%s is logged %d times, want %d", text, got, want)
		}
	}
}
