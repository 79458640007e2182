package gateway

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// DefaultBuckets and defaultSpan select one day in hourly buckets.
	DefaultBuckets = 24
	defaultSpan    = 24 * time.Hour
	// MaxBuckets is the maximum number of buckets, which is more than any chart can display.
	MaxBuckets = 10_000
)

// Counts returns a histogram of a topic's events over time. The end of the range is rounded up so that all buckets have
// the same width in nanoseconds.
func (t topicsServer) Counts(ctx context.Context, q *gestav1.CountsRequest) (*gestav1.CountsResponse, error) {
	if err := event.CheckTopic(q.GetTopic()); err != nil {
		return nil, err
	}
	topic, err := t.log.ExistingTopic(ctx, []byte(q.GetTopic()))
	if err != nil {
		return nil, err
	}
	span, err := t.parseTimeRange(q, topic)
	if err != nil {
		return nil, err
	}
	counts, err := t.log.Counts(ctx, &topic, span.from, span.to, span.buckets)
	if err != nil {
		return nil, err
	}
	return &gestav1.CountsResponse{From: timestamppb.New(span.from), To: timestamppb.New(span.to), Width: durationpb.New(span.width), Counts: counts}, nil
}

// timeRange is the half-open interval [from, to), divided into buckets of equal width.
type timeRange struct {
	from, to time.Time
	width    time.Duration
	buckets  int
}

// parseTimeRange validates the range and bucket count of a request and applies their defaults.
func (t topicsServer) parseTimeRange(q *gestav1.CountsRequest, topic Topic) (s timeRange, err error) {
	buckets := uint64(cmp.Or(q.GetBuckets(), DefaultBuckets))
	if buckets > MaxBuckets {
		return s, errs.New(errs.TooLarge, "%d buckets exceed the maximum of %d; request fewer buckets", buckets, MaxBuckets).With("field", "buckets")
	}
	now := t.clock.Now().UTC()
	if s.to, err = parseTime("to", q.GetTo(), now, topic, now.Truncate(time.Hour).Add(time.Hour)); err != nil {
		return s, err
	}
	if s.from, err = parseTime("from", q.GetFrom(), now, topic, s.to.Add(-defaultSpan)); err != nil {
		return s, err
	}
	if !s.from.Before(s.to) {
		return s, errs.New(errs.Invalid, "from (%s) must be before to (%s)", s.from.Format(time.RFC3339), s.to.Format(time.RFC3339)).With("field", "from")
	}
	if err := checkTimeRange(s.from, s.to, buckets); err != nil {
		return s, err
	}
	n := time.Duration(buckets)
	s.width, s.buckets = (s.to.Sub(s.from)+n-1)/n, int(buckets)
	s.to = s.from.Add(s.width * n)
	return s, nil
}

// checkTimeRange rejects times and durations that do not fit in an int64 of nanoseconds.
func checkTimeRange(from, to time.Time, buckets uint64) error {
	const first, last = 1678, 2261
	switch {
	case from.Year() < first || to.Sub(from) >= math.MaxInt64-time.Duration(buckets):
		return errs.New(errs.Invalid, "from (%s) is too far in the past; use the value start to count from the topic's creation", from.Format(time.RFC3339)).With("field", "from")
	case to.Year() > last:
		return errs.New(errs.Invalid, "to (%s) is too far in the future; use the value end to count up to now", to.Format(time.RFC3339)).With("field", "to")
	}
	return nil
}

// parseTime parses a starting point that denotes a time. The "time:" prefix is optional.
func parseTime(field, s string, now time.Time, topic Topic, fallback time.Time) (time.Time, error) {
	if s == "" {
		return fallback, nil
	}
	p, err := event.ParsePoint(s, false)
	if err != nil && !strings.Contains(s, "time:") {
		p, err = event.ParsePoint("time:"+s, false)
	}
	if err != nil {
		return time.Time{}, errInvalidTime(field, s)
	}
	switch p.Kind {
	case event.AtTime:
		return p.Time, nil
	case event.Ago:
		return now.Add(-p.Ago), nil
	case event.Start:
		return topic.Created.UTC(), nil
	case event.End:
		return now, nil
	}
	return time.Time{}, errInvalidTime(field, s)
}

// errInvalidTime returns the error for a request field whose value s is not a time.
func errInvalidTime(field, s string) error {
	return errs.New(errs.Invalid, "%s has invalid time %.100q; use 2006-01-02T15:04:05Z, 2006-01-02 (UTC), -2h, start (topic creation) or end (now)", field, s).With("field", field)
}
