package sqltable

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/text/timetext"
)

// Timestamp is a date with an optional time of day. Its fields are text, because databases have values that time.Time
// lacks, such as 0000-00-00. The database checks their ranges.
type Timestamp struct {
	// Date has the form 2006-01-02. Clock has the form 15:04:05, or is empty. Fraction holds the fractional digits.
	Date, Clock, Fraction string
	// Era is " BC" or empty.
	Era string
	// UTC is set if the value had a time zone, and has been converted to UTC.
	UTC bool
	// shifted is set if that conversion changed the date.
	shifted bool
}

const (
	secondsSyntax = `(?::([0-5]\d)(?:[.,](\d+))?)?`
	zoneSyntax    = ` ?([Zz]|UTC|GMT|[-+]\d\d(?::?[0-5]\d){0,2})?`
)

var (
	timestampSyntax = regexp.MustCompile(`^(\d{4,7}-\d\d-\d\d)(?:[Tt ](\d\d:\d\d)` + secondsSyntax + zoneSyntax + `)?( BC)?$`)
	clockSyntax     = regexp.MustCompile(`^(-?\d{1,3}:\d\d)` + secondsSyntax + zoneSyntax + `$`)

	errInvalidTimestamp = errors.New("the column requires a date or time in ISO 8601 format, such as 2026-01-31T12:00:00Z")
	errInvalidClock     = errors.New("the column requires a time of day, such as 12:00:00")
	errClockZone        = errors.New("the column has no time zone, and would drop the value's offset")
	errDateZone         = errors.New("the value has one date in its own time zone and another in UTC; " +
		"change the column to a timestamp type, or write only the date")
)

// otherLayouts maps the unambiguous formats that timestampSyntax does not match to formats that it does.
var otherLayouts = func() map[string]string {
	const local = "2006-01-02T15:04:05.999999999"
	all := map[string]string{
		"20060102T150405Z0700": local + "-0700", "Mon, 2 Jan 2006 15:04:05 -0700": local + "-0700",
		"Mon, 2 Jan 2006 15:04:05 GMT": local + "Z", "20060102T150405": local, "20060102150405": local,
	}
	for _, date := range []string{"20060102", "2006-1-2", "2006/1/2", "2 Jan 2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006"} {
		all[date], all[date+" 15:04"], all[date+" 15:04:05"] = time.DateOnly, local, local
	}
	return all
}()

// matchTimestamp returns the submatches of timestampSyntax, after converting s from one of otherLayouts if necessary.
func matchTimestamp(s string) []string {
	if at := timestampSyntax.FindStringSubmatch(s); at != nil {
		return at
	}
	for from, to := range otherLayouts {
		if t, err := time.Parse(from, s); err == nil {
			return timestampSyntax.FindStringSubmatch(t.Format(to))
		}
	}
	return nil
}

// hasOffset reports whether a match of zoneSyntax differs from UTC.
func hasOffset(zone string) bool { return strings.ContainsAny(zone, "123456789") }

// ParseTimestamp parses the value for a timestamp column. Databases accept more formats, but the meaning of some
// depends on settings (01/02/2026) or on the time of delivery (today), and the offset of others is ignored.
func ParseTimestamp(s string) (Timestamp, error) {
	const clockAt, fractionAt = len("2006-01-02T"), len("2006-01-02T15:04:05.")
	if _, err := time.Parse(time.RFC3339Nano, s); err == nil && s[len(s)-1] == 'Z' && s[fractionAt-4] == ':' {
		// the usual case, without the cost of a regular expression
		fraction := s[min(fractionAt, len(s)-1) : len(s)-1]
		return Timestamp{Date: s[:clockAt-1], Clock: s[clockAt : fractionAt-1], Fraction: fraction, UTC: true}, nil
	}
	at := matchTimestamp(timetext.WithoutZoneName(s))
	if at == nil {
		return Timestamp{}, errInvalidTimestamp
	}
	zone := strings.ReplaceAll(at[5], ":", "")
	t := Timestamp{Date: at[1], Fraction: at[4], UTC: zone != "", Era: at[6]}
	if at[2] != "" {
		t.Clock = at[2] + ":" + cmp.Or(at[3], "00")
	}
	if !hasOffset(zone) {
		return t, nil
	}
	local, err := time.Parse(time.DateTime+"-070000", t.Date+" "+t.Clock+(zone + "0000")[:len("-070000")])
	if err != nil || t.Era != "" {
		return t, errInvalidTimestamp
	}
	t.Date, t.Clock, _ = strings.Cut(local.UTC().Format(time.DateTime), " ")
	t.shifted = t.Date != at[1]
	return t, nil
}

// ParseDate returns the value for a date column. It accepts a timestamp whose date is unambiguous.
func ParseDate(s string) (string, error) {
	t, err := ParseTimestamp(s)
	if t.shifted {
		return "", errDateZone
	}
	return t.Date + t.Era, err
}

// ParseClock returns the value for a time column with the given number of fractional digits. zoned reports whether the
// column stores an offset.
func ParseClock(s string, precision int, zoned bool) (string, error) {
	at := clockSyntax.FindStringSubmatch(s)
	switch {
	case at == nil:
		return "", errInvalidClock
	case !zoned && hasOffset(at[4]):
		return "", errClockZone
	}
	s = at[1] + ":" + cmp.Or(at[2], "00") + Fraction(at[3], precision)
	if zoned {
		s += at[4]
	}
	return s, nil
}

// Fraction returns the fractional digits of a second with their decimal point, if there are any. It truncates them to a
// column's precision, because the database would round them, possibly into the next day.
func Fraction(digits string, precision int) string {
	if digits = digits[:min(len(digits), precision)]; digits == "" {
		return ""
	}
	return "." + digits
}

// FormatTime reformats an RFC 3339 time in UTC, truncated to microseconds as databases store it. It returns other
// strings unchanged.
func FormatTime(s, layout string) string {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return s
	}
	return t.UTC().Truncate(time.Microsecond).Format(layout)
}
