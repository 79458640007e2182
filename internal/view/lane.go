package view

import (
	"time"

	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// lane is the volatile state of a table in one shard.
type lane struct {
	stall *health.Progress

	// tableSet.mu guards these fields. The scheduler sets them, and the wiper advances wiped.
	runner *runner
	end    uint64 // the shard's last offset when the build last advanced
	cause  error  // why the last attempt to advance failed
	wiped  uint64 // the file contains nothing that the removals up to this one have removed
	// cleared is like wiped, for the records of the full-text index.
	cleared uint64
	// started is set once the table may have data from the shard.
	started bool
	// history is that of the log to which wiped refers.
	history uint64

	// Only the lane's runner uses these fields.
	removalsApplied time.Time
	erasedEvents    erasedEvents

	retries     retryPass
	definitions definitionLog
	caveat      *caveat // the last that watchSources has found, or nil
	// expiryChecked is the last removal record that watchExpiry has examined.
	expiryChecked uint64
	foreignRow    fallback.ForeignRow
}

// reportEnd records the end of the log that a lane has to reach. A runner calls it before its first read.
func (s *scheduler) reportEnd(l *lane, end feed.Mark) {
	s.tables.update(func() {
		l.end = end.Offset
		if !l.started { // the table never reads what has been removed already
			l.started = true
			l.wiped = end.Removal
			l.history = end.History
		}
	})
}

// reportAttempt records the outcome of an attempt to advance a lane.
func (s *scheduler) reportAttempt(l *lane, err error) {
	if err != nil {
		l.stall.Fail(err)
	} else {
		l.stall.Advance()
	}
	var begins bool
	s.tables.update(func() {
		begins = l.cause == nil && err != nil
		l.cause = err
	})
	if begins { // the waiting queries can be forwarded now
		s.tables.publish(func() {})
	}
}
