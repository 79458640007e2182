package client

import (
	"encoding/json"
	"errors"
	"math"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// scriptedQueries answers each call with the next list of steps. A step is a response or an error.
type scriptedQueries struct {
	gestav1.UnimplementedQueriesServer
	mu       sync.Mutex
	calls    [][]any
	requests []*gestav1.QueryRequest
}

func (s *scriptedQueries) Query(r *gestav1.QueryRequest, stream grpc.ServerStreamingServer[gestav1.QueryResponse]) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, r)
	if len(s.requests) > len(s.calls) {
		return failure(codes.InvalidArgument, "invalid", "unexpected call", nil)
	}
	for _, step := range s.calls[len(s.requests)-1] {
		if err, ok := step.(error); ok {
			return err
		}
		if err := stream.Send(step.(*gestav1.QueryResponse)); err != nil {
			return err
		}
	}
	return nil
}

func scriptQueries(t *testing.T, calls ...[]any) (*Client, *scriptedQueries) {
	s := &scriptedQueries{calls: calls}
	return newClient(t, Options{}, newFakeWith(t, func(g *grpc.Server) { gestav1.RegisterQueriesServer(g, s) })), s
}

// resultPart returns a response with one row. A position completes the result.
func resultPart(n int64, position string) *gestav1.QueryResponse {
	row := &gestav1.Row{Values: []*gestav1.Value{{Kind: &gestav1.Value_Integer{Integer: n}}}}
	return &gestav1.QueryResponse{Columns: []*gestav1.Column{{Name: "n"}}, Rows: []*gestav1.Row{row}, Position: position, Complete: position != ""}
}

var errShuttingDown = failure(codes.Unavailable, "unavailable", "shutting down", nil)

func TestQueryDiscardsInterruptedResults(t *testing.T) {
	c, _ := scriptQueries(t, []any{resultPart(1, ""), errShuttingDown}, []any{resultPart(2, "")}, []any{resultPart(3, ""), resultPart(4, "p")})
	got, err := c.Query(t.Context(), Query{SQL: "select"})
	want := &QueryResult{Columns: []Column{{Name: "n"}}, Rows: [][]any{{int64(3)}, {int64(4)}}, Position: "p"}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Fatal(err, diff)
	}
}

func TestQueryBatchesRetriesOnlyBeforeTheFirstBatch(t *testing.T) {
	c, _ := scriptQueries(t, []any{errShuttingDown}, []any{resultPart(1, ""), resultPart(2, ""), errShuttingDown})
	var got []any
	for batch, err := range c.QueryBatches(t.Context(), Query{SQL: "select"}) {
		if err != nil {
			got = append(got, CodeOf(err))
		} else {
			got = append(got, batch.Rows[0][0])
		}
	}
	if diff := cmp.Diff([]any{int64(1), int64(2), CodeUnavailable}, got); diff != "" {
		t.Fatal(diff)
	}
}

