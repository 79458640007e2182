package view

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// followTakeover calls watchTakeover for the newest layout. It loads and saves cursor.CleanTakeover.
func (r *runner) followTakeover(ctx context.Context, m member) error {
	if m.capture.cleanTakeover.Load() == nil {
		m.capture.cleanTakeover.Store(new(m.CleanTakeover))
	}
	err := r.watchTakeover(ctx, m, m.capture.newestLayout.Load())
	clean := *m.capture.cleanTakeover.Load()
	if err != nil || clean == m.CleanTakeover {
		return err
	}
	return r.commit(&update{t: m.table, write: saveProgress, advance: func(c *cursor) { c.CleanTakeover = clean }})
}

// watchTakeover updates table.hasForeignRows for a layout, which may be nil.
func (r *runner) watchTakeover(ctx context.Context, m member, l *rowmap.Layout) error {
	if l == nil || len(l.Takeovers) == 0 || m.capture.coverage == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	last := l.Takeovers[0]
	isRecorded, err := m.capture.coverage.WasRecording(ctx, m.plan.Topic, l.Source, last.Time)
	if err != nil {
		return err
	}
	if isRecorded || m.capture.isClean(last, math.MaxUint64) {
		m.capture.hasForeignRows.Store(false)
		return nil
	}
	search := &m.lane.foreignRow
	if search.Takeover != last.Offset {
		*search = fallback.ForeignRow{Topic: m.plan.Topic, Source: l.Source, Takeover: last.Offset}
	}
	found, err := search.Find(ctx, r.log, r.readerSince(r.mark.Removal))
	if err != nil {
		return err
	}
	m.capture.hasForeignRows.Store(found)
	if !found {
		m.capture.cleanTakeover.Store(&cleanTakeover{Takeover: last.Offset, Since: search.NoneSince()})
	}
	return nil
}
