package retention

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/shard"
)

// maxEraseDelay is the longest time that erased events stay in files so that late retries can be deduplicated.
const maxEraseDelay = 24 * time.Hour

// eraseRequest asks to delete or erase the events of one stream.
type eraseRequest struct {
	Topic, Key string
	// Event is the ID of the single event to erase. If it is empty, the request covers all events.
	Event string `json:",omitempty"`
	// Erase requires the files to be rewritten: immediately if Now is set, and otherwise once the event IDs have left
	// the deduplication window.
	Erase, Now bool `json:",omitempty"`
	// Expedite only advances the deadline of a stream that is already deleted. It removes no further events.
	Expedite bool `json:",omitempty"`
	// Reschedule only advances the deadline of a recorded erasure; see Erasures.ExpediteTopic.
	Reschedule bool `json:",omitempty"`
	// Dry only reports the events that would be removed.
	Dry bool `json:",omitempty"`
	// Reads lists the states from which the topic's handlers can load an entity, or is nil if no handler is known.
	Reads *event.SnapshotSelector `json:",omitempty"`
	// ID identifies the request and becomes the ID of its tombstones, so that a retry does not delete newer events. It
	// is empty if the request is never retried.
	ID string `json:",omitempty"`
	// Caller is stored in the receipt and the tombstone.
	Caller event.Caller `json:",omitzero"`
	// Cause is the cause of an erasure. Repeats is the time of the original request if a restore repeats it.
	Cause   event.ErasureCause `json:",omitempty"`
	Repeats time.Time          `json:",omitzero"`
	// Outputs is the value for Erasure.Outputs.
	Outputs []string `json:",omitzero"`
	// RecordUnmatched asks for a record even if the stream does not exist.
	RecordUnmatched bool `json:",omitempty"`

	rescheduled bool     // set if the request changes only the deadline of an earlier erasure
	settled     bool     // set if the request changes only the cause of an earlier erasure
	duplicate   bool     // set if an earlier attempt of this request succeeded
	reimport    []string // the value for Erasure.Reimport
	actions     uint64   // the value for Erasure.Actions
	uncounted   bool     // set if there may be more actions than that

	repositories []event.ErasureRepository // the value for Erasure.Repositories
	keySearch    *keySearch                // shared with the other requests of a call, or nil
}

// erasesStream reports whether the request erases all events of a stream.
func (q *eraseRequest) erasesStream() bool { return q.Erase && q.Event == "" && !q.Expedite }

// execute records an erasure in the log and returns it with its offset. The offset is 0 if nothing was written.
func (w *Worker) execute(ctx context.Context, q *eraseRequest) (e event.Erasure, offset uint64, err error) {
	if q.Event == "" && !q.Expedite && !q.Reschedule {
		if err := w.countActions(ctx, q); err != nil {
			return e, 0, err
		}
	}
	for range maxAppendAttempts {
		q.settled, q.rescheduled = false, false
		switch {
		case q.Reschedule:
			e, offset, err = w.reschedule(ctx, q)
		case q.Event != "":
			e, offset, err = w.eraseEvent(ctx, q)
		default:
			e, offset, err = w.eraseStream(ctx, q)
		}
		appended := errs.CodeOf(err) == errs.Conflict && errs.As(err).Details["actual_revision"] != ""
		if !appended && errs.CodeOf(err) != errs.Trimmed {
			return e, offset, err
		}
	}
	return e, 0, errs.New(errs.Busy, "cannot delete %s/%s because it keeps changing; no event was deleted, retry later", q.Topic, q.Key)
}

// maxAppendAttempts limits the attempts to delete a stream that is being written or trimmed concurrently.
const maxAppendAttempts = 16

