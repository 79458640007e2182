package receipt

import (
	"time"
)

// An owner's search cannot read the streams that were removed before it. The owner's receipt therefore includes a few
// erasures that represent all of the topic's; see ExpediteTopic. They must also name the copies of the older ones.

// Oldest bounds the age of a topic's erasures. A zero time is unknown, and therefore precedes everything.
type Oldest struct {
	// Event is the recorded time of the oldest removed event.
	Event time.Time `json:"event,omitzero"`
	// Deletion is when the first stream was deleted or erased.
	Deletion time.Time `json:"deletion,omitzero"`
}

// Represented describes the erasures that a record represents.
type Represented struct {
	Oldest
	Parked map[string]bool // the erased streams that a reader has parked, by key
}

// coversParked reports whether a parked stream is the record's own, or one that it represents.
//
// Suppose that people/a was erased before a search, and a subscription has parked its tombstone. If the record of
// people/c represents it, a comparison with the record's own key would clear the subscription.
func (f *Record) coversParked(key string) bool {
	return key == f.Key || f.Represents != nil && f.Represents.Parked[key]
}
