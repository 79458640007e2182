package writeside

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// member is a cluster node and a connection to it.
type member struct {
	*grpc.ClientConn
	node *node.Node
}

// Invoke retries a call that fails because of a change of leader, as a client would. A command ID makes that safe.
func (m member) Invoke(ctx context.Context, method string, q, r any, options ...grpc.CallOption) error {
	if sent, _ := metadata.FromOutgoingContext(ctx); sent[commandIDHeader] == nil {
		ctx = metadata.AppendToOutgoingContext(ctx, commandIDHeader, rand.Text())
	}
	for {
		err := m.ClientConn.Invoke(ctx, method, q, r, options...)
		if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded || retry.Sleep(ctx, retryInterval) != nil {
			return err
		}
	}
}

// cluster starts several nodes that share one application.
func cluster(t *testing.T, a *application, nodes int, change func(*chiefofstate.Settings)) (members []member) {
	t.Helper()
	testkit.Slow(t, "starts a cluster")
	host, port := serve(t, a)
	var initial []string
	configs := make([]node.Config, nodes)
	for i := range configs {
		c := node.DefaultConfig()
		smallSegments(&c)
		c.Data, c.GRPC, c.HTTP, c.DrainTimeout = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", testTimeout
		c.Cluster.NodeID, c.Cluster.PeerListen = fmt.Sprint("n", i+1), testkit.FreeAddr(t)
		initial = append(initial, c.Cluster.NodeID+"="+c.Cluster.PeerListen)
		configs[i] = c
	}
	type started struct {
		member
		err error
	}
	ctx, got := testContext(t), make(chan started)
	for _, c := range configs {
		c.Cluster.Initial = strings.Join(initial, ",")
		s := settings(host, port)
		s.CommandTimeout = testTimeout / 4 // leaves time to retry an attempt that a former leader never answers
		change(s)
		side, err := New(s, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			server, at := withListener("chief-of-state", func(p *node.Components) node.Server { return side.GRPC(p.RPC()) })
			n, err := node.Start(ctx, c, server)
			if err != nil {
				got <- started{err: err}
				return
			}
			t.Cleanup(func() { stopNode(t, n) })
			got <- started{member: member{dial(t, <-at), n}}
		}()
	}
	for range configs {
		one := <-got
		if one.err != nil {
			t.Error(one.err)
			continue
		}
		members = append(members, one.member)
	}
	if t.Failed() {
		t.FailNow()
	}
	for _, m := range members {
		awaitSettled(t, m.node)
	}
	return members
}

// TestSubscriptionSurvivesNodeStop stops a node that may be the leader during a subscription. Only three of the four
// nodes have a replica, so the subscriber may be reading remotely.
func TestSubscriptionSurvivesNodeStop(t *testing.T) {
	members := cluster(t, &application{}, 4, enableSubscriptions)
	stream, err := cospb.NewChiefOfStateServiceClient(members[0]).SubscribeAll(testContext(t), &cospb.SubscribeAllRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Header(); err != nil {
		t.Fatal(err)
	}
	send(t, members[3], "e", "a")
	stopNode(t, members[1].node)
	send(t, members[3], "e", "b")
	for _, want := range []uint32{1, 2} {
		if m, err := stream.Recv(); err != nil || m.GetMeta().GetRevisionNumber() != want {
			t.Fatalf("%v, %v; want revision %d", m, err, want)
		}
	}
}

// TestAcrossNodes checks that any node accepts commands and queries, that subscribers see events written through other
// nodes, and that any node can cancel a subscription.
func TestAcrossNodes(t *testing.T) {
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
	ctx := testContext(t)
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
	if n := len(a.calls()); n < 2*entities*len(conns) { // a command is decided again after a change of leader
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
}