// eraseStream deletes a stream. It writes no second tombstone if the stream is already deleted and has no newer events.
func (w *Worker) eraseStream(ctx context.Context, q *eraseRequest) (e event.Erasure, offset uint64, err error) {
	e = event.Erasure{Topic: q.Topic, Key: q.Key, First: 1}
	if q.ID != "" {
		if done, at, err := w.findDuplicate(ctx, q, &e); done || err != nil {
			return e, at, err
		}
	}
	newest, err := w.newest(ctx, q.Topic, q.Key)
	if err != nil {
		return e, 0, err
	}
	var commit *event.Commit
	switch {
	case removesHistory(newest):
		e.End, e.Offset = newest.Revision, newest.Offset
	case q.Expedite:
		return e, 0, nil
	case newest == nil:
		// The events may have expired, in which case sinks and derived topics still need the tombstone. The log records
		// only whether any stream of the topic has. A stream that a source may import again needs a receipt. Timers and
		// actions outlive their sender's events, and are removed with the tombstone.
		floor := w.Shard.RevisionFloor([]byte(q.Topic))
		if q.actions == 0 && !q.uncounted && (floor == 0 && len(q.reimport) == 0 || !q.Erase) {
			e.Unmatched, err = w.recordUnmatched(ctx, q)
			return e, 0, err
		}
		w.findRowKeys(ctx, &e, q.keySearch)
		if floor > 0 && len(e.RowKeys) == 0 && w.mayBeCaptured(ctx, q.Topic, q.keySearch) {
			e.RowKeysIncomplete = true // the links may have been deleted with the events
		}
		e.End = floor + 1
		commit = event.NewErasureTombstone(q.Topic, q.Key, cmp.Or(q.ID, newID()), event.Expect{Kind: event.None}, w.Clock.Now())
	default:
		if w.mayBeCapturedRow(ctx, newest, q.keySearch) {
			w.findRowKeys(ctx, &e, q.keySearch)
		}
		e.End = newest.Revision + 1
		commit = event.NewErasureTombstone(q.Topic, q.Key, cmp.Or(q.ID, newID()), event.Expect{Kind: event.Exact, Revision: newest.Revision}, w.Clock.Now())
	}
	extent, err := w.Shard.Extent(shard.Span{Topic: []byte(q.Topic), Key: []byte(q.Key), First: 1, End: e.End})
	if err != nil {
		return e, 0, err
	}
	if commit == nil && extent.Events == 0 {
		if done, before, err := w.findEarlierErasure(ctx, q, &e); done || err != nil {
			return e, before, err
		}
	} else if err := w.countEvents(ctx, &e, extent); err != nil {
		return e, 0, err
	}
	last := extent.Last
	if last.IsZero() {
		last = e.Requested // an earlier request removed the events at that time
	}
	return w.writeErasure(ctx, q, e, last, commit)
}

// countEvents sets e.Events and e.Since from the extent of its range, without the tombstones of earlier removals.
func (w *Worker) countEvents(ctx context.Context, e *event.Erasure, extent shard.Extent) error {
	span := shard.Span{Topic: []byte(e.Topic), Key: []byte(e.Key), First: 1, End: e.End}
	oldest, err := w.readOne(ctx, event.ReadSpec{Topic: span.Topic, Key: span.Key})
	if err == nil && removesHistory(oldest) {
		span.First = oldest.Revision + 1
		extent, err = w.Shard.Extent(span)
	}
	if err != nil {
		return err
	}
	e.Events, e.Since = extent.Events, extent.First
	// A source may have written several tombstones since the erase job's last round.
	_, later, err := newestRecords(ctx, w.Log, e.Name())
	for _, copied := range later {
		span.ID = []byte(copied.Tombstone)
		tombstone, err := w.Shard.Extent(span)
		if err != nil {
			return err
		}
		e.Events -= min(tombstone.Events, e.Events)
	}
	return err
}

// removesHistory reports whether r is a tombstone that removes the earlier events of its stream. r may be nil.
func removesHistory(r *eventwire.Recorded) bool {
	return r != nil && r.Type == event.Tombstone && r.Metadata[event.RemovesHistoryName] == "true"
}

