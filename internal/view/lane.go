package view

import (
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// lane is the volatile state of a table in one shard. The set's lock guards all fields but Stall.
type lane struct {
	// stall reports a lane that makes no progress.
	stall *health.Progress
	// runner is set by the scheduler, before the table is published.
	runner laneRunner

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

// laneRunner is the goroutine that advances a lane. Lanes with equal runners advance together. No method blocks.
type laneRunner interface {
	// wakeUp makes it look for new events now.
	wakeUp()
	// expectQuery makes it apply the next append at once, because another query is likely to need that.
	expectQuery()
}

// hasFailed reports whether the last attempt to advance the lane has failed.
func (l *lane) hasFailed() bool { return l.cause != nil }

// reportEnd records the end of the log that a lane has to reach. A runner calls it before its first read.
func (s *tableSet) reportEnd(l *lane, end feed.Mark) {
	s.update(func() {
		l.end = end.Offset
		if !l.started { // the table never reads what has been removed already
			l.started = true
			l.wiped = end.Removal
			l.history = end.History
		}
	})
}

// reportAttempt records the outcome of an attempt to advance a lane.
func (s *tableSet) reportAttempt(l *lane, err error) {
	if err != nil {
		l.stall.Fail(err)
	} else {
		l.stall.Advance()
	}
	var begins bool
	s.update(func() {
		begins = l.cause == nil && err != nil
		l.cause = err
	})
	if begins { // the waiting queries can be forwarded now
		s.publish(func() {})
	}
}

// markForeign stops a table that was built from another history of a shard. The next reconciliation replaces it.
func (s *tableSet) markForeign(t *table) {
	s.publish(func() { t.foreign = true })
}
