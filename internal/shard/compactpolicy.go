package shard

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// followerGracePeriod is how long compaction waits for a segment that other replicas still need as entries.
	// Afterward they have to fetch files instead.
	followerGracePeriod = time.Minute
	// maxHiddenBytes is how much memory the lists of hidden events may use before even segments with few removed events
	// are compacted.
	maxHiddenBytes = 64 << 20
)

// applyRemovals deletes trimmed segments and compacts removed events out of this replica's files. It logs every
// failure, and returns one of them.
func (k *maintainer) applyRemovals() (failure error) {
	if _, err := k.checkErasures(); err != nil && !k.stopped() {
		k.s.o.Logger.Error("failed to check the files for erased events; retrying", "error", err)
		failure = err
	}
	l := k.s.removed.load()
	if l.Entry > k.deletedBefore && canDeleteTrimmed(k.s.disk.Log, l, k.outOfSpace.Load()) && !k.awaitsBackup(l.Entry-1) {
		failure = cmp.Or(k.deleteTrimmed(l.Entry), failure)
	}
	if len(l.hidden) > 0 {
		worthwhile := k.compactionPolicy()
		failure = cmp.Or(failure, k.compact(func(s seglog.Segment, list *event.RemovalList) bool {
			return worthwhile(s, list) && !k.awaitsBackup(s.Last)
		}))
	}
	k.saveErasureCheck()
	if l.at == 0 {
		return failure
	}
	// Files fetched while this replica was behind may hold further copies of the removed events.
	if err := dropObsoleteFetches(seglog.Options{FS: k.s.o.FS, Dir: k.s.o.Dir, Shard: uint64(k.s.o.Number)}); err != nil {
		k.s.o.Logger.Warn("failed to delete unneeded fetched segments; retrying", "error", err)
		return cmp.Or(failure, err)
	}
	return failure
}

// deleteTrimmed deletes the segment files that precede the entry index before. It then wakes the maintainer, so that
// work that failed for lack of space is retried at once.
func (k *maintainer) deleteTrimmed(before uint64) error {
	bytes := int64(0)
	for _, s := range k.s.disk.Log.Segments() {
		if s.First < before {
			bytes += s.Bytes
		}
	}
	err := k.eraseTrimmedClaims()
	if err == nil {
		err = deleteTrimmed(k.s.disk.Log, k.s.ix, k.s.o.Dir, before, k.exclusively)
	}
	if err != nil {
		k.s.o.Logger.Error("failed to delete expired segments; retrying", "error", err)
		return err
	}
	k.deletedBefore = before
	if bytes > 0 {
		k.freedBytes.Add(bytes)
		k.s.o.Logger.Info("deleted expired segments", "first_entry", before, "bytes", bytes)
	}
	k.wake()
	return nil
}

// compact rewrites the segments that contain removed events and for which shouldCompact returns true. A failure is
// logged, and that segment is skipped until the next call. The last failure is returned.
func (k *maintainer) compact(shouldCompact func(seglog.Segment, *event.RemovalList) bool) (failure error) {
	k.compactMu.Lock()
	defer k.compactMu.Unlock()
	c, failed := k.newCompactor(), map[uint64]bool{}
	for {
		d, ok := nextCompaction(k.s.disk.Log, k.s.ix, k.s.removed.load(), func(s seglog.Segment, list *event.RemovalList) bool {
			return !failed[s.First] && shouldCompact(s, list)
		})
		if !ok || k.stopped() {
			return failure
		}
		startedAt := time.Now()
		result, err := c.run(d)
		if err != nil {
			if k.stopped() {
				return failure
			}
			failed[d.segment.First], failure = true, err // continue with the other segments
			k.s.o.Logger.Error("failed to compact segment; retrying", "segment", d.segment.Name, "error", k.s.reportCorruption(err))
			continue
		}
		k.removals.advance()
		k.freedBytes.Add(d.segment.Bytes - result.Bytes)
		k.s.o.Logger.Info("compacted segment", "segment", d.segment.Name, "events", d.list.Offsets.Len(), "bytes", d.segment.Bytes-result.Bytes, "took", time.Since(startedAt).Round(time.Millisecond).String())
	}
}

// newCompactor returns a compactor for the shard's files that yields to appends.
func (k *maintainer) newCompactor() *compactor {
	return &compactor{
		log: k.s.disk.Log, ix: k.s.ix, fs: k.s.o.FS, dir: k.s.o.Dir, shard: uint64(k.s.o.Number),
		removed: k.s.removed, tail: k.s.tail, throttle: k.throttle, excludeReads: k.exclusively,
	}
}

