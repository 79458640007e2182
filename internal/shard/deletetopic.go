package shard

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// Deleting a topic with its events first records its newest offset in a removal record
// (event.TopicRemoval.DeletedUpTo). Its index entries up to that offset are then ignored, so its streams are empty and
// their IDs can be reused. The events themselves are removed afterward, like any others.

// liveHead returns the stream head h, or an empty head if h has expired or was written before its topic was deleted.
func (l *removalView) liveHead(topic []byte, h index.Head) index.Head {
	if l.isDropped(topic, h.Offset) {
		return index.Head{}
	}
	return h
}

// head returns a stream's head, or an empty head if it has expired or its topic was deleted. The index can retain such
// a head after the events are gone.
func (l *removalView) head(ix *index.Index, topic, key []byte) (index.Head, error) {
	h, _, err := ix.Head(topic, key)
	if isRemovedError(err) && l.isDropped(topic, h.Offset) {
		err = nil
	}
	return l.liveHead(topic, h), err
}

// isDropped reports whether the event at an offset has expired or was written before its topic was deleted.
func (l *removalView) isDropped(topic []byte, offset uint64) bool {
	if len(l.Topics) == 0 {
		return false
	}
	loss := l.forTopic(topic)
	return offset <= max(loss.DeletedUpTo, loss.ExpiredUpTo)
}

// TopicDeletedUpTo returns the offset up to which the reader's topic was deleted, or 0 if it never was. Subscriptions
// use it to distinguish deleted events from compacted ones.
func (r *reader) TopicDeletedUpTo() uint64 {
	return r.s.removed.load().forTopic(r.spec.Topic).DeletedUpTo
}

// CloseTopic deletes all events of a topic that no longer receives writes. It first marks the topic as deleted up to
// its newest event, and then erases the events in batches of at most limit. Calling it again resumes an interrupted
// deletion. It works only on the leader.
func (s *Shard) CloseTopic(ctx context.Context, topic []byte, limit int) error {
	if err := s.Barrier(ctx); err != nil {
		return err
	}
	before := s.removed.load().forTopic(topic).DeletedUpTo
	closed, err := s.closeUpTo(ctx, topic)
	for next := uint64(1); err == nil && next <= closed; {
		var x Selection
		removals := s.removed.load()
		err = s.eachInTopic(topic, next, func(p index.Posting) bool {
			if p.Offset > closed || x.Len() >= limit {
				return false
			}
			if closed > before || !removals.isRemoved(p.Offset) { // skip events that an earlier call has removed
				x.Add(s, topic, p)
			}
			next = p.Offset + 1
			return true
		})
		if err == nil && x.Len() == 0 {
			return nil
		}
		if err == nil {
			err = s.RemoveSelected(ctx, &x, true)
		}
	}
	return err
}

// closeUpTo marks a topic as deleted up to its newest event, which makes its streams empty, and returns that event's
// offset. It returns 0 if the topic has never had an event in this shard.
func (s *Shard) closeUpTo(ctx context.Context, topic []byte) (closed uint64, err error) {
	closed = s.removed.load().forTopic(topic).DeletedUpTo
	loss := event.TopicRemoval{Topic: string(topic)}
	err = s.eachInTopic(topic, closed+1, func(p index.Posting) bool {
		loss.Offset = p.Offset
		return true
	})
	if err != nil || loss.Offset == 0 {
		return closed, err
	}
	loss.DeletedUpTo = loss.Offset
	if loss.Floor, err = s.maxRevision(topic); err != nil {
		return 0, err
	}
	return loss.DeletedUpTo, s.Remove(ctx, func(r *event.Removal) error {
		r.Topics, r.Lists = mergeTopicRemovals(r.Topics, []event.TopicRemoval{loss}), nil
		return nil
	})
}

// maxRevision returns the highest revision among a topic's streams.
func (s *store) maxRevision(topic []byte) (revision uint64, err error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	var after []byte
	for more := true; more; {
		var some []index.StreamHead
		if some, more, err = s.ix.Streams(topic, nil, after, after != nil, streamsBatchSize); err != nil || len(some) == 0 {
			return revision, s.reportCorruption(err)
		}
		for i := range some {
			revision = max(revision, some[i].Revision)
		}
		after = some[len(some)-1].Key
	}
	return revision, nil
}

// streamsBatchSize limits the number of stream heads held in memory.
const streamsBatchSize = 10_000

// eachInTopic calls f with the postings of a topic, starting at an offset, until f returns false.
func (s *store) eachInTopic(topic []byte, from uint64, f func(index.Posting) bool) error {
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	it := s.ix.Topic(topic, from, false)
	defer it.Close()
	var buf [256]index.Posting
	for {
		n, err := it.Next(buf[:])
		if err != nil || n == 0 {
			return s.reportCorruption(err)
		}
		for _, p := range buf[:n] {
			if !f(p) {
				return nil
			}
		}
	}
}

// streams implements Streams, and skips the streams that have expired or are from before the topic was deleted. The
// caller must hold the read lock (see acquire).
func (s *store) streams(topic, prefix, after []byte, hasAfter bool, limit int) (all []index.StreamHead, more bool, err error) {
	removals := s.removed.load()
	for more = true; more && len(all) < limit; hasAfter = true {
		var some []index.StreamHead
		if some, more, err = s.ix.Streams(topic, prefix, after, hasAfter, limit-len(all)); err != nil || len(some) == 0 {
			return all, more, err
		}
		after = some[len(some)-1].Key
		for _, one := range some {
			if !removals.isDropped(topic, one.Offset) {
				all = append(all, one)
			}
		}
	}
	return all, more, nil
}

// topicEvents counts a topic's events. It excludes expired events, and leftovers from before the topic was deleted.
func (s *store) topicEvents(topic []byte) (n uint64, err error) {
	removals := s.removed.load()
	loss := removals.forTopic(topic)
	if loss.DeletedUpTo <= loss.ExpiredUpTo {
		if n, err = s.ix.TopicEvents(topic); err != nil {
			return 0, err
		}
		expired, err := s.expiredInFiles(removals, topic)
		return n - min(expired, n), err
	}
	it := s.ix.Topic(topic, loss.DeletedUpTo+1, false)
	defer it.Close()
	var buf [256]index.Posting
	for {
		some, err := it.Next(buf[:])
		if n += uint64(some); err != nil || some == 0 {
			return n, err
		}
	}
}
