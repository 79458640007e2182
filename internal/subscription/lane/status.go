package lane

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Status describes the current state of a lane.
type Status struct {
	Subscription string
	Shard        uint32
	Lane         int
	State        string
	// Reason explains why the lane is stalled, and what the operator must do, if anything.
	Reason string
	// Position is the offset up to which all events are complete, except those in Held. Head is the offset of the
	// shard's newest user event.
	Position position.Position
	Head     uint64
	// Reached is the offset of the newest delivered event, or 0 if there is none.
	Reached uint64
	// StateVersions is Checkpoint.StateVersions.
	StateVersions map[string]uint32 `json:"-"`
	// Oldest is the recorded time of the first pending event, excluding Held. It is zero if there is none.
	Oldest time.Time
	Counts Counts
	// LastError is the last failure including the sink's message, which may quote user data.
	LastError    string
	Held         []Held
	FilterErrors FilterErrors
	// LagUnknown is set if the checkpoint or the end of the log could not be read.
	LagUnknown bool
	// Rate is the number of events delivered per second.
	Rate float64
	// PolicySuspended is set while the error policy is suspended and failures are retried indefinitely.
	PolicySuspended bool

	// The remaining fields are not part of the API. The runner completes them if no worker has the checkpoint.

	// Loaded is set if the worker has loaded its checkpoint. Otherwise, Last is its previous checkpoint, if any.
	Loaded bool
	Last   *subscription.Checkpoint
	// MissedDeletions is the last time at which the position may have passed a tombstone that was not delivered, in Unix
	// milliseconds. That happens in a restart, a skip or a parked commit, but not in a history change.
	MissedDeletions int64
	// Pending is the number of incomplete events up to the offset Scanned.
	Pending, Scanned uint64
	// Awaiting is set while the lane waits for the rest of a source transaction.
	Awaiting bool
	// LacksHandler is set while the lane retries because an entity kind has no handler.
	LacksHandler bool
	// Preparing is set while a mirror may lack the definitions up to Position.
	Preparing bool
	// Incomplete explains why the log may lack rows of a table that a mirror copies, if so.
	Incomplete string
	// NamesCommand reports whether the Reason of a stopped lane names the command that continues it.
	NamesCommand bool `json:"-"`
}

// Lag returns the number of events that the lane has yet to deliver. It is an upper bound if the backlog is too long to
// scan, because all of the shard's remaining events then count.
func (s *Status) Lag() uint64 { return s.Pending + s.Head - min(s.Scanned, s.Head) }

// Undelivered returns the recorded time of the oldest undelivered event, including parked ones, or zero if there is
// none.
func (s *Status) Undelivered() time.Time {
	oldest := s.Oldest
	for _, h := range s.Held {
		if h.Recorded != 0 {
			oldest = subscription.Earliest(oldest, time.Unix(0, h.Recorded))
		}
	}
	return oldest
}

// Held is a blocked stream or event, with its hold.
type Held struct {
	subscription.HoldKey
	subscription.Hold
	// Detail is Reason followed by the sink's message, and is marked by package sensitive. It is empty if the message is
	// not known.
	Detail string
}

