// Package statebatch describes the batches in which views and subscriptions read the states of entities, and limits how
// many of a batch's states are computed at once. See "Batches of states" in ../DESIGN.md.
package statebatch

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// Event identifies the event after which an entity's state is needed.
type Event struct {
	Key      []byte `json:"k"`
	Revision uint64 `json:"r"`
	Offset   uint64 `json:"o"`
}

// Mark identifies a state of a shard's log. Removal is the entry index of the newest removal record.
type Mark struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	Removal uint64 `json:"removal"`
}

// Includes reports whether a replica at m has applied everything up to other.
func (m Mark) Includes(other Mark) bool {
	return m.History == other.History && m.Offset >= other.Offset && m.Removal >= other.Removal
}

// Query selects states of one kind in one shard. Its JSON is part of the peer protocol.
type Query struct {
	Kind  string `json:"kind"`
	Shard uint32 `json:"shard"`
	// Events has the events of each entity in ascending order.
	Events []Event `json:"events"`
	// Version is the state version. nil selects the highest attached one, or any snapshot if no handler is attached.
	Version *uint32 `json:"version"`
	// Mark includes the events, and the removals that the states must reflect. If it is nil, they reflect all removals,
	// which takes a read barrier.
	Mark *Mark `json:"mark,omitempty"`
	// EveryEvent is set if the reader needs the state after every event, rather than the last one of each batch.
	EveryEvent bool `json:"every_event,omitempty"`
	// InOrder prefers to compute an entity's states in sequence, so that each fold continues the previous one.
	InOrder bool `json:"in_order,omitempty"`
	// Follows is set if the reader must keep up with the commands, whereas a build yields to them.
	Follows bool `json:"follows,omitempty"`
	// Timeout, if not 0, limits the computation of each state.
	Timeout time.Duration `json:"timeout,omitempty"`
}

// WithTimeout returns the context for the computation of one state.
func (q *Query) WithTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if q.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, q.Timeout)
}

// Result is one state, or the reason why there is none. A handler may return a version that it has not declared.
type Result struct {
	State *event.State
	Err   error
	Took  time.Duration // how long it was computed
}

// StateFunc returns a state for the event with index i.
type StateFunc func(ctx context.Context, i int) (*event.State, error)

// Batch is a query with its reader's callbacks, which must be safe for concurrent use.
type Batch struct {
	Query
	// Window is adjusted while the batch runs. The reader can pass it on to its next batch.
	Window Window
	// Load returns the current load. Only the entities' owner sets it.
	Load func() Load
	// Snapshot returns the snapshot that is stored with an event, or nil if there is none that the reader accepts.
	Snapshot StateFunc
	// Deliver receives the result for each event, in any order. An error ends the batch after the states in flight.
	Deliver func(i int, r Result) error
}

// Subset returns a batch for the events with the given indexes, which must be ascending.
func (b *Batch) Subset(indexes []int) *Batch {
	subset := &Batch{
		Query: b.Query, Window: b.Window, Load: b.Load,
		Snapshot: func(ctx context.Context, i int) (*event.State, error) { return b.Snapshot(ctx, indexes[i]) },
		Deliver:  func(i int, r Result) error { return b.Deliver(indexes[i], r) },
	}
	subset.Events = make([]Event, len(indexes))
	for i, index := range indexes {
		subset.Events[i] = b.Events[index]
	}
	return subset
}
