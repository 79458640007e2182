package subscription

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Custom statements may not be idempotent, so a lane that runs them must not start before Cursor.Reached. A lane
// without a checkpoint takes Reached from the evidence that remains: the log's copy of a lost checkpoint, or the
// checkpoints that earlier definitions have left in the sink. Core.checkRewind then treats it like a restart.

// CheckpointLister is a TxSink that can list the checkpoints of all subscriptions that write to its database.
type CheckpointLister interface {
	// ListCheckpoints returns the encoded checkpoints of a shard.
	ListCheckpoints(ctx context.Context, shard uint32) (map[Lane][]byte, error)
}

// Origin identifies a subscription with custom statements. Unlike the subscription's ID, it is the same after the
// subscription has been recreated.
type Origin struct {
	Cluster string `json:"cluster,omitempty"`
	Name    string `json:"name,omitempty"`
	// Digest is a hash of the statements and the filters.
	Digest string `json:"digest,omitempty"`
}

// Applied records the events for which a lane has run custom statements.
type Applied struct {
	Origin
	// Topics maps up to maxAppliedTopics topics to the offset of their newest applied event. The map is shared between
	// copies of a checkpoint, and is never modified.
	Topics map[string]uint64 `json:"topics,omitempty"`
}

// maxAppliedTopics limits the size of a checkpoint. One topic in common is enough to detect a repetition.
const maxAppliedTopics = 200

// origin returns the subscription's origin without its cluster, or the zero value if it has no custom statements.
func (s *subscription) origin() Origin {
	if !s.hasStatements() {
		return Origin{}
	}
	definition, _ := json.Marshal([]any{s.spec.To.Rows().Statements, s.spec.Types, s.spec.Tags, s.spec.KeyPrefix, s.spec.Where})
	digest := sha256.Sum256(definition)
	return Origin{Name: s.name, Digest: hex.EncodeToString(digest[:8])}
}

// hasStatements reports whether the lane runs custom statements.
func (s *Settings) hasStatements() bool { return s.Origin.Digest != "" }

// succeeds reports whether o would repeat the effects of an earlier subscription by delivering the same events. A
// rebuild has tables of its own.
func (o Origin) succeeds(earlier Origin) bool {
	_, isRebuild := rebuildTarget(o.Name)
	_, wasRebuild := rebuildTarget(earlier.Name)
	return !isRebuild && !wasRebuild && o.Cluster == earlier.Cluster && (o.Name == earlier.Name || o.Digest == earlier.Digest)
}

// record notes an applied event. The caller must own a.Topics.
func (a *Applied) record(topic string, offset uint64) {
	if newest, known := a.Topics[topic]; known || len(a.Topics) < maxAppliedTopics {
		a.Topics[topic] = max(newest, offset)
	}
}

// appliedAfter returns the value of Cursor.Applied, assuming that d succeeds.
func (c *Core) appliedAfter(d *Delivery) Applied {
	if !c.set.hasStatements() {
		return c.cursor.Applied
	}
	next := Applied{Origin: c.set.Origin, Topics: map[string]uint64{}}
	maps.Copy(next.Topics, c.cursor.Applied.Topics)
	for _, it := range d.items {
		next.record(it.stream.key.Topic, it.offset())
	}
	return next
}

// checkRewind returns an error if delivering the events after an offset would apply custom statements twice.
func (c *Core) checkRewind(offset uint64) error {
	if !c.set.hasStatements() || offset >= c.cursor.Reached {
		return nil
	}
	reached := position.Position{Shard: c.cursor.Position.Shard, History: c.cursor.Position.History, Offset: c.cursor.Reached}
	return errs.New(errs.Invalid, "subscription %s uses custom statements, which would be applied twice; pause it, empty its "+
		"tables, restart it with --emptied, and resume it; or, to keep the tables and continue after offset %d, run "+
		"`gesta subscriptions restart %[1]s --shard %[3]d --lane %d --from pos:%s --yes`",
		c.set.Name, reached.Offset, reached.Shard, c.set.Lane, reached).With("field", "emptied")
}

// checkStartOver is checkRewind for a lane that has no valid checkpoint and would resume from its starting point.
func (c *Core) checkStartOver() error {
	if !c.known.Lost {
		return nil
	}
	return c.checkRewind(c.cursor.Position.Offset)
}

