package consumer

import (
	"context"
	"crypto/rand"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Consumer is a member of a consumer group. It fetches events from every node that leads one of the subscription's
// shards.
type Consumer struct {
	// Available receives a signal when Take may return events.
	Available chan struct{}

	groups         *Groups
	subscriptionID string // the subscription's ID
	name           string
	lease          time.Duration // how long the consumer holds an event unless it extends the lease
	opaque         bool          // see consumerRequest.opaque

	ctx   context.Context // cancels pending long polls
	mu    sync.Mutex
	nodes map[uint64]bool // true if the node may have events; false while it is being long-polled
}

const (
	// longPollTimeout is the duration of one long poll of a node.
	longPollTimeout = 20 * time.Second
	// peerRetryInterval is the delay before retrying a node that did not respond.
	peerRetryInterval = 200 * time.Millisecond
	// peerTimeout limits requests other than long polls.
	peerTimeout = 3 * time.Second
)

// NewConsumer returns a consumer of the subscription with the ID of. Its long polls end when ctx is done.
func (g *Groups) NewConsumer(ctx context.Context, of string, lease time.Duration) *Consumer {
	c := &Consumer{groups: g, subscriptionID: of, name: rand.Text(), lease: lease, ctx: ctx, nodes: map[uint64]bool{}, Available: make(chan struct{}, 1)}
	c.discoverNodes()
	return c
}

// discoverNodes adds nodes that have joined the cluster.
func (c *Consumer) discoverNodes() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, node := range c.groups.nodes() {
		if _, known := c.nodes[node]; !known {
			c.nodes[node] = true
		}
	}
}

// Take returns the available events, limited by count and by frameBytes. It does not wait for more.
func (c *Consumer) Take(limit int) (taken []*gestav1.Delivery) {
	size := 0
	for _, node := range c.readyNodes() {
		ctx, cancel := context.WithTimeout(c.ctx, peerTimeout)
		q := consumerRequest{Do: opTake, Subscription: c.subscriptionID, Consumer: c.name, Most: limit - len(taken), Lease: c.lease, opaque: c.opaque}
		a, err := c.groups.callNode(ctx, node, &q)
		cancel()
		taken, size = append(taken, a.GetDeliveries()...), size+proto.Size(a)
		if len(taken) >= limit || size >= frameBytes {
			break
		}
		c.setAvailable(node, false)
		go c.await(node, err)
	}
	return taken
}

