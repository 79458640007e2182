package sqlite

import "time"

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

// OnVersionTime sets the receiver of the arguments of the internal function version_time, which is always true. They are
// a topic, and a time as text, as a Julian day or in Unix seconds. report may be nil.
func (c *Conn) OnVersionTime(report func(topic string, t time.Time)) { c.versionTime = report }

func reportVersionTime(r Result, args arguments) {
	const epochDay, lastDay, secondsPerDay = 2440587.5, 5373484.5, 86400 // as for SQLite's modifier 'auto'
	r.Int(1)
	v := args.at(1)
	t, isTime := timeOf(v)
	if v.Kind() == Integer || v.Kind() == Real {
		seconds := v.Float()
		if seconds < lastDay {
			seconds = (seconds - epochDay) * secondsPerDay
		}
		t, isTime = time.UnixMicro(int64(seconds*1e6)), true
	}
	if isTime && r.c.versionTime != nil {
		r.c.versionTime(string(args.at(0).Bytes()), t)
	}
}
