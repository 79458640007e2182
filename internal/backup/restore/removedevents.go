package restore

import "github.com/gesta-db/gesta/internal/event"

// removedEvents is the set of a shard's events that are hidden from readers, although the restored files may contain them.
type removedEvents struct {
	before  uint64                 // the offset of the first event that is not trimmed
	dropped map[string]uint64      // the offset up to which a topic has expired or was deleted
	lists   map[uint64]removalList // the newest list of each segment, which includes the earlier ones
}

// removalList holds the offsets that the removal record at an entry lists for one segment.
type removalList struct {
	entry   uint64
	offsets event.Offsets
}

func newRemovedEvents() *removedEvents {
	return &removedEvents{dropped: map[string]uint64{}, lists: map[uint64]removalList{}}
}

// add includes the removal record at an entry. Records may be added in any order.
func (r *removedEvents) add(entry uint64, removal *event.Removal) {
	r.before = max(r.before, removal.Offset)
	for _, t := range removal.Topics {
		r.dropped[t.Topic] = max(r.dropped[t.Topic], t.DeletedUpTo, t.ExpiredUpTo)
	}
	for _, list := range removal.Lists {
		if entry > r.lists[list.Segment].entry {
			r.lists[list.Segment] = removalList{entry, list.Offsets}
		}
	}
}

// has reports whether the set, which may be nil, includes the event of a topic at an offset.
func (r *removedEvents) has(topic string, offset uint64) bool {
	if r == nil {
		return false
	}
	for _, list := range r.lists {
		if list.offsets.Has(offset) {
			return true
		}
	}
	return offset < r.before || offset <= r.dropped[topic]
}
