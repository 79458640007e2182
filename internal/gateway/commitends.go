package gateway

import (
	"context"
	"io"
	"math"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// readCommitEnds starts a read that marks the last event of each commit.
func (s *readService) readCommitEnds(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Backwards {
		return nil, errs.New(errs.Invalid, "commit_ends cannot be combined with a backwards read").With("field", "commit_ends")
	}
	r := &commitEndReader{remaining: math.MaxUint64}
	if spec.Limit > 0 && spec.Limit < math.MaxUint64 {
		r.remaining = spec.Limit
		spec.Limit++ // one extra event shows whether the limit cuts a commit short
	}
	var err error
	if r.Reader, err = s.log.Read(ctx, spec); err != nil {
		return nil, err
	}
	return r, nil
}

// commitEndReader marks the last event of each commit. It relies on batches that consist of whole commits.
type commitEndReader struct {
	event.Reader
	remaining uint64 // events until the caller's limit
	events    [][]byte
	marked    []byte // holds the marked copies of events
}

// Next implements event.Reader.
func (r *commitEndReader) Next(ctx context.Context) (event.Batch, error) {
	if r.remaining == 0 {
		return event.Batch{}, io.EOF
	}
	b, err := r.Reader.Next(ctx)
	if err != nil || len(b.Events) == 0 {
		return b, err
	}
	r.events, r.marked = append(r.events[:0], b.Events...), r.marked[:0]
	var v eventwire.View
	for i, recorded := range b.Events {
		last := v.Offset
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			return event.Batch{}, errs.New(errs.Corrupt, "cannot decode stored event: %w", err)
		}
		if _, startsCommit := slices.BinarySearch(b.Commits, v.Offset); startsCommit && i > 0 {
			r.mark(i - 1)
		}
		if r.remaining == 0 {
			b.Events, b.Position.Offset, b.Live = r.events[:i], last, false
			return b, nil
		}
		r.remaining--
	}
	r.mark(len(r.events) - 1)
	b.Events = r.events
	return b, nil
}

// mark replaces an event with a marked copy, because the original may be shared with other readers.
func (r *commitEndReader) mark(i int) {
	start := len(r.marked)
	size := len(r.events[i]) + eventwire.EndsCommitSize
	r.marked = slices.Grow(r.marked, size)[:start+size]
	room := r.marked[start : start : start+size]
	r.events[i] = eventwire.AppendEndsCommit(append(room, r.events[i]...))
}
