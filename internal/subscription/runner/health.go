package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// This file derives the problems of subscriptions, regardless of their sinks. The health check never waits for a
// worker. It requests a sample of the lane's state, and evaluates the previous one.

const (
	// maxEventAge and maxActionAge are the ages of the oldest undelivered event at which a lane is behind.
	maxEventAge, maxActionAge = 15 * time.Minute, time.Minute
	// filterErrorWindow is how long a filter error is reported.
	filterErrorWindow = time.Hour
)

// actionCodes maps the codes of subscriptions to those of the built-in subscriptions that deliver actions.
var actionCodes = map[health.Code]health.Code{
	health.SubscriptionStopped: health.ActionsStalled,
	health.SubscriptionStalled: health.ActionsStalled,
	health.SubscriptionBehind:  health.ActionsStalled,
	health.SubscriptionParked:  health.ActionsParked,
	health.SubscriptionPaused:  health.ActionsPaused,
}

// about completes a problem of the named subscription. It removes the sink's messages that may quote events.
func about(name string, p health.Problem) health.Problem {
	p.Subject, p.Cause = name, sensitive.Redact(p.Cause)
	if kind, ok := action.KindOf(name); ok {
		p.Subject, p.Code = kind, cmp.Or(actionCodes[p.Code], p.Code)
	}
	return p
}

// deliveries returns the noun for what the named subscription delivers.
func deliveries(name string) string {
	if kind, ok := action.KindOf(name); ok {
		return "actions to " + kind
	}
	return "deliveries"
}

// HealthCheck returns the check that reports the problems of the subscriptions' definitions and of this node's lanes.
func (m *Subscriptions) HealthCheck() health.Check {
	type declarations struct {
		problems []health.Problem
		pinned   []definition // the enabled subscriptions that write to a file on one node
	}
	declared := health.Cached(func() (d declarations, changed <-chan struct{}) {
		all, _, changed := m.opts.Resources(resource.KindSubscription)
		for i := range all {
			s, err := parseDefinition(&all[i])
			if err == nil && s.spec.To.SQLite != nil && !s.spec.Disabled {
				d.pinned = append(d.pinned, s)
			}
			d.problems = append(d.problems, definitionProblems(&s, err)...)
		}
		return d, changed
	})
	return func() []health.Problem {
		d := declared()
		all := slices.Clone(d.problems)
		for i := range d.pinned {
			all = append(all, m.placementProblems(&d.pinned[i])...)
		}
		for _, r := range m.lanes.All() {
			problems := r.problems(m.opts.Health.Threshold())
			r.rememberDelay(problems)
			m.recordSkips(r)
			for _, p := range problems {
				p.Cause = fmt.Sprintf("%s (shard %d, lane %d)", p.Cause, r.lane.Shard, r.lane.Number)
				all = append(all, about(r.name(), p))
			}
			all = append(all, m.stateVersionProblems(r)...)
			if w, _ := r.Worker(); w != nil {
				all = append(all, w.pipeline.copier.problems()...)
				if cause := w.mergedKeys(); cause != "" {
					all = append(all, health.Problem{Code: health.SubscriptionKeysMerged, Subject: r.name(), Cause: cause})
				}
			}
		}
		return all
	}
}

// rememberDelay stores the problem, if there is one, that the lane's status must reflect.
func (r *laneRunner) rememberDelay(problems []health.Problem) {
	for _, p := range problems {
		if p.Code == health.SubscriptionStalled || p.Code == health.SubscriptionBehind {
			p = about(r.name(), p).WithDefaults()
			r.delay.Store(&p)
			return
		}
	}
	r.delay.Store(nil)
}

// applyProblems corrects the status of a lane that is stalled or behind although no delivery has failed.
func (m *Subscriptions) applyProblems(r *laneRunner, s *lane.Status) {
	p := r.delay.Load()
	if p == nil || (s.State != subscription.Running && s.State != subscription.Starting) {
		return
	}
	if _, ok := m.opts.Health.Reported(p.Code, p.Subject); !ok {
		return
	}
	s.Reason = cmp.Or(s.Reason, p.Cause)
	if p.Severity == health.Error {
		s.State = subscription.Retrying
	}
}

