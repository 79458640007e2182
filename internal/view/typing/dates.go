package typing

import (
	"strings"
	"time"
)

// Dates describes the least usual value that a captured column of dates has held.
type Dates int32

// The kinds of dates, in ascending order.
const (
	// CalendarDates lie in the years 0 to 9999.
	CalendarDates Dates = iota
	// SpecialDates are ordered correctly as text, but date functions cannot read them.
	SpecialDates
	// DistantDates are also misplaced as text.
	DistantDates
)

// DatesIn classifies a date, or the dates in a JSON array. Other text counts as DistantDates.
func DatesIn(text string) (kind Dates) {
	for date := range strings.SplitSeq(text, ",") {
		date = strings.Trim(date, `[]" `)
		_, err := time.Parse(time.DateOnly, date)
		switch {
		case err == nil, date == "", date == "null":
		case len(date) == len(time.DateOnly), strings.HasSuffix(date, "infinity"):
			kind = SpecialDates
		default:
			return DistantDates
		}
	}
	return kind
}

// WithDates returns the source type of a column that has held a kind of dates. t may be nil.
func (t *SourceType) WithDates(kind Dates) *SourceType {
	if t == nil || kind == CalendarDates {
		return t
	}
	with := *t
	if !t.isDate() {
		with.element = t.element.WithDates(kind)
		return &with
	}
	with.description = "a date with values such as infinity or 0000-00-00"
	with.advice = "exclude those rows, and write cast(x as text), or julianday(cast(x as text)) for days"
	with.understood &^= opDate
	if kind >= DistantDates {
		with.description = "a date with values before the year 1 or after 9999"
		with.understood &^= opRange | opSort
	}
	return &with
}
