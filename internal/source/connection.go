package source

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// connection is an open feed together with the goroutine that reads it.
type connection struct {
	Feed
	cancel context.CancelFunc
	ended  chan struct{}
	syncs  chan struct{} // holds the pending Actions.Sync
}

// connect opens a feed at the given checkpoint and starts reading it.
func (w *worker) connect(ctx context.Context, at Checkpoint) {
	feed, err := w.connector.Open(ctx, at)
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if w.core.Opened(time.Now(), err); err != nil {
			return
		}
		c := &connection{Feed: feed, ended: make(chan struct{}), syncs: make(chan struct{}, 1)}
		ctx, c.cancel = context.WithCancel(ctx)
		w.feed = c
		w.publishFeed(feed)
		if covering, ok := feed.(CoverageFeed); ok && w.core.recorder != nil {
			w.core.Describe(covering)
			w.spawn(func() { w.serveHeartbeats(ctx, c, covering) })
		}
		go func() {
			defer close(c.ended)
			defer errs.Contain(ctx)
			w.read(ctx, feed)
		}()
	})
}

// read passes batches from the feed to the worker's loop, pausing whenever the read-ahead budget is used up.
func (w *worker) read(ctx context.Context, feed Feed) {
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		w.mailbox.mu.Lock() // prevents a missed wakeup in waitForBudget
		defer w.mailbox.mu.Unlock()
		w.mailbox.reading.Broadcast()
	})()
	for w.mailbox.waitForBudget(ctx) {
		b, err := feed.Next(ctx)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		if err != nil {
			w.post(func() { w.core.FeedFailed(time.Now(), err) })
			return
		}
		w.mailbox.put(func() {
			w.mailbox.batches = append(w.mailbox.batches, b)
			w.mailbox.budget -= b.size()
		})
	}
}

// size estimates the memory that the batch uses.
func (b *Batch) size() int {
	return batchBytes + len(b.Patch) + sizeOf(b.Events) + definitionsSize(b.Tables)
}

// eventBytes estimates the memory that an event and its share of a commit use, excluding the payload and key.
const eventBytes = 768

// sizeOf estimates the memory that the events use.
func sizeOf(events []Event) int {
	n := len(events) * eventBytes
	for i := range events {
		n += len(events[i].Data) + len(events[i].Key)
	}
	return n
}

// waitForBudget blocks until another batch may be read. It returns false if ctx is done.
func (m *mailbox) waitForBudget(ctx context.Context) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.budget <= 0 && ctx.Err() == nil {
		m.reading.Wait()
	}
	return ctx.Err() == nil
}

// close stops the reading goroutine and then closes the feed.
func (c *connection) close(w *worker) {
	c.cancel()
	<-c.ended
	w.publishFeed(nil)
	defer errs.Contain(w.supervised)
	c.Close()
}

// disconnect closes the current feed, if any, when the worker stops.
func (w *worker) disconnect() {
	if w.feed != nil {
		w.feed.close(w)
		w.feed = nil
	}
}

// publishFeed makes the open feed, or nil, visible to status reports and drain.
func (w *worker) publishFeed(f Feed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open = f
}
