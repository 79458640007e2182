package source

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// connection is a feed and the goroutine that reads it.
type connection struct {
	Feed
	cancel context.CancelFunc
	ended  chan struct{}
}

// connect opens a feed, and reads it from then on.
func (w *worker) connect(ctx context.Context, at Cursor) {
	feed, err := w.origin.Open(ctx, at)
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if w.core.Opened(time.Now(), err); err != nil {
			return
		}
		c := &connection{Feed: feed, ended: make(chan struct{})}
		ctx, c.cancel = context.WithCancel(ctx)
		w.feed = c
		w.show(feed)
		go func() {
			defer close(c.ended)
			defer errs.Contain(ctx)
			w.read(ctx, feed)
		}()
	})
}

// read takes batches as long as there is room for them.
func (w *worker) read(ctx context.Context, feed Feed) {
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		w.mail.mu.Lock() // so that nobody begins to wait meanwhile
		defer w.mail.mu.Unlock()
		w.mail.reading.Broadcast()
	})()
	for w.mail.room(ctx) {
		b, err := feed.Next(ctx)
		if errs.Escalate(ctx, err) || ctx.Err() != nil {
			return
		}
		if err != nil {
			w.post(func() { w.core.Broke(time.Now(), err) })
			return
		}
		w.mail.put(func() {
			w.mail.got = append(w.mail.got, b)
			w.mail.budget -= b.size()
		})
	}
}

func (b *Batch) size() int {
	return batchBytes + len(b.Moved) + sizeOf(b.Events)
}

// eventBytes is what an event takes in memory beside its payload and key, with the commit that is made of it.
const eventBytes = 768

func sizeOf(events []Event) int {
	n := len(events) * eventBytes
	for i := range events {
		n += len(events[i].Data) + len(events[i].Key)
	}
	return n
}

// room waits until more may come; false: the feed ends.
func (m *mail) room(ctx context.Context) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for m.budget <= 0 && ctx.Err() == nil {
		m.reading.Wait()
	}
	return ctx.Err() == nil
}

// close ends the reading, then the feed.
func (c *connection) close(w *worker) {
	c.cancel()
	<-c.ended
	w.show(nil)
	defer errs.Contain(w.supervised)
	c.Close()
}

// disconnect closes the feed that there is, at the worker's end.
func (w *worker) disconnect() {
	if w.feed != nil {
		w.feed.close(w)
		w.feed = nil
	}
}

// lateFeed closes one that was opened while the worker ended.
func (w *worker) lateFeed() {
	w.takeMail()
	w.disconnect()
}

func (w *worker) show(f Feed) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open = f
}
