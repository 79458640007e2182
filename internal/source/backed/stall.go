package backed

import (
	"errors"
	"time"
)

// initialMarksTimeout is how long a new writer waits for its marks before it leaves new ones.
const initialMarksTimeout = 15 * time.Second

var (
	errHanging      = errors.New("a transaction has no end marker in Kafka")
	errMarksOverdue = errors.New("the topic is still catching up with Kafka")
)

// stall decides when a usable writer is replaced. Kafka can acknowledge the end of a transaction and never write it to
// a partition. The records of such a transaction cannot be read until a new writer ends it. A mark is the end of an
// empty transaction, so it can be lost too.
type stall struct {
	hanging bool // a transaction may have no end, and no later writer has caught up

	// A lost mark looks like a log that is far behind. The timeout doubles, so that such a log still catches up.
	marksTimeout time.Duration
	marksDue     time.Time
}

// awaitMarks starts the wait for a new writer's marks.
func (s *stall) awaitMarks(now time.Time) {
	s.marksTimeout = max(initialMarksTimeout, 2*s.marksTimeout)
	s.marksDue = now.Add(s.marksTimeout)
}

// WriterStalled reports that Kafka may have lost the end of a transaction. The writer is replaced even if no caller
// waits, because the transaction also blocks the records of other producers.
func (c *Core) WriterStalled() { c.stall.hanging = true }

// needsWriter reports whether the core should hold a writer that has caught up.
func (c *Core) needsWriter() bool { return c.callers > 0 || c.stall.hanging && c.stopped == nil }

// abandonIfStalled discards a writer whose records or marks may never be read back.
func (c *Core) abandonIfStalled(now time.Time) {
	switch {
	case c.phase == active && c.stall.hanging && len(c.batch) == 0:
		c.abandonWriter(now, errHanging)
	case c.phase == catchingUp && c.needsWriter() && !now.Before(c.stall.marksDue):
		c.abandonWriter(now, errMarksOverdue)
	}
}
