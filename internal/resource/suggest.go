package resource

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Values such as "30 days" and "10 GB" are rejected with a suggestion instead of being interpreted, because guessing a
// limit means guessing what is deleted.

// durationUnits maps informal time units to supported ones.
var durationUnits = []struct {
	names  []string
	unit   string
	factor uint64
}{
	{[]string{"s", "sec", "secs", "second", "seconds"}, "s", 1},
	{[]string{"m", "min", "mins", "minute", "minutes"}, "m", 1},
	{[]string{"h", "hr", "hrs", "hour", "hours"}, "h", 1},
	{[]string{"d", "day", "days"}, "d", 1},
	{[]string{"w", "week", "weeks"}, "d", 7},
	{[]string{"month", "months"}, "d", 30},
	{[]string{"y", "yr", "yrs", "year", "years"}, "d", 365},
}

// splitQuantity splits a string into its number and its lowercase unit.
func splitQuantity(text string) (n uint64, unit string, ok bool) {
	text = strings.TrimSpace(text)
	end := strings.IndexFunc(text, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(text)
	}
	n, err := strconv.ParseUint(text[:end], 10, 32)
	return n, strings.ToLower(strings.TrimSpace(text[end:])), err == nil
}

// suggestDuration returns the duration that text probably means, or else examples.
func suggestDuration(text string) string {
	n, unit, ok := splitQuantity(text)
	if ok && unit != "" {
		for _, s := range durationUnits {
			suggestion := fmt.Sprint(n*s.factor) + s.unit
			if _, err := ParseDuration(suggestion); slices.Contains(s.names, unit) && err == nil {
				return suggestion
			}
		}
	}
	return "30s, 5m, 12h or 7d"
}

// suggestSize returns the size that text probably means, or else examples.
func suggestSize(text string) string {
	n, unit, ok := splitQuantity(text)
	if ok && unit != "" {
		unit = strings.TrimSuffix(strings.TrimSuffix(unit, "b"), "i")
		for _, u := range sizeUnits {
			if n > 0 && unit == strings.ToLower(u[:1]) {
				return fmt.Sprint(n) + u
			}
		}
	}
	return "512MiB or 10GiB"
}

// suggestNumber returns a hint with the integer that text such as 1e6 or 1,000,000 means, or "" if it is unclear.
func suggestNumber(text string) string {
	f, err := strconv.ParseFloat(strings.NewReplacer(",", "", " ", "", "'", "").Replace(text), 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) > 1<<53 {
		return ""
	}
	return fmt.Sprintf("; use %.0f", f)
}
