package timers

import (
	"context"
	"encoding/json"
	"iter"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// CheckpointKey is the key of the checkpoint's stream in event.Cursors. It cannot collide with a cursor, whose key has
// a second part.
const CheckpointKey = "timers"

// Reader reads a shard's log from any node.
type Reader interface {
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Lookup(ctx context.Context, lookups []*event.Lookup) error
}

// Timer is a decoded set event. The commits that end it expect its revision, so they fail with errs.Conflict if it is
// no longer pending.
type Timer struct {
	*action.Action
	// Stream, StreamRevision, Offset and Recorded describe the set event. Recorded is in Unix nanoseconds.
	Stream                 string
	StreamRevision, Offset uint64
	Recorded               int64

	subject string // began the timer's chain of actions; empty if that is unknown
}

// Decode decodes a recorded event of event.Timers. It returns nil for any type other than action.Set, and for a timer
// whose data cannot be decoded: that can never fire, so it counts as ended and blocks nothing. The worker logs it. The
// result aliases the event.
func Decode(recorded []byte) (*Timer, error) {
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil || string(v.Type) != action.Set {
		return nil, err
	}
	a, err := action.Decode(v.Event)
	if err != nil {
		return nil, nil
	}
	return &Timer{
		Action: a, Stream: string(v.Key), StreamRevision: v.Revision, Offset: v.Offset, Recorded: v.Recorded,
		subject: strings.Clone(v.Caller().Subject),
	}, nil
}

// entry returns the timer's entry in the queue.
func (t *Timer) entry() entry { return entry{t.Due, t.Offset} }

// supersede returns a commit that appends an event to the timer's stream if the timer is pending. The expectation
// already rules out duplicates, so the shard need not look up the IDs.
func (t *Timer) supersede(e *event.Event) *event.Commit {
	c := event.NewSystem(event.Timers, t.Stream, event.Expect{Kind: event.Exact, Revision: t.StreamRevision}, e, nil)
	c.AlreadyStored = true
	c.Caller.Subject = t.subject
	return c
}

// Fire returns the commit that ends the timer and sends its command.
func (t *Timer) Fire() *event.Commit {
	return t.supersede(&event.Event{ID: t.ID + "/" + action.Fired, Type: action.Fired}).With(t.Send())
}

// Cancel returns the commit that ends the timer without sending its command.
func (t *Timer) Cancel() *event.Commit {
	return t.supersede(&event.Event{ID: t.ID + "/" + action.Cancelled, Type: action.Cancelled})
}

// after returns the starting point after an offset. at is any current position of the shard.
func after(at position.Position, offset uint64) event.Point {
	at.Offset = offset
	return event.Point{Kind: event.AtPosition, Position: at}
}

// setEvents returns a read of all set events.
func setEvents() event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Timers), Types: [][]byte{[]byte(action.Set)}}
}

// dueBetween returns a read that includes the set events that are due in [from, to).
func dueBetween(from, to int64) event.ReadSpec {
	spec := setEvents()
	if from/interval == (to-1)/interval {
		spec.Tags = [][]byte{[]byte(action.DueTag(from))}
	}
	return spec
}

// decodeAll returns the timers among recorded events for which keep returns true. They alias the events.
func decodeAll(events [][]byte, keep func(*Timer) bool) ([]*Timer, error) {
	var all []*Timer
	for _, recorded := range events {
		t, err := Decode(recorded)
		if err != nil {
			return nil, err
		}
		if t != nil && keep(t) {
			all = append(all, t)
		}
	}
	return all, nil
}

// stillPending returns the timers that are the newest event of their stream.
func stillPending(ctx context.Context, log Reader, all []*Timer) ([]*Timer, error) {
	heads, err := revisions(ctx, log, all, func(t *Timer) (topic, key string) { return event.Timers, t.Stream })
	if err != nil {
		return nil, err
	}
	var pending []*Timer
	for i, t := range all {
		if heads[i].Head == t.StreamRevision {
			pending = append(pending, t)
		}
	}
	return pending, nil
}

// revisions looks up the head of one stream for each timer.
func revisions(ctx context.Context, log Reader, all []*Timer, stream func(*Timer) (topic, key string)) ([]*event.Lookup, error) {
	if len(all) == 0 {
		return nil, nil
	}
	lookups := make([]*event.Lookup, len(all))
	for i, t := range all {
		topic, key := stream(t)
		lookups[i] = &event.Lookup{Topic: []byte(topic), Key: []byte(key)}
	}
	return lookups, log.Lookup(ctx, lookups)
}

// readCheckpoint returns a shard's checkpoint, and a position of the shard unless there is no checkpoint.
func readCheckpoint(ctx context.Context, log Reader) (cp checkpoint, at position.Position, err error) {
	cp = initialCheckpoint
	spec := event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(event.Cursors), Key: []byte(CheckpointKey), From: event.Point{Kind: event.End}, Backwards: true, Limit: 1,
	}
	for b, err := range logscan.Batches(ctx, log.Read, spec) {
		if err != nil {
			return cp, at, err
		}
		if len(b.Events) == 0 {
			continue
		}
		var r eventwire.Recorded
		if err := eventwire.AliasRecorded(b.Events[0], &r); err != nil {
			return cp, at, err
		}
		err = json.Unmarshal(r.Data, &cp)
		return cp, b.Position, err
	}
	return cp, at, nil
}

// readAfter returns the batches after an offset. It starts at the first retained event if the offset is 0 or later events
// have been trimmed. That misses no pending timer, because those are copied forward. at is a position of the shard.
func readAfter(
	ctx context.Context, log Reader, spec event.ReadSpec, at position.Position, offset uint64,
) iter.Seq2[event.Batch, error] {
	if offset > 0 {
		spec.From = after(at, offset)
	}
	return logscan.Resume(ctx, log.Read, spec)
}
