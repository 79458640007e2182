package writeside

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// tableApplication returns an application that looks up its response by the command's text.
func tableApplication(table map[string]*cospb.HandleCommandResponse) *application {
	return &application{decide: func(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
		return table[string(q.GetCommand().GetValue())], nil
	}}
}

// TestCommandResponses checks which parts of a response count as events and how they are stored.
func TestCommandResponses(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		added := func(s string) *anypb.Any { return message("test.Added", s) }
		conn := start(t, tableApplication(map[string]*cospb.HandleCommandResponse{
			"one":      {Event: added("a")},
			"several":  {Events: []*anypb.Any{added("b"), added("c"), added("d")}},
			"both":     {Event: added("x"), Events: []*anypb.Any{added("e")}},
			"nothing":  {},
			"empty":    {Event: &anypb.Any{}},
			"empties":  {Events: []*anypb.Any{{}, added("f"), {}}},
			"untyped":  {Event: &anypb.Any{Value: []byte("g")}},
			"valuless": {Event: &anypb.Any{TypeUrl: "example.com/test.Flag"}},
		}))
		for _, step := range []struct {
			command, state string
			revision       uint32
		}{
			{"nothing", "", 0}, {"one", "a", 1}, {"several", "abcd", 4}, {"both", "abcde", 5}, {"nothing", "abcde", 5}, {"empty", "abcde", 5},
			{"empties", "abcdef", 6}, {"untyped", "abcdefg", 7}, {"valuless", "abcdefg", 8},
		} {
			r := send(t, conn, "e", step.command)
			if string(r.GetState().GetValue()) != step.state || r.GetMeta().GetRevisionNumber() != step.revision || r.GetMeta().GetEntityId() != "e" {
				t.Errorf("%s leads to %v", step.command, r)
			}
			if step.revision == 0 {
				if r.GetState().GetTypeUrl() != "type.googleapis.com/google.protobuf.Empty" || r.GetMeta().GetRevisionDate() != nil {
					t.Errorf("a new entity is %v", r)
				}
				_, err := state(t, conn, "e")
				wantStatus(t, err, codes.NotFound, "")
			}
		}
	})
}

// TestHandlerRequests checks that the state and metadata are always set, and that multiple events are folded in
// sequence.
func TestHandlerRequests(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := tableApplication(map[string]*cospb.HandleCommandResponse{"": {Events: []*anypb.Any{message("test.Added", "a"), message("test.Added", "b")}}, "no": {}})
		conn := start(t, a)
		if _, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testcluster.Context(t), &cospb.ProcessCommandRequest{EntityId: "e"}); err != nil {
			t.Fatal(err)
		}
		last := send(t, conn, "e", "no")
		calls := a.calls()
		if len(calls) != 4 {
			t.Fatalf("the handler was called %d times", len(calls))
		}
		first := calls[0].command
		if first.Command == nil || first.Command.TypeUrl != "" || first.PriorState.GetTypeUrl() != "type.googleapis.com/google.protobuf.Empty" ||
			!proto.Equal(first.PriorEventMeta, &cospb.MetaData{EntityId: "e"}) {
			t.Errorf("for a new entity it got %v", first)
		}
		one, two := calls[1].event, calls[2].event
		if one.EventMeta.GetRevisionNumber() != 1 || one.EventMeta.GetRevisionDate() == nil || one.PriorState.GetTypeUrl() != first.PriorState.GetTypeUrl() {
			t.Errorf("the first event came as %v", one)
		}
		if two.EventMeta.GetRevisionNumber() != 2 || string(two.PriorState.GetValue()) != "a" || string(two.Event.GetValue()) != "b" {
			t.Errorf("the second event came as %v", two)
		}
		next := calls[3].command
		if !proto.Equal(next.PriorEventMeta, two.EventMeta) || !proto.Equal(next.PriorState, last.GetState()) || !proto.Equal(last.GetMeta(), two.EventMeta) {
			t.Errorf("the next command came with %v, after %v", next, two)
		}
	})
}

// TestRestart checks that an entity is reloaded after a restart without replaying its events to the handler.
func TestRestart(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		c := testcluster.DefaultConfig(t)
		s := settings(serve(t, a))
		first := startNode(t, s, c)
		send(t, first, "e", "a")
		send(t, first, "e", "b")
		first.node.Crash()
		before := len(a.calls())
		conn := startNode(t, s, c)
		got, err := state(t, conn, "e")
		if err != nil || string(got.GetState().GetValue()) != "ab" || got.GetMeta().GetRevisionNumber() != 2 {
			t.Errorf("%v %v", got, err)
		}
		if n := len(a.calls()); n != before {
			t.Errorf("the handler was called %d times for a state", n-before)
		}
		send(t, conn, "e", "c")
		calls := a.calls()[before:]
		if len(calls) != 2 || !proto.Equal(calls[0].command.GetPriorState(), got.GetState()) || string(calls[1].event.GetEvent().GetValue()) != "c" {
			t.Errorf("for the next command the handler got %v", calls)
		}
	})
}

