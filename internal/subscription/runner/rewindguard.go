package runner

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// origin returns the origin of the subscription's custom statements.
func (s *definition) origin(cluster string) subscription.Origin {
	definition, _ := json.Marshal([]any{s.spec.To.TableMapping().Statements, s.spec.Types, s.spec.Tags, s.spec.KeyPrefix, s.spec.Where})
	digest := sha256.Sum256(definition)
	return subscription.Origin{Cluster: cluster, Name: s.name, Digest: hex.EncodeToString(digest[:8])}
}

// checkPredecessors returns a FaultStop failure if an earlier definition of the subscription has applied events after
// the position of a new lane. It then sets at.Reached.
func (w *worker) checkPredecessors(ctx context.Context, at *subscription.Checkpoint) error {
	lister, can := w.pipeline.TxSink.(subscription.CheckpointLister)
	if !can || !w.set.Mode.HasStatements() {
		return nil
	}
	all, err := lister.ListCheckpoints(ctx, w.pipeline.Lane.Shard)
	if err != nil {
		return err
	}
	var others [][]byte
	for lane, encoded := range all {
		if lane.Subscription != w.pipeline.Lane.Subscription || !w.pipeline.inScope(lane) {
			others = append(others, encoded)
		}
	}
	reached := lane.AppliedEarlier(w.set.Mode.Origin(), others, w.pipeline.reads)
	if reached <= at.Position.Offset {
		return nil
	}
	at.Reached = reached
	return &subscription.Failure{Fault: subscription.FaultStop, Message: fmt.Sprintf("an earlier definition has already applied events of these topics up to offset %d", reached)}
}

// assumeApplied returns the record of a lane that may have applied the events of all its topics up to an offset.
func (w *worker) assumeApplied(offset uint64) subscription.Applied {
	a := subscription.Applied{Origin: w.set.Mode.Origin(), Topics: map[string]uint64{}}
	for topic := range w.pipeline.topics()[w.pipeline.Lane.Shard].All() {
		if w.pipeline.reads(topic) {
			a.Record(topic, offset)
		}
	}
	return a
}

// rememberReached keeps Cursor.Reached beyond the worker's lifetime. It is newer than the log's copy, and a SQLite sink
// has no such copy.
func (w *worker) rememberReached() {
	if reached, known := w.core.Reached(); w.pipeline.reached != nil && known {
		w.pipeline.reached.Store(reached)
	}
}
