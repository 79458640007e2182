package coveragelog

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// capture is what the records of one source show about a table, apart from its spans.
type capture struct {
	newest coverage.Record
	// resync is the offset of the last record that is known to have announced a later snapshot, or 0.
	resync uint64
}

// addCapture updates r.captures. Only the preceding record shows that a span is new, because a trim copies records.
func (r *records) addCapture(key string, data []byte, offset uint64) error {
	if _, _, isCapture := coverage.SplitCaptureKey(key); !isCapture {
		return nil
	}
	c, known := r.captures[key]
	next, err := coverage.Parse(key, data)
	if err != nil || next.Sequence <= c.newest.Sequence {
		return err
	}
	isNewSnapshot := func(s coverage.Span) bool {
		return s.Number > c.newest.LastSpan && (s.Reason == coverage.Snapshot || s.Reason == coverage.Gap)
	}
	if known && next.Sequence == c.newest.Sequence+1 && slices.ContainsFunc(next.Spans, isNewSnapshot) {
		c.resync = offset
	}
	c.newest = next
	if r.captures == nil {
		r.captures = map[string]capture{}
	}
	r.captures[key] = c
	return nil
}

func (s *Shard) hasCapture(topic string, matches func(capture) bool) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.ContainsFunc(s.index.Sources(topic), func(id string) bool {
		return matches(s.captures[coverage.CaptureKey(topic, id)])
	})
}

// ResyncedAfter reports whether a snapshot of a captured table was announced after an offset. It does not block, and is
// exact for a result of ExpiredUpTo.
func (s *Shard) ResyncedAfter(topic string, offset uint64) bool {
	return s.hasCapture(topic, func(c capture) bool { return c.resync > offset })
}

// ExpiredUpTo returns the highest offset that a topic is recorded to have lost to a retention limit, or 0. The removal
// precedes end.
func (s *Shard) ExpiredUpTo(ctx context.Context, removed event.TopicRemoval, end position.Position) (uint64, error) {
	if err := s.followRecords(ctx, end); err != nil {
		return 0, err
	}
	causes, err := s.removalCauses(ctx, removed.Topic)
	upTo := max(removed.ExpiredUpTo, min(causes[coverage.Trim], removed.Offset))
	if err != nil || upTo <= removed.DeletedUpTo {
		return 0, err
	}
	return upTo, s.completeRecords(ctx)
}

func (s *Shard) removalCauses(ctx context.Context, topic string) (map[coverage.Cause]uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	key := coverage.TopicKey(topic)
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key)}
	newest, err := logscan.Newest(ctx, s.read, spec)
	if err != nil || newest == nil {
		return nil, err
	}
	e, err := newest.Decode()
	if err != nil {
		return nil, err
	}
	record, err := coverage.Parse(key, e.Data)
	return record.Removals, err
}

// WasRecording reports whether the named source already recorded a topic's spans at a time, in Unix nanoseconds.
func (s *Shard) WasRecording(ctx context.Context, topic, source string, at int64) (bool, error) {
	if err := s.Refresh(ctx); err != nil {
		return false, err
	}
	return s.hasCapture(topic, func(c capture) bool { return c.newest.Source == source && c.newest.Since <= at }), nil
}
