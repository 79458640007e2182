package goethe

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/node"
)

// testTimeout bounds operations that are expected to succeed, even on a loaded machine.
const testTimeout = time.Minute

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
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

// client is a Goethe client for a test node.
type client struct {
	goethepb.GoetheClient
	node    *node.Node
	server  *Server
	metrics string // URL of the metrics endpoint
}

// smallSegmentConfig returns a node configuration with small segments, which are quick to preallocate.
func smallSegmentConfig(t testing.TB) node.Config {
	t.Helper()
	c := node.DefaultConfig()
	c.Limits.SegmentBytes, c.Limits.CommitEvents = 4<<20, 64
	c.Limits.CommitBytes, c.Limits.EventBytes, c.Limits.StateBytes, c.Limits.EntryBytes = 128<<10, 64<<10, 64<<10, 128<<10
	c.Data, c.GRPC, c.HTTP, c.DrainTimeout = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", testTimeout
	return c
}

// sharedConsumer is the only consumer whose instances share their events.
const sharedConsumer = "Workers"

// run starts a node with the Goethe and metrics servers.
func run(ctx context.Context, c node.Config) (*client, error) {
	rpcAt, webAt := make(chan string, 1), make(chan string, 1)
	m, server := NewMetrics(false), (*Server)(nil)
	n, err := node.Start(ctx, c,
		node.WithServer(node.ExtraServer{Name: "goethe", Addr: "127.0.0.1:0", New: func(p *node.Components) node.Server {
			server = New(p.RPC(), m, sharedConsumer)
			return addrReporter{server, rpcAt}
		}}),
		node.WithServer(node.ExtraServer{Name: "goethe-metrics", Addr: "127.0.0.1:0", New: func(*node.Components) node.Server { return addrReporter{m, webAt} }}))
	if err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient(<-rpcAt, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	return &client{goethepb.NewGoetheClient(conn), n, server, "http://" + <-webAt + "/metrics"}, nil
}

// start runs one node until the test ends.
func start(t testing.TB, c node.Config) *client {
	t.Helper()
	one, err := run(testContext(t), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { one.stop(t) })
	return one
}

// stop may be called more than once.
func (c *client) stop(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if err := c.node.Close(ctx); err != nil {
		t.Error(err)
	}
}

// produce appends an event and returns its ID.
func (c *client) produce(t testing.TB, topic, payload string) string {
	t.Helper()
	e, err := c.Produce(testContext(t), &goethepb.Event{Topic: &goethepb.Topic{Id: topic}, Payload: []byte(payload)})
	if err != nil {
		t.Fatal(err)
	}
	if len(e.GetId()) != 19 || e.GetTopic().GetId() != topic || string(e.GetPayload()) != payload {
		t.Fatalf("unexpected response %v", e)
	}
	return e.GetId()
}

// consumed holds the events that a consumer received.
type consumed struct {
	ids, payloads []string
}

func (c *consumed) String() string { return strings.Join(c.payloads, " ") }

// open starts a stream at an event ID, or at the stored cursor if id is empty.
func (c *client) open(ctx context.Context, consumer, topic, id string) (goethepb.Goethe_ConsumeClient, error) {
	stream, err := c.Consume(ctx)
	if err != nil {
		return nil, err
	}
	first := &goethepb.Cursor{Topic: &goethepb.Topic{Id: topic}, Consumer: consumer}
	if id != "" {
		first.CurrentEvent = &goethepb.Event{Id: id}
	}
	return stream, stream.Send(first)
}

// consume receives and acknowledges events until the stream ends. After limit events it disconnects without sending
// another message.
func (c *client) consume(ctx context.Context, consumer, topic, id string, limit int) (got *consumed, err error) {
	got = &consumed{}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.open(ctx, consumer, topic, id)
	for err == nil {
		var cursor *goethepb.Cursor
		if cursor, err = stream.Recv(); err != nil {
			return got, err
		}
		got.ids = append(got.ids, cursor.GetCurrentEvent().GetId())
		got.payloads = append(got.payloads, string(cursor.GetCurrentEvent().GetPayload()))
		if limit--; limit == 0 {
			return got, nil
		}
		err = stream.Send(cursor)
	}
	return got, err
}

// expectPayloads consumes a topic to its end and checks the payloads.
func (c *client) expectPayloads(t testing.TB, consumer, topic, id, want string) {
	t.Helper()
	got, err := c.consume(testContext(t), consumer, topic, id, 0)
	if code := status.Code(err); code != codes.ResourceExhausted || got.String() != want {
		t.Errorf("%s in %.40q at %q gets %q, and then %v; want %q", consumer, topic, id, got, err, want)
	}
}
