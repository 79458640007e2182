package retention

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/shard"
)

// An entity's timers and actions are its data, and are removed with its events. A stream's newest event cannot be
// removed, so each of the entity's streams in @timers and @outbox is first ended with an empty marker. The markers are
// written no later than the entity's tombstone, which is also the record from which the erase job finds those streams.

// actionTopics lists the topics that hold actions. Timers come first, because a timer that fires appends to the outbox.
var actionTopics = [...]string{event.Timers, event.Outbox}

// maxMarkersPerCommit limits the action streams that one commit ends.
const maxMarkersPerCommit = 100

// newMarker returns the commit that ends a stream of one of the actionTopics.
func (w *Worker) newMarker(topic, key string, expect event.Expect) *event.Commit {
	e := event.Event{ID: newID(), Type: event.Tombstone, Time: w.Clock.Now(), Metadata: map[string]string{event.RemovesHistoryName: "true"}}
	c := event.NewSystem(topic, key, expect, &e, nil)
	c.FreesSpace = true
	return c
}

// eachActionStream calls visit for each stream of an entity in the actionTopics.
func (w *Worker) eachActionStream(sender action.Entity, visit func(topic string, s event.StreamHead) error) error {
	prefix := []byte(action.Prefix(sender))
	for _, topic := range actionTopics {
		var after []byte
		for more := true; more; {
			var page []event.StreamHead
			var err error
			if page, more, err = w.Log.Streams([]byte(topic), prefix, after, after != nil, maxMarkersPerCommit); err != nil {
				return err
			}
			for _, s := range page {
				if err := visit(topic, s); err != nil {
					return err
				}
				after = s.Key
			}
		}
	}
	return nil
}

// countActions sets the number of pending timers and undelivered actions that a request discards. A preview fails rather
// than report too few.
func (w *Worker) countActions(ctx context.Context, q *eraseRequest) (err error) {
	sender, errFound := action.Entity{Kind: q.Topic, Key: q.Key}, errors.New("the entity has actions")
	if err = w.eachActionStream(sender, func(string, event.StreamHead) error { return errFound }); !errors.Is(err, errFound) {
		return err
	}
	if !q.Dry || w.CountActions == nil {
		q.actions, q.uncounted = w.countDiscarded(ctx, sender)
		return nil
	}
	if q.actions, err = w.CountActions(ctx, sender); err == nil || errs.CodeOf(err) == errs.NoLeader {
		return err
	}
	return errs.New(errs.Unavailable, "cannot count the pending timers and undelivered actions of %s/%s: %w; retry, or delete it without a preview", q.Topic, q.Key, err)
}

