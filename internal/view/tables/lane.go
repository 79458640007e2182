package tables

import (
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// Lane is the volatile state of a table in one shard. The set's lock guards all fields but Stall.
type Lane struct {
	// Stall reports a lane that makes no progress.
	Stall *health.Progress
	// Runner is set by the scheduler, before the table is published.
	Runner Runner

	end   uint64 // the shard's last offset when the build last advanced
	cause error  // why the last attempt to advance failed
	wiped uint64 // the file contains nothing that the removals up to this one have removed
	// cleared is like wiped, for the records of the full-text index.
	cleared uint64
	// started is set once the table may have data from the shard.
	started bool
	// history is that of the log to which wiped refers.
	history uint64
}

// Runner is the goroutine that advances a lane. Lanes with equal runners advance together. No method blocks.
type Runner interface {
	// Wake makes it look for new events now.
	Wake()
	// ExpectQuery makes it apply the next append at once, because another query is likely to need that.
	ExpectQuery()
}

// HasFailed reports whether the last attempt to advance the lane has failed.
func (l *Lane) HasFailed() bool { return l.cause != nil }

// ReportEnd records the end of the log that a lane has to reach. A runner calls it before its first read.
func (s *Set) ReportEnd(l *Lane, end feed.Mark) {
	s.Update(func() {
		l.end = end.Offset
		// The table never reads what has been removed already. If it started at 0, creating a view would turn the
		// receipt of every earlier erasure in its topic from erased back to removed.
		if !l.started {
			l.started = true
			l.wiped = end.Removal
			l.history = end.History
		}
	})
}

// ReportAttempt records the outcome of an attempt to advance a lane.
func (s *Set) ReportAttempt(l *Lane, err error) {
	if err != nil {
		l.Stall.Fail(err)
	} else {
		l.Stall.Advance()
	}
	var begins bool
	s.Update(func() {
		begins = l.cause == nil && err != nil
		l.cause = err
	})
	if begins { // the waiting queries can be forwarded now
		s.Publish(func() {})
	}
}

// MarkForeign stops a table that was built from another history of a shard. The next reconciliation replaces it.
func (s *Set) MarkForeign(t *Table) {
	s.Publish(func() { t.foreign = true })
}