// readyNodes returns the nodes that may have events for the consumer.
func (c *Consumer) readyNodes() (nodes []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for node, ready := range c.nodes {
		if ready {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// setAvailable records whether a node may have events.
func (c *Consumer) setAvailable(node uint64, ready bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[node] = ready
}

// await long-polls a node, and signals the consumer when the node may have events. err is the result of the previous
// call to that node; if it is not nil, await pauses first.
func (c *Consumer) await(node uint64, err error) {
	for first := true; first || err != nil; first = false {
		if err != nil && retry.Sleep(c.ctx, peerRetryInterval) != nil {
			return
		}
		_, err = c.groups.callNode(c.ctx, node, &consumerRequest{Do: opWait, Subscription: c.subscriptionID, Consumer: c.name, Wait: longPollTimeout})
		if c.ctx.Err() != nil {
			return
		}
	}
	c.setAvailable(node, true)
	select {
	case c.Available <- struct{}{}:
	default:
	}
}

// Leave releases the consumer's unacknowledged events on all nodes. lost is set if the consumer's connection failed, in
// which case one of the events may have crashed it.
func (c *Consumer) Leave(lost bool) {
	for _, node := range c.groups.nodes() {
		go func() {
			ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
			defer cancel()
			// If a node misses this request, the leases expire there.
			_, _ = c.groups.callNode(ctx, node, &consumerRequest{Do: opLeave, Subscription: c.subscriptionID, Consumer: c.name, Lost: lost})
		}()
	}
}

// Verdict is a consumer's result for an attempt. A nil Failure acknowledges the event.
type Verdict struct {
	Attempt string
	Failure *subscription.Failure `json:",omitempty"`
}

// err returns the verdict as the result of a delivery.
func (v *Verdict) err() error {
	if v.Failure == nil {
		return nil
	}
	return v.Failure
}

// Settle forwards verdicts to the nodes that own the attempts. It returns the attempts that had already ended.
func (g *Groups) Settle(ctx context.Context, of string, all []Verdict) (delay []string, err error) {
	return callOwners(ctx, g, all, func(v Verdict) string { return v.Attempt }, func(owned []Verdict) consumerRequest {
		return consumerRequest{Do: opSettle, Subscription: of, Verdicts: owned}
	})
}

// Extend renews the leases of attempts. It returns the attempts that had already ended.
func (g *Groups) Extend(ctx context.Context, of string, all []string, lease time.Duration) (delay []string, err error) {
	return callOwners(ctx, g, all, func(name string) string { return name }, func(owned []string) consumerRequest {
		return consumerRequest{Do: opExtend, Subscription: of, Lease: lease, Attempts: owned}
	})
}

// callOwners groups attempts by the node that owns them and calls those nodes concurrently. name returns the name of
// an attempt, and req builds the request for the attempts of one node. The result lists the attempts
// that had already ended, and the names that no node has issued.
func callOwners[T any](ctx context.Context, g *Groups, all []T, name func(T) string, req func([]T) consumerRequest) (delay []string, err error) {
	owners, nodes := map[uint64][]T{}, g.nodes()
	for _, one := range all {
		owner, ok := attemptOwner(name(one))
		if !ok || !slices.Contains(nodes, owner) {
			delay = append(delay, name(one))
			continue
		}
		owners[owner] = append(owners[owner], one)
	}
	var mu sync.Mutex
	var asked sync.WaitGroup
	call := func(owner uint64) {
		q := req(owners[owner])
		a, failed := g.callNode(ctx, owner, &q)
		mu.Lock()
		defer mu.Unlock()
		if delay = append(delay, a.GetLate()...); failed != nil {
			err = failed
		}
	}
	for owner := range owners {
		if owner != g.self() {
			asked.Go(func() { call(owner) })
		}
	}
	if owners[g.self()] != nil {
		call(g.self()) // the local call does not block
	}
	asked.Wait()
	return delay, err
}

// ReadVerdicts validates a consumer's verdicts and converts them to delivery results.
func ReadVerdicts(all []*gestav1.Verdict) ([]Verdict, error) {
	read := make([]Verdict, len(all))
	for i, v := range all {
		after := v.GetAfter().AsDuration()
		refuse := func(field, text string) error {
			return errs.New(errs.Invalid, "invalid verdict (the consumer's response to a delivered event): %s", text).With("field", "verdicts."+field)
		}
		switch {
		case v.GetAttempt() == "":
			return nil, refuse("attempt", "attempt is required; pass the attempt token that was received with the event")
		case v.GetRetry() && v.GetPark():
			return nil, refuse("park", "retry and park are mutually exclusive")
		case v.GetAfter() != nil && (!v.GetRetry() || after < 0):
			return nil, refuse("after", "after (the retry delay) requires retry and must not be negative")
		case v.GetReason() != "" && !v.GetRetry() && !v.GetPark():
			return nil, refuse("reason", "reason requires retry or park; without them, the event is acknowledged")
		}
		read[i].Attempt = v.GetAttempt()
		switch {
		case v.GetPark():
			read[i].Failure = &subscription.Failure{Fault: subscription.FaultPark, Reason: v.GetReason()}
		case after > 0:
			read[i].Failure = &subscription.Failure{Fault: subscription.FaultEvent, Message: v.GetReason(), RetryAfter: after}
		case v.GetRetry():
			read[i].Failure = &subscription.Failure{Message: v.GetReason()}
		}
	}
	return read, nil
}
