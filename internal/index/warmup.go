package index

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// warmBatchIDs is the approximate number of IDs that are added to the window at once. They briefly take 12 MB.
const warmBatchIDs = 1_500_000

// warmer loads the ID window and then the filters after Open. SealedIDs waits until the window is loaded.
type warmer struct {
	stop atomic.Bool
	ids  chan struct{} // closed when the window is loaded or err is set
	err  error
	done chan struct{}

	once  *sync.Once
	heads chan struct{} // closed when the head cache is loaded
}

// close stops the background loading and waits for its goroutines.
func (w *warmer) close() {
	w.stop.Store(true)
	<-w.done
	w.once.Do(func() { close(w.heads) })
	<-w.heads
}

// WaitLoaded waits for the background loading that follows Open. ReplaceTable and Free require it, because they remove
// or replace the tables being read.
func (sc *sealedCaches) WaitLoaded() {
	<-sc.warm.done
	sc.startLoadingHeads() // start it now, so that it cannot start later
	<-sc.warm.heads
}

// warmUp starts loading the ID window and then the Bloom filters of the given segments in the background.
func (sc *sealedCaches) warmUp(sealed []*segment) {
	w := &sc.warm
	w.ids, w.done, w.err = make(chan struct{}), make(chan struct{}), nil
	w.once, w.heads = new(sync.Once), make(chan struct{})
	w.stop.Store(false)
	if len(sealed) == 0 {
		close(w.ids)
		close(w.done)
		return
	}
	go func() {
		defer close(w.done)
		w.err = sc.warmIDs(sealed)
		close(w.ids)
		if w.err == nil {
			_ = sc.rebalanceFilters() // a missing filter only slows lookups, which report the same error
		}
	}()
}

// warmIDs loads the IDs of the segments that the window covers.
func (sc *sealedCaches) warmIDs(sealed []*segment) error {
	c, err := sc.store.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	newest := sealed[len(sealed)-1].LastOffset
	var batch []segmentHashes
	collected := 0
	for _, s := range sealed {
		if sc.warm.stop.Load() {
			return nil
		}
		if s.LastOffset+sc.store.o.IDWindow <= newest {
			continue
		}
		hashes, err := c.hashes(s)
		if err != nil {
			return err
		}
		batch, collected = append(batch, segmentHashes{s, hashes}), collected+len(hashes)
		if collected >= warmBatchIDs {
			sc.ids.add(batch...)
			batch, collected = nil, 0
		}
	}
	sc.ids.add(batch...)
	return nil
}

// startLoadingHeads starts loading the head cache from the ingested segments, newest first. It is called on the first
// cache miss, because an idle server does not need the cache.
func (sc *sealedCaches) startLoadingHeads() {
	w := &sc.warm
	w.once.Do(func() {
		go func() {
			defer close(w.heads)
			<-w.done
			_ = sc.warmHeads() // a cold cache only slows lookups, which report the same error
		}()
	})
}

// warmHeads loads all heads and marks the cache complete if they fit. Segments from another replica can be ingested
// without an active table, so their heads are not cached. One that arrives during the pass calls markPartial, which
// aborts it.
func (sc *sealedCaches) warmHeads() error {
	epoch, fits := sc.heads.epoch.Load(), true
	sealed := sc.views.view.Load().sealed
	c, err := sc.store.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	fill := func(topic, key []byte, head Head) bool {
		fits = sc.heads.fill(topic, key, head, epoch) && fits
		return !sc.warm.stop.Load()
	}
	for _, s := range slices.Backward(sealed) {
		if err := c.eachStream(s, fill); err != nil || sc.warm.stop.Load() || !fits {
			return err
		}
		runtime.Gosched()
	}
	sc.heads.markComplete(epoch)
	return nil
}
