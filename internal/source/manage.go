package source

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// Drainer is a Feed that can say when it has given everything.
type Drainer interface {
	// Drain waits until all that had happened over there when it was called was given, and says with which batch.
	Drain(ctx context.Context) (number uint64, err error)
}

// condition is what somebody waits for. It is asked by the worker's loop, after each step.
type condition struct {
	met  func() (bool, error)
	done chan error
}

var errEnded = errs.New(errs.Unavailable, "the source's worker stopped, probably because of a leader change; retry")

// until has the loop do something, and waits until it has led to something.
func (w *worker) until(ctx context.Context, do func() (met func() (bool, error))) error {
	done := make(chan error, 1)
	w.post(func() { w.awaited = append(w.awaited, condition{do(), done}) })
	select {
	case err := <-done:
		return err
	case <-w.ended:
		return errEnded
	case <-ctx.Done():
		return ctx.Err()
	}
}

// answer tells those who wait.
func (w *worker) answer() {
	waiting := w.awaited[:0]
	for _, c := range w.awaited {
		if met, err := c.met(); met || err != nil {
			c.done <- err
		} else {
			waiting = append(waiting, c)
		}
	}
	clear(w.awaited[len(waiting):])
	w.awaited = waiting
}

// resume has the core go on in another way (Resync or Accept), and waits until the log has that; empty: it tries again at once.
func (w *worker) resume(ctx context.Context, how string) error {
	return w.until(ctx, func() func() (bool, error) {
		if how == "" {
			w.core.Retry()
			return func() (bool, error) { return true, nil }
		}
		ticket := w.core.Resume(how)
		return func() (bool, error) { return w.core.Resumed(ticket), nil }
	})
}

// drain waits until the log has all that had happened when it was called.
func (w *worker) drain(ctx context.Context, name string) error {
	w.mu.Lock()
	feed := w.open
	state, reason := w.stands.state(name)
	w.mu.Unlock()
	if feed == nil {
		return errs.New(errs.Unavailable, "cannot drain source %s while it is %s: %s", name, state, reason)
	}
	can, is := feed.(Drainer)
	if !is {
		return errs.New(errs.Invalid, "cannot drain source %s: it has no upstream system; pause it without draining", name)
	}
	draining, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.supervised, func() { // a feed that panicked never finishes draining
		defer errs.Contain(w.supervised)
		cancel()
	})()
	number, err := can.Drain(draining)
	if err != nil {
		return errs.New(errs.Unavailable, "source %s lost its connection before it was drained: %w", name, err)
	}
	return w.until(ctx, func() func() (bool, error) {
		return func() (bool, error) {
			if w.feed == nil || w.feed.Feed != feed {
				return false, errs.New(errs.Unavailable, "source %s lost its connection before it was drained; retry", name)
			}
			return w.core.InLog() >= number, nil
		}
	})
}

// Resume has the parts of a source that are led here go on in another way, as Core.Resume does, and says how many they are.
func (m *Sources) Resume(ctx context.Context, name, how string) (parts int, err error) {
	for _, r := range m.led(name) {
		if w, _ := r.work(); w != nil {
			err = w.resume(ctx, how)
		} else if how != "" {
			err = note(ctx, r.log, cursorKey(r.of.id), how, m.o.Limits)
		}
		if err != nil {
			return parts, err
		}
		if r.supervisor.Resume(); r.of.truth != nil {
			m.o.Witness(r.of.name).Resume()
		}
		parts++
	}
	return parts, nil
}

// note writes into the cursor of a source without a worker how it is to go on.
func note(ctx context.Context, log Log, key, how string, lim *limits.Limits) error {
	s, err := load(ctx, log, key)
	if err != nil || len(s.at.origins()) == 0 {
		return err // it has not begun, and begins with everything
	}
	me := strings.ToLower(rand.Text()[:13])
	patch := document{own: document{}}
	if err = patch.apply([]byte(how)); err == nil {
		err = patch.apply([]byte(`{"` + own + `":{"writer":"` + me + `"}}`))
	}
	if err != nil {
		return err
	}
	c, err := newBuilder(key, "", "", lim, me).build(&Write{Moved: patch.encode(), Expect: s.revision})
	if err != nil {
		return err
	}
	written := make(chan error, 1)
	log.Submit([]*event.Call{{Commit: c, Done: func(c *event.Call) { written <- c.Err }}})
	select {
	case err = <-written:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Drain waits until the log has what had happened over there when it was called.
func (m *Sources) Drain(ctx context.Context, name string) (parts int, err error) {
	for _, r := range m.led(name) {
		w, why := r.work()
		if r.of.paused {
			return parts, errs.New(errs.Conflict, "cannot drain source %s while it is paused; resume it first", name)
		} else if w == nil {
			return parts, errs.New(errs.Unavailable, "source %s is not running: %w", name, cmpErr(why))
		}
		if err = r.supervisor.Guard(func() error { return w.drain(ctx, name) }); err != nil {
			return parts, err
		}
		parts++
	}
	return parts, nil
}

func cmpErr(why error) error {
	if why == nil {
		return errEnded
	}
	return why
}

// Rest waits until a source that was paused stands still here.
func (m *Sources) Rest(ctx context.Context, name string) (parts int, err error) {
	for {
		m.mu.Lock()
		changed := m.changed
		m.mu.Unlock()
		busy := false
		all := m.led(name)
		for _, r := range all {
			busy = busy || !r.of.paused
		}
		if !busy {
			return len(all), nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// Remove drops what a source that stands still has made in the other system.
func (m *Sources) Remove(ctx context.Context, name string) (parts int, err error) {
	if _, err = m.Rest(ctx, name); err != nil {
		return 0, err
	}
	for _, r := range m.led(name) {
		s, err := load(ctx, r.log, cursorKey(r.of.id))
		if err != nil {
			return parts, err
		}
		err = r.supervisor.Guard(func() error {
			origin, err := m.open(&r.of, r.shard, r.log)
			if err != nil {
				return err
			}
			return origin.Remove(ctx, s.at.origins())
		})
		if err != nil {
			return parts, errs.New(errs.Unavailable, "%w", err)
		}
		parts++
	}
	return parts, nil
}
