package writeside

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// testTimeout bounds operations that are expected to succeed, even on a loaded machine.
const testTimeout = time.Minute

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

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
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	cospb.RegisterWriteSideHandlerServiceServer(server, a)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)
	return splitHostPort(t, l.Addr().String())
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

// addrReporter wraps a server and reports its listen address.
type addrReporter struct {
	node.Server
	addr chan string
}

func (h addrReporter) Serve(l net.Listener) error {
	h.addr <- l.Addr().String()
	return h.Server.Serve(l)
}

// withListener returns an option that adds a server on a free port, and a channel that receives its address.
func withListener(name string, newServer func(*node.Components) node.Server) (node.Option, chan string) {
	at := make(chan string, 1)
	return node.WithServer(node.ExtraServer{Name: name, Addr: "127.0.0.1:0", New: func(p *node.Components) node.Server { return addrReporter{newServer(p), at} }}), at
}

// settings returns the settings for a write handler at the given address.
func settings(host string, port int) *chiefofstate.Settings {
	return &chiefofstate.Settings{CommandTimeout: testTimeout, WriteSide: chiefofstate.WriteSide{
		Handler: chiefofstate.Handler{Host: host, Port: port}, Timeout: testTimeout,
	}}
}

// testNode is a client connection to a test node, with the node's components.
type testNode struct {
	*grpc.ClientConn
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

func startWith(t testing.TB, s *chiefofstate.Settings, opts ...node.Option) *testNode {
	t.Helper()
	c := node.DefaultConfig()
	smallSegments(&c)
	return startNode(t, s, c, opts...)
}

func startNode(t testing.TB, s *chiefofstate.Settings, c node.Config, opts ...node.Option) *testNode {
	t.Helper()
	side, err := New(s, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if c.Data == node.DefaultConfig().Data {
		c.Data = t.TempDir()
	}
	c.GRPC, c.HTTP, c.DrainTimeout = "127.0.0.1:0", "127.0.0.1:0", testTimeout
	grpcOption, grpcAt := withListener("chief-of-state", func(p *node.Components) node.Server { return side.GRPC(p.RPC()) })
	httpOption, httpAt := withListener("chief-of-state-http", func(p *node.Components) node.Server { return side.HTTP(p.RPC()) })
	n, err := node.Start(testContext(t), c, append(opts, grpcOption, httpOption)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { stopNode(t, n) })
	awaitSettled(t, n)
	return &testNode{dial(t, <-grpcAt), side, "http://" + <-httpAt}
}

// awaitSettled waits until a new node calls the handler only once for each command.
func awaitSettled(t testing.TB, n *node.Node) {
	t.Helper()
	// Below this level, a command with several events is retried, and so reaches the handler more than once.
	testkit.Eventually(t, "the feature level is raised", func() bool { return n.Internals().Host.FeatureLevel() >= meta.FeatureResources })
	// So is the first command, if its topic cannot be marked as used within half a second.
	testkit.Eventually(t, "the topic is marked as used", func() bool {
		return n.Internals().Host.Meta().UseTopics(testContext(t), []string{chiefofstate.Topic}) == nil
	})
}

func stopNode(t testing.TB, n *node.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := n.Close(ctx); err != nil {
		t.Error(err)
	}
}

// smallSegments configures small segments, which are quick to preallocate.
func smallSegments(c *node.Config) {
	c.Limits.SegmentBytes, c.Limits.CommitEvents = 4<<20, 64
	c.Limits.CommitBytes, c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.EntryBytes = 128<<10, 64<<10, 64<<10, 128<<10
}

func dial(t testing.TB, addr string) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// send executes a command that adds text.
func send(t *testing.T, conn grpc.ClientConnInterface, id, text string) *cospb.ProcessCommandResponse {
	t.Helper()
	q := &cospb.ProcessCommandRequest{EntityId: id, Command: message("test.Add", text)}
	r, err := cospb.NewChiefOfStateServiceClient(conn).ProcessCommand(testContext(t), q)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// state returns an entity's current state.
func state(t *testing.T, conn grpc.ClientConnInterface, id string) (*cospb.GetStateResponse, error) {
	t.Helper()
	return cospb.NewChiefOfStateServiceClient(conn).GetState(testContext(t), &cospb.GetStateRequest{EntityId: id})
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
