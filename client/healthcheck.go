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
func (h *healthChecker) watch(n *node, cancel func()) (stop func()) {
	w := &watcher{n, cancel}
	h.mu.Lock()
	h.waiting[w] = struct{}{}
	h.mu.Unlock()
	select {
	case h.woken <- struct{}{}:
	default:
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.waiting, w)
	}
}

// run probes the watched nodes until the client is closed. It sleeps while there are none.
func (h *healthChecker) run() {
	tick := time.NewTicker(healthCheckInterval)
	defer tick.Stop()
	for h.client.ctx.Err() == nil {
		nodes := h.nodes()
		if len(nodes) == 0 {
			select {
			case <-h.client.ctx.Done():
			case <-h.woken:
			}
			tick.Reset(healthCheckInterval)
		}
		select {
		case <-h.client.ctx.Done():
		case <-tick.C:
		}
		var asked sync.WaitGroup
		for _, n := range nodes {
			if n.lastResponse.since() > healthCheckInterval/2 {
				asked.Go(func() { h.probe(n) })
			}
		}
		asked.Wait()
	}
}

// nodes returns the nodes that have a watcher.
func (h *healthChecker) nodes() (all []*node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := map[*node]bool{}
	for w := range h.waiting {
		if !seen[w.node] {
			seen[w.node] = true
			all = append(all, w.node)
		}
	}
	return all
}

// probe sends a health check to n, and cancels its watchers if it does not respond.
func (h *healthChecker) probe(n *node) {
	if h.client.responds(n) {
		return
	}
	h.client.nodes.markFailed(n)
	if h.client.nodes.current() != n {
		h.cancelWatchers(n) // resume on another node without waiting for the reconnect
		h.client.reconnect(n)
		return
	}
	h.client.reconnect(n)
	h.cancelWatchers(n)
}

// cancelWatchers cancels all streams that are waiting for n.
func (h *healthChecker) cancelWatchers(n *node) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for w := range h.waiting {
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
func (a *atomicTime) touch() { a.at.Store(int64(time.Since(monotonicEpoch))) }

func (a *atomicTime) since() time.Duration {
	return time.Since(monotonicEpoch) - time.Duration(a.at.Load())
}
