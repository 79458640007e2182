package subscription

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Events may be removed while they wait here, for a receiver that is away or for consumers. They must not go out any more: people were told that nobody is
// given them.

// onItsWay is how long after it was read an event goes out without another look at the log.
const onItsWay = time.Second

// left gives the events that nobody has removed since they were read. It fails where they went because they have waited for too long: a lane does not
// pass over those.
func left(ctx context.Context, log Log, events []Event, table bool) ([]Event, error) {
	now := time.Now()
	waited := func(e Event) bool { return now.Sub(e.read) > onItsWay }
	if !slices.ContainsFunc(events, waited) {
		return events, nil
	}
	newest, err := offsetOf(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: event.Point{Kind: event.End}, Backwards: true,
	})
	if err != nil || newest == 0 {
		return events, unknown(err)
	}
	var some []Event
	for i := range events {
		e := &events[i]
		if there := e.View.Offset; waited(*e) && there < newest {
			there, err = offsetOf(ctx, log, event.ReadSpec{
				Scope: event.ScopeStream, Topic: e.View.Topic, Key: e.View.Key, From: event.Point{Kind: event.Number, Number: e.View.Revision},
			})
			if err != nil {
				return nil, unknown(err)
			}
			if there != e.View.Offset {
				if err := overdue(ctx, log, e, table); err != nil {
					return nil, err
				}
				continue
			}
		}
		some = append(some, *e)
	}
	return some, nil
}

// overdue fails if the log begins behind an event that is gone.
func overdue(ctx context.Context, log Log, e *Event, table bool) error {
	_, at, err := log.Head(ctx, e.View.Topic, e.View.Key)
	if err == nil {
		at.Offset = e.View.Offset - 1
		err = keptFrom(ctx, log, &event.ReadSpec{Scope: event.ScopeTopic, Topic: e.View.Topic}, at)
	}
	if errs.CodeOf(err) == errs.Trimmed {
		return missed(at.Offset, err, table)
	}
	return unknown(err)
}

// goneWithin is how soon after the event that says so a stream's events are gone.
const goneWithin = 5 * time.Second

// release has what is parked of a removed stream tried again: the events that failed are gone, and the receiver is to learn of it.
func (c *Core) release(stream Place) {
	for p, h := range c.cursor.Holds {
		if p.Stream() == stream && h.Parked() {
			h.Tries, h.Since, h.Next = 0, 0, c.now.Add(goneWithin).UnixMilli()
			c.cursor.Holds[p] = h
			c.tryAt(c.now.Add(goneWithin))
			c.writes.changed(c.now)
			c.health.unquote()
		}
	}
}

// unquote forgets the receiver's words of the last failure: they may have a value of what is gone.
func (h *health) unquote() {
	if h.last != nil {
		kept := *h.last
		kept.Words, h.last = "", &kept
	}
}

func unknown(err error) error {
	if err == nil {
		return nil
	}
	return &Failure{Fault: FaultPassing, Words: "cannot check whether the events still exist: " + err.Error()}
}

// offsetOf finds the first event of a read, as far as the log is here; 0: there is none.
func offsetOf(ctx context.Context, log Log, spec event.ReadSpec) (uint64, error) {
	spec.Stale = true
	return firstOf(ctx, log, spec)
}

// firstOf is offsetOf for all that is in the log.
func firstOf(ctx context.Context, log Log, spec event.ReadSpec) (uint64, error) {
	spec.Limit = 1
	r, err := log.Read(ctx, spec)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		if len(b.Events) > 0 {
			var v eventwire.View
			err := eventwire.ViewRecorded(b.Events[0], &v)
			return v.Offset, err
		}
	}
}

// giveLeft is give without events that were removed while they were due.
func (h *hub) giveLeft(ctx context.Context, consumer string, most int, lease time.Duration) []*attempt {
	for {
		given := h.give(consumer, most, lease)
		var names []string
		var verdicts []error
		taken := slices.DeleteFunc(slices.Clone(given), func(t *attempt) bool {
			if t.lane == nil || t.lane.log == nil {
				return false
			}
			some, err := left(ctx, t.lane.log, []Event{t.event}, false)
			if err == nil && len(some) > 0 {
				return false
			}
			names, verdicts = append(names, t.name), append(verdicts, err)
			return true
		})
		h.each(names, func(i int) bool { return h.settle(names[i], verdicts[i]) })
		if len(taken) > 0 || len(given) == 0 || ctx.Err() != nil {
			return taken
		}
	}
}
