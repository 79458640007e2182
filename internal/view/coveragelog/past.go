package coveragelog

import (
	"cmp"
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/router"
)

// Point is what a query of the past reads in one shard.
type Point struct {
	position.Position
	// Time is the requested time, or zero if the query has requested the position.
	Time time.Time
}

// Refresh reads the records up to the end of the log as a replica has it. Spans are recorded after they begin, so the
// caller of a check of the past must have passed a read barrier.
func (s *Shard) Refresh(ctx context.Context) error {
	end, err := s.endAfter(ctx, 0)
	if err != nil {
		return err
	}
	return s.followRecords(ctx, end)
}

// checkExactly returns the result of a check of the index. It reads the earlier records only to confirm a finding.
func (s *Shard) checkExactly(ctx context.Context, check func() *coverage.Uncovered) (u *coverage.Uncovered, _ error) {
	s.inspect(func() { u = check() })
	if u == nil {
		return nil, nil
	}
	if err := s.completeRecords(ctx); err != nil {
		return nil, err
	}
	s.inspect(func() { u = check() })
	return u, nil
}

// CheckTopic returns why the log may lack the events that a topic had at a point, or nil. Call Refresh first.
func (s *Shard) CheckTopic(ctx context.Context, topic string, at Point) (*coverage.Uncovered, error) {
	if at.Time.IsZero() {
		u, err := s.checkImportedPosition(ctx, topic, at.Position)
		if err != nil || u == nil {
			return nil, err
		}
		withNearestTimes, err := s.CheckTopic(ctx, topic, Point{Time: time.Unix(0, u.From)})
		if withNearestTimes != nil {
			u.Before, u.After = withNearestTimes.Before, withNearestTimes.After
		}
		return u, err
	}
	lost, err := s.lostSpans(ctx)
	if err != nil {
		return nil, err
	}
	spans, err := s.inferImports(ctx, topic, at.Time)
	if err != nil {
		return nil, err
	}
	spans = append(spans, lost...)
	check := func(t time.Time) *coverage.Uncovered {
		if u := s.index.CheckImports(topic, coverage.Point{Time: t}); u != nil {
			return u
		}
		return coverage.Check(spans, coverage.Point{Time: t})
	}
	return s.checkExactly(ctx, func() *coverage.Uncovered { return checkWithNeighbors(check, at.Time) })
}

// checkWithNeighbors returns the result of a check, with nearest times that pass it too.
func checkWithNeighbors(check func(time.Time) *coverage.Uncovered, t time.Time) *coverage.Uncovered {
	u := check(t)
	for earlier := u; earlier != nil; earlier = check(u.Before) {
		u.Before = earlier.Before
		if u.Before.IsZero() {
			break
		}
	}
	for later := u; later != nil; later = check(u.After) {
		u.After = later.After
		if u.After.IsZero() {
			break
		}
	}
	return u
}

// CheckLog is like CheckTopic for a time, but considers only what applies to all topics. It needs no Refresh.
func (s *Shard) CheckLog(ctx context.Context, t time.Time) (*coverage.Uncovered, error) {
	spans, err := s.lostSpans(ctx)
	return coverage.Check(spans, coverage.Point{Time: t}), err
}

// lostSpans returns the time before the cluster's log began, followed by the times that recoveries have discarded.
func (s *Shard) lostSpans(ctx context.Context) ([]coverage.Span, error) {
	placement, _ := s.log.Placement(s.number)
	spans, err := s.spansBefore(ctx, placement.Created)
	if err != nil {
		return nil, err
	}
	for _, f := range placement.Forks {
		if f.Forked == 0 {
			at := position.Position{Shard: s.number, History: placement.History, Offset: f.Offset}
			f.Recorded, f.Forked, err = olddata.ForkTimes(ctx, s.read, at)
			if err != nil {
				return nil, err
			}
		}
		if f.Offset == 0 { // a shard that was recreated empty has the time of its new first entry
			f.Recorded = max(placement.Created.UnixNano()-1, 0)
		}
		spans = append(spans, coverage.Span{Reason: forked, From: f.Recorded + 1, Until: f.Forked})
	}
	return spans, nil
}

