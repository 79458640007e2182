package sqlsink

import (
	"cmp"
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink is the transactional sink for a SQL database. It may be used by several lanes concurrently.
type Sink[C Conn] struct {
	plan    *Plan
	dialect Dialect[C]
}

var _ subscription.Rebuilder = (*Sink[Conn])(nil)

// New returns the sink that writes a plan's rows through a dialect.
func New[C Conn](plan *Plan, dialect Dialect[C]) *Sink[C] {
	return &Sink[C]{plan: plan, dialect: dialect}
}

// Close releases the sink's reference to its connection pool.
func (s *Sink[C]) Close() { s.dialect.Close() }

// withConn calls f with a connection and classifies its error. Whatever f does not commit is rolled back.
func (s *Sink[C]) withConn(ctx context.Context, f func(c C) error) error {
	c, err := s.dialect.Connect(ctx)
	if err != nil {
		return s.dialect.Failure(err)
	}
	defer c.Release()
	return s.dialect.Failure(f(c))
}

// Reach validates the subscription against the database, using the delivery code. It leaves nothing behind.
func (s *Sink[C]) Reach(ctx context.Context) error {
	return s.withConn(ctx, func(c C) error { return s.dialect.Check(ctx, c) })
}

// Load returns the lane's row, after waiting for any transaction that has locked it. It also returns the row with a
// FaultStop failure. Passing that row to Commit continues with the table in its current state.
func (s *Sink[C]) Load(ctx context.Context, lane subscription.Lane) (row subscription.Row, err error) {
	err = s.withConn(ctx, func(c C) error {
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
			return lost(configured, quoted, !r.Current.Exists)
		}
		r.Counter, r.Cursor = r.Counter+1, nil
		if err := s.dialect.ResetCheckpoint(ctx, c, lane); err != nil {
			return err
		}
	}
	// not earlier, or another lane could recreate a lost table that awaits an operator's decision
	s.dialect.ClearCache()
	if err := commitRepeatable(ctx, c); err != nil || r.Paused || s.plan.Custom() {
		return err
	}
	return s.dialect.EnsureTable(ctx, c, r)
}

// Pause sets or clears the row's pause flag. Resuming a row that is not paused leaves it unchanged.
func (s *Sink[C]) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return s.withConn(ctx, func(c C) error {
		if err := s.dialect.PauseCheckpoint(ctx, c, lane, paused); err != nil {
			return err
		}
		return commitRepeatable(ctx, c)
	})
}

// commitRepeatable commits a transaction that the caller can safely repeat. An unknown outcome then only means that the
// database is unavailable.
func commitRepeatable(ctx context.Context, c Conn) error {
	err := c.Commit(ctx)
	if errors.Is(err, subscription.ErrUnknown) {
		return &subscription.Failure{Fault: subscription.FaultSink, Message: err.Error()}
	}
	return err
}

// Commit writes the events and the next checkpoint in one transaction.
func (s *Sink[C]) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) error {
	return s.withConn(ctx, func(c C) error {
		w := &Work{Events: len(events)}
		if err := s.commit(ctx, c, lane, known, next, events, w); err != nil {
			return s.dialect.Diagnose(ctx, c, w, s.dialect.Failure(err))
		}
		return nil
	})
}

func (s *Sink[C]) commit(ctx context.Context, c C, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event, w *Work) error {
	if known.Lost {
		s.dialect.ClearCache()
	}
	var refused error
	lock := func(meanwhile func()) (*Checkpoint, error) {
		r, err := s.dialect.LockCheckpoint(ctx, c, lane, meanwhile)
		if err = cmp.Or(refused, err); err != nil {
			return nil, err
		}
		return r, r.check(known, w)
	}
	r, err := lock(func() { refused = w.mapEvents(s.plan, lane, events) })
	if err != nil {
		return err
	}
	write, ended, err := prepare(ctx, c, s.dialect, s.plan, w)
	if err == nil && ended {
		r, err = lock(func() {})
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
