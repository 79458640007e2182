package subscription

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/action"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
)

// The states of a lane.
const (
	Running  = "running"
	Retrying = "retrying" // delivery is failing and being retried
	Stopped  = "stopped"  // until an operator resumes the lane
	Paused   = "paused"
	Starting = "starting"
	Ahead    = "ahead" // stopped, because the sink has events that a recovery or restore removed from the log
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
	// Oldest is the recorded time of the first pending event, excluding Held. It is zero if there is none.
	Oldest time.Time
	Counts Counts
	// LastError is the last failure including the sink's message, which may quote user data.
	LastError    string
	Held         []Held
	FilterErrors FilterErrors
	// Rate is the number of events delivered per second.
	Rate float64
	// PolicyHeld is set while the error policy is suspended and failures are retried indefinitely.
	PolicyHeld bool

	// loaded is set if the worker has loaded its checkpoint. Otherwise, last is its previous checkpoint, if any.
	loaded bool
	last   *Cursor
	// restart is the time of the last restart. A history change does not count, because it skips no event.
	restart int64
	// pending is the number of incomplete events up to the offset scanned.
	pending, scanned uint64
	// preparing is set while a mirror may lack the definitions up to Position.
	preparing bool
	// incomplete explains why the log may lack rows of a table that a mirror copies, if so.
	incomplete string
}

// Lag returns the number of events that the lane has yet to deliver. It is an upper bound if the backlog is too long to
// scan, because all of the shard's remaining events then count.
func (s *Status) Lag() uint64 { return s.pending + s.Head - min(s.scanned, s.Head) }

// Undelivered returns the recorded time of the oldest undelivered event, including parked ones, or zero if there is
// none.
func (s *Status) Undelivered() time.Time {
	oldest := s.Oldest
	for _, h := range s.Held {
		if h.Recorded != 0 {
			oldest = earliest(oldest, time.Unix(0, h.Recorded))
		}
	}
	return oldest
}

// Held is a blocked stream or event, with its hold.
type Held struct {
	HoldKey
	Hold
}

// Status returns the part of the lane's status that the core knows.
func (c *Core) Status(now time.Time) Status {
	s := Status{State: Running, Counts: c.counts, Rate: c.rate.valueAt(now), loaded: c.load == ioDone, preparing: c.isPreparing()}
	if s.setProgress(&c.cursor); !s.loaded && c.loads > 0 {
		last := c.cursor.clone()
		s.last = &last
	}
	h := &c.health
	if h.last != nil {
		s.LastError = h.last.Error()
	}
	switch retrying := h.sinkDown || h.tries > 0 || h.stuck(now); {
	case c.ahead != nil && s.loaded:
		s.State, s.Reason = Ahead, c.aheadReason()
	case h.stopped != "" && c.set.Mirror && h.tries > 0:
		s.State, s.Reason = Stopped, h.stopped+c.mirrorRemedy()
	case h.stopped != "":
		s.State, s.Reason = Stopped, h.stopped
	case c.actionsAtHoldLimit():
		s.State, s.Reason = Retrying, fmt.Sprintf("%d actions are parked or failing, which is the maximum, so further failures stall the others; replay or abandon them", maxHolds)
	case retrying && c.set.Mirror:
		s.State, s.Reason = Retrying, fmt.Sprintf("delivery is stalled: %s%s", h.last, c.mirrorRemedy())
	case retrying:
		s.State, s.Reason = Retrying, c.health.stallReason(c.set.Name)
	case c.load != ioDone:
		s.State, s.Reason = Starting, s.LastError
	case h.last != nil && h.last.Partial && c.cursor.Holds[h.at].Tries > 0:
		s.State, s.Reason = Retrying, fmt.Sprintf("stream %s is waiting while others continue: %s", h.at, h.last)
	case h.unproven && c.cursor.hasFailingHold(): // the event may have been parked or skipped since
		s.State, s.Reason = Retrying, c.health.unprovenReason(c.set.Name)
	default:
		if stale := c.writes.stale(now); stale != "" {
			s.State, s.Reason = Retrying, stale
		} else if since := c.deliveries.oldestInFlight(); !since.IsZero() && now.Sub(since) >= slowResponse && !c.set.Shared { // slow consumers are normal
			s.Reason = "waiting for the sink to respond since " + since.UTC().Format(time.RFC3339)
		} else if t := c.stalledTransaction(now); t != nil {
			s.Reason = t.reason(c.set.Name)
		} else {
			s.Reason = s.refusalReason()
		}
	}
	if i := slices.IndexFunc(c.window.items, func(it *item) bool { return !it.event.initial }); i >= 0 {
		s.Oldest = earliest(s.Oldest, time.Unix(0, c.window.items[i].event.View.Recorded))
	} else if t := c.window.awaited; t != nil {
		s.Oldest = earliest(s.Oldest, time.Unix(0, t.recorded))
	}
	s.scanned = max(s.scanned, c.window.read)
	for _, it := range c.window.items {
		if it.state != done && !it.event.initial {
			s.pending++
		}
	}
	if s.State == Retrying && h.last != nil && h.last.RetryAfter > 0 && h.until.After(now) {
		s.Reason += fmt.Sprintf("; the sink requested a delay, so the next attempt is at %s (in %s); to retry now, run `gesta subscriptions replay %s`",
			h.until.UTC().Format(time.RFC3339), h.until.Sub(now).Round(time.Second), c.set.Name)
	}
	return s
}

