package lane

import (
	"maps"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Ready reports whether the core can accept an operator command: the checkpoint is loaded, and no transaction that
// would move it is in flight.
func (c *Core) Ready() bool {
	return c.stored.load == ioDone && !(c.mode.IsTransactional() && len(c.deliveries.inFlight) > 0)
}

// Settled reports whether the effects of all operator commands have been stored in the checkpoint.
func (c *Core) Settled() bool {
	return c.stored.load == ioDone && len(c.deliveries.skipping) == 0 && c.writes.settled()
}

// Loads returns how often the checkpoint has been loaded. A command that is not settled before the next load may be
// lost.
func (c *Core) Loads() int { return c.stored.loads }

// restart moves the lane to another position and drops its holds, except the refusals up to that position. Events that
// were delivered before are redelivered and marked as repeated.
func (c *Core) restart(at position.Position) {
	next := subscription.Checkpoint{Position: at, Restart: nextRestart(&c.progress.Checkpoint, c.now), Repeated: max(c.progress.Repeated, c.progress.Position.Offset, c.scheduler.sent),
		Reached: c.progress.Reached, Applied: c.progress.Applied, HandlerVersions: c.progress.HandlerVersions}
	next.ClearsFields = c.progress.ClearsFields
	if !c.mode.IsTransactional() {
		next.Reached = at.Offset
	}
	if c.mode.Is(Commands) {
		next.Rewound = next.Restart
	}
	next.Holds = maps.Clone(c.progress.Holds)
	maps.DeleteFunc(next.Holds, func(_ subscription.HoldKey, h subscription.Hold) bool { return !h.Refused || h.Offset > at.Offset })
	c.reset(next)
	c.stored.ahead = nil
	c.health.resume()
	c.health.lastFailed.EventRevision = 0
	c.writes.required = true
}

// Move is an operator's request to restart a lane.
type Move struct {
	To position.Position
	// Accepted is the value of Checkpoint.Accepted at that position.
	Accepted uint64
	// NoRewind, if not nil, is the reason why the sink cannot receive events again.
	NoRewind error
	// Emptied is set if the sink's tables have been emptied.
	Emptied bool
	// Dry validates the request without performing it.
	Dry bool
}

// Move performs an operator's restart. Unless the sink's tables have been emptied, it refuses to apply custom statements
// twice, and to leave the data of lost events in the sink.
func (c *Core) Move(now time.Time, m Move) error {
	c.now = now
	at := c.progress.limitRestart(m.To)
	switch err := c.progress.checkRewind(at.Offset); {
	case m.NoRewind != nil && c.stored.ahead == nil && m.To.Offset < c.progress.Reached:
		return m.NoRewind
	case c.stored.ahead != nil && !m.Emptied:
		return c.stored.errAhead("was not restarted, because that would leave the data of lost events in its target")
	case err != nil && !m.Emptied:
		return err
	case m.Dry:
		return nil
	}
	c.restart(at)
	if c.progress.Accepted = m.Accepted; m.Emptied {
		c.progress.Reached, c.progress.Applied = 0, subscription.Applied{}
	}
	return nil
}

// Flush requests a checkpoint write, unless the lane must be resumed first. It never fails.
func (c *Core) Flush() error {
	c.writes.required = c.writes.required || !c.stored.needsResume()
	return nil
}

// FlushRebuild requests a checkpoint write for a rebuild. The checkpoint is marked as Synced if it has reached offset
// end, and then also as Supersedes if supersedes is set.
func (c *Core) FlushRebuild(end uint64, supersedes bool) error {
	if c.health.stopReason != "" {
		return errNeedsResume
	}
	c.writes.required, c.progress.Synced = true, c.progress.Position.Offset >= end
	c.progress.Supersedes = c.progress.Synced && supersedes
	return nil
}

// Apply runs an operator command on a core that delivers nothing, and reports whether the command requires the
// checkpoint to be stored.
func (c *Core) Apply(command func(*Core) error) (store bool, err error) {
	c.writes.required = false
	err = command(c)
	return c.writes.required, err
}

// Replay immediately retries the events blocked at the given key, or all blocked events if the key is zero. The
// zero key also ends the wait for a stalled split transaction.
func (c *Core) Replay(now time.Time, p subscription.HoldKey) error {
	if c.now = now; c.stored.needsResume() {
		return errNeedsResume
	}
	found, refused := false, false
	for q, h := range c.progress.Holds {
		if p != (subscription.HoldKey{}) && p != q && p != q.Stream() {
			continue
		}
		if h.Refused {
			refused = true
			continue
		}
		h.Attempts, h.Since, h.RetryAt = 0, 0, now.UnixMilli()
		c.progress.Holds[q], found = h, true
	}
	all, stalled := p == subscription.HoldKey{}, c.window.stalledTransaction(now)
	switch {
	case all && stalled != nil:
		stalled.Release()
	case found || all && c.health.isBlocked(now):
	case refused:
		return errReplayRefused
	case !all:
		return errs.New(errs.NotFound, "no parked event at %s; see `gesta subscriptions describe`", p)
	}
	c.retries.scheduleRetry(now)
	c.health.resume()
	c.writes.required = c.writes.required || found
	return nil
}

// errNeedsResume rejects an operator command while needsResume is true.
var errNeedsResume = errs.New(errs.Conflict, "the subscription is paused or ahead of the log, or its checkpoint could not be loaded; check `gesta subscriptions describe` and resume it first")

// Resume continues after a stop. If a TxSink's table was lost or replaced, the checkpoint is written first to record
// that the operator has accepted the current table. If the row was paused, it is read again, because clearing the flag
// has changed it. Resume fails if the lane would start over and apply custom statements twice. A lane that is
// ahead remains stopped.
func (c *Core) Resume(now time.Time) error {
	if err := c.stored.checkStartOver(); err != nil || c.stored.ahead != nil {
		return err
	}
	c.now = now
	if c.stored.row.Paused && !c.stored.row.Lost {
		c.Reload()
	}
	c.writes.required = c.writes.required || c.stored.row.Lost
	c.health.resume()
	return nil
}

// Stop halts delivery until an operator resumes the lane.
func (c *Core) Stop(f *subscription.Failure) {
	c.health.lastFailure = f
	c.health.stopAfter(f)
}

// Busy reports whether a delivery or a checkpoint write is in flight.
func (c *Core) Busy() bool { return len(c.deliveries.inFlight) > 0 || c.writes.inFlight != 0 }

// FinalWrite returns the checkpoint to write at shutdown. It returns nil if the checkpoint is unchanged or a write is
// in flight.
func (c *Core) FinalWrite(now time.Time) *Write {
	if c.now = now; c.mode.IsTransactional() || c.stored.load != ioDone || c.writes.inFlight != 0 || !c.writes.dirty && !c.writes.required {
		return nil
	}
	return &Write{Checkpoint: c.progress.Clone()}
}
