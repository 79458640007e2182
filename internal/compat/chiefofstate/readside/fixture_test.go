package readside

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writeside"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/subscription"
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

// writeHandler appends each command's text to the state. The command "50 events" produces 50 events that leave it
// unchanged.
type writeHandler struct {
	cospb.UnimplementedWriteSideHandlerServiceServer
}

func (writeHandler) HandleCommand(_ context.Context, q *cospb.HandleCommandRequest) (*cospb.HandleCommandResponse, error) {
	r, n := &cospb.HandleCommandResponse{Event: message("test.Added", string(q.GetCommand().GetValue()))}, 0
	_, _ = fmt.Sscanf(string(q.GetCommand().GetValue()), "%d events", &n)
	for range n {
		r.Events = append(r.Events, message("test.Looked", ""))
	}
	return r, nil
}

func (writeHandler) HandleEvent(_ context.Context, q *cospb.HandleEventRequest) (*cospb.HandleEventResponse, error) {
	return &cospb.HandleEventResponse{ResultingState: message("test.List", string(q.GetPriorState().GetValue())+string(q.GetEvent().GetValue()))}, nil
}

func message(name, value string) *anypb.Any {
	return &anypb.Any{TypeUrl: "type.googleapis.com/" + name, Value: []byte(value)}
}

// call records a call to a read handler.
type call struct {
	*cospb.HandleReadSideRequest
	metadata metadata.MD
}

// readHandler records its calls and responds as the test configures.
type readHandler struct {
	cospb.UnimplementedReadSideHandlerServiceServer
	mu      sync.Mutex
	calls   []call
	respond func(context.Context, *cospb.HandleReadSideRequest) (bool, error) // nil always succeeds
}

func (h *readHandler) HandleReadSide(ctx context.Context, q *cospb.HandleReadSideRequest) (*cospb.HandleReadSideResponse, error) {
	headers, _ := metadata.FromIncomingContext(ctx)
	h.mu.Lock()
	h.calls = append(h.calls, call{q, headers})
	resp := h.respond
	h.mu.Unlock()
	if resp == nil {
		return &cospb.HandleReadSideResponse{Successful: true}, nil
	}
	successful, err := resp(ctx, q)
	return &cospb.HandleReadSideResponse{Successful: successful}, err
}

func (h *readHandler) reachable(respond func(context.Context, *cospb.HandleReadSideRequest) (bool, error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.respond = respond
}

// callsFor returns the calls for an entity, or all calls if entity is empty.
func (h *readHandler) callsFor(entity string) (some []call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.calls {
		if entity == "" || c.GetMeta().GetEntityId() == entity {
			some = append(some, c)
		}
	}
	return some
}

// endsWith reports whether the last calls carried the given events. Earlier calls may be redeliveries, because a
// worker that stops waits only briefly for its checkpoint to be stored.
func endsWith(calls []call, events ...string) bool {
	return slices.EqualFunc(calls[max(0, len(calls)-len(events)):], events, func(c call, event string) bool {
		return string(c.GetEvent().GetValue()) == event
	})
}

// stableAddr keeps an address reserved while its server restarts. It closes connections while there is no server.
type stableAddr struct {
	net.Listener
	register func(*grpc.Server)
	server   *grpc.Server
	open     atomic.Pointer[connListener]
}

// connListener is the listener of one server instance.
type connListener struct {
	net.Listener
	conns  chan net.Conn
	closed context.Context
	end    context.CancelFunc
}

func (v *connListener) Accept() (net.Conn, error) {
	select {
	case c := <-v.conns:
		return c, nil
	case <-v.closed.Done():
		return nil, net.ErrClosed
	}
}

func (v *connListener) Close() error { v.end(); return nil }

func (p *stableAddr) start() {
	v := &connListener{Listener: p.Listener, conns: make(chan net.Conn)}
	v.closed, v.end = context.WithCancel(context.Background())
	server := grpc.NewServer()
	p.register(server)
	p.server = server
	p.open.Store(v)
	go func() { _ = server.Serve(v) }()
}

func (p *stableAddr) stop() {
	p.open.Store(nil)
	p.server.Stop()
}

// forward passes accepted connections to the current server.
func (p *stableAddr) forward() {
	for {
		c, err := p.Accept()
		if err != nil {
			return
		}
		v := p.open.Load()
		if v == nil {
			_ = c.Close()
			continue
		}
		select {
		case v.conns <- c:
		case <-v.closed.Done():
			_ = c.Close()
		}
	}
}

// serve serves handlers on a stable address.
func serve(t testing.TB, register func(*grpc.Server)) (chiefofstate.Handler, *stableAddr) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &stableAddr{Listener: l, register: register}
	p.start()
	go p.forward()
	t.Cleanup(func() { p.stop(); _ = l.Close() })
	host, port, _ := net.SplitHostPort(l.Addr().String())
	number, _ := strconv.Atoi(port)
	return chiefofstate.Handler{Host: host, Port: number}, p
}

