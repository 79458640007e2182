// Package importspan records the span of time that an import leaves uncovered. It is the caller's side of
// Topics.RecordImport, which all importers share.
//
// The span is extended ahead of the writes, and again if one completes late. It always has an end, so an import that
// stalls or is killed leaves nothing open. It is marked as unfinished instead, and readers search for the writes that
// followed it.
package importspan

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/longlock"
)

// RecordFunc calls Topics.RecordImport.
type RecordFunc func(context.Context, *gestav1.RecordImportRequest) (*gestav1.RecordImportResponse, error)

// Outcome is the result of a write.
type Outcome int

// The outcomes.
const (
	Written Outcome = iota
	Rejected
	Unknown // the write may still happen
)

// closeTimeout limits Close, which also runs after an interrupt.
const closeTimeout = 5 * time.Second

// Recorder records one import. It is safe for concurrent use. An original time is zero if it is unknown.
type Recorder struct {
	Record   RecordFunc
	ID       string
	Topics   []string
	NoCreate bool

	mu         longlock.Mutex
	since      time.Time // the start of the recorded span
	renewAt    time.Time // zero until the span is recorded
	unresolved int       // the writes that are in flight or have an unknown outcome
	hasWritten bool
	earliest   time.Time // the earliest original time that was written
}

// BeforeWrite makes the span cover a write that starts now. The write must not start after an error.
func (r *Recorder) BeforeWrite(ctx context.Context, original time.Time) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.renewAt.IsZero():
		err = r.extend(ctx, original)
	case original.Before(r.since):
		// Doubling the age avoids a call for each event of an input in descending order. Close removes the excess.
		err = r.extend(ctx, original.Add(-time.Since(original).Abs()))
	default:
		err = r.renew(ctx)
	}
	if err == nil {
		r.unresolved++
	}
	return err
}

// AfterWrite reports the outcome of a write, and extends the span if the write may have outlasted it.
func (r *Recorder) AfterWrite(ctx context.Context, original time.Time, outcome Outcome) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if outcome != Unknown {
		r.unresolved--
	}
	if outcome != Written {
		return nil
	}
	if !r.hasWritten || original.Before(r.earliest) {
		r.earliest = original
	}
	r.hasWritten = true
	return r.renew(ctx)
}

// Close limits the span to what was written, unless a write may still happen. It runs even if ctx is done. A failure is
// ignored, because the span already covers every acknowledged write.
func (r *Recorder) Close(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
	defer cancel()
	switch {
	case r.renewAt.IsZero():
	case r.unresolved > 0:
		_ = r.renew(ctx)
	case r.hasWritten:
		_, _ = r.Record(ctx, r.request(r.earliest, true))
	default: // a start after the end empties the span
		_, _ = r.Record(ctx, r.request(time.Now().AddDate(1, 0, 0), true))
	}
}

func (r *Recorder) renew(ctx context.Context) error {
	if time.Now().Before(r.renewAt) {
		return nil
	}
	return r.extend(ctx, r.since)
}

func (r *Recorder) extend(ctx context.Context, since time.Time) error {
	start := time.Now().Round(0) // the monotonic clock stops while the machine is suspended
	response, err := r.Record(ctx, r.request(since, false))
	if err != nil {
		return err
	}
	r.since = since
	r.renewAt = start.Add(response.GetValidFor().AsDuration() / 3)
	return nil
}

func (r *Recorder) request(since time.Time, finished bool) *gestav1.RecordImportRequest {
	q := &gestav1.RecordImportRequest{Topics: r.Topics, Id: r.ID, Finished: finished, NoCreate: r.NoCreate || finished}
	if since.Unix() > 0 {
		q.Since = timestamppb.New(since)
	}
	return q
}
