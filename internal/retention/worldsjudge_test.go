package retention

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// look reads what the shard has.
func (w *world) look() {
	w.t.Helper()
	if err := patiently(w.read); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) read() error {
	r, err := w.s.Read(w.t.Context(), event.ReadSpec{Scope: event.ScopeAll, Shard: 1})
	if err != nil {
		return err
	}
	defer r.Close()
	w.kept = nil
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
				w.take(fact{stream{string(v.Topic), string(v.Key)}, v.Offset, v.Revision, time.Unix(0, v.Recorded), int64(len(e))})
			}
		}
	}
}

// take holds that no number comes again.
func (w *world) take(f fact) {
	w.t.Helper()
	if head := w.heads[f.stream]; f.offset > w.last {
		if f.revision <= head.revision {
			w.t.Fatalf("%v has a revision again that %v had", f, head)
		}
		w.heads[f.stream], w.last = f, f.offset
	}
	w.kept = append(w.kept, f)
}

// sure is how late it is at least.
func (w *world) sure() time.Time {
	now := w.clock.Now()
	for _, r := range w.w.Rules {
		if !r.Said.Before(w.jumped) {
			return now
		}
	}
	for _, j := range w.jumps {
		now = now.Add(-j.Off)
	}
	return now
}

// judge holds of each event that a round has removed that its topic's rule lets it go, and that no reader waits for it whose time is not over. One whose time
// is over is said to have lost something.
func (w *world) judge(was []fact) {
	w.t.Helper()
	stays := map[uint64]bool{}
	for _, f := range w.kept {
		stays[f.offset] = true
	}
	w.latest = later(w.latest, w.sure())
	gone := 0
	for i, f := range was {
		if stays[f.offset] {
			continue
		}
		gone++
		if rule := w.w.Rules[f.topic]; !w.lets(&rule, f, was[i+1:]) {
			w.t.Fatalf("%v is gone, and the rule %+v keeps it", f, rule)
		}
		for _, s := range w.readers {
			if !s.wants(f) {
				continue
			}
			if waited := w.sure().Sub(later(f.recorded, s.since)); waited < s.hold {
				w.t.Fatalf("%v is gone, for which %+v has waited for %s only", f, s, waited)
			}
			if !w.warned["subscription "+s.name] {
				w.t.Fatalf("nobody is warned that %v is gone, which %+v has not had", f, s)
			}
		}
	}
	if gone > 0 {
		w.say("%d events are gone, and %d left", gone, len(w.kept))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// lets reports whether a rule lets an event go when these stand behind it.
func (w *world) lets(r *Rule, f fact, behind []fact) bool {
	now, sure := w.clock.Now(), w.sure()
	if now.Before(r.From) {
		before := r.Before
		if before == nil {
			return false
		}
		old := *before
		old.From = time.Time{}
		if !w.lets(&old, f, behind) {
			return false
		}
	}
	age, events, bytes, segment := now.Sub(f.recorded), uint64(0), int64(0), uint64(0)
	for _, b := range behind {
		if b.topic != f.topic {
			continue
		}
		if at := w.segmentOf(b.offset); at != segment {
			segment, bytes = at, bytes+aside
		}
		if events, bytes = events+1, bytes+b.bytes+beside; r.Newest && b.stream == f.stream && f.key != "" && (r.After == 0 || w.latest.Sub(b.recorded) >= r.After) && now.Sub(b.recorded) >= minAge {
			return true
		}
	}
	window := w.s.Window()
	const notes = 5 // that the round has written since
	forgotten := age >= window.IDWindow || w.portions[len(w.portions)-1].LastOffset+notes-f.offset >= window.IDWindowEvents
	return age >= minAge && (r.Events > 0 && events >= r.Events || r.Bytes > 0 && bytes >= r.Bytes || r.Age > 0 && sure.Sub(f.recorded) >= r.Age && forgotten)
}

// beside is what the log takes for an event beside itself at most, and aside for a segment.
const beside, aside = 400, 5000

// segmentOf finds the segment that had an offset before the last round.
func (w *world) segmentOf(offset uint64) uint64 {
	for i := range w.portions {
		if offset <= w.portions[i].LastOffset {
			return w.portions[i].Segment
		}
	}
	return 0
}

// end has all readers finish, and holds that all goes then that may go.
func (w *world) end() {
	w.readers = nil
	for range 8 {
		w.pass(25 * time.Hour)
		w.pass(2 * time.Minute)
	}
	w.chart()
	sealed, portions := uint64(0), w.portions
	for i := range portions {
		if portions[i].Sealed {
			sealed = portions[i].LastOffset
		}
	}
	w.replacedGo(sealed)
	for i := range portions {
		first, last := portions[i].FirstOffset, portions[i].LastOffset
		in := slices.DeleteFunc(slices.Clone(w.kept), func(f fact) bool { return f.offset < first || f.offset > last })
		if len(in) == 0 {
			continue
		}
		if portions[i].Sealed && !slices.ContainsFunc(in, w.limitKeeps) {
			w.t.Fatalf("the first segment stays, of which nothing is to be kept: %v", in)
		}
		break
	}
	for _, topic := range w.topics {
		for _, key := range []string{"", "1", "2", "3", "4"} {
			w.put(topic, key, "last "+topic+key, 10, nil)
		}
	}
	last := w.last
	if w.look(); w.last < last+uint64(5*len(w.topics)) {
		w.t.Fatalf("the newest event is %d, behind %d", w.last, last)
	}
}

// limitKeeps reports whether limits keep an event, however late it is.
func (w *world) limitKeeps(f fact) bool {
	rule := w.w.Rules[f.topic]
	rule.Newest = false
	i := slices.Index(w.kept, f)
	behind := slices.DeleteFunc(slices.Clone(w.kept[i+1:]), func(b fact) bool { return b.topic != f.topic })
	segment := uint64(0)
	for i := range behind { // what they take is not known to the byte
		if behind[i].bytes -= beside; w.segmentOf(behind[i].offset) != segment {
			segment = w.segmentOf(behind[i].offset)
			behind[i].bytes -= aside
		}
	}
	return !w.lets(&rule, f, behind)
}

// chart notes which segments there are.
func (w *world) chart() {
	w.t.Helper()
	w.settle()
	var err error
	if w.portions, err = w.s.Portions(); err != nil {
		w.t.Fatal(err)
	}
}

// replacedGo holds that nothing is left that an event up to an offset has replaced.
func (w *world) replacedGo(sealed uint64) {
	newest := map[stream]fact{}
	for _, f := range slices.Backward(w.kept) {
		if f.offset > sealed || f.key == "" || !w.w.Rules[f.topic].Newest {
			continue
		}
		if by, replaced := newest[f.stream]; replaced {
			w.t.Fatalf("%v is left, and %v has replaced it", f, by)
		}
		newest[f.stream] = f
	}
}
