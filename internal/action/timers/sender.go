package timers

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// StreamLister lists the streams of a shard.
type StreamLister interface {
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// Newest returns the timer of a stream in event.Timers, or nil if it has none that is pending.
func Newest(ctx context.Context, log Reader, key []byte) (*Timer, error) {
	e, err := logscan.Newest(ctx, log.Read, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Timers), Key: key})
	if err != nil || e == nil {
		return nil, err
	}
	return Decode(e.Encoded)
}

// streamsPage is the number of a sender's streams that are listed at once.
const streamsPage = 256

// visitAllStreams is like OfSender, but reads every stream, so no concurrent compaction can make it miss a timer.
func visitAllStreams(
	ctx context.Context, log Reader, streams StreamLister, sender action.Entity, visit func([]*Timer) error,
) error {
	prefix := []byte(action.Prefix(sender))
	var after []byte
	for {
		page, more, err := streams.Streams([]byte(event.Timers), prefix, after, after != nil, streamsPage)
		if err != nil {
			return err
		}
		if err := visitStreams(ctx, log, page, visit); err != nil || !more {
			return err
		}
		after = page[len(page)-1].Key
	}
}

// visitStreams calls visit with the pending timers of some streams.
func visitStreams(ctx context.Context, log Reader, streams []event.StreamHead, visit func([]*Timer) error) error {
	var pending []*Timer
	for _, s := range streams {
		t, err := Newest(ctx, log, s.Key)
		if err != nil {
			return err
		}
		if t != nil {
			pending = append(pending, t)
		}
	}
	return visit(pending)
}

// Live returns the timers whose senders have not been deleted since they set them.
func Live(ctx context.Context, log Reader, all []*Timer) (live []*Timer, err error) {
	deleted, err := sendersDeleted(ctx, log, all)
	for i := range deleted {
		if !deleted[i] {
			live = append(live, all[i])
		}
	}
	return live, err
}

// sendersDeleted reports for each timer whether its sender has been deleted since it set the timer. The sender may have
// been recreated.
func sendersDeleted(ctx context.Context, log Reader, all []*Timer) ([]bool, error) {
	heads, err := revisions(ctx, log, all, func(t *Timer) (topic, key string) { return t.From.Kind, t.From.Key })
	if err != nil {
		return nil, err
	}
	deleted := make([]bool, len(all))
	for i, t := range all {
		if heads[i].Head <= t.Revision {
			continue
		}
		spec := event.ReadSpec{
			Scope: event.ScopeStream, Topic: heads[i].Topic, Key: heads[i].Key, From: event.Point{Kind: event.Number, Number: t.Revision + 1},
			Types: [][]byte{[]byte(event.Tombstone)}, Stale: true, // the lookup was a barrier
		}
		tombstone, err := logscan.First(ctx, log.Read, spec)
		if err != nil {
			return nil, err
		}
		deleted[i] = tombstone != nil
	}
	return deleted, nil
}

// CancelIfDeleted cancels the pending timers that a sender set before it was deleted. It must succeed before one of the
// sender's tombstones is removed, because nothing else records the deletion.
func CancelIfDeleted(ctx context.Context, log Log, streams StreamLister, sender action.Entity) (err error) {
	for again := true; again && err == nil; {
		again = false
		err = visitAllStreams(ctx, log, streams, sender, func(pending []*Timer) error {
			deleted, err := sendersDeleted(ctx, log, pending)
			var commits []*event.Commit
			for i := range deleted {
				if deleted[i] {
					c := pending[i].Cancel()
					c.FreesSpace = true
					commits = append(commits, c)
				}
			}
			for _, result := range submit(ctx, log, commits) {
				if errs.CodeOf(result) == errs.Conflict {
					again = true // the timer has ended, or has been copied forward
				} else if result != nil {
					err = result
				}
			}
			return err
		})
	}
	return err
}

// CancelDeleted calls CancelIfDeleted for each entity of a kind that has a tombstone after the position from, and up to
// an offset.
func CancelDeleted(ctx context.Context, log Log, streams StreamLister, kind string, from position.Position, upTo uint64) error {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(kind), Types: [][]byte{[]byte(event.Tombstone)}}
	for b, err := range readAfter(ctx, log, spec, from, from.Offset) {
		if err != nil {
			return err
		}
		for e, err := range logscan.EventsOf(b) {
			if err != nil || e.Offset > upTo {
				return err
			}
			if err := CancelIfDeleted(ctx, log, streams, action.Entity{Kind: kind, Key: string(e.Key)}); err != nil {
				return err
			}
		}
	}
	return nil
}
