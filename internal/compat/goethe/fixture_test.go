package goethe

import (
	"context"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// client is a Goethe client for a test node.
type client struct {
	goethepb.GoetheClient
	node    *testcluster.Node
	server  *Server
	metrics string // URL of the metrics endpoint
}

// sharedConsumer is the only consumer whose instances share their events.
const sharedConsumer = "Workers"

// addServers adds the Goethe and metrics servers to a node, for one run.
func addServers(t testing.TB, n *testcluster.Node) *client {
	c := &client{node: n}
	m := NewMetrics(false)
	addr := n.AddServer("goethe", func(p *node.Components) node.Server {
		c.server = New(p.RPC(), m, sharedConsumer)
		return c.server
	})
	c.GoetheClient = goethepb.NewGoetheClient(testcluster.DialGRPC(t, addr))
	c.metrics = "http://" + n.AddServer("goethe-metrics", func(*node.Components) node.Server { return m }) + "/metrics"
	return c
}

// start runs one node until the test ends.
func start(t testing.TB, config node.Config, options ...node.Option) *client {
	t.Helper()
	c := addServers(t, testcluster.NewNode(t, config, options...))
	c.node.Start()
	return c
}

// produce appends an event and returns its ID.
func (c *client) produce(t testing.TB, topic, payload string) string {
	t.Helper()
	e, err := c.Produce(testcluster.Context(t), &goethepb.Event{Topic: &goethepb.Topic{Id: topic}, Payload: []byte(payload)})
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
	got, err := c.consume(testcluster.Context(t), consumer, topic, id, 0)
	if code := status.Code(err); code != codes.ResourceExhausted || got.String() != want {
		t.Errorf("%s in %.40q at %q gets %q, and then %v; want %q", consumer, topic, id, got, err, want)
	}
}
