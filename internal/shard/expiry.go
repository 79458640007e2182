package shard

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// An expiry deletes a topic's oldest events from segments that cannot be trimmed, because other events in or before
// them are retained. One removal record lists the events, and advances the topic's event.TopicRemoval.ExpiredUpTo and
// RevisionFloor. For that topic, the effect is that of a trim: streams without later events are empty, and reads that
// would miss events fail.

// SelectExpired adds to a selection all events that the given topics have in a sealed segment. Their events in earlier
// segments must be removed or selected already.
func (s *Shard) SelectExpired(ctx context.Context, x *Selection, segment uint64, topics []string) error {
	revisions, err := s.finalRevisions(segment, topics)
	if err != nil {
		return s.reportCorruption(err)
	}
	for _, topic := range topics {
		newest, err := s.selectTopicIn(x, segment, []byte(topic))
		if err != nil {
			return err
		}
		if newest > 0 {
			if x.expired == nil {
				x.expired = map[uint64][]event.TopicRemoval{}
			}
			x.expired[segment] = append(x.expired[segment], event.TopicRemoval{Topic: topic, Offset: newest, Floor: revisions[topic], ExpiredUpTo: newest})
		}
	}
	return ctx.Err()
}

// finalRevisions returns, for each of the topics, the highest revision of the streams that end in a segment.
func (s *store) finalRevisions(segment uint64, topics []string) (revisions map[string]uint64, err error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	revisions = map[string]uint64{}
	for _, topic := range topics {
		revisions[topic] = 0
	}
	failed := s.ix.EachStream(segment, func(topic, key []byte, inSegment index.Head) bool {
		if floor, wanted := revisions[string(topic)]; !wanted || inSegment.Revision <= floor {
			return true
		}
		var head index.Head
		if head, err = s.removed.load().head(s.ix, topic, key); err == nil && head.Offset == inSegment.Offset {
			revisions[string(topic)] = head.Revision
		}
		return err == nil
	})
	if err == nil {
		err = failed
	}
	return revisions, err
}

// selectTopicIn selects a topic's retained events in a sealed segment. It returns the offset of the newest, or 0 if
// there is none.
func (s *Shard) selectTopicIn(x *Selection, segment uint64, topic []byte) (newest uint64, err error) {
	m, sealed := s.ix.Summary(segment)
	if !sealed {
		return 0, errs.New(errs.Internal, "cannot delete expired events from segment %d: it is not sealed", segment)
	}
	removals := s.removed.load()
	failed := s.eachInTopic(topic, max(removals.forTopic(topic).ExpiredUpTo, x.Newest(string(topic)))+1, func(p index.Posting) bool {
		switch {
		case p.Offset > m.LastOffset:
			return false
		case removals.isRemoved(p.Offset):
		case p.Offset < m.FirstOffset:
			err = errs.New(errs.Internal, "cannot delete expired events from segment %d: topic %s retains an earlier event at offset %d", segment, topic, p.Offset)
		default:
			x.Add(s, topic, p)
			newest = p.Offset
		}
		return err == nil
	})
	if err == nil {
		err = failed
	}
	return newest, err
}

// withExpiry returns topicRemovals extended by the selection's expired events in the given segments, as the shard's
// next expiry.
func (x *Selection) withExpiry(topicRemovals []event.TopicRemoval, segments []uint64) []event.TopicRemoval {
	var expired []event.TopicRemoval
	for _, segment := range segments {
		expired = append(expired, x.expired[segment]...)
	}
	number := newestExpiry(topicRemovals) + 1
	for i := range expired {
		expired[i].Expiry = number
	}
	return mergeTopicRemovals(topicRemovals, expired)
}

// newestExpiry returns the number of the newest expiry, or 0 if there has been none.
func newestExpiry(topicRemovals []event.TopicRemoval) (number uint64) {
	for i := range topicRemovals {
		number = max(number, topicRemovals[i].Expiry)
	}
	return number
}

// ExpiredUpTo returns the offset up to which an expiry has deleted a topic's events, or 0.
func (s *store) ExpiredUpTo(topic string) uint64 {
	return s.removed.load().forTopic([]byte(topic)).ExpiredUpTo
}