// recordSkips passes the events that the error policy has skipped since the last call to the registry.
func (m *Subscriptions) recordSkips(r *laneRunner) {
	w, _ := r.Worker()
	if w == nil {
		return
	}
	s := w.monitor.last.Load()
	if s == nil || s.Counts.PolicySkips == w.monitor.recordedSkips {
		return
	}
	op := health.Operation{Code: health.SubscriptionSkipping, Subject: r.name(), Failures: "events skipped by on_error"}
	cause := s.lastFailure
	m.opts.Health.Failed(op, s.Counts.PolicySkips-w.monitor.recordedSkips, func() string { return cause })
	w.monitor.recordedSkips = s.Counts.PolicySkips
}

// definitionProblems reports a subscription that is paused, or that cannot be parsed because of err. One that its
// definition disables is in its desired state.
func definitionProblems(s *definition, err error) []health.Problem {
	p := health.Problem{Code: health.SubscriptionPaused, Remedy: "run gesta subscriptions resume " + s.name}
	switch {
	case err != nil:
		p = health.Problem{Code: health.SubscriptionStopped, Cause: "cannot read the definition: " + err.Error(), Remedy: "upgrade the node, or apply the subscription again"}
	case s.spec.Disabled:
		return nil
	case s.autoPaused:
		p.Cause = deliveries(s.name) + " are paused by a recovery, a restore or --paused"
	case s.paused:
		p.Cause = deliveries(s.name) + " are paused by an operator"
	case len(s.pausedLanes) > 0:
		p.Cause = fmt.Sprintf("%s are paused by an operator in lanes %v", deliveries(s.name), s.pausedLanes)
	default:
		return nil
	}
	return []health.Problem{about(s.name, p)}
}

// placementProblems reports a subscription whose SQLite file is on a node that is gone or down. No lane can do that,
// because only that node would run one.
func (m *Subscriptions) placementProblems(s *definition) []health.Problem {
	if reason := m.orphanReason(s.spec); reason != "" {
		return []health.Problem{{Code: health.SubscriptionStopped, Subject: s.name, Cause: reason, Remedy: orphanRemedy}}
	}
	if node := s.spec.To.SQLite.NodeID; m.nodeState(node) == NodeDown && !s.paused {
		cause := fmt.Sprintf("node %s, which stores the SQLite file, does not respond", node)
		return []health.Problem{{Code: health.SubscriptionStalled, Subject: s.name, Cause: cause, Transient: true}}
	}
	return nil
}

// problems returns the lane's problems, without their subject. threshold is the time after which a wait is a stall.
func (r *laneRunner) problems(threshold time.Duration) []health.Problem {
	w, err := r.Worker()
	switch {
	case r.sub.paused:
		return nil
	case errs.AsPanic(err) != nil:
		_, reason := r.state()
		return []health.Problem{{Code: health.SubscriptionStopped, Cause: reason}}
	case err != nil:
		return []health.Problem{{Code: health.SubscriptionStalled, Cause: "cannot start: " + err.Error()}}
	case w == nil:
		r.opening.Working("opening the sink")
		return r.opening.Problems(health.SubscriptionStalled, "")
	}
	r.opening.Idle()
	s := w.monitor.latest()
	if s == nil {
		return w.monitor.loop.Problems(health.SubscriptionStalled, "")
	}
	delivery := w.deliveryProblems(r.name(), s, threshold, time.Duration(r.sub.spec.ExpectedDelay))
	return slices.Concat(delivery, parkedProblems(r.name(), s.Held), s.filterProblems())
}

