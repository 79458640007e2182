package view

import (
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/sqlite"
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
	kinds := make([]typing.Dates, len(p.dates))
	for i := range kinds {
		kinds[i] = typing.Dates(p.dates[i].Load())
	}
	return kinds
}

// loadDates restores plan.dates from the table's file. After an error, it assumes the worst.
func (t *table) loadDates(f *file) error {
	p := t.plan
	if len(t.progress.Dates) == len(p.dates) {
		for i, kind := range t.progress.Dates {
			p.dates[i].Store(int32(kind))
		}
		return nil
	}
	if err := t.scanDates(f); err != nil {
		for i := range p.dates {
			p.dates[i].Store(int32(typing.DistantDates))
		}
		return err
	}
	return f.setProgress(t, "dates", p.heldDates())
}

// scanDates observes the rows and versions that an earlier release has written.
func (t *table) scanDates(f *file) error {
	p := t.plan
	var columns []int
	var names []string
	for i := range p.source {
		if p.source[i].mayHaveDates() {
			columns = append(columns, i)
			names = append(names, sqlite.Quote(p.columns[p.builtins+i].Name))
		}
	}
	if len(columns) == 0 {
		return nil
	}
	from := "select " + strings.Join(names, ", ") + " from "
	query := from + t.name()
	if t.history {
		query += " union all " + from + t.historyName(&t.def)
	}
	return f.conn.Query(query, func(row *sqlite.Stmt) error {
		for at, i := range columns {
			p.observeDates(i, string(row.Column(at).Bytes()))
		}
		return nil
	})
}
