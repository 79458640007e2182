package runner

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Events can be deleted while they are buffered for an unavailable sink or for consumers. They must not be delivered
// afterwards, because deletion guarantees that they are no longer served.

// RemovalReporter is a Log that reports when events have been removed from it.
type RemovalReporter interface {
	// LastRemoval returns the entry index of the newest removal record that the local replica has applied, or 0. exact
	// is false if reads may be served by another replica. It does not block.
	LastRemoval() (entry uint64, exact bool)
}

// removalMark is a result of RemovalReporter.LastRemoval.
type removalMark struct {
	entry uint64
	exact bool
}

// lastRemoval returns the log's current removalMark. A reader must call it before it reads a batch, so that a removal
// during the read causes a recheck.
func lastRemoval(log Log) (m removalMark) {
	if r, ok := log.(RemovalReporter); ok {
		m.entry, m.exact = r.LastRemoval()
	}
	return m
}

// recheckAfter is how long after it was read an event may be delivered without checking that it still exists, if the
// log does not report removals exactly.
const recheckAfter = time.Second

// needsRecheck reports whether the event may have been deleted since it was read. last is the log's current mark.
func needsRecheck(e *subscription.Event, now time.Time, last removalMark) bool {
	return e.Removal != last.entry || !last.exact && now.Sub(e.ReadAt) > recheckAfter
}

// anyNeedsRecheck reports whether any of the events, other than a table definition, needs a recheck.
func anyNeedsRecheck(events []subscription.Event, now time.Time, last removalMark) bool {
	for i := range events {
		if needsRecheck(&events[i], now, last) && !events[i].IsDefinition() {
			return true
		}
	}
	return false
}

// dropDeleted returns the events that have not been deleted since they were read. It returns an error if retention has
// trimmed one of them, because a lane must not skip those silently. table is set if the sink can be rebuilt, and
// selects the remedy that the error suggests.
func dropDeleted(ctx context.Context, log Log, events []subscription.Event, table bool) ([]subscription.Event, error) {
	now, last := time.Now(), lastRemoval(log)
	if !anyNeedsRecheck(events, now, last) {
		return events, nil
	}
	erased, err := firstLocalOffset(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: event.Point{Kind: event.End}, Backwards: true,
	})
	if err != nil {
		return nil, existenceUnknown(err)
	}
	some := make([]subscription.Event, 0, len(events))
	// Retention and topic deletion remove a topic's oldest events first, so checks can stop at the first remaining
	// event.
	checked := map[string]bool{}
	for i := range events {
		e := &events[i]
		// An action is also deleted with its sender's topic, which leaves no erasure record.
		mayBeDeleted := e.View.Offset < erased || string(e.View.Topic) == event.Outbox
		if needsRecheck(e, now, last) && !e.IsDefinition() && (mayBeDeleted || !checked[string(e.View.Topic)]) {
			offset, err := firstLocalOffset(ctx, log, event.ReadSpec{
				Scope: event.ScopeStream, Topic: e.View.Topic, Key: e.View.Key, From: event.Point{Kind: event.Number, Number: e.View.Revision},
			})
			if err != nil {
				return nil, existenceUnknown(err)
			}
			if offset != e.View.Offset {
				deleted := mayBeDeleted
				if !deleted {
					if deleted, err = deletedWithTopic(ctx, log, e); err != nil {
						return nil, existenceUnknown(err)
					}
				}
				if err := checkEventTrimmed(ctx, log, e, table); err != nil {
					return nil, err
				}
				if deleted { // otherwise, compaction removed it
					continue
				}
			}
			checked[string(e.View.Topic)] = true
		}
		some = append(some, *e)
	}
	return some, nil
}

// existsIn returns a function that applies dropDeleted to one event of a consumer group.
func existsIn(log Log) func(context.Context, *subscription.Event) (bool, error) {
	return func(ctx context.Context, e *subscription.Event) (bool, error) {
		if !needsRecheck(e, time.Now(), lastRemoval(log)) {
			return true, nil
		}
		some, err := dropDeleted(ctx, log, []subscription.Event{*e}, false)
		return len(some) > 0, err
	}
}

// topicDeletionReporter is implemented by the readers of a local replica.
type topicDeletionReporter interface {
	// TopicDeletedUpTo returns the offset up to which the reader's topic was deleted, or 0 if it never was.
	TopicDeletedUpTo() uint64
}

// deletedWithTopic reports whether a missing event was deleted with its topic, which leaves no erasure record.
//
// If another node serves the read, it reports whether the stream is empty, since compaction never empties a stream.
// That misses a recreated stream and includes an expired one, so the caller must check for trimming afterwards.
func deletedWithTopic(ctx context.Context, log Log, e *subscription.Event) (bool, error) {
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeTopic, Topic: e.View.Topic, From: event.Point{Kind: event.End}, Stale: true})
	if err != nil {
		return false, err
	}
	defer r.Close()
	if local, ok := r.(topicDeletionReporter); ok {
		return e.View.Offset <= local.TopicDeletedUpTo(), nil
	}
	head, _, err := log.Head(ctx, e.View.Topic, e.View.Key) // linearizable: a lagging replica may not have the stream yet
	return err == nil && head.Revision == 0, err
}

// checkEventTrimmed returns an error if retention has deleted an event.
func checkEventTrimmed(ctx context.Context, log Log, e *subscription.Event, table bool) error {
	_, at, err := log.Head(ctx, e.View.Topic, e.View.Key)
	if err == nil {
		at.Offset = e.View.Offset - 1
		err = checkRetained(ctx, log, &event.ReadSpec{Scope: event.ScopeTopic, Topic: e.View.Topic}, at)
	}
	if errs.CodeOf(err) == errs.Trimmed {
		return trimmedFailure(at.Offset, err, table)
	}
	return existenceUnknown(err)
}

// existenceUnknown converts the error of a check for deleted events into a transient failure. It returns nil for nil.
func existenceUnknown(err error) error {
	if err == nil {
		return nil
	}
	return &subscription.Failure{Fault: subscription.FaultTransient, Message: "cannot check whether the events still exist: " + err.Error()}
}

// firstLocalOffset returns the offset of a read's first event, or 0 if there is none. The result may be stale.
func firstLocalOffset(ctx context.Context, log Log, spec event.ReadSpec) (uint64, error) {
	spec.Stale = true
	return firstOffset(ctx, log, spec)
}

// firstOffset is like firstLocalOffset, but sees all committed events.
func firstOffset(ctx context.Context, log Log, spec event.ReadSpec) (uint64, error) {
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
