package goethe

import (
	"context"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// instance is a stream of the shared consumer that has received an event and not acknowledged it.
type instance struct {
	goethepb.Goethe_ConsumeClient
	cursor *goethepb.Cursor
	crash  context.CancelFunc
}

func (i *instance) payload() string { return string(i.cursor.GetCurrentEvent().GetPayload()) }

// reconnects fails the test unless a client would open another stream after err.
func reconnects(t *testing.T, err error) {
	t.Helper()
	if code := status.Code(err); code != codes.ResourceExhausted && code != codes.Unavailable {
		t.Fatal(err)
	}
}

// join opens streams until one receives an event.
func (c *client) join(t *testing.T, topic string) *instance {
	t.Helper()
	ctx, crash := context.WithCancel(testcluster.Context(t))
	for i := (&instance{crash: crash}); ; {
		var err error
		if i.Goethe_ConsumeClient, err = c.open(ctx, sharedConsumer, topic, ""); err == nil {
			i.cursor, err = i.Recv()
		}
		if err == nil {
			return i
		}
		reconnects(t, err)
	}
}

// finish acknowledges the instance's event and all that follow on its stream, and returns their payloads.
func (i *instance) finish(t *testing.T) (payloads []string) {
	t.Helper()
	for {
		payloads = append(payloads, i.payload())
		_ = i.Send(i.cursor) // Recv returns the cause of a failure
		var err error
		if i.cursor, err = i.Recv(); err != nil {
			reconnects(t, err)
			return payloads
		}
	}
}

// cursorID returns the ID of the event at the shared consumer's cursor.
func (c *client) cursorID(t *testing.T, topic string) string {
	r, _ := gestav1.NewCursorsClient(c.node.Gateway().AdminConn(internalCaller())).GetCursor(testcluster.Context(t), &gestav1.GetCursorRequest{Name: cursorOf(sharedConsumer, topic)})
	at, _ := position.Parse(r.GetCursor().GetPosition())
	return idOf(at.Offset)
}

// TestSharedConsumer checks that instances hold different events at the same time, that each event is acknowledged once
// although an instance crashes, and that the cursor does not pass an unacknowledged event.
func TestSharedConsumer(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		for _, topic := range []string{"jobs", `Jobs "{x}" \ 日本`} {
			c.expectPayloads(t, sharedConsumer, topic, "", "")
			c.produce(t, "Another topic", "x")
			ids := map[string]string{}
			for _, payload := range strings.Fields("0 a b c d e f") {
				ids[payload] = c.produce(t, topic, payload)
			}
			// The first stream selects the start. It may end before the group offers an event, and acknowledges none.
			if _, err := c.consume(testcluster.Context(t), sharedConsumer, topic, ids["a"], 1); err != nil {
				reconnects(t, err)
			}
			// A group does not offer an event again while the first attempt of an earlier one is in flight.
			crashing, slow := c.join(t, topic), c.join(t, topic)
			crashing.crash()
			var got []string
			for len(got) < 5 {
				got = append(got, c.join(t, topic).finish(t)...)
			}
			if at := c.cursorID(t, topic); at >= ids[slow.payload()] {
				t.Errorf("the cursor is at %s, but %s is not acknowledged", at, ids[slow.payload()])
			}
			got = append(got, slow.finish(t)...)
			if slices.Sort(got); strings.Join(got, " ") != "a b c d e f" {
				t.Errorf("%s: the instances acknowledged %q", topic, got)
			}
			c.expectPayloads(t, sharedConsumer, topic, ids["f"], "") // a client reconnects with the ID of its last event
			c.expectPayloads(t, "other", topic, "", "0 a b c d e f")
			testkit.Eventually(t, "the cursor follows the group", func() bool {
				c.produce(t, topic, "z")
				c.join(t, topic).finish(t)
				return c.cursorID(t, topic) >= ids["f"]
			})
		}
	})
}

// TestSharedConsumerAcrossNodes connects one instance to each node of a cluster.
func TestSharedConsumerAcrossNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		cluster := testcluster.New(t, "n1", "n2", "n3")
		var nodes []*client
		for _, n := range cluster.Nodes() {
			nodes = append(nodes, addServers(t, n))
		}
		cluster.Start()
		for _, c := range nodes {
			c.produce(t, "jobs", "x")
		}
		held := map[string]bool{}
		for _, c := range nodes {
			held[c.join(t, "jobs").cursor.GetCurrentEvent().GetId()] = true
		}
		if len(held) != len(nodes) {
			t.Errorf("the instances hold the events %v, want one each", held)
		}
	})
}