// deliveryProblems returns the most serious reason why the lane does not deliver its events in time, if there is one.
// expected is the delay that the subscription declares.
func (w *worker) deliveryProblems(name string, s *sample, threshold, expected time.Duration) []health.Problem {
	stalled := func(since time.Time, cause string) []health.Problem {
		return []health.Problem{{Code: health.SubscriptionStalled, Since: since, Cause: deliveries(name) + " are stalled: " + cause}}
	}
	switch {
	case s.State == subscription.Ahead:
		return []health.Problem{{Code: health.SubscriptionStopped, Cause: s.Reason, Remedy: "see docs/operations/runbook.md before you change the target"}}
	case s.State == subscription.Stopped:
		return []health.Problem{health.Stopped(health.SubscriptionStopped, withName(s.Reason, name), s.NamesCommand)}
	case s.LacksHandler && s.busy && expected <= threshold:
		return []health.Problem{{Code: health.SubscriptionStalled, Cause: deliveries(name) + " are waiting because no handler is attached"}}
	case s.atHoldLimit:
		problems := stalled(time.Time{}, fmt.Sprintf("%d streams are parked or failing, which is the maximum; first error: %s",
			lane.MaxHolds, s.Held[0].Reason))
		problems[0].Remedy = "correct the cause, then run gesta subscriptions replay " + name
		return problems
	}
	if since, _, is := w.monitor.delivery.Stalled(); is && !s.excuses(since, threshold, expected) {
		problems := stalled(since, w.stallCause(s))
		if w.set.Mode.Is(lane.Consumers) {
			problems[0].Remedy = "start or correct the consumers, or set expected_delay if the wait is normal; " +
				"see gesta subscriptions describe " + name
			if s.requested > 0 { // they keep asking for more time
				problems[0].Code = health.SubscriptionBehind
			}
		}
		return problems
	}
	if b := s.blockage; !b.Since.IsZero() && s.at.Sub(b.Since) >= threshold && !s.excuses(b.Since, threshold, expected) {
		return stalled(b.Since, b.Cause)
	}
	for _, p := range []*health.Progress{w.monitor.loop, w.monitor.reading} {
		if since, cause, is := p.Stalled(); is {
			return stalled(since, cause)
		}
	}
	if s.postponed != "" {
		return []health.Problem{{Code: health.SubscriptionStalled, Severity: health.Warning, Cause: s.postponed, Remedy: "complete the schema change", Transient: true}}
	}
	maxAge := maxEventAge
	if _, ok := action.KindOf(name); ok {
		maxAge = maxActionAge
	}
	if age := s.at.Sub(s.Oldest); !s.Oldest.IsZero() && age > max(maxAge, expected)+s.requested {
		cause := fmt.Sprintf("%s are %s behind", deliveries(name), age.Round(time.Second))
		return []health.Problem{{Code: health.SubscriptionBehind, Severity: health.Warning, Cause: cause, Transient: true}}
	}
	return nil
}

// excuses reports whether a wait that began at since is within a requested or an expected delay. The expected delay
// also counts from the oldest event, so that a failover does not extend it.
func (s *sample) excuses(since time.Time, threshold, expected time.Duration) bool {
	if s.requested > 0 && s.at.Sub(since) < s.requested+threshold {
		return true
	}
	return expected > 0 && s.at.Sub(subscription.Earliest(since, s.Oldest)) < expected
}

// withName completes the commands in a reason with the subscription's name, so that they can be run as shown.
func withName(reason, name string) string {
	return strings.NewReplacer(
		"subscriptions resume`", "subscriptions resume "+name+"`",
		"subscriptions restart NAME", "subscriptions restart "+name,
		"subscriptions rebuild NAME", "subscriptions rebuild "+name,
	).Replace(reason)
}

// stallCause explains why a lane that has work has completed none.
func (w *worker) stallCause(s *sample) string {
	if !s.pending {
		return s.blockage.Cause
	}
	if group, is := w.pipeline.Sink.(*consumer.Sink); is {
		if reason := group.StallReason(s.at); reason != "" {
			return reason
		}
	}
	switch {
	case s.Counts.Failures > s.failuresBefore && w.set.Mode.Is(lane.Consumers):
		return "the consumers return errors: " + s.LastError
	case s.Counts.Failures > s.failuresBefore, s.State == subscription.Retrying && s.LastError != "":
		return s.LastError
	case !s.Loaded:
		return "cannot load the checkpoint: " + cmp.Or(s.LastError, "no response")
	case s.waitsForMemory:
		return overdraftReason
	case w.set.Mode.Is(lane.Consumers):
		return cmp.Or(s.blockage.Cause, "the consumers acknowledge no events")
	}
	return cmp.Or(s.blockage.Cause, s.Reason, "no event has been delivered")
}

