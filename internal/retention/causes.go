package retention

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// A removal record does not distinguish compaction or a trim from a deletion on request, so the leader first writes the
// cause to a coverage record. A crash between the two can overstate a loss, but never hides one. losses.go reads them.

// newCausesJob returns the job that infers the causes of an earlier release's removals, before the resources change.
// It also makes every removal wait for recordTerm.
func newCausesJob(w *Worker) func(context.Context) error {
	w.Shard.BeforeRemoval(w.recordTerm)
	done := false
	return func(ctx context.Context) error {
		for _, policy := range w.Rules {
			// Just before a roll, the record would make the segment look new, and delay its removal.
			if policy.limited() || policy.compacts() {
				return w.recordTerm(ctx)
			}
		}
		if done || w.Shard.LastRemoval() == 0 {
			return nil
		}
		losses, err := w.losses(ctx)
		if err == nil && losses.needsFallback() {
			err = w.recordTerm(ctx)
		}
		done = err == nil
		return err
	}
}

// losses returns the removals of the worker's shard.
func (w *Worker) losses(ctx context.Context) (*ShardLosses, error) {
	topics, term, err := w.Shard.RemovedTopics()
	if err != nil {
		return nil, err
	}
	return newShardLosses(ctx, w.Log, w.Resources, topics, term)
}

// recordTerm records, once, that this term's removals have recorded causes. It must precede the first of them, because
// the term of the newest removal is the only sign that an earlier release has led. It is safe for concurrent use.
func (w *Worker) recordTerm(ctx context.Context) error {
	w.termMu.Lock()
	defer w.termMu.Unlock()
	if w.termRecorded {
		return nil
	}
	losses, err := w.losses(ctx)
	if err != nil {
		return err
	}
	if losses.needsFallback() {
		if err := w.recordInferred(ctx, losses); err != nil {
			return err
		}
	}
	record := losses.record
	record.Term = w.Shard.Status().Term // the append fails if this is not the worker's term
	err = w.appendCoverage(ctx, map[string]coverage.Record{coverage.RemovalsKey: record}, coverage.RemovalsKey)
	w.termRecorded = err == nil
	return err
}

// recordCompaction records the cause for the selected events.
func (c *compactor) recordCompaction(ctx context.Context) error {
	upTo := map[string]uint64{}
	for topic := range c.Rules {
		if offset := c.selected.Newest(topic); offset > 0 {
			upTo[topic] = offset
		}
	}
	return c.recordCause(ctx, coverage.Compaction, upTo)
}

// recordTrim records the cause for the readable events in the log's first segments.
func (f *trimmer) recordTrim(ctx context.Context, segments []segmentInfo) error {
	upTo := map[string]uint64{}
	for i := range segments {
		for topic := range segments[i].topics {
			upTo[topic] = segments[i].LastOffset
		}
	}
	for topic, end := range upTo {
		last, err := f.Shard.NewestRetained([]byte(topic), end)
		if err != nil {
			return err
		}
		upTo[topic] = last
	}
	return f.recordCause(ctx, coverage.Trim, upTo)
}

// recordCause records that events of some topics are about to be removed, up to an offset for each.
func (w *Worker) recordCause(ctx context.Context, cause coverage.Cause, upTo map[string]uint64) error {
	w.causesMu.Lock()
	defer w.causesMu.Unlock()
	changed := map[string]coverage.Record{}
	for topic, offset := range upTo {
		key := coverage.TopicKey(topic)
		record, err := loadCoverage(ctx, w.Log, key)
		if err != nil {
			return err
		}
		if record.Removals == nil {
			record.Removals = map[coverage.Cause]uint64{}
		}
		if offset > record.Removals[cause] {
			record.Removals[cause] = offset
			changed[key] = record
		}
	}
	for keys := range slices.Chunk(slices.Sorted(maps.Keys(changed)), maxUpdatesPerCommit) {
		if err := w.appendCoverage(ctx, changed, keys...); err != nil {
			return err
		}
	}
	return nil
}

// appendCoverage stores the records with the given keys, in one commit if they fit.
func (w *Worker) appendCoverage(ctx context.Context, records map[string]coverage.Record, keys ...string) error {
	commit := &event.Commit{FreesSpace: true} // a full disk waits for the removal
	for _, key := range keys {
		commit.With(coverage.NewCommit(key, records[key]))
	}
	_, err := w.Log.Append(ctx, commit)
	if errs.CodeOf(err) != errs.TooLarge || len(keys) == 1 {
		return err
	}
	half := len(keys) / 2
	if err := w.appendCoverage(ctx, records, keys[:half]...); err != nil {
		return err
	}
	return w.appendCoverage(ctx, records, keys[half:]...)
}
