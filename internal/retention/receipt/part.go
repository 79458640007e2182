package receipt

import (
	"slices"
	"time"
)

// A stream has one erasure record, which a later deletion or erasure replaces. This file recovers the receipt of an
// earlier erasure from what the newest record retains of it.

// Part identifies one erasure among those of a stream or an event.
type Part struct {
	Key   string `json:"key,omitempty"`
	Event string `json:"event,omitempty"`
	// End, Events and Since are those of the event.Erasure. If End is 0, the part is what ListErasures reports.
	End    uint64    `json:"end,omitempty"`
	Events uint64    `json:"events,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	// Represents is set if the receipt must also name the copies of the topic's earlier erasures.
	Represents *Oldest `json:"-"`
}

// Record returns the record from which the part's receipt is computed, given those of its stream, oldest first.
func (p Part) Record(records []Record) (_ Record, exists bool) {
	f, exists := p.among(records)
	if p.Represents != nil {
		f.Represents = &Represented{Oldest: *p.Represents}
		f.Since = p.Represents.Event
	}
	return f, exists
}

// among returns the state of the part, given the records of its stream.
func (p Part) among(records []Record) (_ Record, exists bool) {
	if i := slices.IndexFunc(records, func(f Record) bool { return f.Since.Equal(p.Since) }); i >= 0 {
		records = records[i:]
	}
	for _, f := range records {
		switch {
		case p.End == 0:
			return f.Described(), true
		case f.Rewritten.End >= p.End:
			rewrite := f.Rewritten.Covering(p.End)
			f.Offset = rewrite.Offset
			f.Due = rewrite.Due
			f.Removal = rewrite.Removal
		case f.End != 0 && f.End < p.End: // a recovery has undone the part
			continue
		}
		// Otherwise, the record is the part, or has inherited its deadline.
		f.Removed = f.Removed || f.End != p.End
		f.End = p.End
		f.Events = p.Events
		f.Since = p.Since
		return f, true
	}
	return Record{}, false
}
