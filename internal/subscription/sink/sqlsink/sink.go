package sqlsink

import (
	"cmp"
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/subscription"
)

// ErrMirror is returned when a table sink is opened for a mirror.
var ErrMirror = errors.New("a mirror cannot be opened as a table sink; use its package under internal/mirror")

// Sink is the transactional sink for a SQL database. It may be used by several lanes concurrently.
type Sink[C Conn] struct {
	Store[C]
	plan    *Plan
	dialect Dialect[C]
	shadow  *shadowTables[C] // nil unless the sink belongs to a rebuild
}

var _ subscription.Rebuilder = (*Sink[Conn])(nil)

// New returns the sink that writes a plan's rows through a dialect.
func New[C Conn](plan *Plan, dialect Dialect[C]) *Sink[C] {
	return &Sink[C]{Store: NewStore[C](dialect), plan: plan, dialect: dialect}
}

// Reach validates the subscription against the database, using the delivery code. It leaves nothing behind.
func (s *Sink[C]) Reach(ctx context.Context) error {
	return s.WithConn(ctx, func(c C) error {
		if err := s.dialect.Check(ctx, c); err != nil {
			return err
		}
		return s.checkCycles(ctx, c)
	})
}

// Load returns the lane's row, after waiting for any transaction that has locked it. It also returns the row with a
// FaultStop failure. Passing that row to Commit continues with the table in its current state.
func (s *Sink[C]) Load(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	if s.shadow != nil {
		if s.shadow.redirectErr != nil {
			return row, s.dialect.Failure(s.shadow.redirectErr)
		}
		defer s.dropIfRetired(ctx, lane)
	}
	err = s.WithConn(ctx, func(c C) error {
		r, err := s.dialect.LoadCheckpoint(ctx, c, lane)
		if err != nil {
			return err
		}
		err = s.load(ctx, c, lane, r)
		row = r.Row
		return err
	})
	return row, err
}

func (s *Sink[C]) load(ctx context.Context, c C, lane subscription.Lane, r *Checkpoint) error {
	if !r.Paused && r.TableLost() {
		if !s.plan.Refill {
			configured, quoted := s.dialect.Name()
			return lostTableFailure(configured, quoted, !r.Current.Exists)
		}
		r.Counter, r.Cursor = r.Counter+1, nil
		if err := s.dialect.ResetCheckpoint(ctx, c, lane); err != nil {
			return err
		}
	}
	// not earlier, or another lane could recreate a lost table that awaits an operator's decision
	s.dialect.ClearCache()
	if err := CommitRepeatable(ctx, c); err != nil || r.Paused {
		return err
	}
	switch {
	case !s.plan.Custom():
		return s.dialect.EnsureTable(ctx, c, r)
	case s.shadow != nil && len(r.Cursor) == 0:
		return s.createShadows(ctx, c)
	}
	return nil
}

// Commit writes the events and the next checkpoint in one transaction.
func (s *Sink[C]) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) (err error) {
	if s.shadow != nil {
		defer func() {
			if err != nil {
				s.dropIfRetired(ctx, lane)
			}
		}()
	}
	return s.WithConn(ctx, func(c C) error {
		w := &Work{Subscription: lane.Subscription, Events: len(events)}
		write := func(beforeWrite func() error) error {
			return s.commit(ctx, c, lane, known, next, events, w, beforeWrite)
		}
		err := write(func() error { return nil })
		if err != nil {
			err = s.retryOnCycle(ctx, c, w.Batch, err, write)
		}
		if err != nil {
			return s.dialect.Diagnose(ctx, c, w, s.dialect.Failure(err))
		}
		return nil
	})
}

func (s *Sink[C]) commit(ctx context.Context, c C, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event, w *Work, beforeWrite func() error) error {
	if known.Lost {
		s.dialect.ClearCache()
	}
	var refused error
	lock := func(concurrently func()) (*Checkpoint, error) {
		r, err := s.dialect.LockCheckpoint(ctx, c, lane, concurrently)
		if err = cmp.Or(refused, err); err != nil {
			return nil, err
		}
		return r, r.Check(known, w.Events)
	}
	r, err := lock(func() { refused = w.mapEvents(s.plan, lane, events) })
	if err != nil {
		return err
	}
	write, ended, err := prepare(ctx, c, s.dialect, s.plan, w)
	if err == nil && ended {
		r, err = lock(func() {})
	}
	if err == nil {
		err = beforeWrite()
	}
	if err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := s.dialect.SaveCheckpoint(ctx, c, lane, r, next); err != nil {
		return err
	}
	return c.Commit(ctx)
}
