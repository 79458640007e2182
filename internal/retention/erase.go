package retention

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// longestWait is how long files may hold what is erased, for the sake of late repeats.
const longestWait = 24 * time.Hour

// wish is what somebody wants removed of one stream.
type wish struct {
	Topic, Key string
	// Event is the id of the event that is to go alone; empty: all are.
	Event string `json:",omitempty"`
	// Erase has files rewritten: Now, or when the events' ids need not be remembered any more.
	Erase, Now bool `json:",omitempty"`
	// Dry only says what would go.
	Dry bool `json:",omitempty"`
	// Reads are the states from which the topic's handlers load its entities; nil: none is known.
	Reads *event.States `json:",omitempty"`
	// ID names the call: its tombstones have it, so one that comes again does not delete what was written since. Empty: it comes once.
	ID string `json:",omitempty"`

	came bool // the same call has done it already
}

// fulfil writes down what is to go, and gives that with the offset at which it stands; 0: nothing was written.
func (w *Worker) fulfil(ctx context.Context, q *wish) (e event.Erasure, offset uint64, err error) {
	for range appendTries {
		if q.Event != "" {
			e, offset, err = w.eraseEvent(ctx, q)
		} else {
			e, offset, err = w.eraseStream(ctx, q)
		}
		if errs.CodeOf(err) != errs.Conflict || errs.As(err).Details["actual_revision"] == "" {
			return e, offset, err
		}
	}
	return e, 0, errs.New(errs.Busy, "cannot delete %s/%s because of concurrent writes; nothing was deleted, retry later", q.Topic, q.Key)
}

// appendTries is how often a stream is looked at anew while others write to it.
const appendTries = 16

// eraseStream deletes a stream. What was deleted before and has no new events gets no other tombstone.
func (w *Worker) eraseStream(ctx context.Context, q *wish) (e event.Erasure, offset uint64, err error) {
	e = event.Erasure{Topic: q.Topic, Key: q.Key, First: 1}
	if q.ID != "" {
		if done, at, err := w.came(ctx, q, &e); done || err != nil {
			return e, at, err
		}
	}
	newest, err := w.newest(ctx, q.Topic, q.Key)
	if err != nil || newest == nil {
		return e, 0, err
	}
	var commit *event.Commit
	if newest.Type == event.Tombstone && newest.Metadata[event.RemovesHistoryName] == "true" {
		e.End, e.Offset = newest.Revision, newest.Offset
	} else {
		e.End = newest.Revision + 1
		commit = event.NewRemoval(q.Topic, q.Key, cmp.Or(q.ID, newID()), event.Expect{Kind: event.Exact, Revision: newest.Revision}, w.Clock.Now())
	}
	extent, err := w.Shard.Extent(shard.Span{Topic: []byte(q.Topic), Key: []byte(q.Key), First: 1, End: e.End})
	if err != nil {
		return e, 0, err
	}
	if commit == nil && extent.Events == 0 {
		if done, before, err := w.erasedBefore(ctx, q, &e); done || err != nil {
			return e, before, err
		}
	} else {
		e.Events, e.Since = extent.Events, extent.First
	}
	last := extent.Last
	if last.IsZero() {
		last = e.Requested // they were removed then
	}
	return w.ask(ctx, q, e, last, commit)
}

// came looks up whether the same call has deleted the stream already: then what was written since stays.
func (w *Worker) came(ctx context.Context, q *wish, e *event.Erasure) (done bool, offset uint64, err error) {
	tombstone, err := w.one(ctx, event.ReadSpec{Topic: []byte(q.Topic), Key: []byte(q.Key), From: event.Point{Kind: event.AtID, ID: []byte(q.ID)}})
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
	*e, q.came = *before, true
	e.End, e.Offset = tombstone.Revision, tombstone.Offset
	return true, at, nil
}

// erasedBefore looks up what became of a stream that has nothing but its tombstone: it is done when nothing more is asked for now.
func (w *Worker) erasedBefore(ctx context.Context, q *wish, e *event.Erasure) (done bool, offset uint64, err error) {
	before, at, err := w.erasure(ctx, e.Name())
	if err != nil || before == nil {
		return false, 0, err
	}
	end, tombstone := e.End, e.Offset
	*e = *before
	e.End, e.Offset, e.Removal = end, tombstone, 0
	if !q.Erase || !before.Due.IsZero() && (!q.Now || before.Removal > 0) {
		*e = *before
		return true, at, nil
	}
	return false, 0, nil
}

// erasure reads one by its name; nil: there is none.
func (w *Worker) erasure(ctx context.Context, name string) (*event.Erasure, uint64, error) {
	r, err := w.newest(ctx, event.Erasures, name)
	if err != nil || r == nil {
		return nil, 0, err
	}
	e, err := event.ParseErasure(name, r.Data)
	return &e, r.Offset, err
}

