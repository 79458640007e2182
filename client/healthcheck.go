package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Every healthCheckInterval, nodes that have been silent for half of that interval are probed and must respond
	// within healthCheckTimeout. A frozen or partitioned node is thus detected within 2.5 seconds, although its TCP
	// connections stay open much longer.
	healthCheckInterval = time.Second
	healthCheckTimeout  = time.Second
)

// healthChecker monitors the nodes that serve long-lived streams, such as reads and handler attachments, on which
// silence is normal. It sends one probe at a time to each node, regardless of the number of streams.
type healthChecker struct {
	client *Client

	mu      sync.Mutex
	waiting map[*watcher]struct{}
	woken   chan struct{}
}

// watcher is a stream that is waiting for messages from a node.
type watcher struct {
	node   *node
	cancel func() // cancels the stream, so that it resumes on another node
}

func newHealthChecker(c *Client) *healthChecker {
	return &healthChecker{client: c, waiting: map[*watcher]struct{}{}, woken: make(chan struct{}, 1)}
}

// watch monitors n until stop is called, and calls cancel if n is unresponsive. cancel may be called more than once,
// and after stop.
func (a *healthChecker) watch(n *node, cancel func()) (stop func()) {
	w := &watcher{n, cancel}
	a.mu.Lock()
	a.waiting[w] = struct{}{}
	a.mu.Unlock()
	select {
	case a.woken <- struct{}{}:
	default:
	}
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.waiting, w)
	}
}

// run probes the watched nodes until the client is closed. It sleeps while there are none.
func (a *healthChecker) run() {
	tick := time.NewTicker(healthCheckInterval)
	defer tick.Stop()
	for a.client.ctx.Err() == nil {
		nodes := a.nodes()
		if len(nodes) == 0 {
			select {
			case <-a.client.ctx.Done():
			case <-a.woken:
			}
			tick.Reset(healthCheckInterval)
		}
		select {
		case <-a.client.ctx.Done():
		case <-tick.C:
		}
		var asked sync.WaitGroup
		for _, n := range nodes {
			if n.lastResponse.since() > healthCheckInterval/2 {
				asked.Go(func() { a.probe(n) })
			}
		}
		asked.Wait()
	}
}

// nodes returns the nodes that have a watcher.
func (a *healthChecker) nodes() (all []*node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	seen := map[*node]bool{}
	for w := range a.waiting {
		if !seen[w.node] {
			seen[w.node] = true
			all = append(all, w.node)
		}
	}
	return all
}

// probe sends a health check to n, and cancels its watchers if it does not respond.
func (a *healthChecker) probe(n *node) {
	if a.client.responds(n) {
		return
	}
	a.client.nodes.markFailed(n)
	if a.client.nodes.current() != n {
		a.cancelWatchers(n) // resume on another node without waiting for the reconnect
		a.client.reconnect(n)
		return
	}
	a.client.reconnect(n)
	a.cancelWatchers(n)
}

// cancelWatchers cancels all streams that are waiting for n.
func (a *healthChecker) cancelWatchers(n *node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for w := range a.waiting {
		if w.node == n {
			w.cancel()
		}
	}
}

// responds reports whether n responds to a health check.
func (c *Client) responds(n *node) bool {
	ctx, cancel := context.WithTimeout(c.ctx, healthCheckTimeout)
	defer cancel()
	if respondsOn(ctx, n.conn) {
		n.lastResponse.touch()
	}
	return n.lastResponse.since() < healthCheckTimeout // any other message also counts
}

// reconnect replaces the connection to a silent node if the node responds on a new connection.
func (c *Client) reconnect(n *node) {
	if w, ok := n.conn.(*connection); ok {
		ctx, cancel := context.WithTimeout(c.ctx, 2*healthCheckTimeout)
		defer cancel()
		w.renew(ctx)
	}
}

// checkConnection probes a node whose response is overdue, and reconnects if the probe fails.
func (c *Client) checkConnection(n *node) {
	if !c.responds(n) {
		c.reconnect(n)
	}
}

// atomicTime is a monotonic timestamp that is safe for concurrent use.
type atomicTime struct{ at atomic.Int64 }

// monotonicEpoch is the origin of atomicTime values. Storing the elapsed time preserves the monotonic clock.
var monotonicEpoch = time.Now()

// touch sets the timestamp to the current time.
func (m *atomicTime) touch() { m.at.Store(int64(time.Since(monotonicEpoch))) }

func (m *atomicTime) since() time.Duration {
	return time.Since(monotonicEpoch) - time.Duration(m.at.Load())
}
