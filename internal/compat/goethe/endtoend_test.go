package goethe

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestNumbersInOrder produces consecutive numbers while a consumer reads from the start and reconnects whenever its
// stream ends. Each number must repeat or follow the previous one.
func TestNumbersInOrder(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		start(t, testcluster.DefaultConfig(t)).inOrder(t, testkit.Scale(1000))
	})
}

// BenchmarkNumbers measures the same workload. Goethe's own test requires 10,000 events in 10 s, or 1 ms each.
func BenchmarkNumbers(b *testing.B) {
	c := start(b, testcluster.DefaultConfig(b), node.WithFS(vfs.OS()))
	b.ResetTimer()
	c.inOrder(b, b.N)
}

func (c *client) inOrder(t testing.TB, numbers int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var producer sync.WaitGroup
	defer producer.Wait()
	producer.Go(func() {
		for i := range numbers {
			c.produce(t, "numbers", strconv.Itoa(i))
		}
	})
	for last := -1; last < numbers-1; {
		if err := c.numbers(ctx, &last, numbers-1); err != nil && status.Code(err) != codes.ResourceExhausted {
			t.Error(err)
			return
		}
	}
}

// numbers consumes numbers on one stream and checks their order.
func (c *client) numbers(ctx context.Context, last *int, until int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.open(ctx, "default", "numbers", "")
	for err == nil && *last < until {
		cursor, bad := stream.Recv()
		if bad != nil {
			return bad
		}
		n, _ := strconv.Atoi(string(cursor.GetCurrentEvent().GetPayload()))
		if n != *last && n != *last+1 {
			return fmt.Errorf("%d comes after %d", n, *last)
		}
		*last = n
		err = stream.Send(cursor)
	}
	return err
}

// TestManyStreamsPerConnection opens more client streams on one connection than the node's other servers allow.
func TestManyStreamsPerConnection(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		c.produce(t, "t", "a")
		ctx := testcluster.Context(t)
		for i := range 200 {
			stream, err := c.open(ctx, fmt.Sprint("consumer-", i), "t", "")
			if err != nil {
				t.Fatal(err)
			}
			if got, err := stream.Recv(); err != nil || string(got.GetCurrentEvent().GetPayload()) != "a" {
				t.Fatalf("with %d other streams open: %v, %v", i, got, err)
			}
		}
		c.produce(t, "t", "b")
	})
}

// TestAbandonedStreams reads single events as Goethe's client does, without closing the streams. The oldest are closed,
// and a consumer that acknowledges is unaffected.
func TestAbandonedStreams(t *testing.T) {
	testkit.Slow(t, "opens thousands of streams")
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		c.produce(t, "t", "a")
		c.produce(t, "t", "b")
		c.produce(t, "t", "c")
		next := func(stream goethepb.Goethe_ConsumeClient, want string) *goethepb.Cursor {
			t.Helper()
			got, err := stream.Recv()
			if err != nil || string(got.GetCurrentEvent().GetPayload()) != want {
				t.Fatalf("got %v, %v; want %s", got, err, want)
			}
			return got
		}
		open := func(consumer string) goethepb.Goethe_ConsumeClient {
			t.Helper()
			stream, err := c.open(t.Context(), consumer, "t", "")
			if err != nil {
				t.Fatal(err)
			}
			return stream
		}
		steady, oldest := open("steady"), open("single")
		_ = steady.Send(next(steady, "a")) // the next Recv reports a failure
		second := next(steady, "b")
		next(oldest, "a")
		for range maxStreams + 1 {
			next(open("single"), "a")
		}
		if _, err := oldest.Recv(); status.Code(err) != codes.Unavailable {
			t.Errorf("the oldest stream ended with %v", err)
		}
		_ = steady.Send(second)
		next(steady, "c")
		c.produce(t, "t", "d")
	})
}

// BenchmarkWaiting measures sequential appends while many consumers wait at the end of a topic.
func BenchmarkWaiting(b *testing.B) {
	for _, consumers := range []int{0, 1000} {
		b.Run(fmt.Sprint(consumers), func(b *testing.B) {
			c := start(b, testcluster.DefaultConfig(b), node.WithFS(vfs.OS()))
			c.produce(b, "busy", "a")
			ctx, cancel := context.WithCancel(b.Context())
			var all sync.WaitGroup
			for i := range consumers {
				topic := fmt.Sprint("quiet-", i%100)
				if i < 100 {
					c.produce(b, topic, "a")
				}
				all.Go(func() {
					for ctx.Err() == nil {
						_, _ = c.consume(ctx, fmt.Sprint("consumer-", i), topic, "", 0)
					}
				})
			}
			defer all.Wait()
			defer cancel()
			c.node.Await("most consumers wait", func() bool { return int(c.server.waiting.Load()) >= consumers*3/4 })
			for b.Loop() {
				c.produce(b, "busy", "a")
			}
		})
	}
}