func TestWatchReconnectsAfterItsLastResult(t *testing.T) {
	c, s := scriptQueries(t, []any{resultPart(1, "p1"), resultPart(2, ""), errShuttingDown}, []any{resultPart(3, ""), resultPart(4, "p2")},
		[]any{failure(codes.PermissionDenied, "forbidden", "permission was revoked", nil)})
	var got []any
	for result, err := range c.Watch(t.Context(), Query{SQL: "select", After: "p0"}) {
		if err != nil {
			got = append(got, CodeOf(err))
		} else {
			got = append(got, result.Rows)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.requests {
		got = append(got, r.GetAfter())
	}
	want := []any{[][]any{{int64(1)}}, [][]any{{int64(3)}, {int64(4)}}, CodeForbidden, "p0", "p1", "p2"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatal(diff)
	}
}

func TestRepeatedQueryWithoutLookups(t *testing.T) {
	c, _ := scriptQueries(t, []any{resultPart(0, "p")}, []any{resultPart(1, "p")}, []any{resultPart(2, "p")})
	for want := range int64(3) {
		if got, err := c.Query(t.Context(), Query{SQL: "select"}); err != nil || got.Rows[0][0] != want {
			t.Fatal(got, err)
		}
	}
}

func TestMalformedQueryResult(t *testing.T) {
	part := resultPart(1, "p")
	whole, _ := proto.Marshal(part)
	part.Columns = append(part.Columns, &gestav1.Column{Name: "other"})
	shortRow, _ := proto.Marshal(part)
	for _, response := range [][]byte{whole[:len(whole)-1], shortRow} {
		if _, err := new(QueryResult).add(response); CodeOf(err) != CodeInternal {
			t.Errorf("%x: got %v", response, err)
		}
	}
}

func TestQueryParameters(t *testing.T) {
	type status string
	at, seven := time.Date(1969, 7, 20, 20, 17, 40, 5, time.UTC), 7
	for _, c := range []struct{ in, want any }{
		{nil, nil}, {(*int)(nil), nil}, {&seven, int64(7)}, {uint8(7), int64(7)}, {int64(math.MinInt64), int64(math.MinInt64)},
		{"", ""}, {0, int64(0)}, {false, false}, {[]byte{}, []byte{}}, {1.5, 1.5},
		{true, true}, {status("open"), "open"}, {at, at}, {&at, at}, {Decimal("1.10"), Decimal("1.10")}, {[]byte{0}, []byte{0}},
		{netip.IPv6Loopback(), "::1"}, {[]string{"a"}, json.RawMessage(`["a"]`)}, {json.RawMessage(`{"a":1.10}`), json.RawMessage(`{"a":1.10}`)},
	} {
		value, err := encodeParameter(c.in)
		response, _ := proto.Marshal(&gestav1.QueryResponse{Columns: []*gestav1.Column{{}}, Rows: []*gestav1.Row{{Values: []*gestav1.Value{value}}}})
		var result QueryResult
		_, decodeErr := result.add(response)
		clear(response) // the buffer is reused
		if diff := cmp.Diff([][]any{{c.want}}, result.Rows); err != nil || decodeErr != nil || diff != "" {
			t.Errorf("%#v: %v %v %s", c.in, err, decodeErr, diff)
		}
	}
	for _, bad := range []any{uint64(1 << 63), math.NaN(), "\xff", func() {}, time.Unix(1<<50, 0)} {
		_, err := Query{Named: map[string]any{"x": bad}}.request()
		if CodeOf(err) != CodeInvalid || !strings.Contains(err.Error(), "parameter x") {
			t.Errorf("%#v: got %v", bad, err)
		}
	}
}

// A program without Start may store float64(x) and query with x, so it keeps the widened value.
func TestFloat32Parameters(t *testing.T) {
	x := float32(0.1)
	started := &Client{build: &startedBuild{}}
	started.build.tables.Store(new(string))
	q := Query{Params: []any{x}, Named: map[string]any{"x": &x}}
	for c, want := range map[*Client]float64{started: 0.1, {}: float64(x)} {
		request, err := c.queryRequest(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range request.Params {
			if got := p.Value.GetReal(); got != want {
				t.Errorf("parameter %q is %v, want %v", p.Name, got, want)
			}
		}
	}
}

func TestDecodeRows(t *testing.T) {
	type Base struct{ Key string }
	type loan struct {
		*Base
		Title    *string `json:"name,omitempty"`
		IsLate   bool
		Due, Max time.Time
		Fine     Decimal
		Amount   float64
		Sum      Decimal
		Tags     []string
		Items    []int
		Skipped  int `json:"-"`
	}
	at := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	r := &QueryResult{Rows: [][]any{{"k", nil, int64(1), at, "2030-01-02T03:04:05Z", Decimal("1.10"), Decimal("2.5"), int64(3), json.RawMessage(`["a"]`), "[1]", int64(300)}}}
	for name := range strings.FieldsSeq("key name is_late due max fine amount sum tags items extra") {
		r.Columns = append(r.Columns, Column{Name: name})
	}
	var got []loan
	err := r.Decode(&got)
	if diff := cmp.Diff([]loan{{&Base{"k"}, nil, true, at, at, "1.10", 2.5, "3", []string{"a"}, []int{1}, 0}}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	var times []time.Time
	if err := (&QueryResult{Columns: r.Columns[:1], Rows: [][]any{{at}}}).Decode(&times); err != nil || !times[0].Equal(at) {
		t.Error(times, err)
	}
	for want, target := range map[string]any{
		"pointer to a slice": got, "11 columns": new([]string), "field Titel": new([]struct{ Titel string }),
		`"extra" of row 1`: new([]struct{ Extra int8 }), `"amount" of row 1`: new([]struct{ Amount int }), `"key" of row 1`: new([]struct{ Key int }),
	} {
		var e *Error
		if err := r.Decode(target); !errors.As(err, &e) || e.Code != CodeInvalid || !strings.Contains(e.Message, want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
