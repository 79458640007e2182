package retention

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/shard"
)

// The hashes of an entity's unique values are its data too. The shard releases them in the commit of any tombstone, so
// only superseded claim events are left to remove.

// supersededClaims returns all events of a stream in event.Unique, except the newest.
func (w *Worker) supersededClaims(stream string) (span shard.Span, err error) {
	span = shard.Span{Topic: []byte(event.Unique), Key: []byte(stream), First: 1}
	span.End, err = w.Shard.Revision(span.Topic, span.Key)
	return span, err
}

// dropClaims releases and removes the claims of all entities of a deleted topic. Stream keys do not reveal the kind, so
// it reads all claims of the shard.
func (w *Worker) dropClaims(ctx context.Context, kind string) error {
	checkpoints, err := w.Shard.Revision([]byte(event.Unique), []byte(claim.CheckpointPrefix+kind))
	if err == nil && checkpoints > 0 {
		err = w.dropReleasedClaims(ctx)
	}
	if err != nil {
		return err
	}
	keys := map[string]bool{}
	all := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Unique)}
	for e, err := range logscan.Events(ctx, w.Log.Read, all) {
		if err != nil {
			return err
		}
		if holder := claim.Holder(&e.View); holder.Kind == kind {
			keys[holder.Key] = true
		}
		if len(keys) == maxDroppedStreams {
			if err := w.dropClaimsOf(ctx, kind, keys); err != nil {
				return err
			}
			clear(keys)
		}
	}
	return w.dropClaimsOf(ctx, kind, keys)
}

// dropReleasedClaims removes the earlier claims of the entities that have released their values, whatever their kind.
// Compaction may have hidden those claims without rewriting their files, and no other event names the entity.
func (w *Worker) dropReleasedClaims(ctx context.Context) error {
	var spans []shard.Span
	all := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Unique)}
	for e, err := range logscan.Events(ctx, w.Log.Read, all) {
		if err != nil {
			return err
		}
		if string(e.Type) == claim.Exclusive && len(claim.Tags(&e.View)) == 0 {
			spans = append(spans, shard.Span{Topic: all.Topic, Key: slices.Clone(e.Key), First: 1, End: e.Revision})
		}
		if len(spans) == maxDroppedStreams {
			if err := w.eraseSpans(ctx, spans); err != nil {
				return err
			}
			spans = nil
		}
	}
	return w.eraseSpans(ctx, spans)
}

// dropClaimsOf releases and removes the claims of some entities, and the earlier checkpoints, which contain keys.
func (w *Worker) dropClaimsOf(ctx context.Context, kind string, keys map[string]bool) (err error) {
	streams := []string{claim.CheckpointPrefix + kind}
	for some := range slices.Chunk(slices.Sorted(maps.Keys(keys)), maxMarkersPerCommit) {
		release := &event.Commit{FreesSpace: true}
		for _, key := range some {
			guard := event.Append{Topic: []byte(kind), Key: []byte(key), Claims: &event.Claims{}}
			release.Guards = append(release.Guards, guard)
			streams = append(streams, claim.StreamKey(guard.Topic, guard.Key))
		}
		if _, err := w.Log.Append(ctx, release); err != nil {
			return err
		}
	}
	spans := make([]shard.Span, len(streams))
	for i, stream := range streams {
		spans[i], err = w.supersededClaims(stream)
		if err != nil {
			return err
		}
	}
	return w.eraseSpans(ctx, spans)
}
