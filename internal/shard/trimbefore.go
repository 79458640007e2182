package shard

import (
	"bytes"
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// TrimBefore deletes all segments before the one that starts at the given entry index. They must be sealed. If that
// would delete the latest state of a cursor, an erasure request or a table definition, it returns a conflict that names
// the system stream, which the caller must append again first. Other system streams describe events and are deleted
// with them.
func (s *Shard) TrimBefore(ctx context.Context, segment uint64) error {
	return s.TrimDroppingCursors(ctx, segment, func(string) bool { return false })
}

// durableStreams lists the system streams whose state outlives the surrounding events.
var durableStreams = [...]struct{ topic, keyPrefix string }{
	{topic: event.Cursors}, {topic: event.Erasures}, {topic: event.OwnerErasures}, {topic: event.Tables},
	{topic: event.Unique, keyPrefix: claim.CheckpointPrefix},
}

// isDurable reports whether durableStreams includes a stream.
func isDurable(topic, key []byte) bool {
	for _, d := range durableStreams {
		if d.topic == string(topic) && bytes.HasPrefix(key, []byte(d.keyPrefix)) {
			return true
		}
	}
	return false
}

// TrimDroppingCursors is like TrimBefore, but may also drop the cursors for which isOrphaned returns true, because
// their resource no longer exists.
func (s *Shard) TrimDroppingCursors(ctx context.Context, segment uint64, isOrphaned func(cursor string) bool) error {
	next, err := s.planTrim(segment, isOrphaned)
	if err != nil {
		return err
	}
	return s.Remove(ctx, func(r *event.Removal) error {
		if segment <= r.Entry {
			return nil
		}
		r.Entry, r.Offset, r.Topics = segment, next.Offset, mergeTopicRemovals(r.Topics, next.Topics)
		return nil
	})
}

// planTrim computes the removal record for trimming the segments before the given one.
func (s *store) planTrim(segment uint64, isOrphaned func(cursor string) bool) (r event.Removal, err error) {
	if err := s.acquire(); err != nil {
		return r, err
	}
	defer s.release()
	if r.Offset, err = firstOffset(s.disk.Log, segment); err != nil {
		return r, err
	}
	topicRemovals := map[string]event.TopicRemoval{}
	for _, m := range s.ix.Ingested() {
		if m.Segment >= segment {
			break
		}
		if err := s.planTrimSegment(m.Segment, segment, r.Offset, topicRemovals, isOrphaned); err != nil {
			return r, err
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topicRemovals)) {
		r.Topics = append(r.Topics, topicRemovals[topic])
	}
	return r, nil
}

// planTrimSegment adds to topicRemovals the effect on each topic of trimming the segment from. segment and firstKept
// are the first segment and offset that the trim retains. It fails if the trim would delete the latest state of a
// durable system stream, except a cursor for which isOrphaned returns true.
func (s *store) planTrimSegment(from, segment, firstKept uint64, topicRemovals map[string]event.TopicRemoval, isOrphaned func(cursor string) bool) (err error) {
	failed := s.ix.EachStream(from, func(topic, key []byte, inSegment index.Head) bool {
		var isLive bool
		isLive, err = s.isLiveClaim(topic, key, inSegment.Offset)
		if err != nil {
			return false
		}
		if isLive {
			err = errs.New(errs.Conflict, "cannot delete the oldest segments of the log: they record unique values")
			return false
		}
		var head index.Head
		if head, err = s.removed.load().head(s.ix, topic, key); err != nil {
			return false
		}
		l := topicRemovals[string(topic)]
		l.Topic, l.Offset = string(topic), max(l.Offset, inSegment.Offset)
		if head.Offset < firstKept {
			l.Floor = max(l.Floor, head.Revision)
		}
		topicRemovals[l.Topic] = l
		if isDurable(topic, key) && (string(topic) != event.Cursors || !isOrphaned(string(key))) {
			err = s.checkSystemStream(topic, key, head, segment, firstKept)
		}
		return err == nil
	})
	if err == nil {
		err = failed
	}
	return err
}

// checkSystemStream returns a conflict if a trim would delete a system stream's newest event or newest snapshot.
// segment and firstKept are the first segment and offset that the trim retains.
func (s *store) checkSystemStream(topic, key []byte, head index.Head, segment, firstKept uint64) error {
	behind, err := s.stateIsBefore(topic, key, head, segment, firstKept)
	if err != nil || !behind {
		return err
	}
	return errs.New(errs.Conflict, "cannot delete the oldest segments of the log: that would delete the latest state of internal stream %s/%s", topic, key).With("topic", string(topic)).With("key", string(key))
}

// stateIsBefore reports whether a system stream's newest event or newest snapshot precedes a segment, whose first
// offset is firstKept.
func (s *store) stateIsBefore(topic, key []byte, head index.Head, segment, firstKept uint64) (bool, error) {
	_, loc, hasSnapshot, err := s.ix.State(topic, key, ^uint64(0))
	return head.Offset < firstKept || hasSnapshot && loc.Entry < segment, err
}

// firstOffset returns the offset of the first event at or after an entry, or the offset that the next event will get.
func firstOffset(log *seglog.Log, entry uint64) (uint64, error) {
	p, found, err := preludeFrom(log, entry)
	if found || err != nil {
		return p.FirstOffset, err
	}
	return 0, errs.New(errs.Invalid, "cannot delete the log before entry %d: no later entry has events, so nothing would be retained", entry)
}

// mergeTopicRemovals merges the per-topic summaries of earlier and new removals. Both are sorted by topic.
func mergeTopicRemovals(before, now []event.TopicRemoval) []event.TopicRemoval {
	all := map[string]event.TopicRemoval{}
	for _, l := range slices.Concat(before, now) {
		was := all[l.Topic]
		all[l.Topic] = event.TopicRemoval{
			Topic: l.Topic, Offset: max(was.Offset, l.Offset), Floor: max(was.Floor, l.Floor), DeletedUpTo: max(was.DeletedUpTo, l.DeletedUpTo),
			ExpiredUpTo: max(was.ExpiredUpTo, l.ExpiredUpTo), Expiry: max(was.Expiry, l.Expiry),
		}
	}
	merged := make([]event.TopicRemoval, 0, len(all))
	for _, topic := range slices.Sorted(maps.Keys(all)) {
		merged = append(merged, all[topic])
	}
	return merged
}
