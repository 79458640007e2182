package shard

import (
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Listener hears what a shard does. Every field may be nil; none may block.
type Listener struct {
	// Loading tells how many of the segments are in the index at start.
	Loading func(done, of int, since time.Duration)
	// Cut tells of a doubtful last batch that was cut at start.
	Cut func(seglog.Cut)
	// Damaged tells of damage on disk that a read or an append met; the caller got the same error, with the code corrupt. The same
	// damage is told each time that it is met.
	Damaged func(error)
	// Stopped tells that the shard stopped by itself, and why.
	Stopped func(error)
}

// damaged is who hears of damage that was met for a peer.
func (c *Config) damaged() func(error) {
	if c.Listener == nil {
		return nil
	}
	return c.Listener.Damaged
}

// damaged passes an error on. When it is damage, it tells who listens, and adds what to do about it.
func (s *Shard) damaged(err error) error {
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return err
	}
	if l := s.o.Listener; l != nil && l.Damaged != nil {
		l.Damaged(err)
	}
	advice := "no other replica exists, so restore the data directory from the latest intact backup; other data remains available"
	if len(s.status.Load().Conf.Voters) > 1 {
		advice = "the segment is being repaired from another replica; retry"
	}
	e := errs.New(errs.Corrupt, "%w; "+advice, err)
	for name, value := range errs.As(err).Details {
		e = e.With(name, value)
	}
	return e
}
