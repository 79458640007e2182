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
	lookIn   = time.Second
	answerIn = time.Second
)

// healthChecker monitors the nodes that serve long-lived streams, such as reads and handler attachments, on which
// silence is normal. It sends one probe at a time to each node, regardless of the number of streams.
type attention struct {
	client *Client

	mu      sync.Mutex
	waiting map[*watched]struct{}
	woken   chan struct{}
}

// watcher is a stream that is waiting for messages from a node.
type watched struct {
	node   *node
	hangUp func() // cancels the stream, so that it resumes on another node
}

func newAttention(c *Client) *attention {
	return &attention{client: c, waiting: map[*watched]struct{}{}, woken: make(chan struct{}, 1)}
}

// watch monitors n until stop is called, and calls cancel if n is unresponsive. cancel may be called more than once,
// and after stop.
func (a *attention) watch(n *node, hangUp func()) (stop func()) {
	w := &watched{n, hangUp}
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
func (a *attention) run() {
	tick := time.NewTicker(lookIn)
	defer tick.Stop()
	for a.client.ctx.Err() == nil {
		nodes := a.nodes()
		if len(nodes) == 0 {
			select {
			case <-a.client.ctx.Done():
			case <-a.woken:
			}
			tick.Reset(lookIn)
		}
		select {
		case <-a.client.ctx.Done():
		case <-tick.C:
		}
		var asked sync.WaitGroup
		for _, n := range nodes {
			if n.heard.since() > lookIn/2 {
				asked.Go(func() { a.ask(n) })
			}
		}
		asked.Wait()
	}
}

// nodes returns the nodes that have a watcher.
func (a *attention) nodes() (all []*node) {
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
func (a *attention) ask(n *node) {
	if a.client.answers(n) {
		return
	}
	a.client.nodes.leave(n)
	if a.client.nodes.use() != n {
		a.hangUp(n) // resume on another node without waiting for the reconnect
		a.client.renew(n)
		return
	}
	a.client.renew(n)
	a.hangUp(n)
}

// cancelWatchers cancels all streams that are waiting for n.
func (a *attention) hangUp(n *node) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for w := range a.waiting {
		if w.node == n {
			w.hangUp()
		}
	}
}

// responds reports whether n responds to a health check.
func (c *Client) answers(n *node) bool {
	ctx, cancel := context.WithTimeout(c.ctx, answerIn)
	defer cancel()
	if answersOn(ctx, n.conn) {
		n.heard.now()
	}
	return n.heard.since() < answerIn // any other message also counts
}

// reconnect replaces the connection to a silent node if the node responds on a new connection.
func (c *Client) renew(n *node) {
	if w, ok := n.conn.(*connection); ok {
		ctx, cancel := context.WithTimeout(c.ctx, 2*answerIn)
		defer cancel()
		w.renew(ctx)
	}
}

// checkConnection probes a node whose response is overdue, and reconnects if the probe fails.
func (c *Client) check(n *node) {
	if !c.answers(n) {
		c.renew(n)
	}
}

// atomicTime is a monotonic timestamp that is safe for concurrent use.
type moment struct{ at atomic.Int64 }

// monotonicEpoch is the origin of atomicTime values. Storing the elapsed time preserves the monotonic clock.
var begun = time.Now()

func (m *moment) now() { m.at.Store(int64(time.Since(begun))) }

func (m *moment) since() time.Duration { return time.Since(begun) - time.Duration(m.at.Load()) }
