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
		// Suppose that the record's stream began on day 3, and one that it represents on day 1. By the record's own
		// Since, the receipt would omit a restore point of day 2.
		f.Represents = &Represented{Oldest: *p.Represents}
		f.Since = p.Represents.Event
	}
	return f, exists
}

// among returns the state of the part, given the records of its stream.
func (p Part) among(records []Record) (_ Record, exists bool) {
	// A topic that was recreated on another shard has a record in each, and both can end at revision 3. Without this,
	// the old topic's complete erasure would be taken for the new topic's pending one.
	if i := slices.IndexFunc(records, func(f Record) bool { return f.Since.Equal(p.Since) }); i >= 0 {
		records = records[i:]
	}
	for _, f := range records {
		switch {
		case p.End == 0: // for example, release 0.5 has erased the stream and stored no result
			return f.Described(), true
		case f.Rewritten.End >= p.End:
			// Suppose that Ann's erasure ended at revision 3 and is complete. Bob reuses the key, and his stream is
			// deleted at revision 6, without a deadline. By that record, Ann's receipt would return to removed.
			rewrite := f.Rewritten.Covering(p.End)
			f.Offset = rewrite.Offset
			f.Due = rewrite.Due
			f.Removal = rewrite.Removal
		case f.End != 0 && f.End < p.End:
			// A recovery has undone the part. If the part ends at revision 6 and the record at 3, revisions 4 and 5 may
			// be readable again, so the record must not confirm their erasure.
			continue
		}
		// Otherwise, the record is the part, or has inherited its deadline. A later record that is not hidden yet does
		// not make the part's events readable again, and Bob's events do not count as Ann's.
		f.Removed = f.Removed || f.End != p.End
		f.End = p.End
		f.Events = p.Events
		f.Since = p.Since
		return f, true
	}
	return Record{}, false
}
