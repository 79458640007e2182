package shard

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// CompactionMode defines which events of a stream are superseded by later ones.
type CompactionMode struct {
	// Newest supersedes everything before the newest event. Events without a key are not updates of one item, and are
	// kept.
	Newest bool
	// Needs, if set with Newest, returns nil for an event that supersedes all earlier ones. For any other, it returns a
	// function that is called with the earlier events, newest first, and reports whether each must be kept.
	Needs func(e *eventwire.View) func(earlier *eventwire.View) bool
	// States, unless Newest is set, selects entity snapshots by type. The newest Spares of them are kept as fallbacks,
	// and the one before those supersedes all earlier events.
	States event.SnapshotSelector
	Spares int
	// UpTo, if set, is the recorded time after which events supersede nothing. Their segment must be scanned again.
	UpTo time.Time
	// Examined and Found are outputs: the number of streams searched for such a snapshot, and of those that have one.
	Examined, Found uint64
}

const (
	// streamsPerLock is the number of streams examined before the read lock is released.
	streamsPerLock = 64
	// maxOtherStates limits the snapshots of other types that are skipped in one stream.
	maxOtherStates = 256
	// maxSparesRead is the number of spare snapshots that are read to check their type. Further ones are only counted,
	// since a snapshot can be a megabyte.
	maxSparesRead = 64
)

// SelectSuperseded adds to a selection the events, in or before a segment, that the segment's events and snapshots
// supersede. It must be called for each segment in order, and assumes that the previous call's selection will be
// removed. It therefore examines each event once and ignores idle streams. mode returns a stream's compaction mode, or
// nil to keep all its events. Only the streams of the given topics are read.
func (s *Shard) SelectSuperseded(
	ctx context.Context, segment uint64, topics []string, mode func(topic, key []byte) *CompactionMode, x *Selection,
) error {
	c := supersededScan{s: &s.store, segment: segment, selected: x, partial: map[string]bool{}}
	all, err := c.streamsToCompact(topics, mode)
	for len(all) > 0 && err == nil {
		n := 1
		for n < len(all) && bytes.Equal(all[n].topic, all[0].topic) {
			n++
		}
		err = c.selectInTopic(ctx, all[:n])
		all = all[n:]
	}
	return s.reportCorruption(err)
}

// supersededScan is one call of SelectSuperseded: it finds the events that one segment makes obsolete.
type supersededScan struct {
	s        *store
	segment  uint64     // the first entry index of the scanned segment
	selected *Selection // collects the superseded events
	// partial has the topics in which some stream keeps all its events.
	partial map[string]bool
}

