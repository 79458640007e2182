package receipt

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// Record is an erasure as reported by its shard's leader.
type Record struct {
	event.Erasure
	Shard uint32
	// Asked is set if an erasure exists or would exist. Dry is set for a dry run. Before is set if an earlier request
	// had already removed everything.
	Asked, Dry, Before bool
	// Settled is set with Before if the request has changed the cause of the record.
	Settled bool `json:",omitempty"`
	// Deleted is the recorded time of the tombstone, which precedes Requested if the request was repeated. It is set
	// only in listings, and only until the tombstone expires.
	Deleted time.Time `json:",omitzero"`
	// Recorded is the offset of the erasure's newest event in event.Erasures. It is set only in listings.
	Recorded uint64 `json:",omitempty"`
	// History is that of the shard's log. It is set only in listings.
	History uint64 `json:",omitempty"`
	// NextBatch is when the shard resumes its rewrites, or zero if none waits. It is set only in listings.
	NextBatch time.Time `json:",omitzero"`
	// Unread is that of the topic's coverage record. It is set only in listings.
	Unread []coverage.Unread `json:",omitempty"`
	// HasSnapshot is set for an event of a stream that has a snapshot. It is set only in listings.
	HasSnapshot bool `json:",omitempty"`
	// Listed is not nil in a first result that only lists the shards that a response covers; see
	// retention.fanOutToLeaders.
	Listed []uint32 `json:",omitzero"`

	// Written is the offset of the request in the log, or 0 if nothing was written. Only the leader knows it.
	Written uint64 `json:"-"`
	// Represents is set only for a Part that represents other erasures.
	Represents *Represented `json:"-"`
}

// state returns the state that the record shows by itself.
func (f *Record) state() string {
	if f.Removed {
		return StateRemoved
	}
	return StateRequested
}

// isEventOfStream reports whether the erasure is of a single event that has a key.
func (f *Record) isEventOfStream() bool { return f.Event != "" && f.Key != "" }

// DeletionTime returns when the stream was deleted or, if the record represents others, the first of them.
func (f *Record) DeletionTime() time.Time {
	if f.Represents != nil {
		return f.Represents.Deletion
	}
	if !f.Deleted.IsZero() && f.Deleted.Before(f.Requested) {
		// Suppose that the stream is deleted at 10:00, a restart skips the tombstone at 11:00, and the stream is erased
		// at 12:00. That writes no second tombstone, so by Requested, the restart would seem harmless.
		return f.Deleted
	}
	return f.Requested
}

// Described returns the erasure that a stream's receipt describes. A deletion does not replace a request.
//
// Suppose that people/ann is erased, and the key is then reused and deleted. The newest record has no deadline, so the
// receipt would return from erased to removed. The exception is a request that found no stream: its record counts as
// complete, and would make the later deletion seem erased.
func (f Record) Described() Record {
	request := f.NewestRequest()
	if f.Cause != event.CauseDeletion || request == nil || request.Unmatched {
		return f
	}
	f.Erasure = *request
	return f
}

// IsNewRequest reports whether the call has recorded a request that no backup has yet.
//
// That can be so although nothing was left to remove. Suppose that people/ann was deleted, got a deadline from an
// owner's search, and is now erased by name. Only the cause of its record changes (Settled). But a restore repeats no
// deletion, so it needs the new record.
func (f *Record) IsNewRequest() bool {
	return f.Unmatched || f.Asked && !f.Dry && (!f.Before || f.Settled)
}
