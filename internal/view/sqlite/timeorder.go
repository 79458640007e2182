package sqlite

import (
	"strings"
	"time"
)

// TimeOrText names the collation for text that need not be a time. It compares a time as its stored form, and other text
// as it is.
const TimeOrText = InternalPrefix + "time"

// timeKey is the form in which a text is compared with times.
type timeKey struct {
	text, key string
	isTime    bool
}

// timeOrder implements the collations of times. It remembers the latest keys, because a statement compares each row with
// the same few bounds.
type timeOrder struct {
	recent [8]timeKey
	oldest int
}

// compareTimestamps is the collation "timestamp". Text that is not a time, such as the bound '2026-02-31', is compared with
// the stored form of the other operand, and valid is false.
func (o *timeOrder) compareTimestamps(a, b string) (order int, valid bool) {
	if looksStored(a) && looksStored(b) {
		return strings.Compare(a, b), true
	}
	x := o.keyOf(a)
	y := o.keyOf(b)
	return strings.Compare(x.key, y.key), x.isTime && y.isTime
}

func (o *timeOrder) compareTimeOrText(a, b string) int {
	// The results of date and datetime are too short to have an offset, so different days need no parsing.
	const date = len(time.DateOnly)
	isUTC := min(len(a), len(b)) >= date && max(len(a), len(b)) <= len(time.DateTime)
	if a == b || (isUTC && a[:date] != b[:date]) {
		return strings.Compare(a, b)
	}
	stored := func(s string) string {
		if len(s) < date {
			return s
		}
		return o.keyOf(s).key
	}
	return strings.Compare(stored(a), stored(b))
}

// keyOf does not retain text, which is in SQLite's memory.
func (o *timeOrder) keyOf(text string) timeKey {
	if looksStored(text) {
		return timeKey{text, text, true}
	}
	if len(text) > maxTimeBytes {
		return newTimeKey(text)
	}
	for i := range o.recent {
		if o.recent[i].text == text { // the zero value is the key of the empty text
			return o.recent[i]
		}
	}
	key := newTimeKey(strings.Clone(text))
	o.recent[o.oldest] = key
	o.oldest = (o.oldest + 1) % len(o.recent)
	return key
}

// looksStored reports whether text has the layout of a stored timestamp.
func looksStored(s string) bool {
	return len(s) == TimestampBytes && s[len(time.DateOnly)] == 'T' && s[len(time.DateTime)] == '.' && s[len(s)-1] == 'Z'
}

// newTimeKey returns the stored form of a time. Other text only gets a T after its date.
func newTimeKey(text string) timeKey {
	const date = len(time.DateOnly)
	switch t, ok := ParseTimeOperand(text); {
	case ok:
		return timeKey{text, Timestamp(t), true}
	case len(text) > date && text[4] == '-' && text[date] == ' ':
		return timeKey{text, text[:date] + "T" + text[date+1:], false}
	}
	return timeKey{text, text, false}
}
