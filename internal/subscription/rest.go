package subscription

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// rest is how far a lane came, while no worker has its cursor: somebody has paused it, or its receiver is away. So its
// lag grows like that of any other.
type rest struct {
	mu     sync.Mutex
	known  bool
	cursor Cursor
	reads  *event.ReadSpec // from behind the last event that was looked at
	keep   func(*eventwire.View) bool
	oldest time.Time // when the first event was recorded that waits; zero: none was found yet
}

// peeker is a Ledger whose cursor can be read without making anything. One that follows a shard from elsewhere has no
// copy in the log.
type peeker interface {
	Peek(ctx context.Context, lane Lane) (Row, error)
}

// set takes the cursor that a worker had last, if it had one.
func (r *rest) set(at Cursor, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cursor, r.known = at, known
	r.reads, r.oldest = nil, time.Time{}
}

// last is the cursor of a lane that has ended.
func (r *running) last() (at Cursor, known bool) {
	if w, _ := r.state(); w != nil {
		return w.core.cursor, w.core.loads > 0
	}
	r.rest.mu.Lock()
	defer r.rest.mu.Unlock()
	return r.rest.cursor, r.rest.known
}

// atRest adds to a status how far the lane came.
func (m *Subscriptions) atRest(ctx context.Context, r *running, s *Status) error {
	at := &r.rest
	at.mu.Lock()
	defer at.mu.Unlock()
	if !at.known {
		c, _, err := m.kept(ctx, r)
		if err != nil {
			return err
		}
		at.known, at.cursor = true, c
	}
	s.stand(&at.cursor)
	var err error
	if at.oldest.IsZero() {
		err = m.findOldest(ctx, r)
	}
	s.Oldest = at.oldest
	return err
}

// kept reads a lane's cursor where that changes nothing; a lane that has none is at its start.
func (m *Subscriptions) kept(ctx context.Context, r *running) (at Cursor, found bool, err error) {
	defer errs.Recover(&err)
	at = Cursor{Position: r.of.start(r.lane)}
	if !r.far {
		k := logCursor{log: r.log, key: cursorKey(r.lane)}
		if c, found, err := k.load(ctx); found || err != nil {
			return c, found, err
		}
		return at, false, nil
	}
	open := m.o.Factories[r.of.spec.To.Kind()]
	if open == nil {
		return at, false, nil
	}
	receiver, err := open(r.of.spec)
	if err != nil {
		return at, false, err
	}
	defer receiver.close()
	if p, can := receiver.Ledger.(peeker); can {
		row, err := p.Peek(ctx, r.lane)
		if err != nil || len(row.Cursor) == 0 {
			return at, false, err
		}
		err = at.Fold(row.Cursor)
		return at, true, err
	}
	return at, false, nil
}

// findOldest looks for the first event behind the cursor that the lane would deliver, and goes on where it was the last
// time.
func (m *Subscriptions) findOldest(ctx context.Context, r *running) error {
	at := &r.rest
	if at.reads == nil {
		src, err := m.reads(&r.of, r.lane)
		if err != nil {
			return err
		}
		at.reads, at.keep = &src.Spec, src.Keep
		at.reads.Stale, at.reads.TellEnd = true, true
		if p := at.cursor.Position; p.Offset > 0 {
			at.reads.From = event.Point{Kind: event.AtPosition, Position: p}
		}
	}
	reader, err := r.log.Read(ctx, *at.reads)
	if err != nil {
		return err
	}
	defer reader.Close()
	for at.oldest.IsZero() {
		b, err := reader.Next(ctx)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return nil // the next question looks on
		}
		if err == nil {
			err = at.look(b.Events)
		}
		if err != nil {
			return err
		}
		if at.reads.From = (event.Point{Kind: event.AtPosition, Position: b.Position}); b.Live {
			return nil
		}
	}
	return nil
}

// look takes the first event that waits: what is held back, or finished ahead of others, does not.
func (r *rest) look(recorded [][]byte) error {
	for _, e := range recorded {
		var v eventwire.View
		if err := eventwire.ViewRecorded(e, &v); err != nil {
			return err
		}
		_, held := r.cursor.Holds[Place{Topic: string(v.Topic), Key: string(v.Key)}]
		if held || slices.Contains(r.cursor.Ahead, v.Offset) || r.keep != nil && !r.keep(&v) {
			continue
		}
		r.oldest = time.Unix(0, v.Recorded)
		return nil
	}
	return nil
}
