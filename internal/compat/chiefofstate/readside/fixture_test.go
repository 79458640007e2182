package readside

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writeside"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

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

// handlerServer is an application's server, which can be restarted at its address.
type handlerServer struct{ start, stop func() }

// serve serves handlers until the test ends.
func serve(t testing.TB, register func(*grpc.Server)) (chiefofstate.Handler, *handlerServer) {
	t.Helper()
	addr := testkit.Addr(t)
	p := &handlerServer{}
	p.start = func() { p.stop = testcluster.ServeGRPC(t, addr, register) }
	p.start()
	host, port, _ := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	return chiefofstate.Handler{Host: host, Port: number, Dialer: testcluster.Dialer{Test: t}}, p
}

func serveRead(t testing.TB, h *readHandler) (chiefofstate.Handler, *handlerServer) {
	return serve(t, func(s *grpc.Server) { cospb.RegisterReadSideHandlerServiceServer(s, h) })
}

// deployment is a node that replaces Chief of State.
type deployment struct {
	t        testing.TB
	settings chiefofstate.Settings
	node     *testcluster.Node
	conn     *grpc.ClientConn
}

// deploy starts a node with the given read sides.
func deploy(t testing.TB, tags int, all ...Definition) *deployment {
	t.Helper()
	at, _ := serve(t, func(s *grpc.Server) { cospb.RegisterWriteSideHandlerServiceServer(s, writeHandler{}) })
	d := &deployment{t: t, node: testcluster.NewNode(t, testcluster.DefaultConfig(t)), settings: chiefofstate.Settings{
		CommandTimeout: testkit.Timeout, Tags: tags, WriteSide: chiefofstate.WriteSide{Handler: at, Timeout: testkit.Timeout},
	}}
	d.start(all...)
	return d
}

// start starts the node with the current settings and the given read sides.
func (d *deployment) start(all ...Definition) {
	d.t.Helper()
	log := slog.New(slog.DiscardHandler)
	write, err := writeside.New(&d.settings, log)
	if err != nil {
		d.t.Fatal(err)
	}
	reads := &ReadSides{
		enabled: true, all: all, tags: d.settings.Tags, retained: d.settings.Compaction.RetainedEvents(),
		log: log, dialer: testcluster.Dialer{Test: d.t},
	}
	sinks := map[string]subscription.Factory{"chief_of_state": reads.Sinks(chiefofstate.Keepalive{})}
	d.node.Options = []node.Option{node.WithSinks(sinks), node.WithCompactionNotice(chiefofstate.Topic, "")}
	if _, isBenchmark := d.t.(*testing.B); isBenchmark {
		d.node.Options = append(d.node.Options, node.WithFS(vfs.OS())) // real syncs
	}
	addr := d.node.AddServer("chief-of-state", func(p *node.Components) node.Server {
		g := write.GRPC(p.RPC())
		reads.Register(g)
		return reads.Wrap(g)
	})
	d.node.Start()
	d.conn = testcluster.DialGRPC(d.t, addr)
}

// trace is the trace ID of all test commands.
const trace = "4bf92f3577b34da6a3ce929d0e0e4736"

// send executes a command that adds text.
func (d *deployment) send(entity, text string) *cospb.MetaData {
	d.t.Helper()
	q := &cospb.ProcessCommandRequest{EntityId: entity, Command: message("test.Add", text)}
	traced := metadata.AppendToOutgoingContext(testcluster.Context(d.t), "traceparent", "00-"+trace+"-00f067aa0ba902b7-01")
	r, err := cospb.NewChiefOfStateServiceClient(d.conn).ProcessCommand(traced, q)
	if err != nil {
		d.t.Errorf("command %q of %q: %v", text, entity, err)
	}
	return r.GetMeta()
}

func (d *deployment) manager() cospb.ReadSideManagerServiceClient {
	return cospb.NewReadSideManagerServiceClient(d.conn)
}

// offsets waits until the read side exists and returns the offsets of all tags.
func (d *deployment) offsets(id string) (all []uint64) {
	d.t.Helper()
	testkit.Eventually(d.t, id+" has offsets", func() bool {
		r, err := d.manager().GetLatestOffset(testcluster.Context(d.t), &cospb.GetLatestOffsetRequest{ReadSideId: id})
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
