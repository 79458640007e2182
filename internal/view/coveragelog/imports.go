package coveragelog

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/router"
)

// checkImportedPosition implements CheckTopic for a position. One that a recovery has lost is invalid anyway.
func (s *Shard) checkImportedPosition(ctx context.Context, topic string, at position.Position) (*coverage.Uncovered, error) {
	inferred, err := s.inferImports(ctx, topic, time.Unix(0, 0))
	if err != nil || len(inferred) == 0 && !s.hasImports(topic) {
		return nil, err
	}
	p, err := s.pointAt(ctx, at)
	if err != nil {
		return nil, err
	}
	u, err := s.checkExactly(ctx, func() *coverage.Uncovered { return s.index.CheckImports(topic, p) })
	if err != nil || u != nil {
		return u, err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), From: s.eventsFrom(at).From}
	next, err := logscan.First(ctx, s.read, spec)
	if next != nil && next.Recorded == p.Time.UnixNano() { // the position lacks some events of its own time
		p.Time = p.Time.Add(-1)
	}
	return coverage.Check(inferred, p), unlessTrimmed(err)
}

// unlessTrimmed ignores lost events, which the query reports itself.
func unlessTrimmed(err error) error {
	if errs.CodeOf(err) == errs.Trimmed {
		return nil
	}
	return err
}

func (s *Shard) hasImports(topic string) (found bool) {
	s.inspect(func() { found = s.index.HasImports(topic) })
	return found
}

// inferImports returns the spans of the imported events that no record may cover. It can omit those that end before a time.
func (s *Shard) inferImports(ctx context.Context, topic string, t time.Time) ([]coverage.Span, error) {
	late, err := s.findLateWrites(ctx, topic)
	var isCaptured bool // the times of its events come from the database's clock
	s.inspect(func() { isCaptured = len(s.index.Sources(topic)) > 0 })
	if err != nil || isCaptured {
		return late, err
	}
	first, began, err := s.inferFirstImport(ctx, topic, t)
	if err != nil {
		return nil, err
	}
	var later []coverage.Span
	if cluster, _ := s.log.Placement(router.FirstShard); cluster.CreatedLevel == 0 && began != 0 { // an earlier release ran
		// Only an importer's marks count, because applications backdate events too.
		later, err = s.search(ctx, topic, importRange{from: began})
	}
	return slices.Concat(first, late, later), err
}

// findLateWrites returns the spans of the events that unfinished imports have written after their own spans.
func (s *Shard) findLateWrites(ctx context.Context, topic string) (spans []coverage.Span, _ error) {
	var ends []int64
	_, err := s.checkExactly(ctx, func() *coverage.Uncovered {
		ends = s.index.UnfinishedImports(topic)
		if len(ends) == 0 {
			return nil
		}
		return uncovered(coverage.Imported)
	})
	if err != nil {
		return nil, err
	}
	for _, end := range ends {
		found, err := s.search(ctx, topic, importRange{from: end, before: end})
		if err != nil {
			return nil, err
		}
		spans = append(spans, found...)
	}
	return spans, nil
}

// importSearchID identifies the search for the events of an unrecorded or unfinished import.
type importSearchID struct {
	topic string
	importRange
}

// search continues a search, and returns its spans. The caller must not change them.
func (s *Shard) search(ctx context.Context, topic string, r importRange) ([]coverage.Span, error) {
	id := importSearchID{topic, r}
	cached, _ := s.searches.Load(id)
	search, _ := cached.(importSearch)
	search.importRange = r
	err := search.resume(ctx, s.read, topic)
	s.searches.Store(id, search)
	return search.spans, err
}

// firstImport is what is known about an import into a topic that was empty.
type firstImport struct {
	importEnd
	began int64
}

// inferFirstImport returns the span of such an import, unless it ended before a time. began is as for importOfFirst.
func (s *Shard) inferFirstImport(ctx context.Context, topic string, t time.Time) (_ []coverage.Span, began int64, _ error) {
	cached, _ := s.inferredUntil.Load(topic)
	known, _ := cached.(firstImport)
	if known.final && t.UnixNano() >= known.until {
		return nil, known.began, nil
	}
	span, began, err := importOfFirst(ctx, s.read, topic)
	if err != nil || began == 0 {
		return nil, 0, err
	}
	var recorded *coverage.Uncovered
	s.inspect(func() { recorded = s.index.CheckImports(topic, coverage.Point{Time: time.Unix(0, span.From)}) })
	isRecorded := recorded != nil && recorded.Reason == coverage.Imported && !recorded.Unfinished && recorded.Until >= began
	if span.From == span.Until || isRecorded {
		s.inferredUntil.Store(topic, firstImport{importEnd{final: true}, began})
		return nil, began, nil
	}
	end, err := known.extend(ctx, s.read, topic, began, s.log.Clock.Now())
	s.inferredUntil.Store(topic, firstImport{end, began})
	span.Until = end.until
	return []coverage.Span{span}, began, unlessTrimmed(err)
}
