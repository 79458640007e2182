package backed

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Truth is the system that has the truth of a topic, for who writes to it.
type Truth interface {
	// Take takes the right to write over from whoever has it, and leaves a mark in every part: all that was written under it before lies in
	// front of them, and nothing more is. The error passes, and is shown to people.
	Take(ctx context.Context) (Writer, []source.Mark, error)
}

// Writer has the right to write. It is used by one goroutine at a time.
type Writer interface {
	// Write writes the events of commits, one each, in one transaction and in their order. It waits for the answer, however long that takes.
	// ErrUnknown: it may have been written. After any other error it was not, and the error is for the appends' callers.
	Write(all []*event.Commit) error
	// Over reports that it can write nothing more.
	Over() bool
	Close()
}

// Factory makes what a topic is declared to have. It does not wait for the other system.
type Factory func(at Place, t *resource.KafkaTopic) (Truth, error)

// Place is the topic that is written.
type Place struct {
	// ID names the right to write. No other topic has it, in any cluster.
	ID    string
	Topic string
}

// Log is a shard, beside its leader and for one term.
type Log interface {
	// Submit queues commits in their order. The Done of each is called once.
	Submit(calls []*event.Call)
}
