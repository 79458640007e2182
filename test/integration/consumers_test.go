package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// deliveryLog records the events that consumers have processed, including duplicates.
type deliveryLog struct {
	mu   sync.Mutex
	done []string
}

func (b *deliveryLog) record(d *client.Delivery) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.done = append(b.done, fmt.Sprintf("%s/%d", d.Key, d.Revision))
}

func (b *deliveryLog) has(n int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.done) >= n
}

// subscribe runs a consumer until the returned function is called.
func subscribe(t *testing.T, c *client.Client, name string, o client.SubscribeOptions, handle func(context.Context, *client.Delivery) error) (leave func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Subscribe(ctx, name, handle, o) }()
	leave = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(leave)
	return leave
}

// TestConsumersShareEvents checks that two consumers together process each event once, in order within each stream.
func TestConsumersShareEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		applySubscription(t, n, "mails", `{"topic":"orders","from":"start"}`)
		log, all := dial(t, n), &deliveryLog{}
		for range 2 {
			subscribe(t, n.Client(), "mails", client.SubscribeOptions{Concurrency: 4}, func(_ context.Context, d *client.Delivery) error {
				all.record(d)
				return nil
			})
		}
		for i := range 200 {
			put(t, log, "orders", fmt.Sprint("k", i%5))
		}
		testkit.Eventually(t, "all events are processed", func() bool { return all.has(200) })
		for k := range 5 {
			for r := range 40 {
				one, next := fmt.Sprintf("k%d/%d", k, r+1), fmt.Sprintf("k%d/%d", k, r+2)
				if i, j := slices.Index(all.done, one), slices.Index(all.done, next); i < 0 || j >= 0 && j < i {
					t.Fatalf("%s was delivered at index %d, %s at index %d", one, i, next, j)
				}
			}
		}
		if len(all.done) != 200 {
			t.Errorf("%d events were processed, want 200", len(all.done))
		}
	})
}

// TestVerdicts covers a consumer that parks an event, one that fails once, and one that disconnects with an event in
// flight.
func TestVerdicts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		applySubscription(t, n, "mails", `{"topic":"orders","from":"start"}`)
		log, c, all, failed := dial(t, n), n.Client(), &deliveryLog{}, false
		put(t, log, "orders", "lost")
		taken := make(chan struct{})
		leave := subscribe(t, c, "mails", client.SubscribeOptions{}, func(ctx context.Context, d *client.Delivery) error {
			close(taken)
			<-ctx.Done()
			return ctx.Err()
		})
		<-taken
		leave()
		put(t, log, "orders", "bad")
		put(t, log, "orders", "bad")
		put(t, log, "orders", "late")
		subscribe(t, c, "mails", client.SubscribeOptions{}, func(_ context.Context, d *client.Delivery) error {
			switch {
			case d.Key == "bad":
				return client.Park("no such customer")
			case d.Key == "late" && !failed:
				failed = true
				return client.RetryAfter(50*time.Millisecond, "not yet")
			}
			all.record(d)
			return nil
		})
		testkit.Eventually(t, "both streams are processed", func() bool { return all.has(2) })
		if slices.Sort(all.done); !slices.Equal(all.done, []string{"late/1", "lost/1"}) {
			t.Error(all.done)
		}
		var held []client.HeldStream
		testkit.Eventually(t, "one stream is parked", func() bool {
			lanes, err := c.SubscriptionLanes(testcluster.Context(t), "mails")
			if err == nil && len(lanes) == 1 {
				held = lanes[0].Held
			}
			return len(held) == 1
		})
		if h := held[0]; h.Key != "bad" || h.Revision != 1 || !h.Parked || h.Reason != "no such customer" {
			t.Errorf("%+v", h)
		}
		if _, err := c.DeleteStream(testcluster.Context(t), "orders", "bad", false); err != nil {
			t.Fatal(err)
		}
		lanes, err := c.SubscriptionLanes(testcluster.Context(t), "mails")
		if err != nil || len(lanes[0].Held) != 1 || !strings.HasPrefix(lanes[0].Held[0].Reason, "the event has been deleted, so a replay starts at revision 3") {
			t.Errorf("a stream that was deleted while parked: %+v %v", lanes, err)
		}
	})
}

// TestPull pulls events with unary calls, and acknowledges one in time and one too late.
func TestPull(t *testing.T) { testcluster.Run(t, testPull) }

func testPull(t *testing.T) {
	n := testcluster.StartNode(t)
	applySubscription(t, n, "mails", `{"topic":"orders","from":"start","to":{"consumers":{"ack_timeout":"300ms"}}}`)
	log, all := dial(t, n), gestav1.NewSubscriptionsClient(n.Connect())
	put(t, log, "orders", "a")
	put(t, log, "orders", "a")
	pull := func() string {
		t.Helper()
		r, err := all.Pull(testcluster.Context(t), &gestav1.PullRequest{Name: "mails", Max: 5, Wait: durationpb.New(10 * time.Second)})
		if err != nil || len(r.GetDeliveries()) != 1 {
			t.Fatalf("%v %v", r, err)
		}
		return r.GetDeliveries()[0].GetAttempt()
	}
	settle := func(attempt string) int {
		t.Helper()
		r, err := all.Settle(testcluster.Context(t), &gestav1.SettleRequest{Name: "mails", Verdicts: []*gestav1.Verdict{{Attempt: attempt}}})
		if err != nil {
			t.Fatal(err)
		}
		return len(r.GetLate())
	}
	first := pull()
	second := pull() // redelivered after the ack timeout
	if first == second || settle(first) != 1 || settle(second) != 0 || settle(second) != 1 {
		t.Error("a late verdict must be reported as late, and a timely one accepted")
	}
	if third := pull(); settle(third) != 0 {
		t.Error("the stream's next event was not delivered and acknowledged")
	}
}
