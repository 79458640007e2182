package tabular

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// interpretation is one way to interpret a column's values.
type interpretation struct {
	typ    Type
	format string // the decimal separator or date order
	// explicit is true if an option specified the type of a number or a boolean, or the order of a date. Forms that are
	// too uncertain to infer are then accepted.
	explicit bool
}

// convert returns the canonical text of a value. ok is false if the value does not have the type.
func (r interpretation) convert(s string) (value string, ok bool) {
	switch r.typ {
	case Number:
		return parseNumber(s, r.format, r.explicit)
	case Boolean:
		if strings.EqualFold(s, "true") || r.explicit && (s == "t" || s == "1") { // as PostgreSQL and MySQL export it
			return "true", true
		}
		return "false", strings.EqualFold(s, "false") || r.explicit && (s == "f" || s == "0")
	case Date:
		return parseDate(s, r.format, r.explicit)
	case SerialDate:
		return parseSerialDate(s)
	}
	return s, true
}

func isDigits(s string) bool {
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return s != ""
}

// parseNumber converts a number to JSON, preserving its digits. If explicit is true, it also accepts (5) and 5- for -5,
// and 1e5, which could be a code.
func parseNumber(s, decimal string, explicit bool) (string, bool) {
	sign, s := cutSign(s, explicit)
	exponent := ""
	if i := strings.IndexAny(s, "eE"); i >= 0 {
		s, exponent = s[:i], s[i:]
		digits := strings.TrimLeft(exponent[1:], "+-")
		signs := len(exponent) - 1 - len(digits)
		if !isDigits(digits) || len(digits) > 3 || signs > 1 || signs == 0 && !explicit && !strings.Contains(s, decimal) {
			return "", false
		}
	}
	whole, fraction, hasFraction := strings.Cut(s, decimal)
	if hasFraction {
		if !isDigits(fraction) {
			return "", false
		}
		whole, fraction = cmp.Or(whole, "0"), "."+fraction
	}
	whole, ok := ungroup(whole)
	if !ok {
		return "", false
	}
	return sign + cmp.Or(strings.TrimLeft(whole, "0"), "0") + fraction + exponent, true
}

// cutSign returns "-" or "", and the number without its sign.
func cutSign(s string, accounting bool) (sign, rest string) {
	for _, minus := range []string{"-", "−"} {
		if rest, ok := strings.CutPrefix(s, minus); ok {
			return "-", rest
		}
	}
	switch {
	case accounting && strings.HasSuffix(s, "-"):
		return "-", s[:len(s)-1]
	case accounting && strings.HasPrefix(s, "(") && strings.HasSuffix(s, ")"):
		return "-", s[1 : len(s)-1]
	}
	return "", strings.TrimPrefix(s, "+")
}

// ungroup removes the thousands separators from an integer. It also accepts Indian grouping, as in 12,34,567.
func ungroup(s string) (string, bool) {
	rest := strings.TrimLeft(s, "0123456789")
	if rest == "" {
		return s, s != ""
	}
	separator, _ := utf8.DecodeRuneInString(rest)
	if lead := len(s) - len(rest); lead == 0 || lead > 3 || s[0] == '0' || !strings.ContainsRune(",.'’ \u00a0\u202f\u2009", separator) {
		return "", false
	}
	groups := strings.Split(s, string(separator))
	size := 3
	if separator == ',' && len(groups[0]) <= 2 && len(groups[1]) == 2 {
		size = 2
	}
	for i := 1; i < len(groups); i++ {
		if i == len(groups)-1 {
			size = 3
		}
		if len(groups[i]) != size || !isDigits(groups[i]) {
			return "", false
		}
	}
	return strings.Join(groups, ""), true
}

var (
	// dateTime matches three date fields and their separators, and optionally a time.
	dateTime = regexp.MustCompile(`^(\d{1,4}|[A-Za-z]{3,9})([-/. ])(\d{1,2}|[A-Za-z]{3,9})([-/. ]|, )(\d{1,4})(?:(?:T|,? +)(\d.*))?$`)
	// timeOfDay matches the hour, minute, second, fraction, AM or PM, and time zone.
	timeOfDay = regexp.MustCompile(`^(\d{1,2}):([0-5]\d)(?::([0-5]\d)(\.\d+)?)?(?:[ \x{202f}]?([AaPp])[Mm])? ?(Z|UTC|[+-](?:0\d|1[0-4])(?::?[0-5]\d)?)?$`)
	// shortYear matches a date with a two-digit year.
	shortYear = regexp.MustCompile(`^\w{1,3}[-/. ]\w+,?[-/. ]\d\d(\D|$)`)
)