// SelectExpiredInFiles extends a selection to every segment whose file may still contain expired events, so that
// erasing the selection rewrites those files too. It selects only events that are already removed.
func (s *store) SelectExpiredInFiles(x *Selection) {
	l := s.removed.load()
	expired := l.newestExpired()
	for i := 0; i < len(l.hidden) && l.hidden[i].Offsets.First() <= expired; i++ {
		if list := &l.hidden[i]; list.Relisted || !l.awaitsErasure(list.Segment) {
			x.put(list.Segment, list.Offsets.First()) // the new list includes the rest of the current one
		}
	}
}

// newestExpired returns the offset of the newest event that an expiry has deleted in any topic, or 0.
func (l *removalView) newestExpired() (offset uint64) {
	for i := range l.Topics {
		offset = max(offset, l.Topics[i].ExpiredUpTo)
	}
	return offset
}

// firstRetained returns the offset before which retention has deleted all events in a read's scope, or 0.
func (l *removalView) firstRetained(spec *event.ReadSpec) uint64 {
	if spec.Scope == event.ScopeAll {
		return l.Offset
	}
	if expired := l.forTopic(spec.Topic).ExpiredUpTo; expired > 0 {
		return max(l.Offset, expired+1)
	}
	return l.Offset
}

// missedUpTo returns an offset up to which retention has deleted events that a read from the given offset needs, or 0
// if the read misses none. No read needs the deleted events of the outbox, because retention keeps pending actions.
func (l *removalView) missedUpTo(spec *event.ReadSpec, offset uint64) (upTo uint64) {
	if string(spec.Topic) == event.Outbox {
		return 0
	}
	missed := func(loss event.TopicRemoval) (upTo uint64) {
		if offset < l.Offset && loss.Offset >= offset && loss.Offset > loss.ExpiredUpTo {
			upTo = l.Offset - 1
		}
		if loss.ExpiredUpTo >= offset && loss.Expiry > spec.Requirements.AcceptedExpiry {
			upTo = max(upTo, loss.ExpiredUpTo, max(l.Offset, 1)-1)
		}
		return upTo
	}
	if spec.Scope != event.ScopeAll {
		return missed(l.forTopic(spec.Topic))
	}
	if len(spec.Requirements.Topics) == 0 && offset < l.Offset {
		return l.Offset - 1
	}
	for _, loss := range l.Topics {
		if at := missed(loss); at > upTo && spec.Requirements.Includes(loss.Topic) {
			upTo = at
		}
	}
	return upTo
}

// expiredInFiles counts a topic's expired events that are still in the segment files. The caller must hold the read
// lock (see acquire).
func (s *store) expiredInFiles(l *removalView, topic []byte) (n uint64, err error) {
	expired := l.forTopic(topic).ExpiredUpTo
	for i := 0; err == nil && i < len(l.hidden) && l.hidden[i].Offsets.First() <= expired; i++ {
		err = s.ix.EachTopic(l.hidden[i].Segment, func(name []byte, events uint64) {
			if slices.Equal(name, topic) {
				n += events
			}
		})
	}
	return n, err
}

// hiddenFraction caches whether a quarter of the event bytes in a segment's file are removed.
type hiddenFraction struct {
	generation, removal uint64 // the file and the list that were measured
	quarter             bool
}

// hidesQuarter reports whether at least a quarter of the event bytes in a segment's file are removed. A rewrite then
// copies at most three bytes for each that it frees, however much the topics' events differ in size.
func (k *maintainer) hidesQuarter(m *index.SegmentSummary, list *event.RemovalList) bool {
	removal := k.s.removed.load().newestFor(m.Segment)
	if known := k.hiddenFractions[m.Segment]; known.generation == m.Generation && known.removal == removal {
		return known.quarter
	}
	var topics []string
	var hidden, all int64
	err := k.s.TopicsIn(&SegmentStats{Segment: m.Segment}, func(topic []byte, _ uint64) { topics = append(topics, string(topic)) })
	for i := 0; err == nil && i < len(topics) && !k.stopped(); i++ {
		err = k.s.eachInTopic([]byte(topics[i]), m.FirstOffset, func(p index.Posting) bool {
			if p.Offset > m.LastOffset {
				return false
			}
			if all += int64(p.Loc.Size); list.Offsets.Has(p.Offset) {
				hidden += int64(p.Loc.Size)
			}
			return true
		})
	}
	if err != nil || k.stopped() {
		return false // measure it again in the next pass
	}
	quarter := hidden > 0 && 4*hidden >= all
	k.hiddenFractions[m.Segment] = hiddenFraction{m.Generation, removal, quarter}
	return quarter
}