// Status returns the part of the lane's status that the core knows.
func (c *Core) Status(now time.Time) Status {
	s := Status{State: subscription.Running, Counts: c.counts, Rate: c.rate.valueAt(now), Loaded: c.stored.load == ioDone, Preparing: c.progress.isPreparing(),
		Awaiting: c.window.awaited != nil}
	s.SetProgress(&c.progress.Checkpoint)
	if !s.Loaded {
		s.Last = c.LastLoaded()
	}
	for i, h := range s.Held {
		s.Held[i].Detail = c.retries.notes[h.Event(h.Revision)].detail
	}
	h := c.health
	if h.lastFailure != nil {
		s.LastError = h.lastFailure.Error()
	}
	s.NamesCommand = h.namesCommand
	switch retrying := h.sinkDown || h.attempts > 0 || h.stuck(now); {
	case c.stored.ahead != nil && s.Loaded:
		s.State, s.Reason = subscription.Ahead, c.stored.aheadReason()
	case h.stopReason != "" && c.mode.Is(Mirror) && h.attempts > 0:
		s.State, s.Reason = subscription.Stopped, h.stopReason+c.failures.mirrorRemedy()
	case h.stopReason != "":
		s.State, s.Reason = subscription.Stopped, h.stopReason
	case c.progress.actionsAtHoldLimit():
		s.State, s.Reason = subscription.Retrying, fmt.Sprintf("%d actions are parked or failing, which is the maximum, so further failures stall the others; replay or abandon them", MaxHolds)
	case retrying && c.mode.Is(Mirror):
		s.State, s.Reason = subscription.Retrying, fmt.Sprintf("delivery is stalled: %s%s", h.lastFailure, c.failures.mirrorRemedy())
	case retrying:
		s.State, s.Reason = subscription.Retrying, c.health.stallReason(c.settings.Name)
		if h.attempts > 0 && c.failures.waitsForSink(h.lastFailure) {
			s.Reason += "; on_error does not apply, because strict order cannot tell this failure from an outage"
		}
	case c.stored.load != ioDone:
		s.State, s.Reason = subscription.Starting, s.LastError
	case h.lastFailure != nil && h.lastFailure.Partial && c.progress.Holds[h.lastFailed.Stream()].Attempts > 0:
		s.State, s.Reason = subscription.Retrying, fmt.Sprintf("stream %s is waiting while others continue: %s", h.lastFailed.Stream(), h.lastFailure)
	case h.unattributed && countHolds(&c.progress.Checkpoint, isRetrying) > 0: // the event may have been parked or skipped since
		s.State, s.Reason = subscription.Retrying, c.health.unattributedReason(c.settings.Name)
	default:
		if stale := c.writes.stale(now); stale != "" {
			s.State, s.Reason = subscription.Retrying, stale
		} else if since := c.deliveries.oldestInFlight(); !since.IsZero() && now.Sub(since) >= slowResponse && !c.mode.Is(Consumers) { // slow consumers are normal
			s.Reason = "waiting for the sink to respond since " + since.UTC().Format(time.RFC3339)
		} else if t := c.window.stalledTransaction(now); t != nil {
			s.Reason = t.reason(c.settings.Name)
		} else {
			s.Reason = s.refusalReason()
		}
	}
	s.LacksHandler = s.State == subscription.Retrying && h.lastFailure != nil && h.lastFailure.Reason == subscription.ReasonNoHandler
	if i := slices.IndexFunc(c.window.items, func(it *item) bool { return !it.event.Initial }); i >= 0 {
		s.Oldest = subscription.Earliest(s.Oldest, time.Unix(0, c.window.items[i].event.View.Recorded))
	} else if t := c.window.awaited; t != nil {
		s.Oldest = subscription.Earliest(s.Oldest, time.Unix(0, t.Recorded))
	}
	s.Scanned = max(s.Scanned, c.window.read)
	for _, it := range c.window.items {
		if it.state != itemDone && !it.event.Initial {
			s.Pending++
		}
	}
	if s.State == subscription.Retrying && h.lastFailure != nil && h.lastFailure.RetryAfter > 0 && h.backoffUntil.After(now) {
		s.Reason += fmt.Sprintf("; the sink requested a delay, so the next attempt is at %s (in %s); to retry now, run `gesta subscriptions replay %s`",
			h.backoffUntil.UTC().Format(time.RFC3339), h.backoffUntil.Sub(now).Round(time.Second), c.settings.Name)
	}
	return s
}

// SetProgress copies the position and holds from a checkpoint.
func (s *Status) SetProgress(at *subscription.Checkpoint) {
	s.Position, s.Reached, s.MissedDeletions, s.Held = at.Position, at.Reached, max(restartAt(at, 0), at.SkippedDeletion), nil
	s.StateVersions = at.StateVersions
	s.Pending, s.Scanned, s.Oldest = 0, at.Position.Offset, time.Time{}
	for _, p := range slices.SortedFunc(maps.Keys(at.Holds), subscription.CompareHoldKeys) {
		h := at.Holds[p]
		if h.Deletion && h.FirstOffset != 0 { // the hold does not name the commit's other streams
			s.MissedDeletions = max(s.MissedDeletions, time.Unix(0, h.Recorded).UnixMilli())
		}
		if h.Deferred() {
			s.addDeferred(h)
		} else {
			s.Held = append(s.Held, Held{HoldKey: p, Hold: h})
		}
	}
}

