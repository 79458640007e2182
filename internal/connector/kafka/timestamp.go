package kafka

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxTimestamp is in the year 2262. The library converts timestamps through nanoseconds, so later ones overflow.
var maxTimestamp = time.Unix(0, math.MaxInt64)

// ValidTimestamp reports whether a record can have the timestamp t. Kafka has no timestamps before 1970.
func ValidTimestamp(t time.Time) bool { return t.Unix() >= 0 && !t.After(maxTimestamp) }

// Timestamp returns the timestamp of a fetched record. It returns the zero time if the timestamp is missing or out of
// range, for example because the producer used microseconds instead of milliseconds.
func Timestamp(r *kgo.Record) time.Time {
	// A timestamp that has overflowed in the library is no longer a whole number of milliseconds.
	if !ValidTimestamp(r.Timestamp) || r.Timestamp.Nanosecond()%int(time.Millisecond) != 0 {
		return time.Time{}
	}
	return r.Timestamp.UTC()
}