// parkedProblems reports the holds that wait for an operator.
func parkedProblems(name string, held []lane.Held) []health.Problem {
	parked := slices.DeleteFunc(slices.Clone(held), func(h lane.Held) bool { return !h.Parked() })
	if len(parked) == 0 {
		return nil
	}
	p := health.Problem{Code: health.SubscriptionParked, Cause: fmt.Sprintf("parked %s: %d; first error: %s", deliveries(name), len(parked), parked[0].Reason)}
	if parked[0].Refused {
		p.Remedy = "the source refused the change, so it cannot be replayed; see gesta subscriptions describe"
	}
	return []health.Problem{p}
}

// filterProblems reports recent filter errors.
func (s *sample) filterProblems() []health.Problem {
	if s.FilterErrors.Count == 0 || time.Since(s.filterFailedAt) > filterErrorWindow {
		return nil
	}
	cause := fmt.Sprintf("events that were skipped because the filter could not be evaluated: %d", s.FilterErrors.Count)
	return []health.Problem{{Code: health.SubscriptionFilterFailed, Cause: cause}}
}

// sample is a worker's state at one time. It is immutable.
type sample struct {
	lane.Status
	at             time.Time
	blockage       lane.Blockage
	requested      time.Duration // see Core.RequestedDelay
	lastFailure    string        // see Core.LastFailure
	pending        bool          // the lane has work other than its blockage
	busy           bool          // the lane has work
	atHoldLimit    bool          // no further stream can be parked or retried
	waitsForMemory bool          // see overdraftReason
	postponed      string        // see postponedReason
	filterFailedAt time.Time
	failuresBefore uint64 // Counts.Failures when the lane last completed an event
}

// completed returns the number of events that need no further attempt.
func (s *sample) completed() uint64 { return s.Counts.Delivered + s.Counts.Skipped + s.Counts.Parked }

// monitor lets the health check observe a worker from outside its goroutines. The zero value observes nothing.
type monitor struct {
	requests chan struct{} // asks the worker's loop for a sample
	active   atomic.Bool   // the loop has woken since the last sample
	last     atomic.Pointer[sample]
	// recordedSkips is the value of Counts.PolicySkips that the health check has last seen.
	recordedSkips uint64

	loop     *health.Progress // a request for a sample is unanswered
	delivery *health.Progress // events are pending
	reading  *health.Progress // the log reader has not reached the end of the log
}

// begin prepares the monitor. It must be called before the worker runs.
func (m *monitor) begin(registry *health.Registry) {
	m.requests = make(chan struct{}, 1)
	m.loop, m.delivery, m.reading = registry.NewProgress(), registry.NewProgress(), registry.NewProgress()
}

// latest returns the last sample, or nil if there is none. It requests another unless the lane has been idle since, so
// that idle lanes are never woken.
func (m *monitor) latest() *sample {
	s := m.last.Load()
	if s == nil || s.busy || m.active.Load() {
		m.loop.Working("waiting for the lane's worker")
		signal(m.requests)
	}
	return s
}

// takeSample answers a request of the monitor. It runs on the worker's loop.
func (w *worker) takeSample() {
	now, m := time.Now(), &w.monitor
	s := &sample{
		Status: w.core.Status(now), at: now, blockage: w.core.Blockage(now), filterFailedAt: now,
		requested: w.core.RequestedDelay(), lastFailure: w.core.LastFailure(),
		waitsForMemory: w.account.overdraft.Load() == overdraftAwaited, postponed: postponedReason(w.postponed),
	}
	s.FilterErrors, s.atHoldLimit = w.pipeline.filterErrors(), len(s.Held) >= lane.MaxHolds
	s.pending = !s.Loaded || s.Preparing || s.Pending > 0 || s.Awaiting || s.waitsForMemory
	s.busy = s.pending || !s.blockage.Since.IsZero()
	previous := m.last.Load()
	if previous != nil && previous.FilterErrors.Count == s.FilterErrors.Count {
		s.filterFailedAt = previous.filterFailedAt
	}
	if previous != nil && previous.completed() == s.completed() {
		s.failuresBefore = previous.failuresBefore
	} else {
		s.failuresBefore = s.Counts.Failures
		m.delivery.Advance()
	}
	// A failed event is still work, so that the wait counts from its first attempt, however long that took.
	if s.busy && s.State != subscription.Stopped && s.State != subscription.Ahead {
		m.delivery.Working("delivering events")
	} else {
		m.delivery.Idle()
	}
	m.last.Store(s)
	m.active.Store(false)
	m.loop.Idle()
}
