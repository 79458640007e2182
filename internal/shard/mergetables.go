package shard

import (
	"errors"
	"time"
)

// mergeRetryInterval is the delay before retrying a failed merge of index tables.
const mergeRetryInterval = time.Minute

// mergesPerRound limits the merges before removals are applied again. Building the tables of a long log takes
// thousands, for which retention, erasures and repairs must not wait.
const mergesPerRound = 16

// erasePollInterval is the retry interval for files that must be erased soon but cannot be rewritten yet. Nothing
// signals the conditions that they wait for.
const erasePollInterval = 2 * time.Second

// merge merges index tables after each seal, so that their number stays small however long the log is, and applies
// removals to the files. It has its own goroutine, because a large merge takes seconds and must not delay sealing.
func (k *maintainer) merge() {
	retry := time.NewTimer(mergeRetryInterval)
	defer retry.Stop()
	defer k.s.o.Health.Register(k.removalProblems)()
	defer k.s.o.Health.Register(k.packProblems)()
	for {
		k.mergeProgress.Working("merging index tables")
		k.compactMu.Lock() // tables must not be swapped while they are merged
		err := errors.Join(k.rebuildOverflowed(), k.mergeRound())
		k.compactMu.Unlock()
		k.mergeProgress.Idle()
		if err != nil && !k.stopped() {
			k.s.o.Logger.Warn("failed to merge index tables; retrying", "error", err)
		}
		k.removals.progress.Working("removing deleted events from the files")
		k.removals.seen.Store(k.s.removed.load().at)
		err = k.applyRemovals()
		k.removals.finish(err, k.s.removalBacklog().Oldest)
		k.packRound()
		if retry.Reset(mergeRetryInterval); k.delayed.Swap(false) || len(k.s.removed.load().erasing) > 0 {
			retry.Reset(erasePollInterval)
		}
		select {
		case <-k.stop:
			return
		case <-k.halted:
			return
		case <-k.merging:
		case <-k.s.ix.MergeRequested():
		case <-retry.C:
		}
	}
}

// rebuildOverflowed rebuilds the table of one segment whose terms exceeded an earlier, smaller budget. The next follows
// in the next round, so that removals do not wait for all of them.
func (k *maintainer) rebuildOverflowed() error {
	first, ok := k.s.ix.NextOverflowed()
	if !ok {
		return nil
	}
	if err := k.newCompactor().rebuildTable(first); err != nil {
		return err
	}
	wake(k.merging)
	return nil
}

// mergeRound performs up to mergesPerRound merges, and schedules another round if there may be more.
func (k *maintainer) mergeRound() error {
	for range mergesPerRound {
		if merged, err := k.s.ix.Merge(k.stop, k.mergeProgress.Advance); !merged || err != nil {
			return err
		}
	}
	wake(k.merging)
	return nil
}
