package grpc

import (
	"context"
	"slices"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

type lookupClient struct {
	t *testing.T
	grpc.BidiStreamingClient[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse]
}

func (f *fixture) lookups(ctx context.Context, t *testing.T) lookupClient {
	t.Helper()
	s, err := gestav1.NewLookupsClient(f.conn).LookupStream(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return lookupClient{t, s}
}

// all sends calls in one frame and returns their replies, in the order of the calls.
func (c lookupClient) all(calls ...*gestav1.LookupCall) []*gestav1.LookupReply {
	c.t.Helper()
	for i, call := range calls {
		call.CallId = uint64(i)
	}
	if err := c.Send(&gestav1.LookupStreamRequest{Calls: calls}); err != nil {
		c.t.Fatal(err)
	}
	got := make([]*gestav1.LookupReply, len(calls))
	for slices.Contains(got, nil) {
		frame, err := c.Recv()
		if err != nil {
			c.t.Fatal(err)
		}
		for _, r := range frame.GetReplies() {
			if got[r.GetCallId()] != nil {
				c.t.Fatalf("call %d was answered twice", r.GetCallId())
			}
			got[r.GetCallId()] = r
		}
	}
	return got
}

// read returns the reply to a read. It repeats one that ran out of time on a slow machine.
func (c lookupClient) read(q *gestav1.ReadRequest, wantComplete bool) *gestav1.LookupReply {
	c.t.Helper()
	for {
		r := c.all(readCall(q))[0]
		if !r.GetIncomplete() || !wantComplete && r.GetRead() != nil {
			return r
		}
	}
}

func readCall(q *gestav1.ReadRequest) *gestav1.LookupCall {
	return &gestav1.LookupCall{Request: &gestav1.LookupCall_Read{Read: q}}
}

func TestLookupReturnsTheResponsesOfRead(t *testing.T) {
	f := open(t)
	for range 4 {
		f.append(t, "orders", "a", "orders", "b")
	}
	c := f.lookups(testContext(t), t)
	for _, q := range []*gestav1.ReadRequest{
		streamScope("orders", "a"), streamScope("orders", "none"), topicScope("orders"),
		{Scope: streamScope("orders", "b").Scope, Backwards: true, Limit: 3},
		{Scope: streamScope("orders", "none").Scope, Backwards: true},
	} {
		_, want := f.readAll(t, q)
		if got := c.read(q, true); !proto.Equal(got.GetRead(), &gestav1.ReadResult{Responses: want}) || len(want) == 0 {
			t.Errorf("%v:\n got %v\nwant %v", q, got, want)
		}
	}
}

func TestLookupErrorsAffectOnlyTheirCall(t *testing.T) {
	f, _ := enforced(t)
	c := f.lookups(withAuthorization(testContext(t), "Bearer ann"), t)
	newer := streamScope("orders", "a")
	newer.ProtoReflect().SetUnknown([]byte{15 << 3, 1})
	for q, want := range map[*gestav1.ReadRequest]errs.Code{
		streamScope("payroll", "a"): errs.Forbidden, {}: errs.Invalid, newer: errs.Unsupported,
		{Scope: newer.Scope, Follow: true}: errs.Invalid, streamScope("orders", "a"): "",
	} {
		if got := c.read(q, true).GetError(); got.GetCode() != string(want) {
			t.Errorf("%v: got %v, want %q", q, got, want)
		}
	}
}

func TestLargeLookupIsContinuedWithRead(t *testing.T) {
	f := open(t)
	const events = 40
	for range events {
		q := request("orders", "a")
		q.Streams[0].Events[0].Data = make([]byte, 64<<10)
		if _, err := f.log.Append(testContext(t), q); err != nil {
			t.Fatal(err)
		}
	}
	q := streamScope("orders", "a")
	r := f.lookups(testContext(t), t).read(q, false)
	got := uint64(0)
	for _, response := range r.GetRead().GetResponses() {
		got, q.From = got+uint64(len(response.GetEvents())), "pos:"+response.GetPosition()
	}
	rest, _ := f.readAll(t, q)
	if !r.GetIncomplete() || got == 0 || len(rest) == 0 || rest[0] != got+1 || got+uint64(len(rest)) != events {
		t.Errorf("the lookup returned %d events (incomplete: %t), and Read then %v", got, r.GetIncomplete(), rest)
	}
}

// stuckQueries is a query engine whose queries never finish.
type stuckQueries struct{ gateway.QueryEngine }

func (stuckQueries) Query(ctx context.Context, _ gateway.Caller, _ *gestav1.QueryRequest, _ func(*gestav1.QueryResponse) error) error {
	<-ctx.Done()
	return ctx.Err()
}

// Lookups that run out of time, and those for which there is no worker, are handed back to the client.
func TestStuckLookupsAreIncomplete(t *testing.T) {
	f := open(t, "orders")
	f.gw.SetQueryEngine(stuckQueries{})
	calls := make([]*gestav1.LookupCall, maxLookupWorkers+10)
	for i := range calls {
		calls[i] = &gestav1.LookupCall{Request: &gestav1.LookupCall_Query{Query: &gestav1.QueryRequest{Sql: "select 1"}}}
	}
	c := f.lookups(testContext(t), t)
	for _, r := range c.all(calls...) {
		if !r.GetIncomplete() || r.GetOutcome() != nil {
			t.Fatal(r)
		}
	}
	if r := c.read(streamScope("orders", "a"), true); r.GetError() != nil {
		t.Error(r)
	}
}

func TestLookupRequiresTheCurrentPermission(t *testing.T) {
	f, guard := enforced(t)
	c, q := f.lookups(withAuthorization(testContext(t), "Bearer ann"), t), streamScope("orders", "a")
	if r := c.read(q, true); r.GetError() != nil {
		t.Fatal(r)
	}
	guard.SetRules(testRules()[1])
	if r := c.read(q, true); r.GetError().GetCode() != string(errs.Forbidden) {
		t.Error(r)
	}
}

func TestIdleLookupStreamEndsOnShutdown(t *testing.T) {
	f := open(t, "orders")
	c := f.lookups(testContext(t), t)
	c.read(streamScope("orders", "a"), true)
	if err := f.server.Close(testContext(t)); err != nil {
		t.Fatal(err)
	}
	_, err := c.Recv()
	if code, details := codeOf(t, err); code != errs.Unavailable || details["reason"] != "draining" {
		t.Error(err)
	}
}

func TestLookupDoesNotRunWhileRepliesAreUnread(t *testing.T) {
	f := open(t, "orders")
	l := &lookups{}
	l.server, l.unsent = f.server, gateway.NewReplies(f.limits)
	l.unsent.Add(1 << 30)
	request, _ := proto.Marshal(streamScope("orders", "a"))
	if r := l.run(&lookup{rawCall: rawCall{request: request}, ctx: testContext(t)}, nil); !r.Incomplete || r.Response != nil {
		t.Errorf("got %+v", r)
	}
}