// parseDate converts a date with an optional time to ISO 8601. It does not add a time zone. order applies to dates that
// have neither a month name nor a leading four-digit year. Unless it is explicit, 01.02.2024 has the day first.
func parseDate(s, order string, explicit bool) (string, bool) {
	if len(s) < len("1/1/24") || len(s) > 48 || isDigits(s) || !strings.ContainsAny(s, "0123456789") {
		return "", false
	}
	m := dateTime.FindStringSubmatch(s)
	if m == nil || m[2] != m[4][len(m[4])-1:] {
		return "", false
	}
	day, month, year := m[1], m[3], m[5]
	switch {
	case !isDigits(m[1]):
		day, month = m[3], m[1]
	case isDigits(m[3]) && m[2] == " ":
		return "", false
	case len(m[1]) == 4 && isDigits(m[1]), order == "ymd":
		day, year = m[5], m[1]
	case !isDigits(m[3]):
	case m[2] == "." && len(day)+len(month) < 4 && len(year) < 4 && !explicit:
		return "", false // more likely a version number
	case order == "mdy" && m[2] == "." && !explicit:
		return "", false
	case order == "mdy":
		day, month = m[3], m[1]
	}
	date, ok := formatDate(year, month, day)
	if !ok || m[6] == "" {
		return date, ok
	}
	clock, ok := parseTime(m[6])
	return date + "T" + clock, ok
}

// formatDate validates a date and formats it. As in Excel, a two-digit year is between 1930 and 2029.
func formatDate(year, month, day string) (string, bool) {
	y, _ := strconv.Atoi(year)
	m, _ := strconv.Atoi(month)
	d, _ := strconv.Atoi(day)
	for named := time.January; named <= time.December; named++ {
		if strings.EqualFold(month, named.String()) || strings.EqualFold(month, named.String()[:3]) {
			m = int(named)
		}
	}
	if len(year) == 2 {
		y = 1930 + (y+70)%100
	}
	t := time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC)
	return t.Format(time.DateOnly), len(year)%2 == 0 && len(day) <= 2 && int(t.Month()) == m && t.Day() == d
}

// parseTime converts a time of day to ISO 8601.
func parseTime(s string) (string, bool) {
	m := timeOfDay.FindStringSubmatch(s)
	if m == nil {
		return "", false
	}
	hour, _ := strconv.Atoi(m[1])
	if hour > 23 || m[5] != "" && (hour < 1 || hour > 12) {
		return "", false
	}
	switch strings.ToLower(m[5]) {
	case "a":
		hour %= 12
	case "p":
		hour = hour%12 + 12
	}
	zone := strings.Replace(strings.Replace(m[6], "UTC", "Z", 1), ":", "", 1)
	if len(zone) > 1 {
		zone = zone[:3] + ":" + cmp.Or(zone[3:], "00")
	}
	return fmt.Sprintf("%02d:%s:%s%s%s", hour, m[2], cmp.Or(m[3], "00"), m[4], zone), true
}

// parseSerialDate converts a spreadsheet's day number to ISO 8601. Spreadsheets disagree on the days before March 1900.
func parseSerialDate(s string) (string, bool) {
	const first, last = 61, 2958465 // 1900-03-01 and 9999-12-31
	whole, fraction, hasTime := strings.Cut(strings.Replace(s, ",", ".", 1), ".")
	days, err := strconv.Atoi(whole)
	if err != nil || days < first || days > last || hasTime && !isDigits(fraction) {
		return "", false
	}
	part, _ := strconv.ParseFloat("0."+fraction, 64)
	t := time.Date(1899, 12, 30+days, 0, 0, int(math.Round(part*24*60*60)), 0, time.UTC)
	if hasTime {
		return t.Format("2006-01-02T15:04:05"), true
	}
	return t.Format(time.DateOnly), true
}

// isTyped reports whether a value can be a number, a boolean or a date.
func isTyped(s string) bool {
	return slices.ContainsFunc([]interpretation{{typ: Number, format: "."}, {typ: Number, format: ","}, {typ: Boolean}, {typ: Date, format: "dmy"}, {typ: Date, format: "mdy"}},
		func(r interpretation) bool {
			_, ok := r.convert(s)
			return ok
		})
}
