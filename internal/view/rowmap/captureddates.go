package rowmap

import (
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// A source database has dates that SQLite misreads. A table records which of its columns have held one, so that only the
// statements on those columns warn.
//
// For example, date('infinity') is NULL, and the text '10000-01-01' sorts before '2026-01-01'.

// mayHaveDates includes all arrays. SourceType.WithDates ignores the result unless their elements are dates.
func (c *SourceColumn) mayHaveDates() bool {
	return c.Kind == tabledef.Date || c.Kind == tabledef.Array
}

// observeDates must be called for each value of a captured column before it is committed.
func (p *Plan) observeDates(column int, text string) {
	held := &p.dates[column]
	if !p.Source[column].mayHaveDates() || held.Load() == int32(typing.DistantDates) {
		return
	}
	switch kind := typing.DatesIn(text); kind {
	case typing.SpecialDates:
		held.CompareAndSwap(int32(typing.CalendarDates), int32(kind))
	case typing.DistantDates:
		held.Store(int32(kind))
	}
}

// HeldDates returns the kinds of dates that each column of Source has held. They change before a value is committed.
func (p *Plan) HeldDates() []typing.Dates {
	kinds := make([]typing.Dates, len(p.dates))
	for i := range kinds {
		kinds[i] = typing.Dates(p.dates[i].Load())
	}
	return kinds
}

// RestoreDates restores what HeldDates has returned.
func (p *Plan) RestoreDates(stored []typing.Dates) {
	for i, kind := range stored {
		p.dates[i].Store(int32(kind))
	}
}
