package resource

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// People write 30 days and 10 GB. Such a value is refused with the one that they mean, for who guesses a limit guesses what is deleted.

// spans are units of time as people write them, with what they are in ours.
var spans = []struct {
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

// quantity parts a text into its number and its unit, in small letters.
func quantity(text string) (n uint64, unit string, ok bool) {
	text = strings.TrimSpace(text)
	end := strings.IndexFunc(text, func(r rune) bool { return r < '0' || r > '9' })
	if end < 0 {
		end = len(text)
	}
	n, err := strconv.ParseUint(text[:end], 10, 32)
	return n, strings.ToLower(strings.TrimSpace(text[end:])), err == nil
}

// meantDuration gives examples of durations, or the one that somebody means.
func meantDuration(text string) string {
	n, unit, ok := quantity(text)
	if ok && unit != "" {
		for _, s := range spans {
			meant := fmt.Sprint(n*s.factor) + s.unit
			if _, err := ParseDuration(meant); slices.Contains(s.names, unit) && err == nil {
				return meant
			}
		}
	}
	return "30s, 5m, 12h or 7d"
}

// meantSize gives examples of sizes, or the one that somebody means.
func meantSize(text string) string {
	n, unit, ok := quantity(text)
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

// meantNumber adds the whole number that somebody means by 1e6 or 1,000,000; empty: that is not known.
func meantNumber(text string) string {
	f, err := strconv.ParseFloat(strings.NewReplacer(",", "", " ", "", "'", "").Replace(text), 64)
	if err != nil || f != math.Trunc(f) || math.Abs(f) > 1<<53 {
		return ""
	}
	return fmt.Sprintf("; use %.0f", f)
}
