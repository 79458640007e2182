package maintain

import (
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// followTakeover calls watchTakeover for the newest layout. It loads and saves Cursor.CleanTakeover.
func (r *runner) followTakeover(ctx context.Context, m member) error {
	if m.Capture.CleanTakeover.Load() == nil {
		m.Capture.CleanTakeover.Store(new(m.CleanTakeover))
	}
	err := r.watchTakeover(ctx, m, m.Capture.NewestLayout.Load())
	clean := *m.Capture.CleanTakeover.Load()
	if err != nil || clean == m.CleanTakeover {
		return err
	}
	return r.saveCursor(m.Table, func(c *tables.Cursor) { c.CleanTakeover = clean })
}

// watchTakeover updates Capture.HasForeignRows for a layout, which may be nil.
//
// Suppose that source shop is replaced by shop2, and row 7 is deleted in between. The snapshot of shop2 writes all
// other rows again, but the view keeps row 7. Release 0.5 did not record that, so the runner searches for a row without
// an event since the takeover.
func (r *runner) watchTakeover(ctx context.Context, m member, l *rowmap.Layout) error {
	if l == nil || len(l.Takeovers) == 0 || m.Capture.Coverage == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	last := l.Takeovers[0]
	isRecorded, err := m.Capture.Coverage.WasRecording(ctx, m.Plan.Topic, l.Source, last.Time)
	if err != nil {
		return err
	}
	if isRecorded || m.Capture.IsClean(last, math.MaxUint64) {
		m.Capture.HasForeignRows.Store(false)
		return nil
	}
	search := &m.lane.foreignRow
	if search.Takeover != last.Offset {
		*search = fallback.ForeignRow{Topic: m.Plan.Topic, Source: l.Source, Takeover: last.Offset}
	}
	found, err := search.Find(ctx, r.log, r.readerSince(r.mark.Removal))
	if err != nil {
		return err
	}
	m.Capture.HasForeignRows.Store(found)
	if !found {
		m.Capture.CleanTakeover.Store(&tables.CleanTakeover{Takeover: last.Offset, Since: search.NoneSince()})
	}
	return nil
}
