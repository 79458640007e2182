package health

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// probeTimeout is the deadline of one run of a probe.
	probeTimeout = 10 * time.Second
	// maxRunningProbes limits how many probes of one list run at once.
	maxRunningProbes = 16
)

// Probe tests a precondition of work that the node may have to do later, after a failover or a restart. Unlike a Check,
// it may perform I/O.
type Probe struct {
	Code    Code
	Subject string
	// Effect states what a failure means, and precedes the error in the cause.
	Effect string
	// Version identifies the definition that is tested. The results for other versions are discarded.
	Version uint64
	// Run returns an error that contains no secrets. It is never called concurrently with itself.
	Run func(ctx context.Context) error
	// Due, if not nil, reports whether the probe should run before its interval has passed. It has the restrictions of a
	// Check.
	Due func() bool
}

type probeKey struct {
	key
	effect  string
	version uint64
}

type probeState struct {
	due       time.Time // zero while a run is queued or in progress
	startedAt time.Time // zero unless a run is in progress
	failures  int       // consecutive
	err       error
}

// prober schedules the probes of one list.
type prober struct {
	registry *Registry
	slots    chan struct{}

	mu     sync.Mutex
	states map[probeKey]*probeState
}

// RegisterProbes runs each probe in the background, twice per stall threshold, until ctx is done. A probe is a problem
// if it hangs, fails twice in a row, or fails with errs.Unauthenticated. list returns the current probes, and has the
// restrictions of a Check.
func (r *Registry) RegisterProbes(ctx context.Context, list func() []Probe) {
	p := &prober{registry: r, slots: make(chan struct{}, maxRunningProbes)}
	r.Register(func() []Problem { return p.check(ctx, list()) })
}

// shortInterval is the delay of a probe's first run, and of the run that confirms a failure.
func (p *prober) shortInterval() time.Duration { return p.registry.interval() / 3 }

// check starts the probes that are due, and reports the results so far.
func (p *prober) check(ctx context.Context, probes []Probe) (problems []Problem) {
	if ctx.Err() != nil {
		return nil
	}
	now := p.registry.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	states := make(map[probeKey]*probeState, len(probes))
	for _, probe := range probes {
		k := probeKey{key{probe.Code, probe.Subject}, probe.Effect, probe.Version}
		s := p.states[k]
		if s == nil {
			s = &probeState{due: now.Add(p.shortInterval())}
		}
		states[k] = s
		due := !now.Before(s.due) || probe.Due != nil && probe.Due()
		if due && !s.due.IsZero() {
			s.due = time.Time{}
			go p.run(ctx, probe, s)
		}
		if cause := s.cause(now); cause != "" {
			problems = append(problems, Problem{Code: probe.Code, Subject: probe.Subject, Cause: probe.Effect + ": " + cause})
		}
	}
	p.states = states
	return problems
}

// cause returns why the probe is a problem, or "" if it is not.
func (s *probeState) cause(now time.Time) string {
	switch {
	case s.failures > 1, errs.CodeOf(s.err) == errs.Unauthenticated:
		return s.err.Error()
	case !s.startedAt.IsZero() && now.Sub(s.startedAt) > 3*probeTimeout:
		return "the check does not finish"
	}
	return ""
}

func (p *prober) run(ctx context.Context, probe Probe, s *probeState) {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	context.AfterFunc(ctx, func() { <-p.slots }) // even if the probe hangs
	began := p.registry.Now()
	p.mu.Lock()
	s.startedAt = began
	p.mu.Unlock()

	err := errs.Guard(func() error { return probe.Run(ctx) })

	p.mu.Lock()
	defer p.mu.Unlock()
	failures := 0
	if err != nil {
		failures = s.failures + 1
	}
	*s = probeState{due: began.Add(p.registry.interval()), failures: failures, err: err}
	if failures == 1 {
		s.due = began.Add(p.shortInterval())
	}
}
