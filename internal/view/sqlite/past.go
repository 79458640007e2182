package sqlite

import (
	"strconv"
	"time"
)

// PastFunction is the function that returns, for a shard's number, the offset as of which a statement reads it.
const PastFunction = InternalPrefix + "at"

// SetPast sets the source of PastFunction's results. The function fails if offsetIn is nil or reports false.
func (c *Conn) SetPast(offsetIn func(shard uint32) (uint64, bool)) { c.past = offsetIn }

func pastOffset(r Result, args arguments) {
	if r.c.past != nil {
		if offset, ok := r.c.past(uint32(args.at(0).Int())); ok {
			r.Int(int64(offset))
			return
		}
	}
	r.fail("the query has no past position in a shard of its views")
}

// OnVersionTime sets the receiver of the calls of the internal function version_time, which is always true. Its arguments
// are a topic, a time and a precision in nanoseconds. report, which may be nil, receives the first and the last instant
// that have this time at this precision. Both are zero for a value that is not a time.
func (c *Conn) OnVersionTime(report func(topic string, from, to time.Time)) { c.versionTime = report }

func reportVersionTime(r Result, args arguments) {
	r.Int(1)
	if r.c.versionTime == nil || args.at(1).Kind() == Null {
		return
	}
	var from, to time.Time
	if t, isTime := anyTimeOf(args.at(1)); isTime {
		precision := max(time.Duration(args.at(2).Int()), 1)
		from = t.Truncate(min(precision, 24*time.Hour))
		to = from.Add(precision - 1)
	}
	r.c.versionTime(string(args.at(0).Bytes()), from, to)
}

// anyTimeOf is like timeOf, but also accepts a year, a month, a Julian day and Unix seconds.
func anyTimeOf(v Value) (time.Time, bool) {
	if t, ok := timeOf(v); ok {
		return t, true
	}
	var seconds float64
	var err error
	if v.Kind() == Integer || v.Kind() == Real {
		seconds = v.Float()
	} else {
		text := string(v.Bytes())
		for _, layout := range []string{"2006", "2006-01"} {
			if t, err := time.Parse(layout, text); err == nil {
				return t, true
			}
		}
		seconds, err = strconv.ParseFloat(text, 64)
	}
	const epochDay, lastDay, secondsPerDay = 2440587.5, 5373484.5, 86400 // as for SQLite's modifier 'auto'
	if seconds < lastDay {
		seconds = (seconds - epochDay) * secondsPerDay
	}
	return time.UnixMicro(int64(seconds * 1e6)).Round(time.Millisecond), err == nil
}
