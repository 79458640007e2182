package shard

import (
	"context"
	"maps"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// patientCompaction is how long a segment waits that other replicas may still want as entries: they would be given files instead.
	patientCompaction = time.Minute
	// mostHidden is how much memory the lists of what is gone may take before segments are compacted that have little to lose.
	mostHidden = 64 << 20
)

// remove takes what removals name out of this replica's files, and frees whole segments.
func (k *keeper) remove() {
	l := k.s.lost.load()
	if l.Entry > k.freed && freeable(k.s.disk.Log, l, k.starved.Load()) {
		k.free(l.Entry)
	}
	if len(l.hidden) > 0 {
		k.compact(k.worth())
	}
	if l.at == 0 {
		return
	}
	// Another copy of what is gone may be among what was fetched while this replica was behind, and is not needed any more.
	if err := dropUseless(seglog.Options{FS: k.s.o.FS, Dir: k.s.o.Dir, Shard: uint64(k.s.o.Number)}); err != nil {
		k.s.o.Logger.Warn("failed to delete unneeded fetched segments; retrying", "error", err)
	}
}

// free frees the segments before one. Appends that found no space are tried again at once.
func (k *keeper) free(before uint64) {
	bytes := int64(0)
	for _, s := range k.s.disk.Log.Segments() {
		if s.First < before {
			bytes += s.Bytes
		}
	}
	if err := free(k.s.disk.Log, k.s.ix, k.s.o.Dir, before, k.alone); err != nil {
		k.s.o.Logger.Error("failed to delete expired segments; retrying", "error", err)
		return
	}
	k.freed = before
	if bytes > 0 {
		k.s.freed.Add(bytes)
		k.s.o.Logger.Info("deleted expired segments", "first_entry", before, "bytes", bytes)
	}
	k.nudge()
}

// compact goes through the segments that lack less than they should, until there is none that is worth it.
func (k *keeper) compact(worth func(seglog.Segment, *event.List) bool) {
	k.compacting.Lock()
	defer k.compacting.Unlock()
	c, failed := k.compaction(), map[uint64]bool{}
	for {
		d, ok := compactable(k.s.disk.Log, k.s.lost.load(), func(s seglog.Segment, list *event.List) bool { return !failed[s.First] && worth(s, list) })
		if !ok || k.stopped() {
			return
		}
		began := time.Now()
		made, err := c.run(d)
		if err != nil {
			if k.stopped() {
				return
			}
			failed[d.segment.First] = true // the others go on
			k.s.o.Logger.Error("failed to compact segment; retrying", "segment", d.segment.Name, "error", k.s.damaged(err))
			continue
		}
		k.s.freed.Add(d.segment.Bytes - made.Bytes)
		k.s.o.Logger.Info("compacted segment", "segment", d.segment.Name, "events", d.list.Gone.Len(), "bytes", d.segment.Bytes-made.Bytes, "took", time.Since(began).Round(time.Millisecond).String())
	}
}

func (k *keeper) compaction() *compacting {
	return &compacting{
		log: k.s.disk.Log, ix: k.s.ix, fs: k.s.o.FS, dir: k.s.o.Dir, shard: uint64(k.s.o.Number),
		lost: k.s.lost, tail: k.s.tail, pace: k.pace, locked: k.alone,
	}
}

func (k *keeper) stopped() bool {
	select {
	case <-k.stop:
		return true
	default:
		return false
	}
}

// alone runs what nobody may read beside.
func (k *keeper) alone(do func() error) error {
	k.tables.Lock()
	defer k.tables.Unlock()
	k.s.using.Lock()
	defer k.s.using.Unlock()
	if k.s.ended {
		return k.s.closed()
	}
	k.s.exchanges.Add(1)
	return do()
}

// worth decides whether a segment is compacted for what a list names: when somebody is erased, when a quarter of its events go, or when such lists take too much
// memory.
func (k *keeper) worth() func(seglog.Segment, *event.List) bool {
	events, remembered, bytes := map[uint64]uint64{}, map[uint64]bool{}, 0
	since := k.s.o.Clock.Now().Add(-min(k.s.Settings().IDWindow, longestHold)).UnixNano()
	for _, m := range k.s.ix.Ingested() {
		_, newest := m.End()
		events[m.Segment], remembered[m.Segment] = m.Events, newest > since
	}
	for i := range k.s.lost.load().hidden {
		bytes += k.s.lost.load().hidden[i].Gone.Bytes()
	}
	behind := k.s.disk.Log.Behind(behindCompaction)
	maps.DeleteFunc(k.waits, func(segment uint64, _ time.Time) bool { return segment < behind })
	return func(s seglog.Segment, list *event.List) bool {
		if s.First >= behind && k.wanted(s.Last) && k.seen(s.First) < patientCompaction {
			return false
		}
		erases := k.s.lost.load().erases(s.First)
		if list.Hold && !erases && bytes <= mostHidden && remembered[s.First] {
			return false
		}
		return erases || bytes > mostHidden || 4*list.Gone.Len() >= events[s.First]
	}
}

// longestHold is how long files keep what was deleted, for the sake of late repeats.
const longestHold = 24 * time.Hour

// behindCompaction is how many segments before the active one are left alone for a while.
const behindCompaction = 4

// seen is how long ago a segment was first looked at.
func (k *keeper) seen(segment uint64) time.Duration {
	if k.waits == nil {
		k.waits = map[uint64]time.Time{}
	}
	if _, known := k.waits[segment]; !known {
		k.waits[segment] = time.Now()
	}
	return time.Since(k.waits[segment])
}

// pace leaves disk and processor to appends while there are any: compaction then rests for most of the time.
func (k *keeper) pace(bytes int) error {
	if k.paced += bytes; k.paced < paceBytes {
		return nil
	}
	k.paced = 0
	last, busy := k.s.disk.Log.Last(), k.s.queued.Load() > 0
	rest := time.Duration(0)
	if busy || last != k.last {
		rest = min(restTimes*time.Since(k.since), longestRest)
	}
	k.last = last
	t := time.NewTimer(rest)
	defer t.Stop()
	select {
	case <-k.stop:
		return context.Canceled
	case <-t.C:
	}
	k.since = time.Now()
	return nil
}

const (
	// paceBytes is how much is read between two rests: while that lasts, appends may wait for a core.
	paceBytes = 256 << 10
	// restTimes is how many times as long as it worked compaction rests beside appends. It works on two cores, and what it writes costs their syncs time.
	restTimes   = 8
	longestRest = 200 * time.Millisecond
)
