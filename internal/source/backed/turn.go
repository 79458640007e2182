package backed

import (
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// ErrFenced indicates that another writer has acquired the topic.
var ErrFenced = errors.New("another writer has taken over")

// maxTurn is how long a fenced writer waits for its successor's first commit. The successor may have crashed, or have
// nothing to write.
const maxTurn = 5 * time.Second

// turn lets the writers of independent clusters take turns. A writer must catch up before its first transaction, so it
// would starve if a busy predecessor took the topic back immediately.
type turn struct {
	own source.Mark // the mark that this writer left when it was acquired
	// aborted and committed are the highest epochs of the transactions that have ended under the same producer ID.
	aborted, committed int16
	yielding           bool // this writer has been fenced
}

// observe records the end of a transaction.
func (t *turn) observe(m source.Mark) {
	switch {
	case m.ProducerID != t.own.ProducerID:
	case m.Committed:
		t.committed = max(t.committed, m.Epoch)
	default:
		t.aborted = max(t.aborted, m.Epoch)
	}
}

// isOver reports whether this writer is waiting for a successor that has left its mark and committed since.
func (t *turn) isOver() bool {
	return t.yielding && t.aborted > t.own.Epoch && t.committed >= t.aborted
}
