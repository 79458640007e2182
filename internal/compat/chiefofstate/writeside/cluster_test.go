package writeside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// cluster starts several nodes that share one application.
func cluster(t *testing.T, a *application, nodes int, change func(*chiefofstate.Settings)) (members []*testNode) {
	t.Helper()
	s := settings(serve(t, a))
	change(s)
	c := testcluster.New(t, []string{"n1", "n2", "n3", "n4"}[:nodes]...)
	for _, n := range c.Nodes() {
		members = append(members, addWriteSide(t, n, s))
	}
	c.Start()
	for _, n := range c.Nodes() {
		awaitSettled(t, n)
	}
	c.Settle() // until they have exchanged their handlers, two nodes can each decide a command of one entity
	return members
}

// TestSubscriptionSurvivesCrash crashes a node that may be the leader during a subscription. Only three of the four
// nodes have a replica, so the subscriber may be reading remotely.
func TestSubscriptionSurvivesCrash(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := cluster(t, &application{}, 4, enableSubscriptions)
		stream, err := cospb.NewChiefOfStateServiceClient(members[0]).SubscribeAll(testcluster.Context(t), &cospb.SubscribeAllRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Header(); err != nil {
			t.Fatal(err)
		}
		send(t, members[3], "e", "a")
		members[1].node.Crash()
		// With an ID, the node can repeat a command that it has forwarded to the crashed one.
		ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), commandIDHeader, "c-2")
		q := &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "b")}
		if _, err := cospb.NewChiefOfStateServiceClient(members[3]).ProcessCommand(ctx, q); err != nil {
			t.Fatal(err)
		}
		for _, want := range []uint32{1, 2} {
			if m, err := stream.Recv(); err != nil || m.GetMeta().GetRevisionNumber() != want {
				t.Fatalf("%v, %v; want revision %d", m, err, want)
			}
		}
	})
}

// TestAcrossNodes checks that any node accepts commands and queries, that subscribers see events written through other
// nodes, and that any node can cancel a subscription.
func TestAcrossNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		a, no := &application{}, failingApplication().decide
		a.decide = func(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
			if string(q.GetCommand().GetValue()) == "detailed" {
				return no(ctx, q)
			}
			return &cospb.HandleCommandResponse{Event: message("test.Added", string(q.GetCommand().GetValue()))}, nil
		}
		conns := cluster(t, a, 3, func(s *chiefofstate.Settings) {
			s.Subscriptions, s.WriteSide.Persisted = true, []string{"x-user"}
		})
		ctx := testcluster.Context(t)
		stream, err := cospb.NewChiefOfStateServiceClient(conns[0]).SubscribeAll(ctx, &cospb.SubscribeAllRequest{SubscriptionId: "s"})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Header(); err != nil {
			t.Fatal(err)
		}
		const entities = 6
		for i := range entities {
			id := fmt.Sprint("e", i)
			for at, conn := range conns {
				r := send(t, conn, id, fmt.Sprint(at))
				if int(r.GetMeta().GetRevisionNumber()) != at+1 {
					t.Errorf("%s at node %d: %v", id, at, r)
				}
				m, err := stream.Recv()
				if err != nil || !proto.Equal(m.GetMeta(), r.GetMeta()) || !proto.Equal(m.GetResultingState(), r.GetState()) {
					t.Fatalf("the subscriber got %v, %v; want %v", m, err, r)
				}
			}
			for _, conn := range conns {
				if got, err := state(t, conn, id); err != nil || string(got.GetState().GetValue()) != "012" {
					t.Errorf("%v %v", got, err)
				}
			}
		}
		if _, err := cospb.NewChiefOfStateServiceClient(conns[2]).Unsubscribe(ctx, &cospb.UnsubscribeRequest{SubscriptionId: "s"}); err != nil {
			t.Error(err)
		}
		if m, err := stream.Recv(); !errors.Is(err, io.EOF) {
			t.Errorf("after its end: %v %v", m, err)
		}
		if n := len(a.calls()); n != 2*entities*len(conns) {
			t.Errorf("the handler was called %d times", n)
		}
		// Headers, errors and duplicates behave the same regardless of which node runs the entity.
		headerCtx := metadata.AppendToOutgoingContext(ctx, "x-user", "ann", "x-command-id", "c-1")
		for _, conn := range conns {
			q := &cospb.ProcessCommandRequest{EntityId: "e0", Command: message("test.Add", "d")}
			r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(headerCtx, q)
			if err != nil || r.GetMeta().GetRevisionNumber() != 4 || len(r.GetMeta().GetHeaders()) != 1 || r.GetMeta().GetHeaders()[0].GetStringValue() != "ann" {
				t.Errorf("%v %v", r, err)
			}
			if s, _ := mustFail(t, conn, "e0", "detailed"); s.Code() != codes.FailedPrecondition || len(s.Details()) != 2 {
				t.Errorf("%v with %d details", s, len(s.Details()))
			}
		}
	})
}
