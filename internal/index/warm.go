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

func (w *warmer) close() {
	w.stop.Store(true)
	<-w.done
	w.once.Do(func() { close(w.heads) })
	<-w.heads
}

// Settle waits for the background loading that follows Open. Exchange and Free require it, because they remove or
// replace the tables being read.
func (ix *Index) Settle() {
	<-ix.warm.done
	ix.wantHeads() // start it now, so that it cannot start later
	<-ix.warm.heads
}

func (ix *Index) warmUp(sealed []*segment) {
	w := &ix.warm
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
		w.err = ix.warmIDs(sealed)
		close(w.ids)
		if w.err == nil {
			_ = ix.fitFilters() // a missing filter only slows lookups, which report the same error
		}
	}()
}

// warmIDs loads the IDs of the segments that the window covers.
func (ix *Index) warmIDs(sealed []*segment) error {
	c, err := ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	newest := sealed[len(sealed)-1].LastOffset
	var some []segmentHashes
	gathered := 0
	for _, s := range sealed {
		if ix.warm.stop.Load() {
			return nil
		}
		if s.LastOffset+ix.o.IDWindow <= newest {
			continue
		}
		hashes, err := c.hashes(s)
		if err != nil {
			return err
		}
		some, gathered = append(some, segmentHashes{s, hashes}), gathered+len(hashes)
		if gathered >= warmBatchIDs {
			ix.ids.add(some...)
			some, gathered = nil, 0
		}
	}
	ix.ids.add(some...)
	return nil
}

// fitFilters keeps the filters of unmerged segments in memory, newest first, within the budget, and unloads the others.
func (ix *Index) fitFilters() error {
	ix.filterMu.Lock()
	defer ix.filterMu.Unlock()
	v, left := ix.view.Load(), ix.o.HeadsCacheBytes/2
	c, err := ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	for i, s := range slices.Backward(v.sealed) {
		if ix.warm.stop.Load() {
			return nil
		}
		if left -= int64(s.filterBlocks) * filterBlock; i < v.covered || left < 0 {
			s.filter.Store(nil)
		} else if err := ix.loadFilter(c, s); err != nil {
			return err
		}
	}
	return nil
}

func (ix *Index) loadFilter(c *cursor, s *segment) error {
	if s.filter.Load() != nil {
		return nil
	}
	f, err := c.filter(s)
	if err == nil {
		s.filter.Store(&f)
	}
	return err
}

func (ix *Index) filterBytes() (n int64) {
	v := ix.view.Load()
	for _, s := range v.sealed[v.covered:] {
		if f := s.filter.Load(); f != nil {
			n += int64(len(*f)) * 8
		}
	}
	return n
}

// wantHeads starts loading the head cache from the ingested segments, newest first. It is called on the first cache
// miss, because an idle server does not need the cache.
func (ix *Index) wantHeads() {
	w := &ix.warm
	w.once.Do(func() {
		go func() {
			defer close(w.heads)
			<-w.done
			_ = ix.warmHeads() // a cold cache only slows lookups, which report the same error
		}()
	})
}

// warmHeads loads all heads and marks the cache complete if they fit. Segments from another replica can be ingested
// without an active table, so their heads are not cached. One that arrives during the pass calls markPartial, which
// aborts it.
func (ix *Index) warmHeads() error {
	epoch, fits := ix.heads.epoch.Load(), true
	sealed := ix.view.Load().sealed
	c, err := ix.cursor()
	if err != nil {
		return err
	}
	defer c.release()
	fill := func(topic, key []byte, head Head) bool {
		fits = ix.heads.fill(topic, key, head, epoch) && fits
		return !ix.warm.stop.Load()
	}
	for _, s := range slices.Backward(sealed) {
		if err := c.eachStream(s, fill); err != nil || ix.warm.stop.Load() || !fits {
			return err
		}
		runtime.Gosched()
	}
	ix.heads.markComplete(epoch)
	return nil
}
