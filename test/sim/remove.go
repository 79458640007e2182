package sim

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// With Config.Removals, the leader removes older events of live streams from any segment, and whole segments from the
// start of the log. Each node compacts its own files on its own schedule. The invariants are:
//
//   - A removed event is never returned, whatever the files contain, after any crash, repair or installation.
//   - All other events, including the newest of each stream, are present on every node.
//   - Segments of the same generation are identical on all nodes.
//   - At the end, no sealed file contains a removed event.

// loggedEvent is an event that is or was in the log.
type loggedEvent struct {
	topic, key       string
	id               string
	offset, revision uint64
	entry            uint64
	recorded         time.Time
}

// removals describes the events that were removed according to a prefix of the log.
type removals struct {
	first       uint64 // the first retained entry
	firstOffset uint64 // the offset of the first retained event
	lists       map[uint64]event.RemovalList
	listed      map[uint64]uint64 // per segment, the entry that holds its list
	events      []loggedEvent
	heads       map[string]uint64 // per stream, the offset of its newest event
}

// upTo replays the committed entries up to index last.
func (w *simulation) upTo(last uint64) (r removals, err error) {
	r.lists, r.listed, r.heads = map[uint64]event.RemovalList{}, map[uint64]uint64{}, map[string]uint64{}
	for i := uint64(1); i <= last; i++ {
		e, ok := w.seen[i]
		if !ok {
			return r, fmt.Errorf("no node has applied entry %d", i)
		}
		if e.Type != seglog.TypeRecords {
			continue
		}
		for walk := seglog.WalkRecords(e.Data); walk.Next(); {
			switch event.Kind(walk.Kind()).Base() {
			case event.KindRemoval:
				removal, err := event.DecodeRemoval(walk.Payload())
				if err != nil {
					return r, err
				}
				r.first, r.firstOffset = removal.Entry, removal.Offset
				for _, l := range removal.Lists {
					r.lists[l.Segment], r.listed[l.Segment] = l, i
				}
			case event.KindEvent:
				var v eventwire.Recorded
				if err := eventwire.DecodeRecorded(walk.Payload(), &v); err != nil {
					return r, err
				}
				r.events = append(r.events, loggedEvent{topic: v.Topic, key: v.Key, id: v.ID, offset: v.Offset, revision: v.Revision, entry: i, recorded: v.RecordedTime})
				r.heads[v.Key] = v.Offset
			}
		}
	}
	return r, nil
}

func (r *removals) isRemoved(offset uint64) bool {
	if offset < r.firstOffset {
		return true
	}
	for _, l := range r.lists {
		if l.Offsets.Has(offset) {
			return true
		}
	}
	return false
}

// prune makes a leader propose a removal, or any node compact its files.
func (w *simulation) prune(n *node) error {
	if n.shard == nil {
		return nil
	}
	if n.shard.Status().Role == replica.Leader && n.shard.Status().Serving && w.rng.IntN(2) == 0 {
		return w.proposeRemoval(n)
	}
	return w.compact(n)
}

// minRemovalAge is the age after which no abandoned client call for an event can still be in flight. Removing an event
// also forgets its ID.
const minRemovalAge = 10 * time.Second

// proposeRemoval makes a leader remove events that no client is about to retry.
func (w *simulation) proposeRemoval(n *node) error {
	r, err := w.upTo(n.applied)
	if err != nil || len(r.events) == 0 {
		return err
	}
	last := r.events[len(r.events)-1].offset
	old := func(e loggedEvent) bool { return w.now.Sub(e.recorded) > minRemovalAge && !w.mayRetry(e.id) }
	segs := n.shard.Segments()
	removal := event.Removal{}
	if s := segs[w.rng.IntN(len(segs))]; w.rng.IntN(4) == 0 {
		if !r.trimBefore(s.First, old, &removal) {
			return nil
		}
	} else if list, ok := w.pickEvents(&r, s, old); ok {
		removal.Lists = []event.RemovalList{list}
	} else {
		return nil
	}
	w.trace("node %d removes events before entry %d and from %d segments", n.id, removal.Entry, len(removal.Lists))
	n.shard.Remove(w.rng.IntN(3) == 0, func(next *event.Removal) error {
		for _, l := range removal.Lists {
			i := slices.IndexFunc(next.ListRefs, func(o event.RemovalListRef) bool { return o.Segment == l.Segment })
			if i >= 0 && next.ListRefs[i].Removal != r.listed[l.Segment] {
				return errors.New("a concurrent removal finished first")
			}
		}
		if removal.Entry > next.Entry {
			next.Entry, next.Offset = removal.Entry, removal.Offset
		}
		next.Topics = []event.TopicRemoval{{Topic: topic, Offset: last}}
		next.Lists = removal.Lists
		return nil
	}, func(err error) {
		if err == nil {
			w.stats.Removals++
		}
	})
	return w.advance(n)
}

