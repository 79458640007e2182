package shard

import (
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
)

// appliedState is the part of a Core that results from applying committed entries in order. It does not depend on the
// replica's role. Only the Core's goroutine calls its methods; the index, the tail, the tombstone cache and the removal
// state have their own locks, because readers and the resolver share them.
type appliedState struct {
	shard      uint32 // the shard's number
	ix         *index.Index
	tail       *tailCache
	tombstones tombstoneCache
	removed    *removalState

	settings   event.Settings
	lastOffset uint64 // offset of the newest event
	lastEvent  uint64 // offset of the newest non-system event
	lastTime   int64  // recorded time of the newest entry, in Unix nanoseconds
	segment    uint64 // the segment of the newest entry
	schemas    uint64 // newest schema version; a leader already raises it when it proposes one

	// hasNewErasures is set if an event of event.Erasures was applied since the main loop last woke the maintainer.
	hasNewErasures bool

	scratch []index.Event // empty; reused for the events of each entry
}

// applyRecords decodes a committed entry and adds its contents to the index, the caches and the removal state. It fails
// if the entry's term, first offset or time contradicts the values for which the leader validated it.
func (a *appliedState) applyRecords(e replica.Entry) error {
	f := EntryDecoder{Shard: a.shard, LastOffset: a.lastOffset, LastTime: a.lastTime, Events: a.scratch}
	if err := f.Decode(e); err != nil {
		return err
	}
	if f.Settings != nil {
		a.settings = *f.Settings
	}
	f.index(a.ix)
	if f.Removal != nil {
		a.applyRemoval(e.Index, f.Removal)
	}
	a.tombstones.add(f.Events)
	a.tail.add(e, a.lastOffset+1, f.LastOffset)
	a.tail.watch.notify(f.Events)
	a.recordLastEvent(f.Events)
	a.recordErasures(f.Events)
	a.recordSchemaVersion(f.SchemaVersion)
	a.lastOffset, a.lastTime = f.LastOffset, f.LastTime
	clear(f.Events) // they point into the entry
	a.scratch = f.Events[:0]
	return nil
}

// recordErasures sets hasNewErasures. An erasure's completion follows its removal record, if it has one at all, so the
// check that a removal triggers is too early for it.
func (a *appliedState) recordErasures(events []index.Event) {
	for i := range events {
		if string(events[i].Topic) == event.Erasures {
			a.hasNewErasures = true
			return
		}
	}
}

// applyRemoval applies a removal record, which hides its events from all later reads.
func (a *appliedState) applyRemoval(entry uint64, r *event.Removal) {
	a.removed.apply(entry, r)
	if r.Entry > 0 {
		a.ix.Drop(r.Entry, r.Offset)
		a.tail.drop(r.Entry)
	}
}
