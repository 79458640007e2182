package writeside

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// handlerCall records a call to the write handler.
type handlerCall struct {
	command  *cospb.HandleCommandRequest
	event    *cospb.HandleEventRequest
	metadata metadata.MD
}

// application is a test write handler. Commands are strings whose prefix selects the operation, and the state
// accumulates the added strings.
type application struct {
	cospb.UnimplementedWriteSideHandlerServiceServer

	mu       sync.Mutex
	received []handlerCall
	decide   func(context.Context, *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error)
	fold     func(context.Context, *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error)
}

func (a *application) HandleCommand(ctx context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	a.record(ctx, handlerCall{command: q})
	if a.decide == nil {
		return &cospb.HandleCommandResponse{Event: message("test.Added", string(q.GetCommand().GetValue()))}, nil
	}
	return a.decide(ctx, q)
}

func (a *application) HandleEvent(ctx context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	a.record(ctx, handlerCall{event: q})
	if a.fold == nil {
		return &cospb.HandleEventResponse{ResultingState: message("test.List", string(q.GetPriorState().GetValue())+string(q.GetEvent().GetValue()))}, nil
	}
	return a.fold(ctx, q)
}

func (a *application) record(ctx context.Context, one handlerCall) {
	one.metadata, _ = metadata.FromIncomingContext(ctx)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.received = append(a.received, one)
}

// calls returns the calls received so far.
func (a *application) calls() []handlerCall {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]handlerCall(nil), a.received...)
}

func message(name, value string) *anypb.Any {
	return &anypb.Any{TypeUrl: "type.googleapis.com/" + name, Value: []byte(value)}
}

// serve serves an application and returns its address.
func serve(t testing.TB, a *application) (host string, port int) {
	t.Helper()
	addr := testkit.Addr(t)
	testcluster.ServeGRPC(t, addr, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, a) })
	return splitHostPort(t, addr)
}

func splitHostPort(t testing.TB, addr string) (host string, port int) {
	t.Helper()
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	port, err = strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return host, port
}

// settings returns the settings for a write handler at the given address.
func settings(host string, port int) *chiefofstate.Settings {
	return &chiefofstate.Settings{CommandTimeout: testkit.Timeout, WriteSide: chiefofstate.WriteSide{
		Handler: chiefofstate.Handler{Host: host, Port: port}, Timeout: testkit.Timeout,
	}}
}

// testNode is a client connection to a test node, with the node's components.
type testNode struct {
	*grpc.ClientConn
	node *testcluster.Node
	side *WriteSide
	web  string // address of the HTTP API
}

// start runs a node that serves an application.
func start(t testing.TB, a *application, change ...func(*chiefofstate.Settings)) *testNode {
	t.Helper()
	s := settings(serve(t, a))
	for _, c := range change {
		c(s)
	}
	return startWith(t, s)
}

func startWith(t testing.TB, s *chiefofstate.Settings) *testNode {
	t.Helper()
	return startNode(t, s, testcluster.DefaultConfig(t))
}

func startNode(t testing.TB, s *chiefofstate.Settings, c node.Config, opts ...node.Option) *testNode {
	t.Helper()
	n := testcluster.NewNode(t, c, opts...)
	conn := addWriteSide(t, n, s)
	n.Start()
	awaitSettled(t, n)
	return conn
}

// addWriteSide adds the gRPC and HTTP servers to a node, for one run.
func addWriteSide(t testing.TB, n *testcluster.Node, s *chiefofstate.Settings) *testNode {
	t.Helper()
	if testkit.IsVirtual(t) {
		s.WriteSide.Dialer = testcluster.Dialer{Test: t}
	}
	side, err := New(s, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	grpcAddr := n.AddServer("chief-of-state", func(p *node.Components) node.Server { return side.GRPC(p.RPC()) })
	httpAddr := n.AddServer("chief-of-state-http", func(p *node.Components) node.Server { return side.HTTP(p.RPC()) })
	return &testNode{ClientConn: testcluster.DialGRPC(t, grpcAddr), node: n, side: side, web: "http://" + httpAddr}
}

// awaitSettled waits until a new node calls the handler only once for each command.
func awaitSettled(t testing.TB, n *testcluster.Node) {
	t.Helper()
	// The first command is retried if its topic cannot be marked as used within half a second.
	testkit.Eventually(t, "the topic is marked as used", func() bool {
		return n.Host().Meta().UseTopics(testcluster.Context(t), []string{chiefofstate.Topic}) == nil
	})
}

// send executes a command that adds text.
func send(t *testing.T, conn grpc.ClientConnInterface, id, text string) *cospb.ProcessCommandResponse {
	t.Helper()
	q := &cospb.ProcessCommandRequest{EntityId: id, Command: message("test.Add", text)}
	r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testcluster.Context(t), q)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// state returns an entity's current state.
func state(t *testing.T, conn grpc.ClientConnInterface, id string) (*cospb.GetStateResponse, error) {
	t.Helper()
	return cospb.NewChiefOfStateServiceClient(conn).GetState(testcluster.Context(t), &cospb.GetStateRequest{EntityId: id})
}

// wantStatus checks the code and message of an error.
func wantStatus(t *testing.T, err error, code codes.Code, text string) *status.Status {
	t.Helper()
	s := status.Convert(err)
	if s.Code() != code || s.Message() != text {
		t.Errorf("got error %v, want %v", err, fmt.Sprintf("%v %q", code, text))
	}
	return s
}
