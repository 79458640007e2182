package shard

import (
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// SegmentStats describes a part of the log that retention can trim as a unit, namely a sealed segment. The last part
// covers all unsealed segments and is never trimmed.
type SegmentStats struct {
	// Segment is the index of the first entry, which identifies the segment to TrimBefore.
	Segment uint64
	// Generation is the entry index of the removal record for which the file was last compacted, or 0.
	Generation uint64
	// HiddenRemoval is the entry index of the newest removal record whose events are still in the sealed segment's
	// file, or 0 if there is none.
	HiddenRemoval uint64
	// FirstOffset and LastOffset are the offsets of the first and last event. In a part without events, LastOffset
	// is that of the preceding event.
	FirstOffset, LastOffset uint64
	// FirstTime and LastTime are the recorded times of the first and last event in Unix nanoseconds, or 0 if there are
	// no events.
	FirstTime, LastTime int64
	Bytes               int64
	Sealed              bool
}

// SegmentStats lists the parts of the log, oldest first, starting at the first retained segment.
func (s *store) SegmentStats() ([]SegmentStats, error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	removals := s.removed.load()
	summaries, segments := s.ix.Ingested(), s.disk.Log.From(removals.Entry)
	all := make([]SegmentStats, 0, len(segments))
	next := max(removals.Offset, 1)
	for i := range segments {
		seg := &segments[i]
		e := SegmentStats{Segment: seg.First, Generation: seg.Generation, Bytes: seg.Bytes}
		for len(summaries) > 0 && summaries[0].Segment < seg.First {
			summaries = summaries[1:]
		}
		if len(summaries) > 0 && summaries[0].Segment == seg.First && seg.Sealed {
			m := &summaries[0]
			if e.Sealed, e.FirstOffset, e.LastOffset, e.FirstTime, e.LastTime = true, m.FirstOffset, m.LastOffset, m.FirstTime, m.LastTime; m.LastOffset == 0 {
				e.FirstOffset, e.LastOffset = next, next-1
			}
			if removals.hiddenIn(seg.First) != nil {
				e.HiddenRemoval = removals.newestFor(seg.First)
			}
			next = max(next, e.LastOffset+1)
			all = append(all, e)
			continue
		}
		if n := len(all); n > 0 && !all[n-1].Sealed {
			all[n-1].Bytes += seg.Bytes
			continue
		}
		all = append(all, e)
	}
	if n := len(all); n > 0 && !all[n-1].Sealed {
		return all, s.describeUnsealed(&all[n-1])
	}
	return all, nil
}

// describeUnsealed fills in the offsets and times of the unsealed part.
func (s *store) describeUnsealed(e *SegmentStats) error {
	last, at := s.ix.Last()
	e.FirstOffset, e.LastOffset = last+1, last
	for i := e.Segment; i <= s.disk.Log.Last(); i++ {
		es, err := s.disk.Log.Entries(i, i+1, 1)
		if err != nil {
			return err
		}
		if es[0].Type != seglog.TypeRecords || len(es[0].Data) == 0 {
			continue
		}
		p, err := preludeOf(es[0])
		if err != nil {
			return err
		}
		if p.Events > 0 && p.FirstOffset <= last {
			e.FirstOffset, e.FirstTime, e.LastTime = p.FirstOffset, p.Recorded, at
			break
		}
	}
	return nil
}

// TopicsIn calls f with the name and event count of every topic in a sealed part's file.
func (s *store) TopicsIn(e *SegmentStats, f func(topic []byte, events uint64)) error {
	if err := s.acquire(); err != nil {
		return err
	}
	defer s.release()
	return s.ix.EachTopic(e.Segment, f)
}

// TopicSize accumulates the number and total size of a topic's events over calls of MeasureTopic.
type TopicSize struct {
	Events uint64
	Bytes  int64
	// Next is the first offset not yet counted. The caller sets it to the start of the range.
	Next uint64
	// RetainedOnly is an input. If it is set, events that were removed but are still in the segment files are not
	// counted.
	RetainedOnly bool
}

// measureBatchSize is the number of events that one call of MeasureTopic examines, which bounds how long it holds the
// read lock.
const measureBatchSize = 4096

// MeasureTopic adds a topic's events from w.Next up to an offset to w, a few thousand per call. It reports whether it
// must be called again.
func (s *store) MeasureTopic(topic []byte, to uint64, w *TopicSize) (more bool, err error) {
	if err := s.acquire(); err != nil {
		return false, err
	}
	defer s.release()
	it, removals := s.ix.Topic(topic, w.Next, false), s.removed.load()
	defer it.Close()
	var some [256]index.Posting
	for range measureBatchSize / len(some) {
		n, err := it.Next(some[:])
		if err != nil {
			return false, err
		}
		for _, p := range some[:n] {
			if p.Offset > to {
				n = 0
				break
			}
			if w.Next = p.Offset + 1; !w.RetainedOnly || !removals.isRemoved(p.Offset) {
				w.Events, w.Bytes = w.Events+1, w.Bytes+int64(p.Loc.Size)+seglog.RecordHeader
			}
		}
		if n == 0 {
			w.Next = max(w.Next, to+1)
			return false, nil
		}
	}
	return true, nil
}

// FirstFrom returns the offset and recorded time of a topic's first event at or after an offset, or 0 if there is none.
func (s *store) FirstFrom(topic []byte, offset uint64) (at uint64, recorded int64, err error) {
	if err := s.acquire(); err != nil {
		return 0, 0, err
	}
	defer s.release()
	it := s.ix.Topic(topic, offset, false)
	defer it.Close()
	var one [1]index.Posting
	if n, err := it.Next(one[:]); n == 0 || err != nil {
		return 0, 0, err
	}
	es, err := s.disk.Log.Entries(one[0].Loc.Entry, one[0].Loc.Entry+1, 1)
	if isRemovedError(err) || err == nil && len(es[0].Data) == 0 {
		return one[0].Offset, 0, nil
	}
	if err != nil {
		return 0, 0, err
	}
	p, err := preludeOf(es[0])
	return one[0].Offset, p.Recorded, err
}

// StreamFrom returns the offset of a stream's first event in or after a segment, or 0 if there is none. The event may
// already be removed.
func (s *store) StreamFrom(segment uint64, topic, key string) (offset uint64, err error) {
	if err := s.acquire(); err != nil {
		return 0, err
	}
	defer s.release()
	it := s.ix.StreamFromSegment(segment, []byte(topic), []byte(key))
	defer it.Close()
	var one [1]index.Posting
	_, err = it.Next(one[:])
	return one[0].Offset, err
}

// TrimPoint is the point up to which the log has been trimmed: the first retained segment and offset. It is zero if
// nothing has been trimmed.
type TrimPoint struct{ Segment, Offset uint64 }

// TrimPoint returns the first retained segment and offset. Files may still contain earlier ones.
func (s *store) TrimPoint() TrimPoint {
	l := s.removed.load()
	return TrimPoint{l.Entry, l.Offset}
}

// SystemStream identifies a stream of a system topic.
type SystemStream struct{ Topic, Key string }

// StreamsBlockingTrim lists the system streams whose latest state precedes a segment. TrimBefore fails for that segment
// until they are appended again.
func (s *store) StreamsBlockingTrim(segment uint64) (all []SystemStream, err error) {
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	firstKept, err := firstOffset(s.disk.Log, segment)
	if err != nil {
		return nil, err
	}
	for _, durable := range durableStreams {
		topic := durable.topic
		for after, more := []byte(nil), true; more; {
			var some []index.StreamHead
			if some, more, err = s.ix.Streams([]byte(topic), []byte(durable.keyPrefix), after, after != nil, 1000); err != nil {
				return nil, err
			}
			for i := range some {
				after = some[i].Key
				behind, err := s.stateIsBefore([]byte(topic), after, some[i].Head, segment, firstKept)
				if err != nil {
					return nil, err
				}
				if behind {
					all = append(all, SystemStream{topic, string(after)})
				}
			}
		}
	}
	return all, nil
}
