package coveragelog

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/olddata"
)

// ResyncedAfter reports whether a snapshot of a captured table began after an offset. It does not block.
func (s *Shard) ResyncedAfter(topic string, offset uint64) (found bool) {
	s.inspect(func() { found = s.index.ResyncedAfter(topic, offset) })
	return found
}

// ExpiredUpTo returns the highest offset that a topic has lost to a retention limit, or 0. The removal precedes end.
func (s *Shard) ExpiredUpTo(ctx context.Context, removed olddata.Removal, end position.Position) (uint64, error) {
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
func (s *Shard) inferRemoval(ctx context.Context, removed olddata.Removal) (uint64, error) {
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
	return olddata.RemovedByPolicy(log, removed.TopicRemoval, removed.HadPolicy)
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
