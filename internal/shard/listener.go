package shard

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Listener receives notifications from a shard. Any field may be nil, and no callback may block.
type Listener struct {
	// Loading reports progress during startup: done of the log's segments are indexed, after the given time.
	Loading func(done, of int, since time.Duration)
	// Truncated reports that a possibly incomplete last batch was truncated during startup.
	Truncated func(seglog.Truncation)
	// OnCorruption reports corruption that a read or an append ran into. The caller received the same error, with the
	// code corrupt. The same corruption is reported every time it is encountered.
	OnCorruption func(error)
	// Stopped reports that the shard has stopped because of an error.
	Stopped func(error)
}

// corruptionCallback returns the callback for corruption found while serving a peer.
func (c *Config) corruptionCallback() func(error) {
	if c.Listener == nil {
		return nil
	}
	return c.Listener.OnCorruption
}

// reportCorruption returns err. If err indicates corruption, it also notifies the listener and adds a remedy to the
// message.
func (s *store) reportCorruption(err error) error {
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return err
	}
	if l := s.o.Listener; l != nil && l.OnCorruption != nil {
		l.OnCorruption(err)
	}
	remedy := "no other replica exists, so restore the data directory from the latest intact backup; other data remains available"
	if len(s.status.Load().Conf.Voters) > 1 {
		remedy = "the segment is being repaired from another replica; retry"
	}
	e := errs.New(errs.Corrupt, "%w; "+remedy, err)
	for name, value := range errs.As(err).Details {
		e = e.With(name, value)
	}
	return e
}