// findDuplicate reports whether the same request has already deleted the stream, in which case newer events are kept.
func (w *Worker) findDuplicate(ctx context.Context, q *eraseRequest, e *event.Erasure) (done bool, offset uint64, err error) {
	tombstone, err := w.readOne(ctx, event.ReadSpec{Topic: []byte(q.Topic), Key: []byte(q.Key), From: event.Point{Kind: event.AtID, ID: []byte(q.ID)}})
	if errs.CodeOf(err) == errs.NotFound || err == nil && tombstone == nil {
		return false, 0, nil
	}
	if err != nil {
		return false, 0, err
	}
	before, at, err := w.erasure(ctx, e.Name())
	if err != nil || before == nil {
		return false, 0, err
	}
	*e, q.duplicate = *before, true
	e.End, e.Offset = tombstone.Revision, tombstone.Offset
	return true, at, nil
}

// findEarlierErasure looks up the erasure of a stream that has only its tombstone left. It reports done if the request
// asks for nothing more than that erasure did.
func (w *Worker) findEarlierErasure(ctx context.Context, q *eraseRequest, e *event.Erasure) (done bool, offset uint64, err error) {
	before, at, err := w.erasure(ctx, e.Name())
	if err != nil || before == nil || before.Unmatched {
		return false, 0, err
	}
	before.RowKeysIncomplete = w.lacksRowKeys(ctx, before, q.keySearch)
	end, tombstone := e.End, e.Offset
	*e = *before
	e.End, e.Offset, e.Removal = end, tombstone, 0
	e.ClaimsEnd = 0
	if !q.Erase || !before.Due.IsZero() && (!q.Now || before.Removal > 0) && slices.Equal(before.Reimport, q.reimport) {
		*e = *before
		q.settled = w.mustRecord(q, before)
		return !q.settled, at, nil
	}
	return false, 0, nil
}

// erasure reads an erasure by name and returns it with its offset, or nil if there is none.
func (w *Worker) erasure(ctx context.Context, name string) (*event.Erasure, uint64, error) {
	r, err := w.newest(ctx, event.Erasures, name)
	if err != nil || r == nil {
		return nil, 0, err
	}
	e, err := event.ParseErasure(name, r.Data)
	return &e, r.Offset, err
}

// eraseEvent erases the events with a given ID, including those that retention or a deletion has left in the files.
func (w *Worker) eraseEvent(ctx context.Context, q *eraseRequest) (e event.Erasure, offset uint64, err error) {
	e = event.Erasure{Topic: q.Topic, Key: q.Key, Event: q.Event, First: 1}
	before, at, err := w.erasure(ctx, e.Name()) // this read also brings the index up to date
	if err != nil {
		return e, 0, err
	}
	span := shard.Span{Topic: []byte(q.Topic), Key: []byte(q.Key), First: 1, End: math.MaxUint64, ID: []byte(q.Event)}
	if before != nil {
		span.First = before.End
	}
	all, err := w.Shard.StoredExtent(span)
	switch {
	case err != nil:
		return e, 0, err
	case all.Events > 0:
	case before == nil:
		return e, 0, errs.New(errs.NotFound, "stream %s/%s has no event with ID %q", q.Topic, q.Key, q.Event)
	case q.Now && before.Removal == 0 && before.Due.After(w.Clock.Now()):
		return w.writeErasure(ctx, q, *before, time.Time{}, nil)
	case w.mustRecord(q, before):
		q.settled = true
		return w.writeErasure(ctx, q, *before, time.Time{}, nil)
	default:
		return *before, at, nil
	}
	span.End = all.To + 1
	if err := w.prepareRemoval(ctx, q, span); err != nil {
		return e, 0, err
	}
	if all.LastOffset <= w.Shard.ExpiredUpTo(q.Topic) {
		all.Last = time.Time{} // expired events do not wait for the deduplication window
	}
	e.End, e.Offset, e.Events, e.Since = span.End, all.FirstOffset, all.Events, all.First
	return w.writeErasure(ctx, q, e, all.Last, nil)
}

