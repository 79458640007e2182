package client

import (
	"cmp"
	"context"
	"io"
)

// batch is a group of events that are processed together.
type batch struct {
	events   []*Recorded
	position string // after the events, including filtered ones; empty if unchanged
	live     bool   // the read has caught up since the previous batch
	size     int
}

// batchBytes is the size at which a batch stops growing. Its last frame can exceed this by the size of one event.
const batchBytes = 256 << 10

// prefetcher reads ahead while the previous batch is being processed, and merges the frames that arrive meanwhile into
// one batch. A lagging reader thus gets large batches, and a caught-up reader gets events without delay. The caught-up
// signal cannot delimit batches, because the server sends it only once per connection.
type prefetcher struct {
	reader  *Reader
	batches chan batch // capacity 1; closed at the end
	err     error      // nil at the end of the events; valid once batches is closed
}

// prefetch starts a read in the background. The caller must close the prefetcher.
func (c *Client) prefetch(ctx context.Context, scope Scope, o ReadOptions) *prefetcher {
	p := &prefetcher{batches: make(chan batch, 1)}
	live := false
	o.OnLive = func() { live = true }
	o.Reuse = false // a batch holds many events
	p.reader = c.Read(ctx, scope, o)
	go func() {
		defer close(p.batches)
		for {
			b, err := p.reader.batch()
			if b.live, live = live, false; err == nil {
				p.put(b)
				continue
			}
			if err != io.EOF {
				p.err = err
			}
			return
		}
	}()
	return p
}

// put merges b into the waiting batch or, if that one is full, blocks until it has been taken.
func (p *prefetcher) put(b batch) {
	select {
	case waiting := <-p.batches:
		if waiting.size >= batchBytes {
			p.batches <- waiting // cannot block, since this is the only sender
			break
		}
		b = waiting.with(b)
	default:
	}
	select {
	case p.batches <- b:
	case <-p.reader.ctx.Done():
	}
}

// with returns b merged with next.
func (b batch) with(next batch) batch {
	b.events = append(b.events, next.events...)
	b.position = cmp.Or(next.position, b.position)
	b.live = b.live || next.live
	b.size += next.size
	return b
}

// close stops the read and waits for its goroutine to exit.
func (p *prefetcher) close() {
	_ = p.reader.Close()
	for range p.batches { // discard unprocessed batches
	}
}

// batch returns the events of the next frame. The batch is empty for a frame that only reports progress, and after a
// lost connection, in which case the next call resumes on another node.
func (r *Reader) batch() (b batch, err error) {
	if err := r.fill(); err != nil {
		r.fail(err)
		return b, err
	}
	if !r.unread {
		return b, nil
	}
	b.size = len(r.in.data)
	for r.unread && r.err == nil {
		if e := r.decode(false); e != nil {
			b.events = append(b.events, e)
		}
	}
	b.position = r.Position()
	return b, r.err
}