// spansBefore returns the spans before the shard's creation. A later shard inherits those of the first, because its
// topics may have existed in a discarded history.
func (s *Shard) spansBefore(ctx context.Context, created time.Time) (spans []coverage.Span, _ error) {
	if created.IsZero() {
		return nil, nil
	}
	if s.number == router.FirstShard {
		return []coverage.Span{{Reason: beforeStart, Until: created.UnixNano()}}, nil
	}
	inherited, err := s.log.Shard(router.FirstShard).lostSpans(ctx)
	for _, span := range inherited {
		if span.From < created.UnixNano() {
			span.Until = cmp.Or(span.Until, created.UnixNano())
			spans = append(spans, span)
		}
	}
	return spans, err
}

// CheckRecordedTimes returns a reason why a topic's recorded times do not describe its whole past since the log began, or
// nil.
func (s *Shard) CheckRecordedTimes(ctx context.Context, topic string) (*coverage.Uncovered, error) {
	if err := s.Refresh(ctx); err != nil {
		return nil, err
	}
	inferred, err := s.inferImports(ctx, topic, time.Unix(0, 0))
	if err != nil {
		return nil, err
	}
	if len(inferred) > 0 || s.hasImports(topic) {
		return uncovered(coverage.Imported), nil
	}
	u, err := s.checkExactly(ctx, func() *coverage.Uncovered { return s.index.FindInterruption(topic) })
	if err != nil || u != nil {
		return u, err
	}
	spans, err := s.lostSpans(ctx)
	if err != nil || len(spans) == 0 || spans[len(spans)-1].Reason != forked {
		return nil, err
	}
	last := spans[len(spans)-1:]
	return coverage.Check(last, coverage.Point{Time: time.Unix(0, last[0].From)}), nil
}

// CheckVersionTimes returns the result of coverage.Index.FindPartial. CheckRecordedTimes reports all other spans, and must
// be called first. It does not block.
func (s *Shard) CheckVersionTimes(topic string, first, last time.Time) (u *coverage.Uncovered) {
	s.inspect(func() { u = s.index.FindPartial(topic, first, last) })
	return u
}

// CheckCapture returns why a captured table at a point may not be a state that its database had then, or nil.
func (s *Shard) CheckCapture(
	ctx context.Context, topic string, takeovers []coverage.Takeover, at Point,
) (*coverage.Uncovered, error) {
	end, err := s.endAfter(ctx, at.Offset)
	if err == nil {
		err = s.FollowCapture(ctx, topic, end)
	}
	p := coverage.Point{Time: at.Time, Offset: at.Offset}
	if err == nil && at.Time.IsZero() {
		p, err = s.pointAt(ctx, at.Position)
	}
	if err != nil {
		return nil, err
	}
	u, err := s.checkExactly(ctx, func() *coverage.Uncovered {
		beats := map[string]coverage.Heartbeat{}
		for _, id := range s.index.Sources(topic) {
			h := s.heartbeats[id]
			beats[id] = h.newest().Heartbeat
		}
		byTime := s.index.CheckCapture(topic, beats, coverage.Point{Time: p.Time})
		if byTime != nil && !endsWithLastRow(byTime.Reason) {
			return byTime
		}
		if u := s.index.CheckCapture(topic, beats, p); u != nil {
			return u
		}
		return s.index.CheckTakeovers(topic, takeovers, p)
	})
	if err == nil && u == nil && at.Time.IsZero() {
		return s.checkWholeCommit(ctx, at.Position)
	}
	return u, err
}

// endsWithLastRow reports whether a span's offset decides its end. Other spans, such as a gap that an operator accepts,
// can last long after the source's last row.
func endsWithLastRow(reason coverage.Reason) bool {
	return reason == coverage.Initial || reason == coverage.Snapshot || reason == coverage.Transaction
}

// CheckState returns the warning for an entity's state at a time, or "". The caller has read the entity's stream.
func (l *Log) CheckState(ctx context.Context, kind, key string, t time.Time) (string, error) {
	topic, exists, err := l.Router.Topic(ctx, []byte(kind))
	if err != nil {
		return "", err
	}
	s := l.Shard(router.FirstShard)
	if exists {
		s = l.Shard(topic.ShardOf([]byte(key)))
	}
	if err := s.Refresh(ctx); err != nil {
		return "", err
	}
	u, err := s.CheckTopic(ctx, kind, Point{Time: t})
	if err != nil || u == nil {
		return "", err
	}
	return ExplainPast("topic "+kind, u), nil
}
