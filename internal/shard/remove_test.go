package shard

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// until waits for a condition.
func until(t fataler, what string, met func() bool) {
	t.Helper()
	if !testkit.Poll(met) {
		t.Fatalf("timed out waiting for: %s", what)
	}
}

// trim removes the segments before the n-th.
func (r *fixture) trim(n int) event.Removal {
	r.t.Helper()
	seg := r.s.Segments()[n]
	es, err := r.s.disk.Log.Entries(seg.First, seg.First+1, 1)
	if err != nil {
		r.t.Fatal(err)
	}
	p, err := preludeOf(es[0])
	if err != nil {
		r.t.Fatal(err)
	}
	var got event.Removal
	err = r.s.Remove(context.Background(), func(next *event.Removal) error {
		next.Entry, next.Offset = seg.First, p.FirstOffset
		next.Topics = []event.TopicRemoval{{Topic: "filler", Offset: p.FirstOffset - 1, Floor: 1000}}
		got = *next
		return nil
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return got
}

// TestTrim trims the start of a log. Readers start after it or are rejected, and offsets and revisions are never
// reused, also after a restart without the index.
func TestTrim(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("other", "quiet", event.Expect{}, "first"))
	r.fill("early", 4)
	kept := r.fill("late", 3)
	gone := r.trim(4)
	until(t, "the files are removed", func() bool { return r.s.disk.Log.First() == gone.Entry })
	check := func() {
		t.Helper()
		ids := r.ids()
		if !slices.Equal(ids[len(ids)-len(kept):], kept) || slices.Contains(ids, "first") {
			t.Errorf("%d events are left: %v…", len(ids), ids[:min(5, len(ids))])
		}
		_, err := r.read(event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.AtPosition, Position: r.s.position(3)}})
		wantCode(t, err, errs.Trimmed)
		_, err = r.read(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("filler"), From: event.Point{Kind: event.AtPosition, Position: r.s.position(3)}})
		wantCode(t, err, errs.Trimmed)
		if _, err = r.read(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("never"), From: event.Point{Kind: event.AtPosition, Position: r.s.position(3)}}); err != nil {
			t.Errorf("a topic that has lost nothing: %v", err)
		}
		if back, err := r.read(event.ReadSpec{Scope: event.ScopeAll, Backwards: true, From: event.Point{Kind: event.End}}); err != nil || len(back) != len(ids) {
			t.Errorf("backwards there are %d of %d: %v", len(back), len(ids), err)
		}
	}
	check()
	for i := range 3 {
		r.close()
		if i == 1 {
			if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
				t.Fatal(err)
			}
		}
		if i == 2 {
			if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
				t.Fatal(err)
			}
			if err := r.mem.RemoveAll(r.o.Dir); err != nil {
				t.Fatal(err)
			}
		}
		r.open().mustServe()
		check()
	}
	o := r.mustAppend(one("filler", "new", event.Expect{Kind: event.None}, "new"))
	if o.Streams[0].FirstRevision != 1001 {
		t.Errorf("a stream begins at revision %d, where others had a thousand", o.Streams[0].FirstRevision)
	}
	if o = r.mustAppend(one("filler", "new", event.Expect{Kind: event.Exact, Revision: 1001}, "next")); o.Streams[0].FirstRevision != 1002 {
		t.Errorf("the stream continues at revision %d", o.Streams[0].FirstRevision)
	}
}

