package shard

import (
	"context"
	"math"
	"math/bits"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxBuckets limits the size of a Counts result. It is more than any chart needs.
const maxBuckets = 10_000

// Counts divides the time range [from, to) into equal buckets and returns the number of events recorded in each. It
// counts one topic, or the whole shard if topic is empty, and includes every write acknowledged before the call. It
// returns errs.Invalid if the range is empty, reversed or outside the years 1970 to 2262, or if buckets is not between
// 1 and 10,000.
func (s *Shard) Counts(ctx context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error) {
	switch {
	case !from.Before(to):
		return nil, errs.New(errs.Invalid, "invalid time range: to (%s) must be after from (%s)", to.UTC().Format(time.RFC3339Nano), from.UTC().Format(time.RFC3339Nano)).With("field", "to")
	case from.Before(time.Unix(0, 0)) || to.After(time.Unix(0, math.MaxInt64)):
		return nil, errs.New(errs.Invalid, "time range must be between the years 1970 and 2262").With("field", "from")
	case buckets < 1 || buckets > maxBuckets:
		return nil, errs.New(errs.Invalid, "invalid bucket count %d: must be between 1 and %d", buckets, maxBuckets).With("field", "buckets")
	}
	if err := s.barrierWithTimeout(ctx); err != nil {
		return nil, err
	}
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	times := make([]int64, buckets+1)
	for i := range times {
		times[i] = bucketStart(from.UnixNano(), to.UnixNano(), i, buckets)
	}
	if len(topic) == 0 {
		counts, err := s.countUserEvents(times)
		return counts, s.reportCorruption(err)
	}
	counts, err := s.ix.Counts(topic, times)
	return counts, s.reportCorruption(err)
}

// bucketStart returns the start of the i-th of n equal buckets of the range [from, to), without overflowing.
func bucketStart(from, to int64, i, n int) int64 {
	high, low := bits.Mul64(uint64(to-from), uint64(i))
	at, _ := bits.Div64(high, low, uint64(n))
	return from + int64(at)
}