// mayRetry reports whether a client may still retry the append of an event ID.
func (w *simulation) mayRetry(id string) bool {
	return slices.ContainsFunc(w.clients, func(c *client) bool { return c.current != nil && slices.Contains(c.current.ids, id) })
}

// trimBefore fills in a removal of the segments before entry. It returns false unless every stream has a later event.
func (r *removals) trimBefore(entry uint64, old func(loggedEvent) bool, removal *event.Removal) bool {
	for _, e := range r.events {
		if e.entry >= entry {
			removal.Entry, removal.Offset = entry, e.offset
			break
		}
		if !old(e) {
			return false
		}
	}
	if removal.Offset <= r.firstOffset || removal.Entry <= r.first {
		return false
	}
	for _, head := range r.heads {
		if head < removal.Offset {
			return false
		}
	}
	return true
}

// pickEvents selects random events in a segment that are not the newest of their streams, and adds the segment's
// earlier removals.
func (w *simulation) pickEvents(r *removals, s seglog.Segment, old func(loggedEvent) bool) (event.RemovalList, bool) {
	var picked []uint64
	for _, e := range r.events {
		if e.entry >= s.First && (s.Last == 0 || e.entry <= s.Last) && old(e) && r.heads[e.key] != e.offset && w.rng.IntN(3) > 0 {
			picked = append(picked, e.offset)
		}
	}
	if len(picked) == 0 || s.First < r.first {
		return event.RemovalList{}, false
	}
	list := event.RemovalList{Segment: s.First, Offsets: event.NewOffsets(picked[0], picked[len(picked)-1])}
	for _, offset := range picked {
		list.Offsets.Add(offset)
	}
	before := r.lists[s.First]
	list.Offsets = list.Offsets.Union(&before.Offsets)
	return list, true
}

// compact makes a node apply the due removals to its files, and sometimes crashes it in the middle.
func (w *simulation) compact(n *node) error {
	if !n.shard.HasPendingRemovals() {
		return nil
	}
	crash := !w.faultsSuspended() && w.rng.IntN(6) == 0
	if crash {
		n.faults.FailNth(1 + w.rng.IntN(25))
	}
	did, err := n.shard.Compact()
	if err == nil {
		err = n.shard.DeleteTrimmed()
	}
	if crash {
		return w.killOrCutPower(n)
	}
	if did {
		w.stats.Compacted++
	}
	return w.handleCorruption(n, err)
}

// firstIntactEntry returns the entry from which a node's log is neither trimmed nor compacted.
func (n *node) firstIntactEntry() uint64 {
	segs := n.shard.Segments()
	first := segs[0].First
	for _, s := range segs {
		if s.Generation > 0 {
			first = s.Last + 1
		}
	}
	return first
}

// checkRemovals checks the files and indexes of all nodes against the removals.
func (w *simulation) checkRemovals() error {
	r, err := w.upTo(w.finalNodes()[0].shard.Status().Applied)
	if err != nil {
		return err
	}
	for _, n := range w.finalNodes() {
		for did := true; did; {
			if did, err = n.shard.Compact(); err != nil {
				return fmt.Errorf("node %d: compact: %w", n.id, err)
			}
		}
		if err := n.shard.DeleteTrimmed(); err != nil {
			return fmt.Errorf("node %d: free: %w", n.id, err)
		}
		if err := w.checkFiles(n, &r); err != nil {
			return fmt.Errorf("node %d: %w", n.id, err)
		}
		if err := w.checkIndex(n, &r); err != nil {
			return fmt.Errorf("node %d: %w", n.id, err)
		}
	}
	return w.sameGenerations()
}