// stallReason describes the failure that is being retried. name is the name of the subscription.
func (h *health) stallReason(name string) string {
	text := fmt.Sprintf("delivery is stalled: %s", h.lastFailure)
	if h.lastFailed.EventRevision > 0 && h.lastFailure.Fault != subscription.FaultSink && h.lastFailure.Fault != subscription.FaultTransient && !h.lastFailure.Partial {
		text += fmt.Sprintf("; the last attempted event was revision %d of %s; if it is the cause, skip it with %s", h.lastFailed.EventRevision, h.lastFailed.Stream(), SkipCommand(name, h.lastFailed))
	}
	return text
}

// unattributedReason describes a failure that cannot be attributed yet. name is the name of the subscription.
func (h *health) unattributedReason(name string) string {
	return fmt.Sprintf("revision %d of %s is failing and is being retried; it is not parked, because failures count toward on_error only while other streams succeed, which rules out an outage; check the sink or consumers or, if the event is the cause, skip it with %s",
		h.lastFailed.EventRevision, h.lastFailed.Stream(), SkipCommand(name, h.lastFailed))
}

// SkipCommand returns the CLI command that skips an event.
func SkipCommand(name string, at subscription.HoldKey) string {
	if _, ok := action.KindOf(name); ok {
		return "`gesta actions abandon`"
	}
	return fmt.Sprintf("`gesta subscriptions skip %s %s %d`", name, usertext.ShellWord(at.Stream().String()), at.EventRevision)
}

// FilterErrors summarizes the events that were not delivered because the filter expression failed on them.
type FilterErrors struct {
	Count uint64
	// Types lists up to maxErrorTypes event types, in order of first occurrence.
	Types []string
	// Last describes the most recent event and its error.
	Last string

	Offset uint64 // of the last event, so that a restarted reader does not count events twice
}

// Handled reports whether the lane has completed all events up to an offset. It returns an error if one of them is
// parked, because waiting would not help. A refusal or an incomplete table counts only once the lane has caught up,
// since a later event can resolve it.
func (s *Status) Handled(upTo uint64) (bool, error) {
	waits := s.Preparing || s.State == subscription.Ahead || s.Position.Offset < upTo
	var refusal error
	for _, h := range s.Held {
		if h.Offset > upTo {
			continue
		}
		if h.Refused {
			refusal = errs.New(errs.Rejected, "the copy lacks the change at revision %d of %s (%s); %s", h.Revision, h.Stream(), h.Reason, refusalRemedy(h.Hold))
			continue
		}
		if h.Parked() {
			return false, errs.New(errs.Rejected, "stream %s is parked at revision %d (%s): replay it, or skip the event", h.HoldKey, h.Revision, h.Reason)
		}
		waits = true
	}
	if waits {
		return false, nil
	}
	if refusal == nil && s.Incomplete != "" {
		refusal = errs.New(errs.Rejected, "%s", s.Incomplete).With("incomplete", "true")
	}
	return refusal == nil, refusal
}

// WaitReason explains why the lane has not reached the offset.
func (s *Status) WaitReason(upTo uint64) string {
	for _, h := range s.Held {
		if h.Offset <= upTo && !h.Refused && s.State != subscription.Ahead {
			reason := fmt.Sprintf("%s failed at revision %d (%s) and is being retried", h.HoldKey, h.Revision, h.Reason)
			if s.State == subscription.Retrying {
				reason += "; " + s.Reason
			}
			return reason
		}
	}
	if s.Reason != "" {
		return s.Reason
	}
	return fmt.Sprintf("it is at offset %d of %d", s.Position.Offset, upTo)
}
