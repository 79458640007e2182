package shard

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Selection collects individual events for Shard.RemoveSelected to delete. Only SelectExpired may add a stream's
// newest event, which records the stream's revision. The zero value is empty and ready to use.
type Selection struct {
	// Hold keeps the events in the files while their IDs are in the deduplication window, for at most a day.
	Hold bool
	// Deferred leaves the active segment open, so the files are not rewritten before it is sealed. Hold implies it.
	Deferred bool

	expired     map[uint64][]event.TopicRemoval // the effect of SelectExpired on each topic, by segment
	bySegment   map[uint64]*event.Offsets       // by segment
	newest      map[string]uint64               // newest selected offset, by topic
	events      int                             // number of selected events
	systemBytes int64                           // size of the system events
	bytes       int64                           // size of all events
}

// Add selects the event to which an index posting of the given topic refers. Adding an event twice has no effect.
func (x *Selection) Add(s *Shard, topic []byte, p index.Posting) { x.add(s.disk.Log, topic, p) }

// add implements Add. It uses the log to find the event's segment.
func (x *Selection) add(log *seglog.Log, topic []byte, p index.Posting) {
	segment := log.SegmentOf(p.Loc.Entry) // 0 if already trimmed
	if segment == 0 || !x.put(segment, p.Offset) {
		return
	}
	x.newest[string(topic)] = max(x.newest[string(topic)], p.Offset)
	size := int64(p.Loc.Size) + seglog.RecordHeader
	if x.bytes += size; event.IsSystem(topic) {
		x.systemBytes += size
	}
}

// has reports whether an event is selected.
func (x *Selection) has(log *seglog.Log, p index.Posting) bool {
	in := x.bySegment[log.SegmentOf(p.Loc.Entry)]
	return in != nil && in.Has(p.Offset)
}

// put selects an offset in a segment. It returns false if the offset was already selected.
func (x *Selection) put(segment, offset uint64) bool {
	if x.bySegment == nil {
		x.bySegment, x.newest = map[uint64]*event.Offsets{}, map[string]uint64{}
	}
	in := x.bySegment[segment]
	if in == nil {
		in = &event.Offsets{}
		x.bySegment[segment] = in
	}
	if in.Has(offset) {
		return false
	}
	in.Put(offset)
	x.events++
	return true
}

// Len returns the number of selected events.
func (x *Selection) Len() int { return x.events }

// Newest returns the highest selected offset of a topic, or 0 if there is none.
func (x *Selection) Newest(topic string) uint64 { return x.newest[topic] }

// Bytes returns the size in the log of all selected events, and of those in system topics.
func (x *Selection) Bytes() (all, system int64) { return x.bytes, x.systemBytes }

// RemoveSelected removes the selected events, using as many removal records as needed. If erase is set, every replica
// rewrites its files soon, however few events are affected.
func (s *Shard) RemoveSelected(ctx context.Context, x *Selection, erase bool) error {
	var topicRemovals []event.TopicRemoval
	for _, topic := range slices.Sorted(maps.Keys(x.newest)) {
		topicRemovals = append(topicRemovals, event.TopicRemoval{Topic: topic, Offset: x.newest[topic]})
	}
	for segments := slices.Sorted(maps.Keys(x.bySegment)); len(segments) > 0; {
		n, err := s.removeBatch(ctx, x, segments, topicRemovals, erase)
		if errors.Is(err, errStaleList) {
			continue // a concurrent removal changed one of the segments
		}
		if err != nil {
			return err
		}
		segments = segments[n:]
	}
	return nil
}

// errStaleList means that a segment's list of removed events must be rebuilt, because another removal for that segment
// was committed first.
var errStaleList = errors.New("a newer removal record covers events in this segment")

// removeBatch commits one removal record with the selected events of the first n segments, as many as fit in an entry.
// topicRemovals summarizes the whole selection by topic.
func (s *Shard) removeBatch(ctx context.Context, x *Selection, segments []uint64, topicRemovals []event.TopicRemoval, erase bool) (n int, err error) {
	known := s.removed.load()
	limit := int(min(int64(s.o.Limits.EntryBytes), s.status.Load().settings.SegmentBytes/2))
	// Every record repeats the cumulative state.
	limit = min(limit/2, limit-limit/16-len(event.AppendRemoval(nil, &known.Removal)))
	var lists []event.RemovalList
	var before event.Removal
	for size, at := 0, uint64(0); n < len(segments); n++ {
		if due := known.newestFor(segments[n]); due != at { // adjacent segments usually share a record
			if before, err = s.removalAt(due); err != nil {
				return 0, err
			}
			at = due
		}
		list := extendList(segments[n], &before, x.bySegment[segments[n]], erase)
		list.Hold = list.Hold || x.Hold
		if size += list.Offsets.Bytes() + listOverhead; size > limit && n > 0 {
			break
		}
		lists = append(lists, list)
	}
	return n, s.submitRemoval(ctx, &removal{deferred: x.Deferred || x.Hold && !erase, build: func(r *event.Removal) error {
		for i := range lists {
			if (&removalView{Removal: *r}).newestFor(lists[i].Segment) != known.newestFor(lists[i].Segment) {
				return errStaleList
			}
		}
		r.Topics = x.withExpiry(mergeTopicRemovals(r.Topics, topicRemovals), segments[:n])
		// Drop the segments that were trimmed entirely.
		r.Lists = slices.DeleteFunc(lists, func(l event.RemovalList) bool { return l.Segment < r.Entry })
		return nil
	}})
}

// listOverhead is the maximum size of a list in a removal record, excluding its offsets.
const listOverhead = 32

// removalAt reads the removal record at an entry. For entry 0, it returns an empty record.
func (s *store) removalAt(entry uint64) (event.Removal, error) {
	if entry == 0 {
		return event.Removal{}, nil
	}
	if err := s.acquire(); err != nil {
		return event.Removal{}, err
	}
	defer s.release()
	r, err := removalAt(s.disk.Log, entry)
	if err != nil {
		return event.Removal{}, err
	}
	return *r, nil
}

// extendList returns a segment's list of removed events from the earlier removal record before, extended by offsets.
// erase requests that the file be rewritten soon.
func extendList(segment uint64, before *event.Removal, offsets *event.Offsets, erase bool) event.RemovalList {
	list := event.RemovalList{Segment: segment, Erase: erase, Offsets: offsets.Shrunk()}
	for i := range before.Lists {
		if old := &before.Lists[i]; old.Segment == segment {
			list.Offsets, list.Erase = list.Offsets.Union(&old.Offsets), list.Erase || old.Erase
			list.Hold, list.Relisted = old.Hold, old.Erase && !erase
		}
	}
	return list
}