// checkFiles compares a node's log with the committed entries minus the removed events.
func (w *simulation) checkFiles(n *node, r *removals) error {
	sealed := uint64(0)
	for _, s := range n.shard.Segments() {
		if s.Sealed {
			sealed = s.Last
		}
	}
	for _, s := range n.shard.Segments() {
		if s.Last == 0 || s.First < r.first { // deleted entirely once its removal record is sealed
			continue
		}
		due := r.listed[s.First]
		if s.Sealed && due <= sealed && s.Generation != due {
			return fmt.Errorf("segment %d has generation %d, and removal %d is sealed", s.First, s.Generation, due)
		}
		es, err := n.shard.Entries(s.First, s.Last+1)
		if err != nil {
			return err
		}
		for _, e := range es {
			was := w.seen[e.Index]
			if was.Term != e.Term {
				return fmt.Errorf("entry %d has term %d, want %d", e.Index, e.Term, was.Term)
			}
			if s.Generation == 0 && !bytes.Equal(was.Data, e.Data) {
				return fmt.Errorf("entry %d differs from the committed entry", e.Index)
			}
			if err := r.checkEntry(e, s.Generation == due && due > 0); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkEntry checks that an entry has all its retained events and, in a compacted segment, no others.
func (r *removals) checkEntry(e replica.Entry, compacted bool) error {
	has := map[uint64]bool{}
	if e.Type == seglog.TypeRecords {
		for walk := seglog.WalkRecords(e.Data); walk.Next(); {
			if event.Kind(walk.Kind()).Base() == event.KindEvent {
				var v eventwire.Recorded
				if err := eventwire.DecodeRecorded(walk.Payload(), &v); err != nil {
					return err
				}
				has[v.Offset] = true
			}
		}
	}
	i, _ := slices.BinarySearchFunc(r.events, e.Index, func(l loggedEvent, entry uint64) int { return int(l.entry) - int(entry) })
	for ; i < len(r.events) && r.events[i].entry == e.Index; i++ {
		switch offset := r.events[i].offset; {
		case !has[offset] && !r.isRemoved(offset):
			return fmt.Errorf("the event at offset %d is missing but was never removed", offset)
		case has[offset] && r.isRemoved(offset) && compacted && offset >= r.firstOffset:
			return fmt.Errorf("the event at offset %d was removed but is still in a compacted file", offset)
		}
	}
	return nil
}

// checkIndex compares the events that a node returns to readers with the retained events.
func (w *simulation) checkIndex(n *node, r *removals) error {
	want := map[string][]loggedEvent{}
	for _, e := range r.events {
		if r.isRemoved(e.offset) != n.shard.IsRemoved(e.offset) && !r.isRemoved(e.offset) {
			return fmt.Errorf("the event at offset %d is hidden but was never removed", e.offset)
		}
		if !r.isRemoved(e.offset) {
			want[e.key] = append(want[e.key], e)
		}
	}
	for key, events := range want {
		it := n.shard.Index().Stream([]byte(events[0].topic), []byte(key), 1, false)
		var at [32]index.Posting
		for {
			k, err := it.Next(at[:])
			if err != nil {
				return err
			}
			if k == 0 {
				break
			}
			for _, p := range at[:k] {
				if n.shard.IsRemoved(p.Offset) {
					continue
				}
				if len(events) == 0 || events[0].offset != p.Offset || events[0].revision != p.Revision {
					return fmt.Errorf("stream %s returned offset %d, revision %d, want %v", key, p.Offset, p.Revision, events[:min(1, len(events))])
				}
				events = events[1:]
			}
		}
		if len(events) > 0 {
			return fmt.Errorf("stream %s is missing %v and all later events", key, events[0])
		}
	}
	return nil
}

// sameGenerations compares the sealed segments of all nodes.
func (w *simulation) sameGenerations() error {
	type name struct{ first, generation uint64 }
	seen := map[name][32]byte{}
	for _, n := range w.finalNodes() {
		for _, p := range n.shard.SealedSegments() {
			at := name{p.First, p.Generation}
			if was, known := seen[at]; known && was != p.Digest {
				return fmt.Errorf("segment %d of generation %d differs on node %d", p.First, p.Generation, n.id)
			}
			seen[at] = p.Digest
		}
	}
	return nil
}
