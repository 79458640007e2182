package health

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Failures are sustained once they have occurred in sustainedIntervals intervals. Two short outages are therefore
	// not a problem, however many requests they fail.
	sustainedIntervals = 3
	// maxQuietIntervals is the longest pause within a series of failures, if nothing succeeds meanwhile.
	maxQuietIntervals = 20
	// maxFailing limits the operations whose failures are tracked at one time.
	maxFailing = 1000
)

// Operation is a type of work whose sustained failure is a problem with the given code and subject.
type Operation struct {
	Code    Code
	Subject string
	// Failures names what is counted, as in "failed appends".
	Failures string
}

// failures holds the operations that have failed recently.
type failures struct {
	count  atomic.Int32 // len(series), which a success reads without the lock
	mu     sync.RWMutex
	series map[Operation]*series
}

// series is a run of failures of one operation.
type series struct {
	first, last time.Time
	longestGap  time.Duration
	intervals   int // the number of intervals with a failure
	total       uint64
	cause       func() string

	// failed and succeeded are halved in each interval, so that their ratio is recent.
	failed, succeeded uint64
	succeededSince    atomic.Uint64 // since the last failure
}

// Failed records n failures that are not the caller's fault. cause describes the last one, and is called only if they
// become a problem.
func (r *Registry) Failed(op Operation, n uint64, cause func() string) {
	if r == nil {
		return
	}
	f, now := &r.failures, r.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.series[op]
	if s == nil && len(f.series) >= maxFailing {
		return
	}
	if s == nil || s.hasEnded(now, r.interval()) {
		s = &series{first: now, last: now, intervals: 1}
		f.series[op] = s
		f.count.Store(int32(len(f.series)))
	}
	s.add(now, n, r.interval())
	s.cause = cause
}

// Succeeded records a success. It costs one atomic load unless something has failed recently.
func (r *Registry) Succeeded(op Operation) {
	if r == nil || r.failures.count.Load() == 0 {
		return
	}
	r.failures.mu.RLock()
	defer r.failures.mu.RUnlock()
	if s := r.failures.series[op]; s != nil {
		s.succeededSince.Add(1)
	}
}

func (s *series) add(now time.Time, n uint64, interval time.Duration) {
	if now.Sub(s.first)/interval > s.last.Sub(s.first)/interval {
		s.intervals++
		s.failed /= 2
		s.succeeded /= 2
	}
	s.longestGap = max(s.longestGap, now.Sub(s.last))
	s.last = now
	s.total += n
	s.failed += n
	s.succeeded += s.succeededSince.Swap(0)
}

// hasEnded reports whether the failures have stopped. Without a success, that depends on how often the operation is
// attempted, so that the failures of an infrequent caller also add up.
func (s *series) hasEnded(now time.Time, interval time.Duration) bool {
	quiet := now.Sub(s.last)
	switch {
	case quiet <= interval:
		return false
	case s.succeededSince.Load() > 0, quiet > maxQuietIntervals*interval:
		return true
	}
	return s.intervals > 1 && quiet > 2*s.longestGap
}

// sustainedFailures is the check that reports the operations that keep failing.
func (r *Registry) sustainedFailures() (problems []Problem) {
	f, now := &r.failures, r.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	for op, s := range f.series {
		if s.hasEnded(now, r.interval()) {
			delete(f.series, op)
		} else if s.intervals >= sustainedIntervals {
			problems = append(problems, s.problem(op))
		}
	}
	f.count.Store(int32(len(f.series)))
	return problems
}

// problem describes the series. It is only a warning while most attempts succeed.
func (s *series) problem(op Operation) Problem {
	p := Problem{Code: op.Code, Subject: op.Subject, Since: s.first}
	p.Cause = fmt.Sprintf("%s: %d; last error: %s", op.Failures, s.total, s.cause())
	if s.succeeded > s.failed {
		p.Severity = Warning
	}
	return p
}