// selectInTopic selects the superseded events in streams of one topic.
func (c *supersededScan) selectInTopic(ctx context.Context, all []streamInSegment) (err error) {
	if upTo := all[0].mode.UpTo; !upTo.IsZero() {
		all, err = c.streamsAsOf(ctx, all, upTo)
		if err != nil || len(all) == 0 {
			return err
		}
	}
	isWholeTopic := !c.partial[string(all[0].topic)]
	if isWholeTopic && !slices.ContainsFunc(all, func(r streamInSegment) bool { return !r.mode.Newest }) {
		return c.selectAllButNewest(ctx, all)
	}
	for some := range slices.Chunk(all, streamsPerLock) {
		if err := c.s.withReadLock(ctx, func() error {
			for i := range some {
				if err := c.selectInStream(&some[i]); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// streamsAsOf returns the streams that had events in the segment at a recorded time, with their heads at that time.
func (c *supersededScan) streamsAsOf(ctx context.Context, all []streamInSegment, t time.Time) (then []streamInSegment, err error) {
	var end uint64
	err = c.s.withReadLock(ctx, func() (err error) {
		end, err = c.s.ix.AtTime(t.UnixNano() + 1)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		last, err := c.lastBefore(ctx, &r, end)
		if err != nil {
			return nil, err
		}
		if last.Offset > 0 && last.Loc.Entry >= c.segment {
			r.head = index.Head{Offset: last.Offset, Revision: last.Revision}
			then = append(then, r)
		}
	}
	return then, nil
}

// lastBefore returns a stream's last event before an offset that has not been removed, or zero if there is none.
func (c *supersededScan) lastBefore(ctx context.Context, r *streamInSegment, end uint64) (last index.Posting, err error) {
	it := c.s.ix.StreamBefore(c.segment, r.topic, r.key, r.head.Revision)
	defer it.Close()
	matches := func(p index.Posting) bool { return p.Offset < end && !c.s.removed.load().isRemoved(p.Offset) }
	var some [64]index.Posting
	for {
		n := 0
		err := c.s.withReadLock(ctx, func() (err error) {
			n, err = it.Next(some[:])
			return err
		})
		if err != nil || n == 0 {
			return index.Posting{}, err
		}
		if i := slices.IndexFunc(some[:n], matches); i >= 0 {
			return some[i], nil
		}
	}
}

// streamInSegment is a stream that has events in a segment. head is the newest of them.
type streamInSegment struct {
	topic, key []byte
	head       index.Head
	mode       *CompactionMode
}

// isKeyless reports whether this is a user topic's stream without a key. Its events are not updates of one item, so all
// are kept.
func (r *streamInSegment) isKeyless() bool { return len(r.key) == 0 && !event.IsSystem(r.topic) }

// streamsToCompact lists the streams that have events in the segment and for which mode returns a compaction mode.
func (c *supersededScan) streamsToCompact(
	topics []string, mode func(topic, key []byte) *CompactionMode,
) (all []streamInSegment, err error) {
	if err := c.s.acquire(); err != nil {
		return nil, err
	}
	defer c.s.release()
	var names []byte // one allocation for all topics and keys
	add := func(topic, key []byte, head index.Head) bool {
		h := mode(topic, key)
		if h == nil {
			c.partial[string(topic)] = true
			return true
		}
		at := len(names)
		names = append(append(names, topic...), key...)
		middle := at + len(topic)
		all = append(all, streamInSegment{names[at:middle:middle], names[middle:len(names):len(names)], head, h})
		return true
	}
	for _, topic := range topics {
		if err := c.s.ix.EachStreamOf(c.segment, []byte(topic), add); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// selectInStream selects a stream's events before its newest event, or before its base snapshot.
func (c *supersededScan) selectInStream(r *streamInSegment) (err error) {
	first := r.head.Revision
	if !r.mode.Newest {
		if first, err = c.baseSnapshot(r); err != nil {
			return err
		}
		r.mode.Examined++
	}
	return c.selectBefore(r, first)
}

// selectEarlier adds to kept the offsets of a stream's newest event and of those that it needs. It selects the other
// events before the scanned segment, which starts at the offset first. The scans of earlier segments have already
// selected everything before an event that needs no others.
func (c *supersededScan) selectEarlier(ctx context.Context, r *streamInSegment, first uint64, kept *event.Offsets) error {
	it := c.s.ix.StreamBefore(c.segment, r.topic, r.key, r.head.Revision)
	defer it.Close()
	var needs func(*eventwire.View) bool
	var some [16]index.Posting
	for found, more := false, true; more; {
		err := c.s.withReadLock(ctx, func() error {
			n, err := it.Next(some[:])
			more = n > 0
			for _, p := range some[:n] {
				if found && needs == nil && p.Offset >= first || c.s.removed.load().isRemoved(p.Offset) || c.selected.has(c.s.disk.Log, p) {
					continue
				}
				v, own, err := c.needsOf(r, p)
				if err != nil {
					return err
				}
				if !found || needs != nil && needs(&v) {
					kept.Put(p.Offset)
				} else if p.Offset < first {
					c.selected.add(c.s.disk.Log, r.topic, p)
				}
				if !found || own == nil {
					found, needs = true, own
				}
				if more = own != nil || p.Offset >= first; !more {
					break
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// needsOf reads an event if the stream's mode depends on that, and returns the result of CompactionMode.Needs.
func (c *supersededScan) needsOf(r *streamInSegment, p index.Posting) (v eventwire.View, needs func(*eventwire.View) bool, err error) {
	if r.mode.Needs == nil {
		return v, nil, nil
	}
	if v, err = c.s.resolver.view(p.Offset); err != nil {
		return v, nil, err
	}
	return v, r.mode.Needs(&v), nil
}

// selectAllButNewest selects a topic's events up to a segment, except the newest of each stream and those that it needs.
// all must have every stream of the topic in the segment.
func (c *supersededScan) selectAllButNewest(ctx context.Context, all []streamInSegment) error {
	var newest event.Offsets
	first, last := all[0].head.Offset, uint64(0)
	for i := range all {
		newest.Put(all[i].head.Offset)
		last = max(last, all[i].head.Offset)
	}
	if m, ok := c.s.ix.Summary(c.segment); ok {
		first = m.FirstOffset
	}
	for i := range all {
		var err error
		if r := &all[i]; r.isKeyless() {
			err = c.offsetsOf(ctx, r, first, &newest)
		} else if r.head.Revision > 1 {
			err = c.selectEarlier(ctx, r, first, &newest)
		}
		if err != nil {
			return err
		}
	}
	it := c.s.ix.Topic(all[0].topic, first, false)
	defer it.Close()
	var some [1024]index.Posting
	for first <= last {
		err := c.s.withReadLock(ctx, func() error {
			n, err := it.Next(some[:])
			if first = last + 1; n > 0 {
				first = some[n-1].Offset + 1
			}
			removals := c.s.removed.load()
			for _, p := range some[:n] {
				if p.Offset <= last && !newest.Has(p.Offset) && !removals.isRemoved(p.Offset) {
					c.selected.add(c.s.disk.Log, all[0].topic, p)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// offsetsOf adds the offsets of a stream's events in the scanned segment to to. first is the segment's first offset.
func (c *supersededScan) offsetsOf(ctx context.Context, r *streamInSegment, first uint64, to *event.Offsets) error {
	it := c.s.ix.StreamBefore(c.segment, r.topic, r.key, r.head.Revision)
	defer it.Close()
	var some [1024]index.Posting
	for more := true; more; {
		err := c.s.withReadLock(ctx, func() error {
			n, err := it.Next(some[:])
			more = n > 0 && some[n-1].Offset > first
			for _, p := range some[:n] {
				if p.Offset >= first {
					to.Put(p.Offset)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// baseSnapshot returns the revision of the snapshot that supersedes a stream's earlier events: the newest one up to the
// end of the scanned segment that is followed by enough spare snapshots. It returns 0 if there is none.
func (c *supersededScan) baseSnapshot(r *streamInSegment) (revision uint64, err error) {
	behind := 0
	countOnly := func() bool { return behind >= maxSparesRead && behind < r.mode.Spares }
	if r.mode.Spares > 0 { // Count later snapshots first; the newest Spares of them suffice.
		err = c.eachState(r, ^uint64(0), r.head.Revision, countOnly, func(uint64) bool {
			behind++
			return behind < r.mode.Spares
		})
	}
	if err == nil {
		err = c.eachState(r, r.head.Revision, 0, countOnly, func(at uint64) bool {
			if behind++; behind > r.mode.Spares {
				revision = at
			}
			return revision == 0
		})
	}
	if behind > 0 {
		r.mode.Found++
	}
	return revision, err
}

// eachState calls f with the revisions of a stream's wanted snapshots, descending from atMost to just above the given
// revision, until f returns false. While countOnly returns true, snapshots are assumed to be wanted without being read.
func (c *supersededScan) eachState(r *streamInSegment, atMost, above uint64, countOnly func() bool, f func(revision uint64) bool) error {
	l := loader{r: reader{s: c.s}, spec: event.LoadSpec{Topic: r.topic, Key: r.key}}
	for others := 0; others < maxOtherStates && atMost > above; {
		revision, loc, ok, err := c.s.ix.State(r.topic, r.key, atMost)
		if err != nil || !ok || revision <= above {
			return err
		}
		wanted, err := l.isRetained(revision)
		if err != nil {
			return err
		}
		if wanted && !countOnly() {
			snap, err := l.state(revision, loc)
			if err != nil {
				return err
			}
			wanted = snap.Type != event.Tombstone && r.mode.States.Has(snap.Type, snap.Version)
		}
		if !wanted {
			others++
		} else if !f(revision) {
			return nil
		}
		atMost = revision - 1
	}
	return nil
}

// selectBefore selects a stream's events before a revision. It stops at events that are already removed, since none
// remain before those.
func (c *supersededScan) selectBefore(r *streamInSegment, revision uint64) error {
	if revision <= 1 {
		return nil
	}
	removals := c.s.removed.load()
	it := c.s.ix.StreamBefore(c.segment, r.topic, r.key, revision-1)
	defer it.Close()
	var some [256]index.Posting
	for {
		n, err := it.Next(some[:])
		if err != nil {
			return err
		}
		found := c.selected.Len()
		for _, p := range some[:n] {
			if !removals.isRemoved(p.Offset) {
				c.selected.add(c.s.disk.Log, r.topic, p)
			}
		}
		if c.selected.Len() == found {
			return nil
		}
	}
}
