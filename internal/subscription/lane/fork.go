package lane

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A forced recovery or a restore forks a shard's log: the offsets after the fork are assigned again, under a new
// history. A checkpoint that is stored in the log is restored with it. One that is stored in a TxSink is not, and the
// sink may contain the effects of events that the log has lost. Such a lane is ahead, and stops until an operator
// decides.

// Fork describes how the log's history relates to that of a checkpoint.
type Fork struct {
	// History is the log's current history.
	History uint64
	// Offset is the last offset that both histories share. It is 0 unless Known is set.
	Offset uint64
	// Known is false if the log does not descend from the checkpoint's history, for example because that history began
	// with an earlier restore of the same backup.
	Known bool
}

// restartAt returns the restart number of the event at an offset.
func restartAt(c *subscription.Checkpoint, offset uint64) int64 {
	for _, e := range c.Earlier {
		if offset <= e.UpTo {
			return e.Restart
		}
	}
	return c.Restart
}

// Forked moves a checkpoint that was just loaded into the log's current history. The restart number of the events after
// the fork increases, so that sinks treat them as new even though they reuse revisions. If the sink has the effects of
// lost events, the lane stops, and nothing is stored until an operator decides.
func (c *Core) Forked(now time.Time, f Fork) {
	at := c.progress.Clone()
	if at.Position.History == 0 || at.Position.History == f.History {
		return
	}
	stored, reached := len(c.stored.row.Cursor) > 0, at.Reached
	if !stored && (!f.Known || at.Position.Offset > f.Offset) {
		return // the log reader reports the invalid position
	}
	at.Earlier = append(slices.Clone(at.Earlier), subscription.EarlierRestart{UpTo: f.Offset, Restart: at.Restart})
	at.Restart, at.Position.History = nextRestart(&at, now), f.History
	rewindTo(&at, f.Offset)
	if c.stored.row.Lost && !f.Known {
		at.Reached = reached // custom statements may have been applied to any event
	}
	c.reset(at)
	c.writes.lastOffset = at.Position.Offset
	if !stored || c.stored.row.Lost || reached <= f.Offset {
		c.writes.required = true
		return
	}
	c.stored.ahead = &aheadOfLog{reached: reached, fork: f}
	c.health.stop(c.stored.aheadReason())
}

// rewindTo removes everything after an offset from the checkpoint. The caller must own c.Holds.
func rewindTo(c *subscription.Checkpoint, offset uint64) {
	c.Position.Offset, c.Reached, c.Repeated = min(c.Position.Offset, offset), min(c.Reached, offset), min(c.Repeated, offset)
	c.Ahead = slices.DeleteFunc(slices.Clone(c.Ahead), func(o uint64) bool { return o > offset })
	maps.DeleteFunc(c.Holds, func(_ subscription.HoldKey, h subscription.Hold) bool { return h.Offset > offset })
	for i := range c.Earlier {
		c.Earlier[i].UpTo = min(c.Earlier[i].UpTo, offset)
	}
	c.Applied.Topics = maps.Clone(c.Applied.Topics)
	for topic, newest := range c.Applied.Topics {
		c.Applied.Topics[topic] = min(newest, offset)
	}
}

// aheadOfLog describes a sink that has the effects of lost events.
type aheadOfLog struct {
	reached uint64 // the offset of the newest such event
	fork    Fork
}

// aheadReason describes the state Ahead and its remedies.
func (sc *storedCheckpoint) aheadReason() string {
	a, name := sc.ahead, sc.settings.Name
	text := fmt.Sprintf("the target is ahead of the log by %d offsets: it has events up to offset %d, but a recovery or restore "+
		"kept the log only up to offset %d", a.reached-a.fork.Offset, a.reached, a.fork.Offset)
	if !a.fork.Known {
		text = fmt.Sprintf("the target has events up to offset %d of a history that this log does not contain, such as that of another restore", a.reached)
	}
	var remedies []string
	if sc.mode.HasUnits() && !sc.mode.Is(Mirror) {
		remedies = append(remedies, fmt.Sprintf("run `gesta subscriptions rebuild %s`, which removes their rows", name))
	}
	if sc.fromForkProblem() == "" {
		remedies = append(remedies, fmt.Sprintf("run `gesta subscriptions resume %s --from-fork`, which keeps their data", name))
	}
	if len(remedies) == 0 {
		remedies = append(remedies, "create a new subscription with an empty target")
	}
	return text + ". The target may hold the only copy of the lost events, so save what you need. Then " + strings.Join(remedies, ", or ")
}

// fromForkProblem returns the reason why a lane that is ahead cannot continue from the fork, or "" if it can.
func (sc *storedCheckpoint) fromForkProblem() string {
	if !sc.ahead.fork.Known {
		return "the point at which the histories diverged is unknown"
	}
	return sc.settings.FromForkProblem
}

// errAhead returns the error for a command that is not possible while the lane is ahead.
func (sc *storedCheckpoint) errAhead(action string) error {
	return errs.New(errs.Invalid, "subscription %s %s; %s", sc.settings.Name, action, sc.aheadReason())
}

// ResumeFromFork continues a lane that is ahead from the fork. It does nothing for any other lane.
func (c *Core) ResumeFromFork() error {
	if c.stored.ahead == nil {
		return nil
	}
	if problem := c.stored.fromForkProblem(); problem != "" {
		return c.stored.errAhead("cannot resume from the fork, because " + problem)
	}
	c.stored.ahead, c.writes.required = nil, true
	c.health.resume()
	return nil
}

// AwaitsRebuild reports whether the lane has stopped at a checkpoint that a rebuild may replace.
func (c *Core) AwaitsRebuild() bool {
	return c.stored.ahead != nil || c.mode.HasUnits() && c.stored.unreadable && c.health.stopReason != ""
}

// StopUnreadable stops a lane because the log cannot be read from its checkpoint.
func (c *Core) StopUnreadable(f *subscription.Failure) {
	c.Stop(f)
	c.stored.unreadable = true
}

// StoredCheckpoint returns the checkpoint that a TxSink has stored. If that is ahead of the log, it returns the
// checkpoint at the fork, after which the lane still needs all events.
func (c *Core) StoredCheckpoint() []byte {
	if c.stored.ahead != nil {
		return c.progress.Encode()
	}
	return c.stored.row.Cursor
}

// nextRestart returns the value of Restart after a restart or a history change: the current time in Unix milliseconds,
// but always above the previous value, because sinks compare it to discard stale deliveries.
func nextRestart(c *subscription.Checkpoint, now time.Time) int64 {
	return max(now.UnixMilli(), c.Restart+1)
}
