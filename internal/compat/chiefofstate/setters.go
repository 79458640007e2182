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
const maxDuration = 10 * 365 * 24 * time.Hour

func verbatim(dst *string) setter { return func(v string) error { *dst = v; return nil } }

func text(dst *string) setter {
	return func(v string) error { *dst = strings.TrimSpace(v); return nil }
}

// choice returns a setter that accepts a key of choices, ignoring case.
func choice[T any](dst *T, choices map[string]T) setter {
	return func(v string) error {
		one, known := choices[strings.ToLower(strings.TrimSpace(v))]
		if !known {
			return fmt.Errorf("invalid value %q: must be one of %s", v, strings.Join(sortedKeys(choices), ", "))
		}
		*dst = one
		return nil
	}
}

func sortedKeys[T any](choices map[string]T) (all []string) {
	for w := range choices {
		all = append(all, w)
	}
	slices.Sort(all)
	return all
}

func boolean(dst *bool) setter {
	return choice(dst, map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false})
}

// trueUnlessFalse returns a setter that treats every value except "false" as true.
func trueUnlessFalse(dst *bool) setter {
	return func(v string) error { *dst = !strings.EqualFold(strings.TrimSpace(v), "false"); return nil }
}

func list(dst *[]string) setter {
	return func(v string) error {
		*dst = nil
		for one := range strings.SplitSeq(v, ",") {
			if one = strings.TrimSpace(one); one != "" {
				*dst = append(*dst, one)
			}
		}
		return nil
	}
}

func port(dst *int) setter {
	return func(v string) error {
		n, err := strconv.ParseUint(strings.TrimSpace(v), 10, 16)
		if err != nil {
			return fmt.Errorf("invalid port %q: must be a number up to 65535", v)
		}
		*dst = int(n)
		return nil
	}
}

func positive(dst *int) setter {
	return func(v string) error {
		n, err := strconv.Atoi(strings.TrimSpace(v))
		switch {
		case err != nil:
			return fmt.Errorf("invalid integer %q", v)
		case n < 1:
			return errNoEffect
		}
		*dst = n
		return nil
	}
}

// Larger snapshot intervals and counts are clamped to these limits.
const (
	maxSnapshotInterval = 1_000_000
	maxSnapshots        = 100
)

func clamped(dst *int, limit int) setter {
	return func(v string) error {
		err := positive(dst)(v)
		*dst = min(*dst, limit)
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

func seconds(dst *time.Duration) setter { return duration(dst, time.Second) }

func milliseconds(dst *time.Duration) setter { return duration(dst, time.Millisecond) }

// duration returns a setter for a number with an optional unit, which defaults to defaultUnit.
func duration(dst *time.Duration, defaultUnit time.Duration) setter {
	return func(v string) error {
		v = strings.TrimSpace(v)
		number := strings.TrimRightFunc(v, unicode.IsLetter)
		unit, known := units[v[len(number):]]
		if len(number) == len(v) {
			unit, known = defaultUnit, true
		}
		n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		switch {
		case err != nil || !known || math.IsNaN(n):
			return fmt.Errorf("invalid duration %q; use a value such as 500ms, 60s or 1m", v)
		case n*float64(unit) < 1:
			return errNoEffect
		}
		*dst = time.Duration(min(n*float64(unit), float64(maxDuration)))
		return nil
	}
}

// level returns a setter that maps Chief of State's log levels to the node's.
func level(dst *string) setter {
	return mapped(dst, map[string]string{
		"trace": "debug", "all": "debug", "debug": "debug", "info": "info", "warn": "warn", "warning": "warn", "error": "error", "off": "error",
	})
}

func style(dst *string) setter {
	return mapped(dst, map[string]string{"json": "json", "standard": "text", "simple": "text"})
}

// mapped is like choice, but returns errNoEffect for an unknown value.
func mapped(dst *string, choices map[string]string) setter {
	return func(v string) error {
		if choice(dst, choices)(v) != nil {
			return errNoEffect
		}
		return nil
	}
}
