package lane

import (
	"maps"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Custom statements may not be idempotent, so a lane that runs them must not start before Checkpoint.Reached. A lane
// without a checkpoint takes Reached from the evidence that remains: the log's copy of a lost checkpoint, or the
// checkpoints that earlier definitions have left in the sink. progress.checkRewind then treats it like a restart.

// succeeds reports whether o would repeat the effects of an earlier subscription by delivering the same events. A
// rebuild has tables of its own.
func succeeds(o subscription.Origin, earlier subscription.Origin) bool {
	_, isRebuild := subscription.RebuildTarget(o.Name)
	_, wasRebuild := subscription.RebuildTarget(earlier.Name)
	return !isRebuild && !wasRebuild && o.Cluster == earlier.Cluster && (o.Name == earlier.Name || o.Digest == earlier.Digest)
}

// appliedAfter returns the value of Checkpoint.Applied, assuming that d succeeds.
func (pr *progress) appliedAfter(d *Delivery) subscription.Applied {
	if !pr.mode.HasStatements() {
		return pr.Applied
	}
	next := subscription.Applied{Origin: pr.mode.Origin(), Topics: map[string]uint64{}}
	maps.Copy(next.Topics, pr.Applied.Topics)
	for _, it := range d.items {
		next.Record(it.stream.key.Topic, it.offset())
	}
	return next
}

// checkRewind returns an error if delivering the events after an offset would apply custom statements twice.
func (pr *progress) checkRewind(offset uint64) error {
	if !pr.mode.HasStatements() || offset >= pr.Reached {
		return nil
	}
	reached := position.Position{Shard: pr.Position.Shard, History: pr.Position.History, Offset: pr.Reached}
	return errs.New(errs.Invalid, "subscription %s uses custom statements, which would be applied twice; pause it, empty its "+
		"tables, restart it with --emptied, and resume it; or, to keep the tables and continue after offset %d, run "+
		"`gesta subscriptions restart %[1]s --shard %[3]d --lane %d --from pos:%s --yes`",
		pr.settings.Name, reached.Offset, reached.Shard, pr.settings.Lane, reached).With("field", "emptied")
}

// StopLost stops a lane whose checkpoint or table is lost.
func (c *Core) StopLost(f *subscription.Failure) {
	if err := c.stored.checkStartOver(); err != nil {
		f = &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Message: f.Message + "; " + err.Error()}
	}
	c.Stop(f)
}

// Recheck reloads the checkpoint of a lane that cannot be resumed, in case an operator has restored it or a rebuild
// has replaced it. It reports whether it did so.
func (c *Core) Recheck() bool {
	if c.stored.checkStartOver() == nil && !c.AwaitsRebuild() {
		return false
	}
	c.Reload()
	c.health.resume()
	return true
}

// AppliedEarlier returns the offset of the newest event of the lane's topics that a predecessor of origin has applied,
// according to the given checkpoints. It ignores those that it cannot decode.
func AppliedEarlier(origin subscription.Origin, checkpoints [][]byte, reads func(topic string) bool) (reached uint64) {
	for _, encoded := range checkpoints {
		var at subscription.Checkpoint
		if at.Apply(encoded) != nil || !succeeds(origin, at.Applied.Origin) {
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

// UpdateOrigin schedules a checkpoint write if the loaded checkpoint names another origin, or none. In the latter case,
// assume returns the record of the events up to an offset.
func (c *Core) UpdateOrigin(assume func(offset uint64) subscription.Applied) {
	if !c.mode.HasStatements() || c.progress.Reached == 0 || c.stored.needsResume() || c.progress.Applied.Origin == c.mode.Origin() {
		return
	}
	if c.writes.required = true; c.progress.Applied.Origin == (subscription.Origin{}) {
		c.progress.Applied = assume(c.progress.Reached)
	}
}

// Reached returns Checkpoint.Reached. known is false while the checkpoint is not loaded or is lost.
func (c *Core) Reached() (offset uint64, known bool) {
	return c.progress.Reached, c.stored.load == ioDone && !c.stored.row.Lost
}