// stopped reports whether the shard is being closed.
func (k *maintainer) stopped() bool {
	select {
	case <-k.stop:
		return true
	default:
		return false
	}
}

// exclusively runs do while no read is in progress and no other goroutine changes the index's tables.
func (k *maintainer) exclusively(do func() error) error {
	k.tablesMu.Lock()
	defer k.tablesMu.Unlock()
	return k.s.withWriteLock(do)
}

// compactionPolicy returns a function that decides whether a segment is worth compacting now. A segment qualifies if it
// contains events to be erased, if a quarter of its events are removed (by size, if some have expired), or if the lists
// of hidden events use too much memory. Compaction is delayed while a follower still needs the segment (see
// followerGracePeriod), and may be delayed for deduplication (see maxHoldTime).
func (k *maintainer) compactionPolicy() func(seglog.Segment, *event.RemovalList) bool {
	events, inDedupWindow, bytes := map[uint64]uint64{}, map[uint64]bool{}, 0
	since := k.s.o.Clock.Now().Add(-min(k.s.Settings().IDWindow, maxHoldTime)).UnixNano()
	for _, m := range k.s.ix.Ingested() {
		_, newest := m.End()
		events[m.Segment], inDedupWindow[m.Segment] = m.Events, newest > since
	}
	for i := range k.s.removed.load().hidden {
		bytes += k.s.removed.load().hidden[i].Offsets.Bytes()
	}
	expired := k.s.removed.load().newestExpired()
	maps.DeleteFunc(k.hiddenFractions, func(segment uint64, _ hiddenFraction) bool { return k.s.removed.load().hiddenIn(segment) == nil })
	firstRecent := k.s.disk.Log.SealedBefore(recentSegments)
	maps.DeleteFunc(k.firstConsidered, func(segment uint64, _ time.Time) bool { return segment < firstRecent })
	return func(s seglog.Segment, list *event.RemovalList) bool {
		if s.First >= firstRecent && k.neededByFollower(s.Last) && k.pendingFor(s.First) < followerGracePeriod {
			return false
		}
		erases := k.s.removed.load().awaitsErasure(s.First)
		if list.Hold && !erases && bytes <= maxHiddenBytes && inDedupWindow[s.First] {
			return false
		}
		if erases || bytes > maxHiddenBytes {
			return true
		}
		if m, ok := k.s.ix.Summary(s.First); ok && m.Events > 0 && m.FirstOffset <= expired {
			return k.hidesQuarter(&m, list)
		}
		return 4*list.Offsets.Len() >= events[s.First]
	}
}

// maxHoldTime limits how long compaction is delayed for the sake of deduplication. A removal can ask (with
// event.RemovalList.Hold) that its events stay in the segment file during the deduplication window, so that a late
// retry of their append is still recognized as a duplicate. If the window is longer than this, they are compacted away
// sooner.
const maxHoldTime = 24 * time.Hour

// recentSegments is the number of segments before the active one to which followerGracePeriod applies.
const recentSegments = 4

// pendingFor returns how long ago a segment was first considered for compaction.
func (k *maintainer) pendingFor(segment uint64) time.Duration {
	if k.firstConsidered == nil {
		k.firstConsidered = map[uint64]time.Time{}
	}
	if _, known := k.firstConsidered[segment]; !known {
		k.firstConsidered[segment] = time.Now()
	}
	return time.Since(k.firstConsidered[segment])
}

// throttle is called as a rewrite reads bytes. While appends are running, it sleeps most of the time, to leave them
// the disk and CPU. It returns an error if the shard is being closed.
func (k *maintainer) throttle(bytes int) error {
	if k.bytesSincePause += bytes; k.bytesSincePause < throttleBytes {
		return nil
	}
	k.bytesSincePause = 0
	k.mergeProgress.Advance() // a round of merges may rebuild a table
	if !k.s.packing.Load() {
		k.removals.advance()
	}
	last, busy := k.s.disk.Log.Last(), k.admission.queued.Load() > 0
	rest := time.Duration(0)
	if busy || last != k.lastEntry {
		rest = min(pauseFactor*time.Since(k.resumedAt), maxPause)
	}
	k.lastEntry = last
	t := time.NewTimer(rest)
	defer t.Stop()
	select {
	case <-k.stop:
		return context.Canceled
	case <-t.C:
	}
	k.resumedAt = time.Now()
	return nil
}

const (
	// throttleBytes is how much is read between two pauses. During that time, appends may have to wait for a CPU.
	throttleBytes = 256 << 10
	// pauseFactor is the ratio of pause to work while appends are running. Compaction uses two cores, and its writes
	// slow down their fsyncs.
	pauseFactor = 8
	maxPause    = 200 * time.Millisecond
)
