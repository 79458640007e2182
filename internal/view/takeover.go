package view

import (
	"context"
	"math"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
)

// takeover is the definition with which a table's source has replaced one of another name.
type takeover struct {
	Source string `json:"source"`
	Offset uint64 `json:"offset"`
	Time   int64  `json:"time"`
}

// cleanTakeover states that the table has no rows of a former source from the offset Since until the next takeover.
type cleanTakeover struct {
	Takeover uint64 `json:"takeover"`
	Since    uint64 `json:"since"`
}

// isClean reports whether a takeover is known to have left no rows at an offset.
func (t *table) isClean(o takeover, offset uint64) bool {
	clean := t.cleanTakeover.Load()
	return clean != nil && clean.Takeover == o.Offset && clean.Since <= offset
}

// followTakeover calls watchTakeover for the newest layout. It loads and saves cursor.CleanTakeover.
func (r *runner) followTakeover(ctx context.Context, m member) error {
	if m.cleanTakeover.Load() == nil {
		m.cleanTakeover.Store(new(m.CleanTakeover))
	}
	err := r.watchTakeover(ctx, m.table, m.newestLayout.Load())
	clean := *m.cleanTakeover.Load()
	if err != nil || clean == m.CleanTakeover {
		return err
	}
	return r.commit(&update{t: m.table, write: saveProgress, advance: func(c *cursor) { c.CleanTakeover = clean }})
}

func takeoversOf(versions []tableVersion) (all []takeover) {
	for i := len(versions) - 1; i > 0; i-- {
		if versions[i].Source != versions[i-1].Source {
			all = append(all, takeover{versions[i].Source, versions[i].offset, versions[i].recorded})
		}
	}
	return all
}

// watchTakeover updates table.hasForeignRows for a layout, which may be nil.
func (r *runner) watchTakeover(ctx context.Context, t *table, l *layout) error {
	if l == nil || len(l.Takeovers) == 0 || t.coverage == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	last := l.Takeovers[0]
	isRecorded, err := t.coverage.WasRecording(ctx, t.plan.topic, l.Source, last.Time)
	if err != nil {
		return err
	}
	if isRecorded || t.isClean(last, math.MaxUint64) {
		t.hasForeignRows.Store(false)
		return nil
	}
	search := &t.lanes[r.shard].foreignRow
	if search.Takeover != last.Offset {
		*search = fallback.ForeignRow{Topic: t.plan.topic, Source: l.Source, Takeover: last.Offset}
	}
	found, err := search.Find(ctx, r.log, r.readerSince(r.mark.Removal))
	if err != nil {
		return err
	}
	t.hasForeignRows.Store(found)
	if !found {
		t.cleanTakeover.Store(&cleanTakeover{last.Offset, search.NoneSince()})
	}
	return nil
}

// checkTakeover returns a finding if the table has rows at an offset that an unrecorded takeover has left, or nil.
func (t *table) checkTakeover(l *layout, offset uint64) *coverage.Uncovered {
	if !t.hasForeignRows.Load() || len(l.Takeovers) == 0 || offset < l.Takeovers[0].Offset {
		return nil
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}}
}

// checkPastTakeover is like checkTakeover, but also finds the rows that have been replaced or deleted since.
func (t *table) checkPastTakeover(ctx context.Context, l *layout, at position.Position) (*coverage.Uncovered, error) {
	i := slices.IndexFunc(l.Takeovers, func(o takeover) bool { return o.Offset <= at.Offset })
	if i < 0 || t.isClean(l.Takeovers[i], at.Offset) {
		return nil, nil
	}
	last := l.Takeovers[i]
	isRecorded, err := t.coverage.WasRecording(ctx, t.plan.topic, last.Source, last.Time)
	if err != nil || isRecorded {
		return nil, err
	}
	search := fallback.ForeignRow{Topic: t.plan.topic, Source: last.Source, Takeover: last.Offset}
	found, err := t.coverage.HadForeignRows(ctx, search, at)
	if err != nil || !found {
		return nil, err
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}, Source: last.Source}, nil
}
