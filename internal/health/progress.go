package health

import (
	"fmt"
	"sync"
	"time"
)

// Progress detects that a worker has work and does not advance. It also detects a worker that hangs, because only a
// call to Advance or Idle ends a stall. It is safe for concurrent use, and the methods of a nil Progress do nothing.
type Progress struct {
	registry *Registry

	mu       sync.Mutex
	since    time.Time // start of the wait for progress; zero while there is no work
	activity string
	err      error
}

// NewProgress returns the Progress of a worker that has no work yet.
func (r *Registry) NewProgress() *Progress { return &Progress{registry: r} }

func (p *Progress) update(change func()) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

func (p *Progress) start() {
	if p.since.IsZero() {
		p.since = p.registry.Now()
	}
}

// Working records that there is work. activity describes it, as in "uploading to s3://bucket", and is the cause of a
// stall without an error. Repeated calls do not restart the wait.
func (p *Progress) Working(activity string) {
	p.update(func() {
		p.start()
		p.activity = activity
	})
}

// Fail records a failed attempt, which implies that there is work. err is the cause until the worker advances.
func (p *Progress) Fail(err error) {
	p.update(func() {
		p.start()
		p.err = err
	})
}

// Advance records progress. If there is work, the wait restarts.
func (p *Progress) Advance() {
	p.update(func() {
		if !p.since.IsZero() {
			p.since = p.registry.Now()
		}
		p.err = nil
	})
}

// Idle records that no work is left.
func (p *Progress) Idle() {
	p.update(func() { p.since, p.activity, p.err = time.Time{}, "", nil })
}

// Stalled reports whether the worker has had work and no progress for the stall threshold, since when, and why.
func (p *Progress) Stalled() (since time.Time, cause string, stalled bool) {
	p.update(func() {
		if p.since.IsZero() || p.registry.Now().Sub(p.since) < p.registry.Threshold() {
			return
		}
		since, stalled = p.since, true
		switch {
		case p.err == nil:
			cause = fmt.Sprintf("no progress while %s", p.activity)
		case p.activity == "":
			cause = p.err.Error()
		default:
			cause = fmt.Sprintf("%s: %v", p.activity, p.err)
		}
	})
	return since, cause, stalled
}

// Problems returns one problem with the given code and subject if the worker is stalled, and otherwise none.
func (p *Progress) Problems(code Code, subject string) []Problem {
	since, cause, stalled := p.Stalled()
	if !stalled {
		return nil
	}
	return []Problem{{Code: code, Subject: subject, Since: since, Cause: cause}}
}
