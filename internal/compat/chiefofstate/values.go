package chiefofstate

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// errNoEffect marks a value that Chief of State accepts but that has no meaning in Gesta. The default applies instead.
var errNoEffect = errors.New("has no effect")

// maxDuration is the limit to which parsed durations are clamped.
const longest = 10 * 365 * 24 * time.Hour

func verbatim(at *string) variable { return func(v string) error { *at = v; return nil } }

func text(at *string) variable {
	return func(v string) error { *at = strings.TrimSpace(v); return nil }
}

// choice returns a setter that accepts a key of words, ignoring case.
func choice[T any](at *T, words map[string]T) variable {
	return func(v string) error {
		one, known := words[strings.ToLower(strings.TrimSpace(v))]
		if !known {
			return fmt.Errorf("invalid value %q: must be one of %s", v, strings.Join(sorted(words), ", "))
		}
		*at = one
		return nil
	}
}

func sorted[T any](words map[string]T) (all []string) {
	for w := range words {
		all = append(all, w)
	}
	slices.Sort(all)
	return all
}

func boolean(at *bool) variable {
	return choice(at, map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false})
}

// trueUnlessFalse returns a setter that treats every value except "false" as true.
func lenient(at *bool) variable {
	return func(v string) error { *at = !strings.EqualFold(strings.TrimSpace(v), "false"); return nil }
}

func list(at *[]string) variable {
	return func(v string) error {
		*at = nil
		for one := range strings.SplitSeq(v, ",") {
			if one = strings.TrimSpace(one); one != "" {
				*at = append(*at, one)
			}
		}
		return nil
	}
}

func port(at *int) variable {
	return func(v string) error {
		n, err := strconv.ParseUint(strings.TrimSpace(v), 10, 16)
		if err != nil {
			return fmt.Errorf("invalid port %q: must be a number up to 65535", v)
		}
		*at = int(n)
		return nil
	}
}

func positive(at *int) variable {
	return func(v string) error {
		n, err := strconv.Atoi(strings.TrimSpace(v))
		switch {
		case err != nil:
			return fmt.Errorf("invalid integer %q", v)
		case n < 1:
			return errNoEffect
		}
		*at = n
		return nil
	}
}

// Larger snapshot intervals and counts are clamped to these limits.
const (
	mostEvery  = 1_000_000
	mostRetain = 100
)

func atMost(at *int, most int) variable {
	return func(v string) error {
		err := positive(at)(v)
		*at = min(*at, most)
		return err
	}
}

// units maps duration suffixes to their values.
var units = map[string]time.Duration{
	"ns": time.Nanosecond, "nano": time.Nanosecond, "nanos": time.Nanosecond, "nanosecond": time.Nanosecond, "nanoseconds": time.Nanosecond,
	"us": time.Microsecond, "micro": time.Microsecond, "micros": time.Microsecond, "microsecond": time.Microsecond, "microseconds": time.Microsecond,
	"ms": time.Millisecond, "milli": time.Millisecond, "millis": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour, "days": 24 * time.Hour,
}

func seconds(at *time.Duration) variable { return duration(at, time.Second) }

func milliseconds(at *time.Duration) variable { return duration(at, time.Millisecond) }

// duration returns a setter for a number with an optional unit, which defaults to defaultUnit.
func duration(at *time.Duration, bare time.Duration) variable {
	return func(v string) error {
		v = strings.TrimSpace(v)
		number := strings.TrimRightFunc(v, unicode.IsLetter)
		unit, known := units[v[len(number):]]
		if len(number) == len(v) {
			unit, known = bare, true
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		switch {
		case err != nil || !known || math.IsNaN(n):
			return fmt.Errorf("invalid duration %q; use a value such as 500ms, 60s or 1m", v)
		case n*float64(unit) < 1:
			return errNoEffect
		}
		*at = time.Duration(min(n*float64(unit), float64(longest)))
		return nil
	}
}

// level returns a setter that maps Chief of State's log levels to the node's.
func level(at *string) variable {
	return mapped(at, map[string]string{
		"trace": "debug", "all": "debug", "debug": "debug", "info": "info", "warn": "warn", "warning": "warn", "error": "error", "off": "error",
	})
}

func style(at *string) variable {
	return mapped(at, map[string]string{"json": "json", "standard": "text", "simple": "text"})
}

// mapped is like choice, but returns errNoEffect for an unknown value.
func mapped(at *string, words map[string]string) variable {
	return func(v string) error {
		if choice(at, words)(v) != nil {
			return errNoEffect
		}
		return nil
	}
}