// hasFailingHold reports whether any event has failed and will be retried.
func (c *Cursor) hasFailingHold() bool {
	for _, h := range c.Holds {
		if h.Tries > 0 && !h.Parked() {
			return true
		}
	}
	return false
}

// setProgress copies the position and holds from a checkpoint.
func (s *Status) setProgress(at *Cursor) {
	s.Position, s.Reached, s.restart, s.Held = at.Position, at.Reached, at.restartAt(0), nil
	s.pending, s.scanned, s.Oldest = 0, at.Position.Offset, time.Time{}
	for _, p := range slices.SortedFunc(maps.Keys(at.Holds), compareHoldKeys) {
		if h := at.Holds[p]; h.deferred() {
			s.addDeferred(h)
		} else {
			s.Held = append(s.Held, Held{p, h})
		}
	}
}

// stallReason describes the failure that is being retried. name is the name of the subscription.
func (h *health) stallReason(name string) string {
	text := fmt.Sprintf("delivery is stalled: %s", h.last)
	if h.revision > 0 && h.last.Fault != FaultSink && h.last.Fault != FaultTransient && !h.last.Partial {
		text += fmt.Sprintf("; the last attempted event was revision %d of %s; if it is the cause, skip it with %s", h.revision, h.at, skipCommand(name, h.at, h.revision))
	}
	return text
}

// unprovenReason describes a failure that cannot be attributed yet. name is the name of the subscription.
func (h *health) unprovenReason(name string) string {
	return fmt.Sprintf("revision %d of %s is failing and is being retried; it is not parked, because failures count toward on_error only while other streams succeed, which rules out an outage; check the sink or consumers or, if the event is the cause, skip it with %s",
		h.revision, h.at, skipCommand(name, h.at, h.revision))
}

// skipCommand returns the CLI command that skips an event.
func skipCommand(name string, at HoldKey, revision uint64) string {
	if _, ok := action.KindOf(name); ok {
		return "`gesta actions abandon`"
	}
	return fmt.Sprintf("`gesta subscriptions skip %s %s %d`", name, usertext.ShellWord(at.Stream().String()), revision)
}

// Lanes returns the status of the subscription's lanes on this node. An empty name selects all subscriptions.
func (m *Subscriptions) Lanes(ctx context.Context, name string) ([]Status, error) {
	led := m.localLanes(name, nil)
	all := m.statuses(ctx, led)
	for i := range all {
		annotateHolds(ctx, led[i], all[i].Held, name != "")
	}
	return all, ctx.Err()
}

// statusConcurrency is how many lanes are queried at once, so that an unresponsive lane does not delay the others.
const statusConcurrency = 64