// TestCompactedShard removes two of every three events from each sealed segment, and reads the rest in every way.
func TestCompactedShard(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	commits := uint64(0)
	for i := 0; r.s.Status().Segments < 8 || i%4 > 0; i++ {
		commits++
		c := one("a", fmt.Sprint(i%4), event.Expect{}, fmt.Sprintf("%d-x", i), fmt.Sprintf("%d-y", i), fmt.Sprintf("%d-z", i))
		c.CommandID = fmt.Appendf(nil, "command %d", i)
		r.mustAppend(c)
	}
	until(t, "segments are sealed", func() bool { return len(r.s.ix.Ingested()) >= 5 })
	before := r.ids()
	var want []string
	marks := r.s.ix.Ingested()
	end := marks[len(marks)-1].LastOffset
	for i, id := range before {
		if id[len(id)-1] == 'z' || uint64(i) >= end {
			want = append(want, id)
		}
	}
	for at := 0; at < len(marks); at += 2 {
		err := r.s.Remove(context.Background(), func(next *event.Removal) error {
			next.Topics = []event.TopicRemoval{{Topic: "a", Offset: end}}
			for _, m := range marks[at:min(at+2, len(marks))] {
				list := event.RemovalList{Segment: m.Segment, Erase: true, Offsets: event.NewOffsets(m.FirstOffset, m.LastOffset)}
				for offset := m.FirstOffset; offset <= m.LastOffset; offset++ {
					if offset%3 != 0 {
						list.Offsets.Add(offset)
					}
				}
				next.Lists = append(next.Lists, list)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	check := func(what string) {
		t.Helper()
		if ids := r.ids(); !slices.Equal(ids, want) {
			t.Fatalf("%s: %d are left of %d: %v…", what, len(ids), len(want), ids[:min(9, len(ids))])
		}
		n := 0
		for key := range 4 {
			events, err := r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("a"), Key: fmt.Append(nil, key)})
			if err != nil {
				t.Fatal(err)
			}
			n += len(events)
		}
		if n != len(want) {
			t.Fatalf("%s: the streams have %d of %d", what, n, len(want))
		}
		_, err := r.s.Load(context.Background(), event.LoadSpec{Topic: []byte("a"), Key: []byte("0"), MaxBytes: 1 << 20})
		wantCode(t, err, errs.Trimmed)
	}
	check("hidden")
	r.close()
	r.open().mustServe()
	check("hidden, after a start")
	until(t, "the removals are sealed", func() bool { return r.s.removed.load().at < r.s.disk.Log.SealedBefore(0) })
	r.s.maint.compact(func(seglog.Segment, *event.RemovalList) bool { return true })
	check("compacted")
	for _, s := range r.s.Segments()[:len(marks)] {
		if s.Generation == 0 {
			t.Errorf("segment %d was not compacted", s.First)
		}
	}
	for _, index := range []bool{true, false} {
		r.close()
		if !index {
			if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
				t.Fatal(err)
			}
			if err := r.mem.RemoveAll(r.o.Dir); err != nil {
				t.Fatal(err)
			}
		}
		r.open().mustServe()
		check(fmt.Sprintf("after a start, with index %v", index))
	}
	if o := r.mustAppend(one("a", "0", event.Expect{}, "more")); o.Streams[0].FirstRevision != 3*commits/4+1 {
		t.Errorf("the stream continues at revision %d", o.Streams[0].FirstRevision)
	}
}

// TestRemoveSelected removes a stream's events one by one, some of them twice, and checks that the others stay. It then
// trims whole segments, as long as no system stream is lost.
func TestRemoveSelected(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(event.NewSystem(event.Cursors, "c/0", event.Expect{}, &event.Event{ID: "cursor", Type: "cursor.moved"}, nil))
	ids := r.fill("x", 5)
	want := map[int]bool{}
	for _, some := range [][]int{{0, 3, 4}, {4, 5, 40}, {6}} {
		var x Selection
		for _, n := range some {
			p, ok, err := lockedPostingAt(r.s, []byte("filler"), []byte("x"), uint64(n)+1)
			if err != nil || !ok {
				t.Fatal(ok, err)
			}
			x.Add(r.s, []byte("filler"), p)
			want[n] = true
		}
		if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
			t.Fatal(err)
		}
	}
	var left []string
	for i, id := range ids {
		if !want[i] {
			left = append(left, id)
		}
	}
	if got := r.ids(); !slices.Equal(got[len(got)-len(left):], left) {
		t.Errorf("%d events are left of %d", len(got), len(ids))
	}
	second := r.s.Segments()[2].First
	until(t, "segments are sealed", func() bool { return len(r.s.ix.Ingested()) >= 3 })
	err := r.s.TrimBefore(t.Context(), second)
	wantCode(t, err, errs.Conflict)
	r.mustAppend(event.NewSystem(event.Cursors, "c/0", event.Expect{}, &event.Event{ID: "again", Type: "cursor.moved"}, nil))
	if err := r.s.TrimBefore(t.Context(), second); err != nil {
		t.Fatal(err)
	}
	if l := r.s.removed.load(); l.Entry != second || l.forTopic([]byte("filler")).Floor != 0 || l.forTopic([]byte("filler")).Offset == 0 {
		t.Errorf("%+v", l)
	}
}

// TestCompactionWaitsForItsRemoval checks that no file is compacted for a removal record that can still be truncated.
func TestCompactionWaitsForItsRemoval(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.fill("x", 3)
	until(t, "a segment is ingested", func() bool { return r.s.ix.Newest() > 0 })
	list := event.RemovalList{Segment: 1, Offsets: event.NewOffsets(1, 1)}
	list.Offsets.Add(1)
	all := func(seglog.Segment, *event.RemovalList) bool { return true }
	for entry, want := range map[uint64]bool{1: true, r.s.disk.Log.Last(): false} {
		l := newRemovalState()
		l.apply(entry, &event.Removal{Lists: []event.RemovalList{list}})
		if _, due := nextCompaction(r.s.disk.Log, r.s.ix, l.load(), all); due != want {
			t.Errorf("a segment is compacted by entry %d: %v", entry, due)
		}
	}
}

// TestDeleteTrimmedWithOngoingDeletions checks that trimmed segments are deleted once their removal record is sealed, even if
// ongoing stream deletions keep the newest record unsealed.
func TestDeleteTrimmedWithOngoingDeletions(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.fill("x", 4)
	until(t, "a segment is sealed", func() bool { return r.s.disk.Log.SealedBefore(0) > 1 })
	sealed, open := r.s.disk.Log.SealedBefore(0)-1, r.s.disk.Log.Last()+1
	l := newRemovalState()
	for _, c := range []struct {
		at, begins uint64
		canFree    bool
	}{{sealed, 2, true}, {open, 2, true}, {open + 1, 2, true}, {open + 2, 3, false}} {
		l.apply(c.at, &event.Removal{Entry: c.begins})
		if is := canDeleteTrimmed(r.s.disk.Log, l.load(), false); is != c.canFree {
			t.Errorf("after a removal at %d, canFree before %d = %v", c.at, c.begins, is)
		}
	}
}