// TestHeaders checks that request headers reach the handler and the events' metadata.
func TestHeaders(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := &application{}
		conn := start(t, a, func(s *chiefofstate.Settings) {
			s.WriteSide.Propagated, s.WriteSide.Persisted = []string{"X-Tenant", "x-raw-bin", "absent", "Authorization"}, []string{"X-User", "x-Key-Bin", "x-tenant"}
		})
		parent := "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
		ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), "x-user", "ann", "x-tenant", "t1", "x-other", "no", "x-user", "bob", "authorization", "Bearer of-the-application", "x-raw-bin", "\x00\xff", "x-key-bin", "\x01",
			"traceparent", parent)
		r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "a")})
		if err != nil {
			t.Fatal(err)
		}
		text := func(k, v string) *cospb.Header {
			return &cospb.Header{Key: k, Value: &cospb.Header_StringValue{StringValue: v}}
		}
		want := &cospb.MetaData{Headers: []*cospb.Header{
			text("X-User", "ann"), text("X-User", "bob"), {Key: "x-Key-Bin", Value: &cospb.Header_BytesValue{BytesValue: []byte{1}}}, text("x-tenant", "t1"),
		}}
		if got := (&cospb.MetaData{Headers: r.GetMeta().GetHeaders()}); !proto.Equal(got, want) {
			t.Errorf("the meta keeps %v", got)
		}
		calls := a.calls()
		command, event := calls[0].metadata, calls[1].metadata
		if !slices.Equal(command.Get("x-tenant"), []string{"t1"}) || !slices.Equal(command.Get("x-raw-bin"), []string{"\x00\xff"}) || command.Get("x-user") != nil ||
			!slices.Equal(command.Get("authorization"), []string{"Bearer of-the-application"}) || command.Get("x-other") != nil || !slices.Equal(command.Get("traceparent"), []string{parent}) {
			t.Errorf("HandleCommand got %v", command)
		}
		if event.Get("x-tenant") != nil || event.Get("x-user") != nil || !slices.Equal(event.Get("traceparent"), []string{parent}) {
			t.Errorf("HandleEvent got %v", event)
		}
		// The next command's handler sees the persisted headers, but they do not carry over to its events.
		if next := send(t, conn, "e", "b"); len(next.GetMeta().GetHeaders()) != 0 || !proto.Equal(a.calls()[2].command.PriorEventMeta, r.GetMeta()) {
			t.Errorf("the next event has %v", next.GetMeta())
		}
	})
}

// TestCompressedRequests checks that compressed requests are accepted.
func TestCompressedRequests(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conn := start(t, &application{})
		q := &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "a")}
		r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testcluster.Context(t), q, grpc.UseCompressor(gzip.Name))
		if err != nil || string(r.GetState().GetValue()) != "a" {
			t.Errorf("%v %v", r, err)
		}
	})
}

// TestProxyEnvironmentIsIgnored checks that calls to the write handler bypass HTTP proxies.
func TestProxyEnvironmentIsIgnored(t *testing.T) {
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "https_proxy", "http_proxy"} {
		t.Setenv(name, "http://127.0.0.1:1") // a closed port
	}
	a := &application{}
	_, port := serve(t, a)
	conn := startWith(t, settings("localhost", port))
	if r := send(t, conn, "e", "a"); r.GetMeta().GetRevisionNumber() != 1 {
		t.Errorf("%v", r)
	}
}

// TestLargeStates sends messages near gRPC's default limit of 4 MiB in every direction.
func TestLargeStates(t *testing.T) {
	testkit.Slow(t, "writes large segments")
	testcluster.Run(t, func(t *testing.T) {
		const almost = 4<<20 - 1<<10 // leaves room for the enclosing message
		a := &application{fold: func(context.Context, *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
			return &cospb.HandleEventResponse{ResultingState: message("test.Large", strings.Repeat("s", almost))}, nil
		}}
		a.decide = func(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
			return &cospb.HandleCommandResponse{Event: message("test.Added", "a")}, nil
		}
		c := testcluster.DefaultConfig(t)
		c.Limits = limits.Default()
		c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.CommitBytes = 5<<20, 5<<20, 16<<20
		c.Limits.SegmentBytes = 128 << 20
		conn := startNode(t, settings(serve(t, a)), c)
		send(t, conn, "e", strings.Repeat("c", almost))
		if got, err := state(t, conn, "e"); err != nil || len(got.GetState().GetValue()) != almost {
			t.Errorf("%d bytes, %v", len(got.GetState().GetValue()), err)
		}
	})
}