// statuses returns the status of each lane, in the same order. It queries them concurrently.
func (m *Subscriptions) statuses(ctx context.Context, lanes []*laneRunner) []Status {
	all := make([]Status, len(lanes))
	var asked sync.WaitGroup
	room := make(chan struct{}, statusConcurrency)
	for i, r := range lanes {
		room <- struct{}{}
		asked.Go(func() {
			defer func() { <-room }()
			defer errs.Contain(ctx)
			all[i] = m.status(ctx, r)
		})
	}
	asked.Wait()
	return all
}

// localLanes returns the subscription's lanes on this node, sorted. An empty name or a nil shard selects all.
func (m *Subscriptions) localLanes(name string, shard *uint32) (all []*laneRunner) {
	for _, r := range m.lanes.All() {
		if (name == "" || r.name() == name) && (shard == nil || *shard == r.lane.Shard) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b *laneRunner) int {
		return cmp.Or(cmp.Compare(a.name(), b.name()), cmp.Compare(a.lane.Shard, b.lane.Shard), a.lane.Number-b.lane.Number)
	})
	return all
}

// status returns a lane's current status, whether or not it has a worker.
func (m *Subscriptions) status(ctx context.Context, r *laneRunner) Status {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	s := Status{State: Starting}
	head, lost := m.newestOffset(ctx, r)
	if lost == nil {
		r.head.Store(head)
	}
	w, why := r.state()
	if w != nil {
		s = w.status(ctx, head)
		s.FilterErrors = w.src.filterErrors()
		if r.sub.spec.Mirrors() {
			s.incomplete = w.tables.Load().incompleteReason()
		}
	}
	if s.last != nil {
		r.idleLag.set(*s.last, true)
	}
	if !s.loaded {
		s.preparing = r.sub.spec.Mirrors() && !r.sub.paused
		lost = errors.Join(lost, r.Guard(func() error { return m.idleStatus(ctx, r, &s) }))
	} else if (s.State == Stopped || s.State == Ahead) && s.scanned < head {
		_ = r.Guard(func() error { return m.countUnread(ctx, r, &s) }) // on failure, the lag remains an upper bound
	}
	cause := r.Panic()
	if cause != nil {
		_, why = r.state()
		s.LastError = cause.Error()
	}
	s.Subscription, s.Shard, s.Lane, s.Head = r.name(), r.lane.Shard, r.lane.Number, r.head.Load()
	s.PolicyHeld = r.sub.policySuspended
	switch {
	case why == Paused && r.sub.spec.Disabled:
		s.State, s.Reason = Paused, errDisabled(s.Subscription).Error()
	case why == Paused && r.sub.autoPaused:
		s.State, s.Reason = Paused, "paused by a recovery, a restore or --paused; resume it with `gesta subscriptions resume "+s.Subscription+"`"
	case why == Paused:
		s.State, s.Reason = Paused, "paused by an operator; resume it with `gesta subscriptions resume`"
	case cause != nil:
		s.State, s.Reason = Stopped, why
	case why != "":
		s.State, s.Reason = Retrying, why
	case lost != nil && s.Reason == "":
		s.Reason = "the log is unavailable: " + lost.Error()
	case s.State == Running && s.Reason == "" && w != nil:
		if shared, is := w.src.Sink.(*groupSink); is {
			s.Reason = shared.stallReason(time.Now())
		} else {
			s.Reason = s.incomplete
		}
	}
	return s
}

// newestOffset returns the offset of the shard's newest user event or, for a mirror, table definition. If the shard may
// be led by another node, it asks the leader.
func (m *Subscriptions) newestOffset(ctx context.Context, r *laneRunner) (newest uint64, err error) {
	last := event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.End}, Backwards: true, Stale: !r.remote}
	if r.remote {
		newest, err = firstOffset(ctx, r.log, last)
	} else {
		newest, _ = m.o.Shard(r.lane.Shard)
	}
	if err != nil || !r.sub.spec.Mirrors() {
		return newest, err
	}
	last.Scope, last.Topic = event.ScopeTopic, []byte(event.Tables)
	definition, err := firstOffset(ctx, r.log, last)
	return max(newest, definition), err
}