// prepareRemoval refuses to erase a span that has the stream's newest event, or an event that is needed to load an entity.
// Otherwise it cancels the timers of a deleted entity, because the span may contain its tombstone.
func (w *Worker) prepareRemoval(ctx context.Context, q *eraseRequest, span shard.Span) error {
	retained, err := w.Shard.Extent(span)
	if err != nil || retained.Events == 0 {
		return err
	}
	newest, err := w.newest(ctx, q.Topic, q.Key)
	if err != nil || newest == nil { // the stream has expired meanwhile
		return err
	}
	if retained.To >= newest.Revision && q.Key == "" {
		return errs.New(errs.Conflict, "cannot erase event %s: it is the last event of %s without a key and records their revision; append another event without a key first", q.Event, q.Topic)
	}
	if retained.To >= newest.Revision {
		return errs.New(errs.Conflict, "cannot erase event %s: it is the last event of %s/%s and records the stream's revision; append another event first, or erase the stream", q.Event, q.Topic, q.Key)
	}
	if err := w.checkNotNeeded(q, retained.To, newest); err != nil || q.Dry {
		return err
	}
	return timers.CancelIfDeleted(ctx, w.timerLog(), w.Log, action.Entity{Kind: q.Topic, Key: q.Key})
}

// checkNotNeeded returns an error if an entity needs the event at the given revision to load. The event must be covered
// by a later tombstone, or by a later snapshot that the handlers can read. last is the stream's newest event.
func (w *Worker) checkNotNeeded(q *eraseRequest, revision uint64, last *eventwire.Recorded) error {
	if q.Key == "" { // every entity has a key
		return nil
	}
	reads, known := event.SnapshotSelector{}, q.Reads != nil
	if known {
		reads = *q.Reads
	}
	covered, _, err := w.Shard.NewestSnapshot([]byte(q.Topic), []byte(q.Key), reads)
	if err != nil || revision < covered {
		return err
	}
	newest, snapshot, err := w.Shard.NewestSnapshot([]byte(q.Topic), []byte(q.Key), event.SnapshotSelector{All: true})
	if err != nil {
		return err
	}
	if !known {
		if is, err := w.fromHandler(last); err != nil || !is && snapshot == nil {
			return err
		}
		return errs.New(errs.Conflict, "%s/%s is an entity, and no handler for %s is attached to confirm that it can be loaded without event %s; start the handler and retry, or erase the whole stream", q.Topic, q.Key, q.Topic, q.Event)
	}
	has := "the entity has no snapshot"
	if snapshot != nil {
		has = fmt.Sprintf("its latest snapshot is %s/%d at revision %d", snapshot.Type, snapshot.Version, newest)
	}
	return errs.New(errs.Conflict, "cannot erase the event: %s/%s is an entity, and event %s (revision %d) is not yet covered by a snapshot that all handlers of %s can read (readable: %s; %s); retry after the next snapshot, or erase the whole stream",
		q.Topic, q.Key, q.Event, revision, q.Topic, statesText(&reads), has)
}

// fromHandler reports whether a handler produced an event: either its ID is prefixed by a command ID, or its causation
// ID is one.
func (w *Worker) fromHandler(r *eventwire.Recorded) (bool, error) {
	command := r.ID[:max(strings.LastIndexByte(r.ID, '/'), 0)]
	for _, id := range []string{command, r.Metadata[event.CausationID]} {
		if id == "" {
			continue
		}
		if is, err := w.Shard.HasCommand([]byte(r.Topic), []byte(r.Key), []byte(id)); is || err != nil {
			return is, err
		}
	}
	return false, nil
}

