package retention

import (
	"context"
	"slices"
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

// represented describes the erasures that a record represents.
type represented struct {
	Oldest
	parked map[string]bool // the erased streams that a reader has parked, by key
}

// addParkedErasures sets represented.parked for the records of a topic that represent others.
func (s *Erasures) addParkedErasures(ctx context.Context, topic string, records []eraseResult, readers []Reader) error {
	erased := map[string]bool{}
	isNeeded := false
	for _, f := range records {
		if f.represents != nil {
			f.represents.parked = erased
			isNeeded = true
		}
	}
	if !isNeeded {
		return nil
	}
	var parked []string
	for _, r := range readers {
		parked = append(parked, r.Parked[topic]...)
	}
	slices.Sort(parked)
	for keys := range slices.Chunk(slices.Compact(parked), maxErasuresPerCall) {
		err := s.eachRecord(ctx, topic, keys, func(f *eraseResult) bool {
			erased[f.Key] = erased[f.Key] || f.Event == ""
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// coversParked reports whether a parked stream is the record's own, or one that it represents.
func (f *eraseResult) coversParked(key string) bool {
	return key == f.Key || f.represents != nil && f.represents.parked[key]
}
