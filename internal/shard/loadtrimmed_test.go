package shard

import (
	"context"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// TestLoadAfterEarlyEventsAreRemoved loads an entity whose early events are removed. It must load from a snapshot, never from the
// middle. Earlier revisions are unavailable, and the error reports the first available one.
func TestLoadAfterEarlyEventsAreRemoved(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	const last, kept = 60, 30
	for i := uint64(0); i < last; i++ {
		c := command("a", fmt.Sprint("c", i), i, fmt.Sprint("e", i))
		if revision := i + 1; revision%10 == 0 {
			withState(c, uint32(1+revision/10%2), fmt.Sprint(revision)) // version 2 at revisions 10, 30 and 50
		}
		r.mustAppend(c)
		r.fill(fmt.Sprint("filler", i), 1)
	}
	var x Selection
	for revision := uint64(1); revision < kept; revision++ {
		p, ok, err := lockedPostingAt(r.s, []byte("bank"), []byte("a"), revision)
		if err != nil || !ok {
			t.Fatal(ok, err)
		}
		x.Add(r.s, []byte("bank"), p)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, true); err != nil {
		t.Fatal(err)
	}
	load := func(version uint32, atMost, after uint64) (event.LoadResult, error) {
		return r.s.Load(t.Context(), event.LoadSpec{
			Topic: []byte("bank"), Key: []byte("a"), MaxRevision: atMost, After: after, MaxBytes: 1 << 20,
			Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{version}},
		})
	}
	check := func(when string) {
		t.Helper()
		for atMost := uint64(kept); atMost <= last; atMost++ {
			l, err := load(2, atMost, 0)
			if base := (atMost-10)/20*20 + 10; err != nil || l.Base != base || string(l.Snapshot.Data) != fmt.Sprint(base) || uint64(len(l.Events)) != atMost-base {
				t.Fatalf("%s, at %d: base %d, %d events, %v", when, atMost, l.Base, len(l.Events), err)
			}
		}
		for _, c := range []struct {
			version           uint32
			at, after, should uint64
		}{{2, kept - 1, 0, kept}, {2, 1, 0, kept}, {2, last, 5, kept}, {1, kept + 5, 0, 40}, {3, last, 0, 0}, {2, kept - 5, kept - 5, kept}} {
			_, err := load(c.version, c.at, c.after)
			wantCode(t, err, errs.Trimmed)
			want := ""
			if c.should > 0 {
				want = fmt.Sprint(c.should)
			}
			if got := errs.As(err).Details["first_revision"]; got != want {
				t.Errorf("%s, version %d at %d after %d: first available revision %q, want %q: %v", when, c.version, c.at, c.after, got, want, err)
			}
		}
	}
	check("hidden")
	r.s.maint.compact(func(seglog.Segment, *event.RemovalList) bool { return true })
	check("compacted")
	r.close()
	if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
		t.Fatal(err)
	}
	r.open().mustServe()
	check("after a start without the index")
	if _, err := r.s.Load(context.Background(), event.LoadSpec{Topic: []byte("bank"), Key: []byte("a"), After: last, Barrier: true}); err != nil {
		t.Errorf("a cache that has everything: %v", err)
	}
}

// TestStreamExpiresDuringLoad expires a stream after a load has read its head. The load must fail with the error that
// makes Load start over, and must not report corruption.
func TestStreamExpiresDuringLoad(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(command("a", "c", 0, "e"))
	r.fill("filler", 2)
	l := loader{r: reader{s: &r.s.store}, spec: event.LoadSpec{Topic: []byte("bank"), Key: []byte("a"), MaxBytes: 1 << 20}}
	h, _, err := r.s.Head(t.Context(), l.spec.Topic, l.spec.Key)
	if err != nil {
		t.Fatal(err)
	}
	l.Head, l.upTo = h, h.Revision
	var first SegmentStats
	until(t, "the first segment is indexed", func() bool {
		all, err := r.s.SegmentStats()
		if err == nil {
			first = all[0]
		}
		return first.Sealed
	})
	x := Selection{Deferred: true} // the file is not rewritten
	if err := r.s.SelectExpired(t.Context(), &x, first.Segment, []string{"bank"}); err != nil {
		t.Fatal(err)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
		t.Fatal(err)
	}
	wantCode(t, l.events(), errs.Trimmed)
}

// A cached past state may contain an erased event, so continuing from it must fail whenever a new load would.
func TestCachedPastStateAfterErasure(t *testing.T) {
	const last = 170
	for _, c := range []struct{ first, erased uint64 }{{1, 1}, {1, 7}, {1, 80}, {1, 159}, {5, 5}, {5, 90}} {
		r := newFixture(t).open().mustServe()
		r.mustAppend(begin("a", c.first, "first"))
		for revision := c.first + 1; revision <= last; revision++ {
			commit := one("bank", "a", event.Expect{}, fmt.Sprint("e", revision))
			if revision%80 == 0 {
				withState(commit, 1, "state")
			}
			r.mustAppend(commit)
		}
		r.fill("filler", 1)
		until(t, "the events are indexed", func() bool { return len(r.s.ix.Ingested()) == len(r.s.Segments())-1 })
		p, _, err := lockedPostingAt(r.s, []byte("bank"), []byte("a"), c.erased)
		if err != nil {
			t.Fatal(err)
		}
		var x Selection
		x.Add(r.s, []byte("bank"), p)
		if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
			t.Fatal(err)
		}
		check := func(when string) {
			spec := event.LoadSpec{Topic: []byte("bank"), Key: []byte("a"), MaxBytes: 1 << 20}
			spec.Accept = event.SnapshotSelector{Type: "S", Versions: []uint32{1}}
			for at := c.first + 1; at <= last; at++ {
				spec.MaxRevision = at
				want := c.erased <= at && at < (c.erased/80+1)*80
				for _, spec.After = range []uint64{0, at - 1, at} {
					_, err := r.s.Load(t.Context(), spec)
					if (err != nil) != want || (want && errs.CodeOf(err) != errs.Trimmed) {
						t.Errorf("%+v, %s: at %d after %d: %v", c, when, at, spec.After, err)
						return
					}
				}
			}
		}
		check("hidden")
		r.fill("more", 1)
		until(t, "the segment is rewritten", func() bool {
			err := r.s.maint.compact(func(seglog.Segment, *event.RemovalList) bool { return true })
			return err == nil && len(r.s.removed.load().hidden) == 0
		})
		check("compacted")
		r.close()
	}
}
