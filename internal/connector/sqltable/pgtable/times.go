package pgtable

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

var (
	errDate      = errors.New("PostgreSQL cannot store this date; change the column in the target to text")
	errTimeOfDay = errors.New("the value has a time of day; change the column in the target to timestamp")
)

// temporal returns the text for a date, time or timestamp column.
func (t *Type) temporal(of class, v sqltable.Value) (string, error) {
	s := v.Text
	zeroDates := t.receivesZeroDates(v.Engine, v.Source)
	switch {
	case zeroDates && strings.Trim(s, "0-:. TZ") == "":
		return "-infinity", nil
	case zeroDates && !validDate(s):
		return "", errDate
	case v.IsCaptured() && of == date && !v.From(tabledef.Date) && hasTimeOfDay(s):
		return "", errTimeOfDay
	case v.IsCaptured() && of == zonedClock:
		return s, nil
	case v.IsCaptured():
		return s, checkFraction(s, t.Modifier)
	case of == clock || of == zonedClock:
		return sqltable.ParseClock(s, t.precision(), of == zonedClock)
	case s == "infinity" || s == "-infinity":
		return s, nil
	case of == date:
		return sqltable.ParseDate(s)
	}
	written, err := t.timestamp(v.Result)
	if err != nil && of == zonedInstant && inNamedZone.MatchString(s) {
		return s, nil
	}
	return written, err
}

// receivesZeroDates reports whether the column receives MySQL's dates, which include 0000-00-00.
func (t *Type) receivesZeroDates(engine tabledef.Engine, source *tabledef.Type) bool {
	hasDate := t.class == date || t.class == instant || t.class == zonedInstant
	return hasDate && source != nil && engine != tabledef.Postgres && source.Kind != tabledef.Text
}

func hasTimeOfDay(s string) bool {
	return strings.Contains(s, ":") && (!strings.Contains(s, "00:00:00") || fractionDigits(s) > 0)
}

func validDate(s string) bool {
	day, err := time.Parse(time.DateOnly, s[:min(len(s), len(time.DateOnly))])
	return err == nil && day.Year() > 0
}

// inNamedZone matches a timestamp with a zone such as CET or Europe/Berlin, which the server resolves for timestamptz.
var inNamedZone = regexp.MustCompile(`^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[0-5]\d(\.\d+)?)? [A-Za-z_/-]+$`)

// precision returns the number of fractional digits of a time or timestamp column.
func (t *Type) precision() int {
	if t.Modifier < 0 {
		return 6
	}
	return t.Modifier
}

// timestamp returns the text of a timestamp. It includes the zone Z, which the server ignores for a column without one.
// The text of a key is stored in gesta_deleted, so the format must not change.
func (t *Type) timestamp(v filter.Result) (string, error) {
	at, err := sqltable.ParseTimestamp(v.Text)
	if err != nil || at.Clock == "" {
		return v.Text, err
	}
	fraction, zone := sqltable.Fraction(at.Fraction, t.precision()), ""
	if at.UTC {
		zone = "Z"
	}
	if at.UTC && v.Kind != filter.Time {
		fraction = sqltable.ShortDecimal(fraction)
	}
	return at.Date + "T" + at.Clock + fraction + zone + at.Era, nil
}
