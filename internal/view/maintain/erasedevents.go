package maintain

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// The erasure of a single event leaves the snapshots that were derived from it. A history of states would make them
// searchable, so it has no values for the states between such an event and the request to erase it. The state that was
// current at the request is exempt, because the erasure does not change an entity's state.
//
// Suppose that revision 2 sets a note, and is erased while revision 4 is the newest. The state at revision 3 would show
// the note in the history, so it is withheld. That at revision 4 is not.

// errErasedEvent is the error of such a version.
var errErasedEvent = errors.New("this state may contain data of an event that was erased later")

// erasedEvents holds the erasures of single events in one topic and shard.
type erasedEvents struct {
	// removal is the newest removal record when they were read.
	removal  uint64
	readUpTo tables.Cursor
	byKey    map[string][]event.Erasure
}

// span is the range of offsets between two events, excluding both.
type span struct{ after, before uint64 }

func isInSpans(spans []span, offset uint64) bool {
	return slices.ContainsFunc(spans, func(s span) bool { return s.after < offset && offset < s.before })
}

// withheldStates returns, by key, the offsets for which a table must not store states. It covers the streams of records.
func (r *runner) withheldStates(ctx context.Context, m member, records []*rowmap.Record) (map[string][]span, error) {
	if !m.KeepsHistory {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	erased, err := r.erasedEventsOf(ctx, m)
	if err != nil {
		return nil, err
	}
	withheld := map[string][]span{}
	for _, e := range records {
		key := string(e.Key)
		if withheld[key] != nil {
			continue
		}
		for _, erasure := range erased.byKey[key] {
			current, err := r.newestAtRequest(ctx, m, &erasure)
			if err != nil {
				return nil, err
			}
			// The event that was the newest may have been erased since. Without revision 4 above, the span would end at
			// 3, and that state would be rebuilt from a snapshot with the note.
			for _, other := range erased.byKey[key] {
				if !other.Since.After(erasure.Requested) {
					current = max(current, other.Offset)
				}
			}
			withheld[key] = append(withheld[key], span{erasure.Offset, current})
		}
	}
	return withheld, nil
}

// erasedEventsOf returns the erasures in a table's topic. Each is followed by a removal record, which makes the table
// recompute the stream, so new ones are read only after the next one. That includes a pending record, because an erased
// event that the table has never read causes no recomputation.
func (r *runner) erasedEventsOf(ctx context.Context, m member) (*erasedEvents, error) {
	removal, err := r.newestRemoval(ctx)
	if err != nil {
		return nil, err
	}
	erased := &m.lane.erasedEvents
	if erased.removal >= removal {
		return erased, nil
	}
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Erasures), KeyPrefix: []byte(m.Plan.Topic + ":"),
		From: r.point(erased.readUpTo), ReportEnd: true,
	}
	for b, err := range logscan.Resume(ctx, r.readerSince(removal), spec) {
		if err == nil {
			err = erased.add(b)
		}
		if errs.CodeOf(err) == errs.Invalid { // the position is in another history
			*erased = erasedEvents{}
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the erasures of %s: %w", m.Plan.Topic, err)
		}
	}
	erased.removal = removal
	return erased, nil
}

// add includes a batch of records. Each replaces the earlier record of its erasure.
func (x *erasedEvents) add(b event.Batch) error {
	if x.byKey == nil {
		x.byKey = map[string][]event.Erasure{}
	}
	for e, err := range logscan.EventsOf(b) {
		if err != nil {
			return err
		}
		erasure, err := parseErasure(&e.View)
		if err != nil {
			return err
		}
		isReplaced := func(earlier event.Erasure) bool { return earlier.Event == erasure.Event }
		x.byKey[erasure.Key] = append(slices.DeleteFunc(x.byKey[erasure.Key], isReplaced), erasure)
	}
	x.readUpTo = tables.Cursor{History: b.Position.History, Offset: b.Position.Offset}
	return nil
}

func parseErasure(v *eventwire.View) (event.Erasure, error) {
	var e eventwire.Event
	if err := eventwire.AliasEvent(v.Event, &e); err != nil {
		return event.Erasure{}, err
	}
	return event.ParseErasure(string(v.Key), e.Data)
}

// newestAtRequest returns the offset of the event that was the newest of its stream when an erasure was requested, or 0.
func (r *runner) newestAtRequest(ctx context.Context, m member, e *event.Erasure) (offset uint64, err error) {
	spec := event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(e.Topic), Key: []byte(e.Key),
		From: event.Point{Kind: event.AtTime, Time: e.Requested}, Backwards: true,
	}
	newest, err := logscan.First(ctx, r.readerSince(m.Removal), spec)
	if err != nil || newest == nil {
		return 0, err
	}
	return newest.Offset, nil
}