// statesText formats states in the type/version notation of resources.
func statesText(s *event.SnapshotSelector) string {
	if s.Type == "" || len(s.Versions) == 0 {
		return "none"
	}
	names := make([]string, len(s.Versions))
	for i, v := range s.Versions {
		names[i] = fmt.Sprintf("%s/%d", s.Type, v)
	}
	return strings.Join(names, " or ")
}

// writeErasure appends an erasure to the log, in the same commit as the tombstone if there is one. last is the recorded
// time of the newest affected event.
func (w *Worker) writeErasure(ctx context.Context, q *eraseRequest, e event.Erasure, last time.Time, commit *event.Commit) (event.Erasure, uint64, error) {
	e.Caller = q.Caller
	if e.Requested = w.Clock.Now().UTC(); q.Erase && !q.settled {
		if e.Due = e.Requested; !q.Now {
			e.Due = w.dueAfter(e.Requested, last)
		}
	}
	before, _, err := w.erasure(ctx, e.Name())
	if err != nil {
		return e, 0, err
	}
	if before != nil && before.End == 0 { // a source's erasure, which has not been given its deadline yet
		before.Due = w.dueAfter(e.Requested, last)
	}
	if before != nil && before.Removal == 0 {
		e.Due = earlierDeadline(e.Due, before.Due)
	}
	if e.Reimport = q.reimport; before != nil && !q.erasesStream() {
		e.Reimport = before.Reimport
	}
	if before != nil {
		before.RowKeysIncomplete = w.lacksRowKeys(ctx, before, q.keySearch)
		addRowKeys(&e, before.RowKeys...)
		e.RowKeysIncomplete = e.RowKeysIncomplete || before.RowKeysIncomplete
	}
	if commit != nil {
		e.Actions = q.actions
	} else if before != nil {
		e.Actions = before.Actions
	}
	if q.Dry && q.settled && q.Event == "" { // a preview reports when the events were erased
		return *before, 0, nil
	}
	sameEvents := commit == nil && before != nil && (before.End == e.End || before.End == 0)
	if err := w.setOrigin(ctx, q, &e, before, sameEvents); err != nil || q.Dry {
		return e, 0, err
	}
	if err := w.eraseJob.checkCapacity(); err != nil {
		return e, 0, err
	}
	if commit == nil {
		commit = event.NewErasure(newID(), &e)
	} else {
		commit.With(event.NewErasure(string(commit.Streams[0].Events[0].ID), &e))
		if err := w.endActionStreams(ctx, action.Entity{Kind: q.Topic, Key: q.Key}, commit); err != nil {
			return e, 0, err
		}
	}
	commit.Caller = q.Caller
	o, err := w.Log.Append(ctx, commit)
	if errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["field"] == "id" {
		err = errs.New(errs.Conflict, "an earlier attempt of this request already deleted %s/%s, and another request has deleted the stream again since then; this retry deleted nothing, so send a new request to delete any newer events", q.Topic, q.Key)
	}
	if err != nil {
		return e, 0, err
	}
	if e.Offset == 0 {
		e.Offset = o.Streams[0].LastOffset
	}
	return e, o.Position.Offset, nil
}

// dueAfter returns when the files can be rewritten: once the newest affected event, recorded at last, has left the
// deduplication window, but no later than maxEraseDelay after the request. That time is rounded up to a multiple of
// EraseEvery, which is the same on all nodes and shards.
func (w *Worker) dueAfter(requested, last time.Time) time.Time {
	due := requested
	if forgotten := last.Add(w.Shard.Settings().IDWindow); forgotten.After(requested) {
		due = earlier(forgotten, requested.Add(maxEraseDelay)).UTC()
	}
	if boundary := due.Truncate(w.EraseEvery); boundary.Before(due) {
		return boundary.Add(w.EraseEvery)
	}
	return due
}

// earlierDeadline returns the earlier of two rewrite deadlines, ignoring a zero one. A later request for the same
// stream must not postpone a deadline that was already promised.
func earlierDeadline(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
