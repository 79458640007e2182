package retention

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// reload reads the shard's retained events.
func (w *simulation) reload() {
	w.t.Helper()
	if err := retryOnTimeout(w.read); err != nil {
		w.t.Fatal(err)
	}
}

func (w *simulation) read() error {
	r, err := w.s.Read(w.t.Context(), event.ReadSpec{Scope: event.ScopeAll, Shard: 1})
	if err != nil {
		return err
	}
	defer r.Close()
	w.retained = nil
	for {
		b, err := r.Next(w.t.Context())
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				w.t.Fatal(err)
			}
			if !event.IsSystem(v.Topic) {
				w.record(simEvent{stream{string(v.Topic), string(v.Key)}, v.Offset, v.Revision, time.Unix(0, v.Recorded), int64(len(e))})
			}
		}
	}
}

// record records an event and checks that no revision is reused.
func (w *simulation) record(f simEvent) {
	w.t.Helper()
	if head := w.heads[f.stream]; f.offset > w.last {
		if f.revision <= head.revision {
			w.t.Fatalf("%v reuses the revision of %v", f, head)
		}
		w.heads[f.stream], w.last = f, f.offset
	}
	w.retained = append(w.retained, f)
}

// safeNow returns a lower bound for the current time.
func (w *simulation) safeNow() time.Time {
	now := w.clock.Now()
	for _, r := range w.w.Rules {
		if !r.ForcedAt.Before(w.jumped) {
			return now
		}
	}
	for _, j := range w.jumps {
		now = now.Add(-j.Size)
	}
	return now
}

