package view

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/event/fallback"
)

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
