package view

import (
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// A source database has dates that SQLite misreads. A table records which of its columns have held one, so that only the
// statements on those columns warn.

// mayHaveDates includes all arrays, because a layout of release 0.5 lacks the types of their elements.
func (c *sourceColumn) mayHaveDates() bool {
	return c.Kind == tabledef.Date || c.Kind == tabledef.Array
}

// observeDates must be called for each value of a captured column before it is committed.
func (p *plan) observeDates(column int, text string) {
	held := &p.dates[column]
	if !p.source[column].mayHaveDates() || held.Load() == int32(typing.DistantDates) {
		return
	}
	switch kind := typing.DatesIn(text); kind {
	case typing.SpecialDates:
		held.CompareAndSwap(int32(typing.CalendarDates), int32(kind))
	case typing.DistantDates:
		held.Store(int32(kind))
	}
}

// heldDates returns the value of progress.Dates.
func (p *plan) heldDates() []typing.Dates {
	if p.needsDateScan.Load() {
		return slices.Repeat([]typing.Dates{typing.UnknownDates}, len(p.dates))
	}
	kinds := make([]typing.Dates, len(p.dates))
	for i := range kinds {
		kinds[i] = typing.Dates(p.dates[i].Load())
	}
	return kinds
}

// loadDates restores plan.dates from the table's progress, or leaves that to scanLegacyDates.
func (t *table) loadDates() {
	p, stored := t.plan, t.progress.Dates
	if len(stored) != len(p.dates) || slices.Contains(stored, typing.UnknownDates) {
		p.needsDateScan.Store(len(p.dateColumns()) > 0)
		return
	}
	for i, kind := range stored {
		p.dates[i].Store(int32(kind))
	}
}

// dateColumns returns the indexes of the columns in plan.source that may have dates.
func (p *plan) dateColumns() (columns []int) {
	for i := range p.source {
		if p.source[i].mayHaveDates() {
			columns = append(columns, i)
		}
	}
	return columns
}
