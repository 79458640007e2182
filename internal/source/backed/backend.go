package backed

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Backend is the write side of the system that is a topic's source of truth.
type Backend interface {
	// Acquire fences the previous writer and leaves a mark in every partition. All records of previous writers precede
	// the marks, and they can write no more. Errors are retried and shown to the operator.
	Acquire(ctx context.Context) (Writer, []source.Mark, error)
}

// Writer holds the exclusive right to write a topic. It is not safe for concurrent use.
type Writer interface {
	// Write writes the event of each commit in order, in one transaction, and waits without a timeout for the result.
	// ErrOutcomeUnknown means that the transaction may have been committed. Any other error means that it was not, and
	// is returned to the appenders. An error wraps ErrFenced if its cause is another writer.
	Write(all []*event.Commit) error
	// Expired reports whether the writer has become unusable.
	Expired() bool
	// Stalled returns a channel that is closed if Kafka may have lost the end of a transaction.
	Stalled() <-chan struct{}
	Close()
}

// Factory creates the Backend for a topic without contacting Kafka.
type Factory func(at Target, t *resource.KafkaTopic) (Backend, error)

// Target identifies the topic to write.
type Target struct {
	// ID names the exclusive right to write the topic. It is unique across all topics and clusters.
	ID    string
	Topic string
	// Newest returns a stream's newest event in the log, or an empty event if it has none. It is nil if the log cannot
	// be read, as in simulations.
	Newest func(key []byte) (eventwire.Event, error)
}

// Log is the leader's view of a shard during one term.
type Log interface {
	// Submit queues commits in order. Each call's Done function is invoked exactly once.
	Submit(calls []*event.Call)
}