// stopLost stops a lane whose checkpoint or table is lost.
func (c *Core) stopLost(f *Failure) {
	if err := c.checkStartOver(); err != nil {
		f = &Failure{Fault: FaultStop, Message: f.Message + "; " + err.Error()}
	}
	c.Stop(f)
}

// Recheck reloads the checkpoint of a lane that cannot be resumed, in case an operator has restored it or a rebuild
// has replaced it. It reports whether it did so.
func (c *Core) Recheck() bool {
	if c.checkStartOver() == nil && !c.awaitsRebuild() {
		return false
	}
	c.reload()
	c.health.resume()
	return true
}

// appliedEarlier returns the offset of the newest event of the lane's topics that a predecessor of origin has applied,
// according to the given checkpoints. It ignores those that it cannot decode.
func appliedEarlier(origin Origin, checkpoints [][]byte, reads func(topic string) bool) (reached uint64) {
	for _, encoded := range checkpoints {
		var at Cursor
		if at.Fold(encoded) != nil || !origin.succeeds(at.Applied.Origin) {
			continue
		}
		for topic, offset := range at.Applied.Topics {
			if reads(topic) {
				reached = max(reached, offset)
			}
		}
	}
	return reached
}

// checkPredecessors returns a FaultStop failure if an earlier definition of the subscription has applied events after
// the position of a new lane. It then sets at.Reached.
func (w *worker) checkPredecessors(ctx context.Context, at *Cursor) error {
	lister, can := w.src.TxSink.(CheckpointLister)
	if !can || !w.set.hasStatements() {
		return nil
	}
	all, err := lister.ListCheckpoints(ctx, w.src.Lane.Shard)
	if err != nil {
		return err
	}
	var others [][]byte
	for lane, encoded := range all {
		if lane.Subscription != w.src.Lane.Subscription || !w.src.inScope(lane) {
			others = append(others, encoded)
		}
	}
	reached := appliedEarlier(w.set.Origin, others, w.src.reads)
	if reached <= at.Position.Offset {
		return nil
	}
	at.Reached = reached
	return &Failure{Fault: FaultStop, Message: fmt.Sprintf("an earlier definition has already applied events of these topics up to offset %d", reached)}
}

// UpdateOrigin schedules a checkpoint write if the loaded checkpoint names another origin, or none. In the latter case,
// assume returns the record of the events up to an offset.
func (c *Core) UpdateOrigin(assume func(offset uint64) Applied) {
	if !c.set.hasStatements() || c.cursor.Reached == 0 || c.needsResume() || c.cursor.Applied.Origin == c.set.Origin {
		return
	}
	if c.writes.must = true; c.cursor.Applied.Origin == (Origin{}) {
		c.cursor.Applied = assume(c.cursor.Reached)
	}
}

// assumeApplied returns the record of a lane that may have applied the events of all its topics up to an offset.
func (w *worker) assumeApplied(offset uint64) Applied {
	a := Applied{Origin: w.set.Origin, Topics: map[string]uint64{}}
	for topic, shards := range w.src.topics() {
		if w.src.reads(topic) && slices.Contains(shards, w.src.Lane.Shard) {
			a.record(topic, offset)
		}
	}
	return a
}

// rememberReached keeps Cursor.Reached beyond the worker's lifetime. It is newer than the log's copy, and a SQLite sink
// has no such copy.
func (w *worker) rememberReached() {
	if reached, known := w.core.Reached(); w.src.reached != nil && known {
		w.src.reached.Store(reached)
	}
}

// Reached returns Cursor.Reached. known is false while the checkpoint is not loaded or is lost.
func (c *Core) Reached() (offset uint64, known bool) {
	return c.cursor.Reached, c.load == ioDone && !c.known.Lost
}

// Rewind is like Restart. Unless the sink's tables have been emptied, it refuses to apply custom statements twice, and to
// leave the data of lost events in the sink.
func (c *Core) Rewind(now time.Time, at position.Position, emptied, dry bool) error {
	if c.ahead != nil && !emptied {
		return c.errAhead("was not restarted, because that would leave the data of lost events in its target")
	}
	if err := c.checkRewind(at.Offset); err != nil && !emptied {
		return err
	}
	if dry {
		return nil
	}
	if c.Restart(now, at); emptied {
		c.cursor.Reached, c.cursor.Applied = 0, Applied{}
	}
	return nil
}