// eraseEvent has the events removed that have one id. Their stream's newest event stays, and so does all that an entity is loaded from.
func (w *Worker) eraseEvent(ctx context.Context, q *wish) (e event.Erasure, offset uint64, err error) {
	e = event.Erasure{Topic: q.Topic, Key: q.Key, Event: q.Event}
	before, at, err := w.erasure(ctx, e.Name())
	if err != nil {
		return e, 0, err
	}
	found, err := w.one(ctx, event.ReadSpec{Topic: []byte(q.Topic), Key: []byte(q.Key), From: event.Point{Kind: event.AtID, ID: []byte(q.Event)}})
	if err != nil || found == nil {
		if before != nil && errs.CodeOf(err) == errs.NotFound {
			return *before, at, nil
		}
		return e, 0, err
	}
	newest, err := w.newest(ctx, q.Topic, q.Key)
	if err != nil || newest == nil {
		return e, 0, err
	}
	all, err := w.Shard.Extent(shard.Span{Topic: []byte(q.Topic), Key: []byte(q.Key), First: 1, End: newest.Revision + 1, ID: []byte(q.Event)})
	if err != nil {
		return e, 0, err
	}
	if all.To >= newest.Revision {
		return e, 0, errs.New(errs.Conflict, "cannot erase event %s: it is the last event of %s/%s and records the stream's revision; append another event first, or erase the stream", q.Event, q.Topic, q.Key)
	}
	if err := w.unneeded(q, all.To, newest); err != nil {
		return e, 0, err
	}
	e.First, e.End, e.Offset, e.Events, e.Since = all.From, all.To+1, found.Offset, all.Events, all.First
	if before != nil && before.Removal == 0 { // files may still have what went before
		e.First = min(e.First, before.First)
	}
	return w.ask(ctx, q, e, all.Last, nil)
}

// unneeded refuses to remove the event at a revision while an entity is loaded from it: a newer state must stand for it, which handlers read, or a tombstone. Last is
// the stream's newest event.
func (w *Worker) unneeded(q *wish, revision uint64, last *eventwire.Recorded) error {
	reads, known := event.States{}, q.Reads != nil
	if known {
		reads = *q.Reads
	}
	stands, _, err := w.Shard.StateOf([]byte(q.Topic), []byte(q.Key), reads)
	if err != nil || revision < stands {
		return err
	}
	newest, carried, err := w.Shard.StateOf([]byte(q.Topic), []byte(q.Key), event.States{All: true})
	if err != nil {
		return err
	}
	if !known {
		if is, err := w.decided(last); err != nil || !is && carried == nil {
			return err
		}
		return errs.New(errs.Conflict, "%s/%s is an entity, and no handler for %s is attached to confirm that it can be loaded without event %s; start the handler and retry, or erase the whole stream", q.Topic, q.Key, q.Topic, q.Event)
	}
	has := "the entity has no snapshot"
	if carried != nil {
		has = fmt.Sprintf("its latest snapshot is %s/%d at revision %d", carried.Type, carried.Version, newest)
	}
	return errs.New(errs.Conflict, "%s/%s is an entity, and event %s (revision %d) is not yet covered by a snapshot that all handlers of %s can read (readable: %s; %s); retry after the next snapshot, or erase the whole stream",
		q.Topic, q.Key, q.Event, revision, q.Topic, statesText(&reads), has)
}

// decided reports whether a handler has decided an event: its id begins with that of the command, or its cause is the command.
func (w *Worker) decided(r *eventwire.Recorded) (bool, error) {
	command := r.ID[:max(strings.LastIndexByte(r.ID, '/'), 0)]
	for _, id := range []string{command, r.Metadata[event.CausationID]} {
		if id == "" {
			continue
		}
		if is, err := w.Shard.Commanded([]byte(r.Topic), []byte(r.Key), []byte(id)); is || err != nil {
			return is, err
		}
	}
	return false, nil
}

// statesText names states as people declare them.
func statesText(s *event.States) string {
	if s.Type == "" || len(s.Versions) == 0 {
		return "none"
	}
	names := make([]string, len(s.Versions))
	for i, v := range s.Versions {
		names[i] = fmt.Sprintf("%s/%d", s.Type, v)
	}
	return strings.Join(names, " or ")
}

// ask writes an erasure into the log, together with the tombstone if there is to be one. Last is when the newest of the events was recorded.
func (w *Worker) ask(ctx context.Context, q *wish, e event.Erasure, last time.Time, commit *event.Commit) (event.Erasure, uint64, error) {
	if e.Requested = w.Clock.Now().UTC(); q.Erase {
		if e.Due = e.Requested; !q.Now {
			e.Due = w.dueAfter(e.Requested, last)
		}
	}
	before, _, err := w.erasure(ctx, e.Name())
	if err != nil {
		return e, 0, err
	}
	if before != nil && before.Removal == 0 {
		e.Due = sooner(e.Due, before.Due)
	}
	if q.Dry {
		return e, 0, nil
	}
	if w.erasing.full() {
		return e, 0, errs.New(errs.Busy, "%d erasures are pending on shard %d; nothing was deleted, retry later", mostOpen, w.Number)
	}
	if commit == nil {
		commit = event.NewErasure(newID(), &e)
	} else {
		commit.With(event.NewErasure(string(commit.Streams[0].Events[0].ID), &e))
	}
	o, err := w.Log.Append(ctx, commit)
	if errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["field"] == "id" {
		err = errs.New(errs.Conflict, "this request already deleted %s/%s, and another request has deleted it since; newer events were kept, so send a new request to delete them", q.Topic, q.Key)
	}
	if err != nil {
		return e, 0, err
	}
	if e.Offset == 0 {
		e.Offset = o.Streams[0].LastOffset
	}
	return e, o.Position.Offset, nil
}

// dueAfter is when files can be rewritten for the sake of events, of which the last was recorded at a time: its id need not be remembered any more.
func (w *Worker) dueAfter(requested, last time.Time) time.Time {
	if forgotten := last.Add(w.Shard.Settings().IDWindow); forgotten.After(requested) {
		return earlier(forgotten, requested.Add(longestWait)).UTC()
	}
	return requested
}

// sooner is the earlier of two times at which files are to be rewritten, of which either may not be set. What was promised for the events that a stream had stays
// when more of it is to go.
func sooner(a, b time.Time) time.Time {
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
