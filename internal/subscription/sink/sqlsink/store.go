package sqlsink

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Store is the part of a transactional sink that does not depend on what it writes. Package mirror shares it.
type Store[C Conn] struct{ db Database[C] }

// NewStore returns the store for a database.
func NewStore[C Conn](db Database[C]) Store[C] { return Store[C]{db} }

// Close releases the sink's reference to its connection pool.
func (s Store[C]) Close() { s.db.Close() }

// WithConn calls f with a connection and classifies its error. Whatever f does not commit is rolled back.
func (s Store[C]) WithConn(ctx context.Context, f func(c C) error) error {
	c, err := s.db.Connect(ctx)
	if err == nil {
		defer c.Release()
		err = f(c)
	}
	classified := s.db.Failure(err)
	if failure, is := classified.(*subscription.Failure); is && classified != err {
		failure.TimedOut = subscription.IsTimeout(err)
		if login.IsRejected(err) {
			failure.Fault, failure.LoginRejected = subscription.FaultSink, true
		}
	}
	return classified
}

// Pause sets or clears the row's pause flag. Resuming a row that is not paused leaves it unchanged.
func (s Store[C]) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return s.WithConn(ctx, func(c C) error {
		if err := s.db.PauseCheckpoint(ctx, c, lane, paused); err != nil {
			return err
		}
		return CommitRepeatable(ctx, c)
	})
}

// Verify implements subscription.Verifier.
func (s Store[C]) Verify(ctx context.Context, lane subscription.Lane, known subscription.Row) error {
	return s.WithConn(ctx, func(c C) error {
		r, err := s.db.LockCheckpoint(ctx, c, lane, func() {})
		if err != nil {
			return err
		}
		return r.Check(known, 0)
	})
}

// ListCheckpoints implements subscription.CheckpointLister.
func (s Store[C]) ListCheckpoints(ctx context.Context, shard uint32) (all map[subscription.Lane][]byte, err error) {
	err = s.WithConn(ctx, func(c C) error {
		all, err = s.db.ListCheckpoints(ctx, c, shard)
		return err
	})
	return all, err
}

// CommitRepeatable commits a transaction that the caller can safely repeat. An unknown outcome then only means that the
// database is unavailable.
func CommitRepeatable(ctx context.Context, c Conn) error {
	err := c.Commit(ctx)
	if errors.Is(err, subscription.ErrOutcomeUnknown) {
		return &subscription.Failure{Fault: subscription.FaultSink, Message: err.Error()}
	}
	return err
}
