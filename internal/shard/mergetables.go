package shard

import (
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/index"
)

// mergeRetryInterval is the delay before retrying a failed merge of index tables.
const mergeRetryInterval = time.Minute

// erasePollInterval is the retry interval for files that must be erased soon but cannot be rewritten yet. Nothing
// signals the conditions that they wait for.
const erasePollInterval = 2 * time.Second

// merge merges index tables after each seal, so that their number stays small however long the log is, and applies
// removals to the files. It has its own goroutine, because a large merge takes seconds and must not delay sealing.
func (k *maintainer) merge() {
	retry := time.NewTimer(mergeRetryInterval)
	defer retry.Stop()
	defer k.s.o.Health.Register(k.removalProblems)()
	for {
		k.compactMu.Lock() // tables must not be swapped while they are merged
		err := errors.Join(k.rebuildOverflowed(), mergeAll(k.s.ix, k.stop))
		k.compactMu.Unlock()
		if err != nil && !k.stopped() {
			k.s.o.Logger.Warn("failed to merge index tables; retrying", "error", err)
		}
		k.removals.progress.Working("removing deleted events from the files")
		err = k.applyRemovals()
		k.removals.finish(err, k.s.removalBacklog().Oldest)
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

// mergeAll merges until there is nothing left to merge, or stop is closed.
func mergeAll(ix *index.Index, stop <-chan struct{}) error {
	for {
		if merged, err := ix.Merge(stop); !merged || err != nil {
			return err
		}
	}
}
