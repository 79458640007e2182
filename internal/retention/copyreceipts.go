package retention

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/olddata"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A source propagates deletions and erasures alike, and a request for a deleted stream writes no second tombstone. The
// record of a copy therefore names its inputs, whose records have the causes and outlive their topics and sources.

// inputTimeout limits the wait for the record of an input, so that its shard cannot block the erasures of another.
const inputTimeout = time.Second

// addInputs adds the inputs of an earlier record to e.
func addInputs(e, earlier *event.Erasure) {
	e.Inputs = slices.Clone(olddata.InputsOf(e))
	for _, input := range olddata.InputsOf(earlier) {
		if !slices.Contains(e.Inputs, input) {
			e.Inputs = append(e.Inputs, input)
		}
	}
}

// newestRecords returns the newest record of a name that has a range, or nil, and those that sources have written since,
// newest first.
func newestRecords(ctx context.Context, log logReader, name string) (located *event.Erasure, later []event.Erasure, _ error) {
	spec := streamSpec(event.Erasures, name)
	spec.From = event.Point{Kind: event.End}
	spec.Backwards = true
	var e event.Erasure
	var invalid error
	lineage := Lineage{Read: log.Read}
	found, err := lineage.find(ctx, spec, func(r *eventwire.Recorded) bool {
		e, invalid = event.ParseErasure(r.Key, r.Data)
		if e.End == 0 {
			later = append(later, e)
		}
		return invalid != nil || e.End > 0
	})
	if found == nil {
		return nil, later, err
	}
	return &e, later, invalid
}

// tracer follows the records of derived streams to their inputs. It is not safe for concurrent use.
type tracer struct {
	w           *Worker
	path        []string        // the topics through which the current one was reached
	unavailable map[uint32]bool // by shard
}

func (w *Worker) newTracer() *tracer { return &tracer{w: w, unavailable: map[uint32]bool{}} }

// inherit copies to e what it must retain of the record that it replaces.
func (t *tracer) inherit(ctx context.Context, e, replaced *event.Erasure) {
	e.Prior = replaced.AsPrior()
	e.Rewritten = replaced.LastRewrite()
	e.Repositories = receipt.MergeRepositories(e.Repositories, replaced.Repositories)
	e.Reported = nil
	if e.Cause == event.CauseNamed { // it covers all earlier uses of the key
		e.FollowsDeletion = false
		e.Inputs = nil
		return
	}
	e.FollowsDeletion = recordsDeletion(replaced)
	addInputs(e, replaced)
	if e.IsRequest() || len(e.Inputs) == 0 || replaced.Unmatched {
		return
	}
	reported := *replaced
	if replaced.Reported != nil || replaced.Cause == event.CauseDeletion {
		reported, _ = t.reported(ctx, replaced)
	}
	reported.Prior, reported.Reported, reported.Inputs = nil, nil, nil
	if reported.End > 0 {
		e.Reported = &reported
	}
}

// inheritInCopy completes a record that a source has written to a log without reading those that it replaces.
func (t *tracer) inheritInCopy(ctx context.Context, log logReader, e *event.Erasure) error {
	replaced, later, err := newestRecords(ctx, log, e.Name())
	if err != nil {
		return err
	}
	for i := range later {
		addInputs(e, &later[i])
	}
	switch {
	case replaced == nil:
	case len(later) == 0 && replaced.Tombstone == e.Tombstone: // e has been completed since it was read
		*e = *replaced
	default:
		t.inherit(ctx, e, replaced)
	}
	return nil
}

// reported returns the erasure that a stream's receipt describes, and reports whether it may carry out a request. A
// deletion does not replace a request. If an input is unavailable, the result is the newest record, which never
// overstates the progress.
func (t *tracer) reported(ctx context.Context, e *event.Erasure) (_ event.Erasure, isRequest bool) {
	if e.IsRequest() || len(olddata.InputsOf(e)) == 0 {
		own := receipt.Record{Erasure: *e}.Described().Erasure
		return own, olddata.CauseOf(&own) != event.CauseDeletion
	}
	requests, known := t.requestsIn(ctx, e)
	if !known {
		return *e, true
	}
	shown := *e
	isRequest = len(requests) > 0 || e.Prior != nil && !e.Prior.Unmatched
	needsNewest := func(request receipt.Record) bool { return !wasCarriedOutBefore(&request, e) }
	if isRequest && e.Reported != nil && !slices.ContainsFunc(requests, needsNewest) {
		shown = *e.Reported
		shareProgress(&shown, e)
	}
	for _, request := range requests {
		shown.Repositories = receipt.MergeRepositories(shown.Repositories, request.Repositories)
		if shown.Outputs == nil && isInputOf(&request, &shown) {
			shown.Outputs = request.Outputs
		}
	}
	return shown, isRequest
}

// shareProgress updates an earlier record that was incomplete when it was replaced, and has passed its deadline on.
func shareProgress(earlier, newest *event.Erasure) {
	earlier.Removed = earlier.Removed || newest.Removed
	if earlier.Removal == 0 && !newest.Due.IsZero() {
		earlier.Due = newest.Due
		earlier.Removal = newest.Removal
		earlier.ClaimsEnd = newest.ClaimsEnd
	}
}

// requestsIn returns the newest request of each of a record's inputs that has one.
func (t *tracer) requestsIn(ctx context.Context, e *event.Erasure) (requests []receipt.Record, known bool) {
	t.path = append(t.path, e.Topic)
	defer func() { t.path = t.path[:len(t.path)-1] }()
	for i, input := range olddata.InputsOf(e) {
		if i > 0 && input.Topic == "" || slices.Contains(t.path, input.Topic) {
			continue
		}
		record := t.load(ctx, input, e.Key)
		if record == nil {
			return nil, false
		}
		if original, isRequest := t.reported(ctx, record); isRequest {
			requests = append(requests, receipt.Record{Erasure: original, Shard: input.Shard})
		}
	}
	return requests, true
}

// load returns the record of a key in an input, or nil if it cannot be read.
func (t *tracer) load(ctx context.Context, input event.ErasureInput, key string) *event.Erasure {
	if input.Topic == "" || t.unavailable[input.Shard] {
		return nil
	}
	log, err := t.w.OtherShard(input.Shard)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, inputTimeout)
	defer cancel()
	stream := event.Erasure{Topic: input.Topic, Key: key}
	record, later, err := newestRecords(ctx, log, stream.Name())
	if err == nil && len(later) > 0 {
		record = &later[0]
		err = t.inheritInCopy(ctx, log, record)
	}
	if err != nil {
		t.unavailable[input.Shard] = true
		return nil
	}
	return record
}

// wasCarriedOutBefore reports whether newest.Reported has removed the copies of the events that a request has erased.
func wasCarriedOutBefore(f *receipt.Record, newest *event.Erasure) bool {
	earlier := newest.Reported
	byRestore := earlier.Tombstone == "" && earlier.Cause == event.CauseCopy && earlier.Requested.Equal(f.Requested)
	if isInputOf(f, earlier) || byRestore {
		return true
	}
	return f.End > 0 && !isInputOf(f, newest) && f.Requested.Before(earlier.Requested)
}

// isInputOf reports whether a source wrote a record for an erasure's tombstone.
func isInputOf(f *receipt.Record, copied *event.Erasure) bool {
	input, derived := event.InputOf(copied.Tombstone)
	return derived && input.Shard == f.Shard && input.Offset == f.Offset
}
