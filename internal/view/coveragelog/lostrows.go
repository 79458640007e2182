package coveragelog

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

func (s *Shard) hasCapture(topic string, matches func(coverage.Record) bool) (found bool) {
	s.inspect(func() { found = s.index.HasCapture(topic, matches) })
	return found
}

// ResyncedAfter reports whether a snapshot of a captured table began after an offset. It does not block.
func (s *Shard) ResyncedAfter(topic string, offset uint64) bool {
	return s.hasCapture(topic, func(r coverage.Record) bool { return r.SnapshotAfter >= offset })
}

// ExpiredUpTo returns the highest offset that a topic has lost to a retention limit, or 0. The removal precedes end.
func (s *Shard) ExpiredUpTo(ctx context.Context, removed fallback.Removal, end position.Position) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, updateTimeout)
	defer cancel()
	if err := s.followRecords(ctx, end); err != nil {
		return 0, err
	}
	inferred, err := s.inferRemoval(ctx, removed) // first, because the leader may record its result meanwhile
	if err != nil {
		return 0, err
	}
	record, err := s.newestRecord(ctx, coverage.TopicKey(removed.Topic))
	inferred = max(inferred, record.Removals[coverage.Inferred])
	upTo := max(removed.ExpiredUpTo, min(record.Removals[coverage.Trim], removed.Offset), removed.ByLimit(inferred))
	if err != nil || upTo <= removed.DeletedUpTo {
		return 0, err
	}
	return upTo, nil
}

// inferRemoval returns the offset that the leader has yet to record as coverage.Inferred, or 0.
func (s *Shard) inferRemoval(ctx context.Context, removed fallback.Removal) (uint64, error) {
	term, err := s.log.Feed.RemovalTerm(ctx, s.number)
	if err != nil {
		return 0, err
	}
	record, err := s.newestRecord(ctx, coverage.RemovalsKey)
	if err != nil || record.HasCausesOf(term) {
		return 0, err
	}
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return 0, err
	}
	return fallback.RemovedByPolicy(log, removed.TopicRemoval, removed.HadPolicy)
}

// newestRecord returns the newest record of a stream, or an empty one.
func (s *Shard) newestRecord(ctx context.Context, key string) (record coverage.Record, _ error) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key)}
	newest, err := logscan.Newest(ctx, s.read, spec)
	if err != nil || newest == nil {
		return record, err
	}
	e, err := newest.Decode()
	if err != nil {
		return record, err
	}
	return coverage.Parse(key, e.Data)
}

// WasRecording reports whether the named source already recorded a topic's spans at a time, in Unix nanoseconds.
func (s *Shard) WasRecording(ctx context.Context, topic, source string, at int64) (bool, error) {
	if err := s.Refresh(ctx); err != nil {
		return false, err
	}
	return s.hasCapture(topic, func(r coverage.Record) bool { return r.Source == source && r.Since <= at }), nil
}

// takeoverID identifies the search for the rows that a source has left.
type takeoverID struct {
	topic  string
	offset uint64
}

// HadForeignRows returns the result of search.FindAt. It continues an earlier search for the same takeover.
func (s *Shard) HadForeignRows(ctx context.Context, search fallback.ForeignRow, at position.Position) (bool, error) {
	log, err := s.log.Router.Shard(s.number)
	if err != nil {
		return false, err
	}
	id := takeoverID{search.Topic, search.Takeover}
	if earlier, known := s.searches.Load(id); known {
		search = earlier.(fallback.ForeignRow)
	}
	found, err := search.FindAt(ctx, log, s.read, at)
	s.searches.Store(id, search)
	return found, err
}
