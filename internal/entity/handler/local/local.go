// Package local connects handlers that run in the node's own process. Tasks and results pass through a queue as Go
// values, without encoding.
//
// It has the same guarantees as package remote: frames reach the handler in the dispatcher's order, a handler that
// stops receiving blocks no other, and a misbehaving handler can at worst end its own attachment. User code sees only
// the interfaces of api/handling.
package local

import (
	"context"
	"io"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/entity"
)

// Attach registers a handler. The gateway provides it.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

// link is one attachment. It is an entity.Handler to the dispatcher and a handling.Link to user code.
type link struct {
	attachment *entity.Attached // set before the first Receive

	mu     sync.Mutex
	frames []entity.Frame // queued for Receive
	ended  error          // the error that Receive returns after the last frame
	closed bool           // no more frames are accepted
	wake   chan struct{}
}

// Open attaches a handler and returns the handler's side of the attachment.
func Open(ctx context.Context, hello *gestav1.Hello, attach Attach) (handling.Link, *gestav1.Welcome, error) {
	l := &link{wake: make(chan struct{}, 1)}
	out, w, err := attach(ctx, hello, l)
	if err != nil {
		return nil, nil, err
	}
	l.attachment = out
	return l, w, nil
}

// Send queues a frame for the handler.
func (l *link) Send(f entity.Frame) {
	l.mu.Lock()
	if !l.closed {
		l.frames = append(l.frames, f)
	}
	l.mu.Unlock()
	l.signal()
}

// End ends the attachment from the dispatcher's side.
func (l *link) End(err error) { l.end(err) }

// end stops accepting frames. Receive returns err once it has returned the queued ones. Only the first call has an
// effect.
func (l *link) end(err error) {
	l.mu.Lock()
	if !l.closed {
		l.closed, l.ended = true, err
	}
	l.mu.Unlock()
	l.signal()
}

// signal wakes a blocked Receive, without blocking.
func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Receive waits for frames and merges all queued ones into f.
func (l *link) Receive(f *handling.Frame) error {
	for {
		frames, err := l.take()
		if len(frames) > 0 {
			if merge(f, frames) {
				l.attachment.Sent() // the handler has these parts, so the next ones may be read
			}
			return nil
		}
		if err != nil {
			return err
		}
		<-l.wake
	}
}

// take returns the queued frames and, if the attachment has ended, the reason.
func (l *link) take() (frames []entity.Frame, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	frames = l.frames
	l.frames = nil
	if l.closed {
		l.signal() // wake the next receiver
		return frames, l.ended
	}
	return frames, nil
}

// merge combines frames into f. It reports whether any task has more parts to come.
func merge(f *handling.Frame, frames []entity.Frame) (parts bool) {
	*f = handling.Frame{Evicts: f.Evicts[:0], Tasks: f.Tasks[:0], Faults: f.Faults[:0]}
	for i := range frames {
		from := &frames[i]
		f.Evicts = append(f.Evicts, from.Evicts...)
		f.Tasks = append(f.Tasks, from.Tasks...)
		f.Faults = append(f.Faults, from.Faults...)
		f.Warnings = append(f.Warnings, from.Warnings...)
		if from.Drain != "" {
			f.Drain = from.Drain
		}
	}
	for _, t := range f.Tasks {
		parts = parts || t.More
	}
	return parts
}

// Results passes results and credit to the dispatcher.
func (l *link) Results(rs []*handling.Result, credit int) { l.attachment.Results(rs, credit) }

// Drain asks the dispatcher to stop sending tasks.
func (l *link) Drain(reason string) { l.attachment.Drain(reason) }

// Detach ends the attachment from the handler's side.
func (l *link) Detach(reason string) {
	l.attachment.Detach(reason)
	l.end(io.EOF)
}
