// Package local serves handlers in the node's own process: tasks and results are handed over as they are.
//
// It promises what handler/remote does: frames reach the handler in the order in which the dispatcher gave them; a handler that does
// not receive holds up nobody else; and what it does wrong ends at worst its own attachment. Between the two sides is a queue, and no
// encoding. It knows neither the user's code, which is behind api/handling, nor entities, which the dispatcher runs.
package local

import (
	"context"
	"io"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/entity"
)

// Attach lets a handler serve; it is the gateway's.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

// link is one attachment; its end for the dispatcher is an entity.Handler, that for the user's code a handling.Link.
type link struct {
	out *entity.Attached // set before anybody receives

	mu     sync.Mutex
	frames []entity.Frame
	ended  error
	over   bool // no frame is added any more
	wake   chan struct{}
}

// Open attaches a handler, whose side of the attachment is the link.
func Open(ctx context.Context, hello *gestav1.Hello, attach Attach) (handling.Link, *gestav1.Welcome, error) {
	l := &link{wake: make(chan struct{}, 1)}
	out, w, err := attach(ctx, hello, l)
	if err != nil {
		return nil, nil, err
	}
	l.out = out
	return l, w, nil
}

// Send takes a frame for the handler.
func (l *link) Send(f entity.Frame) {
	l.mu.Lock()
	if !l.over {
		l.frames = append(l.frames, f)
	}
	l.mu.Unlock()
	l.nudge()
}

// End ends the attachment from the dispatcher's side.
func (l *link) End(err error) { l.end(err) }

func (l *link) end(err error) {
	l.mu.Lock()
	if !l.over {
		l.over, l.ended = true, err
	}
	l.mu.Unlock()
	l.nudge()
}

func (l *link) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Receive gives what has gathered.
func (l *link) Receive(f *handling.Frame) error {
	for {
		frames, err := l.take()
		if len(frames) > 0 {
			if merge(f, frames) {
				l.out.Sent() // the next parts may be read: these are in the handler's hands
			}
			return nil
		}
		if err != nil {
			return err
		}
		<-l.wake
	}
}

// take gives the frames that have gathered, and why no more come.
func (l *link) take() (frames []entity.Frame, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	frames = l.frames
	l.frames = nil
	if l.over {
		l.nudge() // for the next to receive
		return frames, l.ended
	}
	return frames, nil
}

// merge makes one frame of several; parts tells that some of its tasks are parts of one.
func merge(f *handling.Frame, frames []entity.Frame) (parts bool) {
	*f = handling.Frame{Evicts: f.Evicts[:0], Tasks: f.Tasks[:0], Faults: f.Faults[:0]}
	for i := range frames {
		from := &frames[i]
		f.Evicts = append(f.Evicts, from.Evicts...)
		f.Tasks = append(f.Tasks, from.Tasks...)
		f.Faults = append(f.Faults, from.Faults...)
		if from.Drain != "" {
			f.Drain = from.Drain
		}
	}
	for _, t := range f.Tasks {
		parts = parts || t.More
	}
	return parts
}

// Results gives results to the dispatcher.
func (l *link) Results(rs []*handling.Result, credit int) { l.out.Results(rs, credit) }

// Drain asks for no more tasks.
func (l *link) Drain(reason string) { l.out.Drain(reason) }

// Detach ends the attachment from the handler's side.
func (l *link) Detach(reason string) {
	l.out.Detach(reason)
	l.end(io.EOF)
}
