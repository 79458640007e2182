package rowmap

import (
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// A source database has dates that SQLite misreads. A table records which of its columns have held one, so that only the
// statements on those columns warn.
//
// For example, date('infinity') is NULL, and the text '10000-01-01' sorts before '2026-01-01'.

// mayHaveDates includes all arrays, because a layout of release 0.5 lacks the types of their elements.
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
	// Suppose that an old row has infinity, and a commit precedes the scan. If it saved the kinds seen so far, a
	// restart would skip the scan, and no query would warn.
	if p.hasUnscannedDates.Load() {
		return slices.Repeat([]typing.Dates{typing.UnknownDates}, len(p.dates))
	}
	kinds := make([]typing.Dates, len(p.dates))
	for i := range kinds {
		kinds[i] = typing.Dates(p.dates[i].Load())
	}
	return kinds
}

// RestoreDates restores what HeldDates has returned, which is nil for a table of an earlier release.
func (p *Plan) RestoreDates(stored []typing.Dates) {
	if len(stored) != len(p.dates) || slices.Contains(stored, typing.UnknownDates) {
		p.hasUnscannedDates.Store(len(p.dateColumns()) > 0)
		return
	}
	for i, kind := range stored {
		p.dates[i].Store(int32(kind))
	}
}

// NeedsDateScan reports whether the stored rows must be passed to a DateScan.
func (p *Plan) NeedsDateScan() bool { return p.hasUnscannedDates.Load() }

// DateScan returns the names of the columns that may have dates, and a function that observes a row of those columns.
func (p *Plan) DateScan() (names []string, observe func(*sqlite.Stmt) error) {
	columns := p.dateColumns()
	for _, i := range columns {
		names = append(names, p.Columns[p.builtins+i].Name)
	}
	return names, func(row *sqlite.Stmt) error {
		for at, i := range columns {
			p.observeDates(i, string(row.Column(at).Bytes()))
		}
		return nil
	}
}

// EndDateScan records that a DateScan has observed all rows.
func (p *Plan) EndDateScan() { p.hasUnscannedDates.Store(false) }

// dateColumns returns the indexes of the columns in Plan.Source that may have dates.
func (p *Plan) dateColumns() (columns []int) {
	for i := range p.Source {
		if p.Source[i].mayHaveDates() {
			columns = append(columns, i)
		}
	}
	return columns
}