// countDiscarded returns the number of pending timers and undelivered actions that are discarded with an entity or, if
// the key is empty, with its topic. A deletion does not depend on the count, which is incomplete if counting fails or
// takes too long.
func (o *Options) countDiscarded(ctx context.Context, sender action.Entity) (n uint64, incomplete bool) {
	if o.CountActions == nil {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	n, err := o.CountActions(ctx, sender)
	if err != nil {
		o.Logger.Warn("cannot count all undelivered actions; the deletion may report too few", "topic", sender.Kind, "error", err)
	}
	return n, err != nil
}

// endActionStreams adds the markers for an entity's action streams to the commit of its tombstone. If there are too
// many for one commit, it appends the others first. Each marker expects its stream's revision, and the tombstone
// expects the entity's, so a concurrent decision or firing causes a conflict.
func (w *Worker) endActionStreams(ctx context.Context, sender action.Entity, tombstone *event.Commit) error {
	var markers *event.Commit
	err := w.eachActionStream(sender, func(topic string, s event.StreamHead) error {
		newest, err := w.newest(ctx, topic, string(s.Key))
		if err != nil || removesHistory(newest) {
			return err
		}
		marker := w.newMarker(topic, string(s.Key), event.Expect{Kind: event.Exact, Revision: s.Revision})
		if markers != nil && len(markers.Streams) < maxMarkersPerCommit {
			markers.With(marker)
			return nil
		}
		if markers != nil {
			_, err = w.Log.Append(ctx, markers)
		}
		markers = marker
		return err
	})
	if err == nil && markers != nil {
		tombstone.With(markers)
	}
	return err
}

// spansOf returns the events that an erasure removes. They include the entity's superseded claims, which precede the
// revision claimsEnd, and, for a whole stream, the actions up to its tombstone.
func (w *Worker) spansOf(ctx context.Context, e *event.Erasure) (spans []shard.Span, claimsEnd uint64, err error) {
	spans = []shard.Span{{Topic: []byte(e.Topic), Key: []byte(e.Key), First: e.First, End: e.End, ID: []byte(e.Event)}}
	claims, err := w.supersededClaims(claim.StreamKey(spans[0].Topic, spans[0].Key))
	spans = append(spans, claims)
	if err != nil || e.Event != "" {
		return spans, claims.End, err
	}
	err = w.eachActionStream(action.Entity{Kind: e.Topic, Key: e.Key}, func(topic string, s event.StreamHead) error {
		span := shard.Span{Topic: []byte(topic), Key: s.Key, First: 1, End: s.Revision}
		spec := event.ReadSpec{Scope: event.ScopeStream, Topic: span.Topic, Key: s.Key, From: event.Point{Kind: event.End}, Backwards: true}
		for later, err := range logscan.Events(ctx, w.Log.Read, spec) {
			if err != nil {
				return err
			}
			if later.Offset <= e.Offset {
				break
			}
			span.End = min(span.End, later.Revision) // the marker, or an action of the recreated entity
		}
		spans = append(spans, span)
		return nil
	})
	return spans, claims.End, err
}

// maxDroppedStreams limits the action streams of a deleted topic that are held in memory and removed together.
const maxDroppedStreams = 100_000

// dropActions removes the timers and actions of all entities of a deleted topic. Stream keys do not reveal the sender's
// kind, so it reads all actions of the shard.
func (w *Worker) dropActions(ctx context.Context, kind string) error {
	for _, topic := range actionTopics {
		keys := map[string]bool{}
		all := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
		for e, err := range logscan.Events(ctx, w.Log.Read, all) {
			if err != nil {
				return err
			}
			if _, _, data := eventwire.ViewPayload(e.Event); len(data) == 0 { // a marker, a firing or a cancellation
				continue
			}
			if a, err := action.Decode(e.Event); err != nil || a.From.Kind != kind {
				continue // an unknown sender must not block the deletion
			}
			keys[string(e.Key)] = true
			if len(keys) == maxDroppedStreams {
				if err := w.dropStreams(ctx, topic, keys); err != nil {
					return err
				}
				clear(keys)
			}
		}
		if err := w.dropStreams(ctx, topic, keys); err != nil {
			return err
		}
	}
	return nil
}

// dropStreams ends streams of one of the actionTopics, and removes their earlier events.
func (w *Worker) dropStreams(ctx context.Context, topic string, keys map[string]bool) error {
	var spans []shard.Span
	for some := range slices.Chunk(slices.Sorted(maps.Keys(keys)), maxMarkersPerCommit) {
		markers := w.newMarker(topic, some[0], event.Expect{})
		for _, key := range some[1:] {
			markers.With(w.newMarker(topic, key, event.Expect{}))
		}
		o, err := w.Log.Append(ctx, markers)
		if err != nil {
			return err
		}
		for i, key := range some {
			spans = append(spans, shard.Span{Topic: []byte(topic), Key: []byte(key), First: 1, End: o.Streams[i].LastRevision})
		}
	}
	return w.eraseSpans(ctx, spans)
}

// eraseSpans removes the events of spans, and has their files rewritten.
func (w *Worker) eraseSpans(ctx context.Context, spans []shard.Span) error {
	var x shard.Selection
	flush := func() (err error) {
		if x.Len() > 0 {
			err = w.Shard.RemoveSelected(ctx, &x, true)
		}
		x = shard.Selection{}
		return err
	}
	if err := w.selectSpans(&x, spans, flush); err != nil {
		return err
	}
	return flush()
}

// selectSpans adds the events of spans to a selection. It calls flush, which must empty the selection, whenever that is
// full.
func (w *Worker) selectSpans(x *shard.Selection, spans []shard.Span, flush func() error) (err error) {
	for _, p := range spans {
		for p.First < p.End {
			if p.First, err = w.Shard.SelectSpan(x, p, maxSelected); err == nil && x.Len() >= maxSelected {
				err = flush()
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
