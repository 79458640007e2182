package avro

import (
	"math"
	"time"

	"github.com/gesta-db/gesta/internal/base/text/timetext"
	"github.com/gesta-db/gesta/internal/connector/kafka/decimal"
)

// logical is a logical type that changes the JSON form of its underlying type.
type logical uint8

const (
	logicalNone logical = iota
	logicalClock
	logicalDecimal
	logicalBigDecimal
	logicalUUID
	logicalDuration
)

const (
	uuidBytes     = 16
	durationBytes = 12
)

// durationFields names the three little-endian 32-bit counts of a duration.
var durationFields = [...]string{"months", "days", "milliseconds"}

// annotate sets the type's logical type. As the specification requires, an unknown or invalid one is ignored.
func (s *Schema) annotate(doc map[string]any) {
	name, _ := doc["logicalType"].(string)
	switch c := clocks[name]; {
	case c != nil && c.kind == s.kind:
		s.logical, s.clock = logicalClock, c
	case name == "decimal" && (s.kind == kindBytes || s.kind == kindFixed):
		s.precision, s.scale = intAttribute(doc, "precision", -1), intAttribute(doc, "scale", 0)
		if s.precision > 0 && s.scale >= 0 && s.scale <= min(s.precision, decimal.MaxDigits) {
			s.logical = logicalDecimal
		}
	case name == "big-decimal" && s.kind == kindBytes:
		s.logical = logicalBigDecimal
	case name == "uuid" && s.kind == kindFixed && s.size == uuidBytes:
		s.logical = logicalUUID
	case name == "duration" && s.kind == kindFixed && s.size == durationBytes:
		s.logical = logicalDuration
	}
}

// clock describes a logical type that counts units of time since the Unix epoch or since midnight.
type clock struct {
	kind   kind
	unit   time.Duration
	layout string
}

const (
	day           = 24 * time.Hour
	secondsPerDay = int64(day / time.Second)
	layoutTime    = "15:04:05.999999999"
	layoutLocal   = time.DateOnly + "T" + layoutTime
)

var clocks = map[string]*clock{
	"date":                   {kindInt, day, time.DateOnly},
	"time-millis":            {kindInt, time.Millisecond, layoutTime},
	"time-micros":            {kindLong, time.Microsecond, layoutTime},
	"timestamp-millis":       {kindLong, time.Millisecond, time.RFC3339Nano},
	"timestamp-micros":       {kindLong, time.Microsecond, time.RFC3339Nano},
	"timestamp-nanos":        {kindLong, time.Nanosecond, time.RFC3339Nano},
	"local-timestamp-millis": {kindLong, time.Millisecond, layoutLocal},
	"local-timestamp-micros": {kindLong, time.Microsecond, layoutLocal},
	"local-timestamp-nanos":  {kindLong, time.Nanosecond, layoutLocal},
}

// time converts a count. ok is false if the layout cannot represent it.
func (c *clock) time(n int64) (t time.Time, ok bool) {
	if c.unit == day {
		t = time.Unix(n*secondsPerDay, 0).UTC()
	} else {
		perSecond := int64(time.Second / c.unit)
		t = time.Unix(n/perSecond, n%perSecond*int64(c.unit)).UTC()
	}
	if c.layout == layoutTime {
		return t, n >= 0 && n < int64(day/c.unit)
	}
	return t, t.Year() >= 1 && t.Year() <= 9999
}

// count parses a value in the clock's layout, and truncates it to the unit. ok is false if it is malformed or out of
// range.
func (c *clock) count(text string) (n int64, ok bool) {
	t, err := time.Parse(c.layout, timetext.WithoutZoneName(text))
	if err != nil {
		return 0, false
	}
	seconds := t.Unix()
	if c.unit == day {
		return seconds / secondsPerDay, true
	}
	if c.layout == layoutTime {
		seconds = int64(t.Hour()*3600 + t.Minute()*60 + t.Second())
	}
	if c.unit == time.Nanosecond {
		return t.UnixNano(), !t.Before(time.Unix(0, math.MinInt64)) && !t.After(time.Unix(0, math.MaxInt64))
	}
	return seconds*int64(time.Second/c.unit) + int64(t.Nanosecond())/int64(c.unit), true
}
