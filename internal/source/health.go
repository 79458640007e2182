package source

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/health"
)

// This file derives the problems of sources, regardless of their connectors. The health check compares successive
// samples of each source, so it also notices a worker or a connector that hangs.

const (
	// maxLag is the lag at which a source is behind.
	maxLag = 5 * time.Minute
	// refusalWindow is how long a refused change is reported.
	refusalWindow = time.Hour
	// A connection counts as recovered once it has lasted for 1/recoveryDivisor of the stall threshold. A feed that
	// opens and then fails again is still stalled.
	recoveryDivisor = 4
)

// HealthCheck returns the check that reports the problems of the sources on the shards that this node leads.
func (m *Sources) HealthCheck() health.Check {
	unreadable := health.Cached(func() (all []health.Problem, changed <-chan struct{}) {
		declared, _, changed := m.opts.Resources("")
		for i := range declared {
			if r := &declared[i]; definesSource(r) {
				if _, _, err := sourceOf(r); err != nil {
					all = append(all, health.Problem{
						Code: health.SourceStopped, Subject: r.Name, Cause: "cannot read the definition: " + err.Error(), Remedy: "upgrade the node, or apply the source again",
					})
				}
			}
		}
		return all, changed
	})
	return func() []health.Problem {
		all := slices.Clone(unreadable())
		for _, r := range m.all.All() {
			problems := r.problems(m.opts.Health.Threshold())
			isStall := func(p health.Problem) bool { return p.Code == health.SourceStalled }
			r.monitor.stalled.Store(slices.ContainsFunc(problems, isStall))
			for _, p := range problems {
				p.Subject, p.Cause = r.def.name, sensitive.Redact(p.Cause)
				all = append(all, p)
			}
		}
		return all
	}
}

// status returns a source's status on one shard, corrected by its problems. A connector that hangs reports no error,
// and keeps the lag of its last change.
func (m *Sources) status(r *sourceRunner) *gestav1.SourceStatus {
	s := r.sample().SourceStatus
	if !r.monitor.stalled.Load() || (s.State != Running && s.State != Starting) {
		return s
	}
	if p, ok := m.opts.Health.Reported(health.SourceStalled, s.Source); ok {
		s.State, s.Reason = Retrying, "ingestion is stalled: "+p.Cause
		s.LagSeconds = max(s.LagSeconds, m.opts.Health.Now().Sub(p.Since).Seconds())
		s.LagUnknown = true
	}
	return s
}

// monitor holds what the health check remembers about a source. Only the check writes it.
type monitor struct {
	stalled    atomic.Bool // the source is stalled on this shard
	progress   *health.Progress
	last       sample
	ingestedAt time.Time // when the number of events last grew
	refusedAt  time.Time // when the number of refused changes last grew
}

// sample is the state of a source at one time.
type sample struct {
	*gestav1.SourceStatus
	core coreStatus
	feed FeedStatus
	// writeErr is the reason why a Kafka-backed topic accepts no appends, or nil.
	writeErr error
	// startErr is the reason why there is no worker, or nil.
	startErr error
	panicked bool
}

// namesCommand reports whether the reason of a stopped source names the command that continues it.
func (s *sample) namesCommand() bool {
	return s.panicked || errors.As(s.core.upstreamErr, new(*GapError))
}

// problems returns the source's problems, without their subject. threshold is the time after which a wait is a stall.
func (r *sourceRunner) problems(threshold time.Duration) (all []health.Problem) {
	s, m := r.sample(), &r.monitor
	if s.GetRefused() > m.last.GetRefused() {
		m.refusedAt = time.Now()
	}
	if s.GetEvents() > m.last.GetEvents() {
		m.ingestedAt = time.Now()
	}
	m.track(&s, threshold/recoveryDivisor)
	stalled := m.progress.Problems(health.SourceStalled, "")
	switch lag := time.Duration(s.GetLagSeconds() * float64(time.Second)); {
	case s.GetState() == Paused:
		cause := "paused by an operator"
		if r.def.autoPaused {
			cause = "paused by a recovery, a restore or --paused"
		}
		cause += "; until it is resumed, " + r.def.pauseEffect()
		all = append(all, health.Problem{Code: health.SourcePaused, Cause: cause})
	case s.GetState() == Stopped:
		all = append(all, health.Stopped(health.SourceStopped, s.GetReason(), s.namesCommand()))
	case s.startErr != nil:
		all = append(all, health.Problem{Code: health.SourceStalled, Cause: "cannot start: " + s.startErr.Error()})
	case stalled != nil:
		all = stalled
	case s.writeErr != nil:
		all = append(all, health.Problem{Code: health.SourceStalled, Cause: "appends are blocked: " + s.writeErr.Error(), Transient: true})
	case lag > maxLag && (s.feed.Backlog || time.Since(m.ingestedAt) < threshold/2): // an idle source keeps the lag of its last change
		all = append(all, health.Problem{Code: health.SourceBehind, Cause: fmt.Sprintf("ingestion is %s behind", lag.Round(time.Second)), Transient: true})
	}
	if s.GetRefused() > 0 && time.Since(m.refusedAt) < refusalWindow {
		all = append(all, health.Problem{Code: health.SourceRefused, Cause: fmt.Sprintf("changes that could not be stored: %d", s.GetRefused())})
	}
	if warnings := s.feed.Warnings; len(warnings) > 0 {
		all = append(all, health.Problem{Code: health.SourceWarning, Cause: strings.Join(warnings, "; ")})
	}
	return all
}

// track updates the progress with a new sample. recovery is how long a connection must last to end a failure.
func (m *monitor) track(s *sample, recovery time.Duration) {
	if m.last.SourceStatus != nil && s.advancedSince(&m.last) {
		m.progress.Advance()
	}
	m.last = *s
	switch core := &s.core; {
	case s.GetState() == Paused || s.GetState() == Stopped:
		m.progress.Idle()
	case core.upstreamErr != nil:
		m.fail("reading from the upstream", core.upstreamErr)
	case core.logErr != nil:
		m.fail("appending to the log", core.logErr)
	case !core.open:
		m.progress.Working("connecting to the upstream")
	case s.feed.Err != nil:
		m.fail("reading from the upstream", s.feed.Err)
	case s.GetReason() == reasonNoPosition:
		m.progress.Working("establishing the start position")
	case core.lastErr != nil && time.Since(core.openedAt) < recovery:
	case core.writing:
		m.progress.Working("appending to the log")
	case s.feed.isOverdue():
		m.fail("reading from the upstream", errNoResponse)
	case s.feed.Backlog:
		m.progress.Working("reading the changes that the upstream has not sent yet")
	default:
		m.progress.Idle()
	}
}

var errNoResponse = errors.New("no response")

// fail records that an activity has failed.
func (m *monitor) fail(activity string, err error) {
	m.progress.Working(activity)
	m.progress.Fail(err)
}

// advancedSince reports whether the source has made progress. A new connection writes a checkpoint and measures its
// position again, so only its events count.
func (s *sample) advancedSince(last *sample) bool {
	if s.GetEvents() != last.GetEvents() {
		return true
	}
	if !s.core.open || !last.core.open || !s.core.openedAt.Equal(last.core.openedAt) || s.core.logErr != nil {
		return false
	}
	now, was := &s.feed, &last.feed
	if s.GetReason() == reasonNoPosition { // every attempt writes a checkpoint
		return now.Read != was.Read
	}
	return s.GetCommits() != last.GetCommits() || now.Position != was.Position || now.Read != was.Read || now.LagBytes < was.LagBytes || now.Lag < was.Lag
}
