package runner

import (
	"context"
	"time"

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
	return (e.Removal != last.entry || !last.exact && now.Sub(e.ReadAt) > recheckAfter) && !e.IsDefinition()
}

// dropDeleted returns the events that have not been deleted since they were read. It returns an error if retention has
// trimmed one of them, because a lane must not skip those silently. table is set if the sink can be rebuilt, and
// selects the remedy that the error suggests.
func dropDeleted(ctx context.Context, log Log, events []subscription.Event, table bool) ([]subscription.Event, error) {
	now, last := time.Now(), lastRemoval(log)
	first := 0
	for first < len(events) && !needsRecheck(&events[first], now, last) {
		first++
	}
	if first == len(events) {
		return events, nil
	}
	erased, err := firstLocalOffset(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: event.Point{Kind: event.End}, Backwards: true,
	})
	some := make([]subscription.Event, 0, len(events))
	// Retention and topic deletion remove a topic's oldest events first, so checks can stop at the first remaining
	// event.
	checked := map[string]bool{}
	for i := 0; i < len(events) && err == nil; i++ {
		e, deleted := &events[i], false
		// An action is also deleted with its sender's topic, which leaves no erasure record.
		mayBeErased := e.View.Offset < erased || string(e.View.Topic) == event.Outbox
		if needsRecheck(e, now, last) && (mayBeErased || !checked[string(e.View.Topic)]) {
			deleted, err = isDeleted(ctx, log, e, mayBeErased, table)
			checked[string(e.View.Topic)] = checked[string(e.View.Topic)] || !deleted
		}
		if !deleted {
			some = append(some, *e)
		}
	}
	if err == nil {
		return some, nil
	}
	if !subscription.IsClassified(err) {
		err = &subscription.Failure{Fault: subscription.FaultTransient, Message: "cannot check whether the events still exist: " + err.Error()}
	}
	return nil, err
}

// isDeleted reports whether an event has been deleted, other than by compaction. It returns a failure if it has expired.
func isDeleted(ctx context.Context, log Log, e *subscription.Event, mayBeErased, table bool) (deleted bool, err error) {
	offset, err := firstLocalOffset(ctx, log, streamFrom(e.View.Topic, e.View.Key, e.View.Revision))
	if err != nil || offset == e.View.Offset {
		return false, err
	}
	if deleted = mayBeErased; !deleted {
		if deleted, err = deletedWithTopic(ctx, log, e); err != nil {
			return false, err
		}
	}
	err = checkTopicRetained(ctx, log, e.View.Topic, e.View.Offset-1)
	if errs.CodeOf(err) == errs.Trimmed {
		err = trimmedFailure(e.View.Offset-1, err, table)
	}
	return deleted, err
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
