package timers

import (
	"bytes"
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// OfSender calls visit with each page of a sender's pending timers, whether or not it has been deleted.
//
// The stream of an ended timer remains, but compaction deletes its set event. A sender with many streams is therefore
// listed from its set events, and one with few, which it may have set many times, from its streams.
func OfSender(
	ctx context.Context, log Reader, streams StreamLister, sender action.Entity, visit func([]*Timer) error,
) error {
	prefix := []byte(action.Prefix(sender))
	page, more, err := streams.Streams([]byte(event.Timers), prefix, nil, false, streamsPage)
	if err != nil {
		return err
	}
	if !more {
		return visitStreams(ctx, log, page, visit)
	}
	l := senderListing{log: log, spec: setEvents(), visit: visit, listed: map[string]bool{}}
	l.spec.KeyPrefix = prefix
	l.spec.ReportEnd = true
	end, err := l.readStored(ctx)
	if err != nil {
		return err
	}
	return l.readReplaced(ctx, end)
}

// senderListing lists a sender's timers from its set events.
type senderListing struct {
	log    Reader
	spec   event.ReadSpec
	visit  func([]*Timer) error
	listed map[string]bool // by stream
}

// readStored visits the set events that are the newest of their streams, and returns the end of its read.
func (l *senderListing) readStored(ctx context.Context) (end position.Position, _ error) {
	for b, err := range logscan.Resume(ctx, l.log.Read, l.spec) {
		if err != nil {
			return end, err
		}
		end = b.Position
		events := make([][]byte, len(b.Events))
		for i, recorded := range b.Events {
			events[i] = bytes.Clone(recorded) // visit may retain the timers
		}
		candidates, err := decodeAll(events, func(t *Timer) bool { return !l.listed[t.Stream] })
		if err != nil {
			return end, err
		}
		pending, err := stillPending(ctx, l.log, candidates)
		if err != nil {
			return end, err
		}
		for _, t := range pending {
			l.listed[t.Stream] = true
		}
		if err := l.visit(pending); err != nil {
			return end, err
		}
	}
	return end, nil
}

// readReplaced visits the timers that seemed to have ended, because they were set again or copied after a position.
func (l *senderListing) readReplaced(ctx context.Context, from position.Position) error {
	for b, err := range readAfter(ctx, l.log, l.spec, from, from.Offset) {
		if err != nil {
			return err
		}
		var streams []event.StreamHead
		for e, err := range logscan.EventsOf(b) {
			if err != nil {
				return err
			}
			if !l.listed[string(e.Key)] {
				l.listed[string(e.Key)] = true
				streams = append(streams, event.StreamHead{Key: e.Key})
			}
		}
		if err := visitStreams(ctx, l.log, streams, l.visit); err != nil {
			return err
		}
	}
	return nil
}
