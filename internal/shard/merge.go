package shard

import (
	"time"

	"github.com/gesta-db/gesta/internal/index"
)

// mergeRetryInterval is how long index tables that could not be merged are left alone before the next try.
const mergeRetryInterval = time.Minute

// erasingInterval is how long files are left alone that are to lose something soon, and could not yet: what it waits for wakes nobody.
const erasingInterval = 2 * time.Second

// merge merges the index's tables whenever a segment was sealed, so that there are few of them however long the log is, and removes what is gone.
// It has a goroutine of its own: large ones take seconds, and sealing must not wait.
func (k *keeper) merge() {
	retry := time.NewTimer(mergeRetryInterval)
	defer retry.Stop()
	for {
		k.compacting.Lock() // nobody exchanges tables that are read
		err := mergeAll(k.s.ix, k.stop)
		k.compacting.Unlock()
		if err != nil {
			k.s.o.Logger.Warn("failed to merge index tables; retrying", "error", err)
		}
		k.remove()
		if retry.Reset(mergeRetryInterval); len(k.s.lost.load().erasing) > 0 {
			retry.Reset(erasingInterval)
		}
		select {
		case <-k.stop:
			return
		case <-k.s.halted:
			return
		case <-k.merging:
		case <-retry.C:
		}
	}
}

// mergeAll merges until there is nothing left to merge, or stop is closed.
func mergeAll(ix *index.Index, stop <-chan struct{}) error {
	for {
		if merged, err := ix.Merge(stop); !merged || err != nil {
			return err
		}
	}
}
