package subscription

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// consumer is a member of a consumer group. It fetches events from every node that leads one of the subscription's
// shards.
type consumer struct {
	all   *Subscriptions
	of    string // the subscription's ID
	name  string
	lease time.Duration // how long the consumer holds an event unless it extends the lease

	ctx   context.Context // cancels pending long polls
	mu    sync.Mutex
	nodes map[uint64]bool // true if the node may have events; false while it is being long-polled
	news  chan struct{}
}

const (
	// longPollTimeout is the duration of one long poll of a node.
	waitAtOnce = 20 * time.Second
	// peerRetryInterval is the delay before retrying a node that did not respond.
	askAgain = 200 * time.Millisecond
	// peerTimeout limits requests other than long polls.
	answerWithin = 3 * time.Second
)

func (m *Subscriptions) newConsumer(ctx context.Context, of string, lease time.Duration) *consumer {
	c := &consumer{all: m, of: of, name: rand.Text(), lease: lease, ctx: ctx, nodes: map[uint64]bool{}, news: make(chan struct{}, 1)}
	c.meet()
	return c
}

// discoverNodes adds nodes that have joined the cluster.
func (c *consumer) meet() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, node := range c.all.nodes() {
		if _, known := c.nodes[node]; !known {
			c.nodes[node] = true
		}
	}
}

// take returns the available events, limited by count and by frameBytes. It does not wait for more.
func (c *consumer) take(most int) (taken []*gestav1.Delivery) {
	size := 0
	for _, node := range c.promising() {
		ctx, cancel := context.WithTimeout(c.ctx, answerWithin)
		q := question{Do: doTake, Subscription: c.of, Consumer: c.name, Most: most - len(taken), Lease: c.lease}
		a, err := c.all.ask(ctx, node, &q)
		cancel()
		taken, size = append(taken, a.GetDeliveries()...), size+proto.Size(a)
		if len(taken) >= most || size >= frameBytes {
			break
		}
		c.set(node, false)
		go c.await(node, err)
	}
	return taken
}

func (c *consumer) promising() (nodes []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for node, promises := range c.nodes {
		if promises {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (c *consumer) set(node uint64, promises bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[node] = promises
}

// await long-polls a node, and signals the consumer when the node may have events.
func (c *consumer) await(node uint64, err error) {
	for first := true; first || err != nil; first = false {
		if err != nil && !sleep(c.ctx, askAgain) {
			return
		}
		_, err = c.all.ask(c.ctx, node, &question{Do: doWait, Subscription: c.of, Consumer: c.name, Wait: waitAtOnce})
		if c.ctx.Err() != nil {
			return
		}
	}
	c.set(node, true)
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// leave releases the consumer's unacknowledged events on all nodes.
func (c *consumer) leave(lost bool) {
	for _, node := range c.all.nodes() {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), answerWithin)
			defer cancel()
			// If a node misses this request, the leases expire there.
			_, _ = c.all.ask(ctx, node, &question{Do: doLeave, Subscription: c.of, Consumer: c.name, Lost: lost})
		}()
	}
}

// verdict is a consumer's result for an attempt. A nil Failure acknowledges the event.
type verdict struct {
	Attempt string
	Failure *Failure `json:",omitempty"`
}

func (v *verdict) err() error {
	if v.Failure == nil {
		return nil
	}
	return v.Failure
}

// settle forwards verdicts to the nodes that own the attempts. It returns the attempts that had already ended.
func (m *Subscriptions) settle(ctx context.Context, of string, all []verdict) (late []string, err error) {
	return m.atHome(ctx, len(all), func(i int) string { return all[i].Attempt }, func(here []int) question {
		q := question{Do: doSettle, Subscription: of}
		for _, i := range here {
			q.Verdicts = append(q.Verdicts, all[i])
		}
		return q
	})
}

// extend renews the leases of attempts. It returns the attempts that had already ended.
func (m *Subscriptions) extend(ctx context.Context, of string, all []string, lease time.Duration) (late []string, err error) {
	return m.atHome(ctx, len(all), func(i int) string { return all[i] }, func(here []int) question {
		q := question{Do: doExtend, Subscription: of, Lease: lease}
		for _, i := range here {
			q.Attempts = append(q.Attempts, all[i])
		}
		return q
	})
}

// callOwners groups n attempts by the node that owns them and calls those nodes concurrently. An attempt name that no
// node has issued is reported as late.
func (m *Subscriptions) atHome(ctx context.Context, n int, name func(int) string, ask func([]int) question) (late []string, err error) {
	homes := map[uint64][]int{}
	for i := range n {
		home, ok := homeOf(name(i))
		if !ok || !slices.Contains(m.nodes(), home) {
			late = append(late, name(i))
			continue
		}
		homes[home] = append(homes[home], i)
	}
	var mu sync.Mutex
	var asked sync.WaitGroup
	for home, here := range homes {
		asked.Go(func() {
			q := ask(here)
			a, failed := m.ask(ctx, home, &q)
			mu.Lock()
			defer mu.Unlock()
			if late = append(late, a.GetLate()...); failed != nil {
				err = failed
			}
		})
	}
	asked.Wait()
	return late, err
}