// checkRemovals checks every event that a round removed: its topic's policy must allow that, and no reader with an
// unexpired hold may need it. A reader whose hold has expired must have been named in a warning.
func (w *simulation) checkRemovals(was []simEvent) {
	w.t.Helper()
	stays := map[uint64]bool{}
	for _, f := range w.retained {
		stays[f.offset] = true
	}
	w.latest = later(w.latest, w.safeNow())
	gone := 0
	for i, f := range was {
		if stays[f.offset] {
			continue
		}
		gone++
		if policy := w.w.Rules[f.topic]; !w.allowsDeletion(&policy, f, was[i+1:]) {
			w.t.Fatalf("%v was deleted, but the policy %+v keeps it", f, policy)
		}
		for _, s := range w.readers {
			if !s.wants(f) {
				continue
			}
			if waited := w.safeNow().Sub(later(f.recorded, s.since)); waited < s.hold {
				w.t.Fatalf("%v was deleted, but %+v had held it for only %s", f, s, waited)
			}
			if !w.warned["subscription "+s.name] {
				w.t.Fatalf("%v was deleted without a warning, although %+v had not received it", f, s)
			}
		}
	}
	if gone > 0 {
		w.logf("%d events were deleted, %d remain", gone, len(w.retained))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// allowsDeletion reports whether a policy allows an event to be deleted, given the events after it.
func (w *simulation) allowsDeletion(r *Policy, f simEvent, behind []simEvent) bool {
	now, sure := w.clock.Now(), w.safeNow()
	if now.Before(r.EffectiveFrom) {
		before := r.Previous
		if before == nil {
			return false
		}
		old := *before
		old.EffectiveFrom = time.Time{}
		if !w.allowsDeletion(&old, f, behind) {
			return false
		}
	}
	age, events, bytes, segment := now.Sub(f.recorded), uint64(0), int64(0), uint64(0)
	for _, b := range behind {
		if b.topic != f.topic {
			continue
		}
		if at := w.segmentOf(b.offset); at != segment {
			segment, bytes = at, bytes+segmentOverhead
		}
		if events, bytes = events+1, bytes+b.bytes+eventOverhead; r.Newest && b.stream == f.stream && f.key != "" && (r.After == 0 || w.latest.Sub(b.recorded) >= r.After) && now.Sub(b.recorded) >= minAge {
			return true
		}
	}
	window := w.s.DedupWindow()
	const notes = 5 // checkpoints that the round may have written since
	forgotten := age >= window.IDWindow || w.segmentStats[len(w.segmentStats)-1].LastOffset+notes-f.offset >= window.IDWindowEvents
	return age >= minAge && (r.Events > 0 && events >= r.Events || r.Bytes > 0 && bytes >= r.Bytes || r.Age > 0 && sure.Sub(f.recorded) >= r.Age && forgotten)
}

// eventOverhead and segmentOverhead are upper bounds for the log's overhead per event and per segment.
const eventOverhead, segmentOverhead = 400, 5000

// segmentOf returns the segment that contained an offset before the last round.
func (w *simulation) segmentOf(offset uint64) uint64 {
	for i := range w.segmentStats {
		if offset <= w.segmentStats[i].LastOffset {
			return w.segmentStats[i].Segment
		}
	}
	return 0
}

// end lets all readers finish, and checks that everything deletable is then deleted.
func (w *simulation) end() {
	w.readers = nil
	for range 8 {
		w.advanceTime(25 * time.Hour)
		w.advanceTime(2 * time.Minute)
	}
	w.recordSegments()
	sealed, stats := uint64(0), w.segmentStats
	for i := range stats {
		if stats[i].Sealed {
			sealed = stats[i].LastOffset
		}
	}
	w.checkCompacted(sealed)
	for _, topic := range w.topics {
		w.checkExpired(topic)
	}
	for _, topic := range w.topics {
		for _, key := range []string{"", "1", "2", "3", "4"} {
			w.put(topic, key, "last "+topic+key, 10, nil)
		}
	}
	last := w.last
	if w.reload(); w.last < last+uint64(5*len(w.topics)) {
		w.t.Fatalf("the newest offset is %d, after %d", w.last, last)
	}
}

// checkExpired checks that the first segment with events of a topic is open, or has one that the policy keeps.
func (w *simulation) checkExpired(topic string) {
	for _, p := range w.segmentStats {
		in := slices.DeleteFunc(slices.Clone(w.retained), func(f simEvent) bool {
			return f.topic != topic || f.offset < p.FirstOffset || f.offset > p.LastOffset
		})
		if len(in) == 0 {
			continue
		}
		if p.Sealed && !slices.ContainsFunc(in, w.limitKeeps) {
			w.t.Fatalf("all events of %s in its first segment have expired, but remain: %v", topic, in)
		}
		return
	}
}

// checkResume checks that a topic read from the position before a deleted event fails, unless compaction deleted it.
// It also checks each topic's event count, which includes superseded events until their files are rewritten.
func (w *simulation) checkResume(was []simEvent) {
	w.t.Helper()
	for _, topic := range w.topics {
		of := func(all []simEvent) []simEvent {
			return slices.DeleteFunc(slices.Clone(all), func(f simEvent) bool { return f.topic != topic })
		}
		before, kept := of(was), of(w.retained)
		w.compacted[topic] = w.compacted[topic] || w.w.Rules[topic].Newest
		if n, err := w.s.TopicEvents([]byte(topic)); err != nil || n < uint64(len(kept)) || n > uint64(len(kept)) && !w.compacted[topic] {
			w.t.Fatalf("%s has %d events, but %d are counted: %v", topic, len(kept), n, err)
		}
		gone := len(before) - len(kept)
		if gone == 0 || w.w.Rules[topic].Newest {
			continue
		}
		if !slices.Equal(before[gone:], kept) {
			w.t.Fatalf("the deleted events of %s were not its oldest", topic)
		}
		if _, err := w.readAfter(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}, before[gone-1].offset-1); errs.CodeOf(err) != errs.Trimmed {
			w.t.Fatalf("a read that misses %v returned %v", before[gone-1], err)
		}
	}
}

// limitKeeps reports whether the size or count limits keep an event, regardless of time.
func (w *simulation) limitKeeps(f simEvent) bool {
	policy := w.w.Rules[f.topic]
	policy.Newest = false
	i := slices.Index(w.retained, f)
	behind := slices.DeleteFunc(slices.Clone(w.retained[i+1:]), func(b simEvent) bool { return b.topic != f.topic })
	segment := uint64(0)
	for i := range behind { // their exact size is unknown
		if behind[i].bytes -= eventOverhead; w.segmentOf(behind[i].offset) != segment {
			segment = w.segmentOf(behind[i].offset)
			behind[i].bytes -= segmentOverhead
		}
	}
	return !w.allowsDeletion(&policy, f, behind)
}

// recordSegments records the current segments.
func (w *simulation) recordSegments() {
	w.t.Helper()
	w.settle()
	var err error
	if w.segmentStats, err = w.s.SegmentStats(); err != nil {
		w.t.Fatal(err)
	}
}

// checkCompacted checks that no event remains that is superseded by an event up to the given offset.
func (w *simulation) checkCompacted(sealed uint64) {
	newest := map[stream]simEvent{}
	for _, f := range slices.Backward(w.retained) {
		if f.offset > sealed || f.key == "" || !w.w.Rules[f.topic].Newest {
			continue
		}
		if by, replaced := newest[f.stream]; replaced {
			w.t.Fatalf("%v remains, although %v supersedes it", f, by)
		}
		newest[f.stream] = f
	}
}