func serveRead(t testing.TB, h *readHandler) (chiefofstate.Handler, *stableAddr) {
	return serve(t, func(s *grpc.Server) { cospb.RegisterReadSideHandlerServiceServer(s, h) })
}

// deployment is a node that replaces Chief of State, with a data directory that survives restarts.
type deployment struct {
	t        testing.TB
	data     string
	settings chiefofstate.Settings
	node     *node.Node
	gateway  atomic.Pointer[gateway.Gateway]
	conn     *grpc.ClientConn
}

// deploy starts a node with the given read sides.
func deploy(t testing.TB, tags int, all ...Definition) *deployment {
	t.Helper()
	at, _ := serve(t, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, writeHandler{}) })
	d := &deployment{t: t, data: t.TempDir(), settings: chiefofstate.Settings{
		CommandTimeout: testTimeout, Tags: tags, WriteSide: chiefofstate.WriteSide{Handler: at, Timeout: testTimeout},
	}}
	t.Cleanup(d.stop)
	d.start(all...)
	return d
}

// addrReporter wraps a server and reports its listen address and gateway.
type addrReporter struct {
	Server
	addr    chan string
	gateway *atomic.Pointer[gateway.Gateway]
}

func (h addrReporter) Open(g *gateway.Gateway) {
	h.Server.Open(g)
	h.gateway.Store(g)
}

func (h addrReporter) Serve(l net.Listener) error {
	h.addr <- l.Addr().String()
	return h.Server.Serve(l)
}

func (d *deployment) start(all ...Definition) {
	d.t.Helper()
	log := slog.New(slog.DiscardHandler)
	write, err := writeside.New(&d.settings, log)
	if err != nil {
		d.t.Fatal(err)
	}
	reads := &ReadSides{enabled: true, all: all, tags: d.settings.Tags, retained: d.settings.Compaction.RetainedEvents(), log: log}
	at := make(chan string, 1)
	server := node.ExtraServer{Name: "chief-of-state", Addr: "127.0.0.1:0", New: func(p *node.Components) node.Server {
		g := write.GRPC(p.RPC())
		reads.Register(g)
		return addrReporter{reads.Wrap(g), at, &d.gateway}
	}}
	c := node.DefaultConfig()
	c.Limits.SegmentBytes, c.Limits.CommitEvents = 4<<20, 64
	c.Limits.CommitBytes, c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.EntryBytes = 128<<10, 64<<10, 64<<10, 128<<10
	c.Data, c.GRPC, c.HTTP, c.DrainTimeout = d.data, "127.0.0.1:0", "127.0.0.1:0", testTimeout
	receivers := map[string]subscription.Factory{"chief_of_state": Open(chiefofstate.Keepalive{})}
	if d.node, err = node.Start(testContext(d.t), c, node.WithSinks(receivers), node.WithServer(server)); err != nil {
		d.t.Fatal(err)
	}
	if d.conn, err = grpc.NewClient(<-at, grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		d.t.Fatal(err)
	}
}

func (d *deployment) stop() {
	if d.node == nil {
		return
	}
	_ = d.conn.Close()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := d.node.Close(ctx); err != nil {
		d.t.Error(err)
	}
	d.node = nil
}

// trace is the trace ID of all test commands.
const trace = "4bf92f3577b34da6a3ce929d0e0e4736"

// send executes a command that adds text, retrying failures that stored nothing.
func (d *deployment) send(entity, text string) *cospb.MetaData {
	d.t.Helper()
	var r *cospb.ProcessCommandResponse
	var err error
	testkit.Eventually(d.t, fmt.Sprintf("a command of %q is processed", entity), func() bool {
		q := &cospb.ProcessCommandRequest{EntityId: entity, Command: message("test.Add", text)}
		traced := metadata.AppendToOutgoingContext(testContext(d.t), "traceparent", "00-"+trace+"-00f067aa0ba902b7-01")
		r, err = cospb.NewChiefOfStateServiceClient(d.conn).ProcessCommand(traced, q)
		return err == nil
	})
	return r.GetMeta()
}

func (d *deployment) manager() cospb.ReadSideManagerServiceClient {
	return cospb.NewReadSideManagerServiceClient(d.conn)
}

// offsets waits until the read side exists and returns the offsets of all tags.
func (d *deployment) offsets(id string) (all []uint64) {
	d.t.Helper()
	testkit.Eventually(d.t, id+" has offsets", func() bool {
		r, err := d.manager().GetLatestOffset(testContext(d.t), &cospb.GetLatestOffsetRequest{ReadSideId: id})
		all = nil
		for i, o := range r.GetOffsets() {
			if o.GetClusterShardNumber() != uint64(i) {
				d.t.Fatalf("tag %d is at index %d", o.GetClusterShardNumber(), i)
			}
			all = append(all, o.GetOffset())
		}
		return err == nil
	})
	return all
}
