package shard

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// remove removes the segments before the n-th, and two of three events of so many segments from there on.
func (g *group) remove(whole, compacted int) {
	g.t.Helper()
	s := g.mustLead().s
	removed := false
	s.Remove(false, func(r *event.Removal) error {
		marks := s.ix.Ingested()
		newest := marks[whole+compacted-1].LastOffset
		r.Losses = mergeLosses(r.Losses, []event.Loss{{Topic: "filler", Offset: newest}})
		if whole > 0 {
			var err error
			r.Entry = marks[whole].Segment
			if r.Offset, err = firstOffset(s.disk.Log, r.Entry); err != nil {
				return err
			}
		}
		r.Lists = nil
		for _, m := range marks[whole : whole+compacted] {
			list := twoOfThree(m)
			if due := s.core.removed.load().newestFor(m.Segment); due > 0 {
				before, err := removalAt(s.disk.Log, due)
				if err != nil {
					return err
				}
				i := slices.IndexFunc(before.Lists, func(l event.List) bool { return l.Segment == m.Segment })
				list.Gone = list.Gone.Union(&before.Lists[i].Gone)
			}
			r.Lists = append(r.Lists, list)
		}
		return nil
	}, func(err error) {
		if removed = true; err != nil {
			g.t.Fatal(err)
		}
	})
	g.until("it is removed", func() bool { return removed })
}

func twoOfThree(m index.SegmentMark) event.List {
	list := event.List{Segment: m.Segment, Erase: true, Gone: event.NewOffsets(m.FirstOffset, m.LastOffset)}
	for offset := m.FirstOffset; offset <= m.LastOffset; offset++ {
		if offset%3 != 0 {
			list.Gone.Add(offset)
		}
	}
	return list
}

// given are the ids of the events that a member gives to readers, and stored is how many it has in its files.
func (g *group) given(m *member) (ids []string, stored int) {
	g.t.Helper()
	es, err := m.s.Entries(m.s.disk.Log.First(), m.s.Status().Last+1)
	if err != nil {
		g.t.Fatal(err)
	}
	for _, e := range es {
		if e.Type != seglog.TypeRecords {
			continue
		}
		for w := seglog.WalkRecords(e.Data); w.Next(); {
			var v eventwire.View
			if event.Kind(w.Kind()).Base() != event.KindEvent {
				continue
			}
			if err := eventwire.ViewRecorded(w.Payload(), &v); err != nil {
				g.t.Fatal(err)
			}
			if stored++; !m.s.Gone(v.Offset) {
				ids = append(ids, string(v.ID))
			}
		}
	}
	return ids, stored
}

// mustLackAlike lets every member take out of its files what is due, and compares them. Each must have done it by itself, and yet they are the same.
func (g *group) mustLackAlike() {
	g.t.Helper()
	g.until("all are even", g.even)
	var ids []string
	var pieces []Piece
	for _, m := range g.members {
		if err := work(m.s); err != nil {
			g.t.Fatalf("member %d: %v", m.id, err)
		}
		got, stored := g.given(m)
		if stored != len(got) {
			g.t.Fatalf("member %d gives %d events, and has %d in its files", m.id, len(got), stored)
		}
		its := m.s.Pieces()
		for i := range its {
			its[i].Bytes = 0 // batches may be others
		}
		marks := m.s.ix.Ingested()
		if len(marks) != len(its) {
			g.t.Fatalf("member %d: %d tables for %d segments", m.id, len(marks), len(its))
		}
		for i := range marks {
			if marks[i].Segment != its[i].First || marks[i].Generation != its[i].Generation {
				g.t.Fatalf("member %d: the index has %+v of %+v", m.id, marks[i], its[i])
			}
		}
		if ids == nil {
			ids, pieces = got, its
		}
		if !slices.Equal(ids, got) || !slices.Equal(pieces, its) {
			g.t.Fatalf("member %d gives %d events of %d segments, the first %d of %d\n%+v\n%+v", m.id, len(got), len(its), len(ids), len(pieces), its, pieces)
		}
	}
}

// TestReplicasCompactAlike has each replica compact by itself, one of them after each removal and the others once.
func TestReplicasCompactAlike(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(0, 2)
	g.fill(2)
	g.until("all are even", g.even)
	if err := work(g.members[1].s); err != nil {
		t.Fatal(err)
	}
	g.remove(1, 4)
	g.fill(2)
	g.mustLackAlike()
	g.stop(g.members[2])
	g.members[2].mem = newMem()
	g.start(g.members[2])
	g.append()
	g.mustLackAlike()
}

// TestCatchUpBehindRemovals has a replica that was away while the log lost its beginning, and more. It takes what the leader offers and keeps what it has, whether
// that lacks less than the leader's or more.
func TestCatchUpBehindRemovals(t *testing.T) {
	for _, who := range []string{"nobody", "the leader", "the replica"} {
		g := newGroup(t, 3)
		g.fill(6)
		g.remove(0, 3)
		g.fill(2)
		g.until("all are even", g.even)
		leader := g.leader()
		slow := g.members[0]
		if leader == slow {
			slow = g.members[1]
		}
		slow.deaf = true
		if who == "the replica" {
			if err := work(slow.s); err != nil {
				t.Fatal(err)
			}
		}
		g.fill(3)
		if who == "the leader" {
			g.remove(2, 4)
			g.fill(2)
			if err := work(leader.s); err != nil {
				t.Fatal(err)
			}
		}
		slow.deaf = false
		g.until("an offer", func() bool { return slow.offer != nil })
		had := slow.s.Pieces()
		src := &source{m: leader}
		if err := Fetch(t.Context(), g.fetching(slow, src)); err != nil {
			t.Fatal(err)
		}
		index := slow.offer.Index
		if !g.install(slow) {
			t.Fatal("nothing was installed")
		}
		if s := slow.s.Status(); s.Last != index {
			t.Fatalf("installed up to %d: %+v", index, s)
		}
		for _, p := range had {
			if i := slices.IndexFunc(slow.s.Pieces(), func(q Piece) bool { return q.First == p.First }); i >= 0 && slow.s.Pieces()[i].Generation != p.Generation {
				t.Errorf("%s has compacted: segment %d of generation %d was fetched in the place of one's own, of %d", who, p.First, slow.s.Pieces()[i].Generation, p.Generation)
			}
		}
		leader.s.ReportSnapshot(slow.id, true)
		g.mustLackAlike()
	}
}

// TestNewReplicaBehindRemovals joins with an empty folder while the leader's log begins later, and some of it is compacted.
func TestNewReplicaBehindRemovals(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(2, 2)
	g.fill(2)
	g.mustLackAlike()
	g.remove(3, 2) // which is not done by the time of the offer
	g.fill(2)
	m := g.add(4)
	g.start(m)
	g.until("a change", func() bool {
		return g.mustLead().s.core.rep.ChangeConf(replica.ConfChange{Change: replica.AddLearner, ID: 4}) == nil
	})
	g.until("an offer", func() bool { return m.offer != nil })
	if m.offer.Segments[0].First == 1 {
		t.Fatal("the log still begins with entry 1")
	}
	if err := Fetch(t.Context(), g.fetching(m, &source{m: g.leader()})); err != nil {
		t.Fatal(err)
	}
	g.install(m)
	g.mustLackAlike()
	g.append()
	g.mustLackAlike()
}

// TestCompactedSegmentsGoAsFiles has a replica miss entries that would be given as such, and are compacted meanwhile: what is left of them is another log under the same indexes and terms.
func TestCompactedSegmentsGoAsFiles(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(4)
	g.until("all are even", g.even)
	leader := g.leader()
	slow := g.others(leader)[0]
	slow.deaf = true
	g.fill(1)
	g.remove(0, 5)
	g.append()
	g.until("the removal is sealed", func() bool { return leader.s.core.removed.load().at < leader.s.disk.Log.Behind(0) })
	if next := slow.s.Status().Last + 1; next < leader.s.disk.Log.Behind(g.config(leader).Behind) {
		t.Fatalf("entry %d is not given any more in any case", next)
	}
	if err := work(leader.s); err != nil {
		t.Fatal(err)
	}
	slow.deaf = false
	g.until("an offer", func() bool { return slow.offer != nil })
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	g.mustLackAlike()
}

// TestFetchWaitsForTheRemoval has the source compact segments after they were offered, for a removal that the offer lacks: who took them would have neither the events nor what
// they went for.
func TestFetchWaitsForTheRemoval(t *testing.T) {
	g := newGroup(t, 3)
	slow := g.lag(5)
	slow.deaf = true
	leader := g.leader()
	g.remove(0, 3)
	g.fill(1)
	if err := work(leader.s); err != nil {
		t.Fatal(err)
	}
	wantCode(t, Fetch(t.Context(), g.fetching(slow, &source{m: leader})), errs.Unavailable)
	slow.deaf, slow.offer = false, nil
	leader.s.ReportSnapshot(slow.id, false)
	g.until("another offer", func() bool { return slow.offer != nil })
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	g.mustLackAlike()
}

// TestOfferSaysTheBeginning has a replica with a full disk, which frees segments at once: it offers nothing before the removal of these is sealed.
func TestOfferSaysTheBeginning(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(1, 1)
	g.fill(2)
	m := g.mustLead()
	if _, err := m.s.Sealed(); err != nil {
		t.Fatal(err)
	}
	m.lazy = true
	g.remove(3, 1)
	if err := free(m.s.disk.Log, m.s.ix, "data", m.s.Kept(), directly); err != nil {
		t.Fatal(err)
	}
	_, err := m.s.Sealed()
	wantCode(t, err, errs.Unavailable)
	m.lazy = false
	g.until("an offer that says how the log begins", func() bool { _, err := m.s.Sealed(); return err == nil })
}

// TestOfferBehindASmallDeletion joins while the newest removal stands in the segment that is being written, which it did not end, and nobody appends. Only sealed segments can be
// offered, and an older removal in them says how the log begins.
func TestOfferBehindASmallDeletion(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.remove(2, 1)
	g.fill(2)
	g.mustLackAlike()
	done := false
	g.mustLead().s.Remove(true, func(*event.Removal) error { return nil }, func(err error) {
		if done = true; err != nil {
			t.Error(err)
		}
	})
	g.until("a small deletion", func() bool { return done })
	m := g.add(4)
	g.start(m)
	g.until("a change", func() bool {
		return g.mustLead().s.core.rep.ChangeConf(replica.ConfChange{Change: replica.AddLearner, ID: 4}) == nil
	})
	g.until("an offer", func() bool { return m.offer != nil })
	if err := Fetch(t.Context(), g.fetching(m, &source{m: g.leader()})); err != nil {
		t.Fatal(err)
	}
	g.install(m)
	g.mustLackAlike()
}

// TestRepairOfAnotherGeneration has damage in a segment that was compacted, while no other replica has done that, and the other way round: what is gone stays hidden,
// and is taken out again.
func TestRepairOfAnotherGeneration(t *testing.T) {
	for _, first := range []bool{true, false} {
		g := newGroup(t, 3)
		g.fill(6)
		g.remove(0, 3)
		g.fill(2)
		g.until("all are even", g.even)
		m := g.members[1]
		want, _ := g.given(m)
		for _, other := range g.members {
			if (other == m) == first {
				if err := work(other.s); err != nil {
					t.Fatal(err)
				}
			}
		}
		g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
		s := g.scrub(m)
		NewScrubber(s.Scrubbing, m.s).Round(t.Context())
		if len(s.repaired) != 1 || len(s.damages) != 0 {
			t.Fatalf("repaired %v, damages %v", s.repaired, s.damages)
		}
		if generation := m.s.Segments()[1].Generation; (generation > 0) == first {
			t.Fatalf("the repaired segment has generation %d", generation)
		}
		if got, _ := g.given(m); !slices.Equal(got, want) {
			t.Fatalf("%d events are given after the repair, %d before", len(got), len(want))
		}
		g.stop(m)
		g.start(m)
		if got, _ := g.given(m); !slices.Equal(got, want) {
			t.Fatalf("%d events are given after the repair and a start, %d before", len(got), len(want))
		}
		g.mustLackAlike()
	}
}

// TestRepairWaitsForTheRemoval has damage in a segment, while the others have compacted theirs for a removal that is not sealed here: it is not taken, for this
// replica could lose the removal again.
func TestRepairWaitsForTheRemoval(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.until("all are even", g.even)
	m := g.members[1]
	if m == g.leader() {
		m = g.members[2]
	}
	m.deaf = true
	g.remove(0, 3)
	g.fill(2)
	for _, other := range g.members {
		if other != m {
			if err := work(other.s); err != nil {
				t.Fatal(err)
			}
		}
	}
	g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
	s := g.scrub(m)
	NewScrubber(s.Scrubbing, m.s).Round(t.Context())
	if len(s.repaired) != 0 || len(s.damages) != 1 {
		t.Fatalf("repaired %v, damages %v", s.repaired, s.damages)
	}
	m.deaf = false
	g.until("all are even", g.even)
	NewScrubber(s.Scrubbing, m.s).Round(t.Context())
	if len(s.repaired) != 1 {
		t.Fatalf("repaired %v, damages %v", s.repaired, s.damages)
	}
	g.mustLackAlike()
}

// TestMendOfAnotherGeneration lets a folder open again that lacks a segment, and whose log lacks its beginning.
func TestMendOfAnotherGeneration(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(7)
	g.remove(1, 3)
	g.fill(2)
	g.until("all are even", g.even)
	m := g.members[2]
	for _, one := range []*member{m, g.members[0]} {
		if err := work(one.s); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := g.given(m)
	removal := m.s.core.removed.load().at
	lacking := []uint64{m.s.Segments()[1].First, m.s.disk.Log.SegmentOf(removal)}
	g.stop(m)
	for _, first := range lacking {
		if err := m.disk.Remove(filepath.Join("data", seglog.Name(first))); err != nil {
			t.Fatal(err)
		}
	}
	cause := g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	n, err := Mend(t.Context(), g.config(m), g.scrub(m).Scrubbing, cause)
	if err != nil || n != len(lacking) {
		t.Fatalf("%d are mended: %v", n, err)
	}
	g.start(m)
	if got, _ := g.given(m); !slices.Equal(got, want) {
		t.Fatalf("%d events are given after the repair, %d before", len(got), len(want))
	}
	g.mustLackAlike()
}

// TestErasedInWhatWasFetched has a replica catch up by entries after it had fetched files: an erasure reaches those as well.
func TestErasedInWhatWasFetched(t *testing.T) {
	g := newGroup(t, 3)
	slow := g.lag(3)
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: g.leader()})); err != nil {
		t.Fatal(err)
	}
	fetched := filepath.Join("data", incomingDir, seglog.Name(slow.offer.Segments[len(slow.offer.Segments)-1].First))
	if _, err := slow.disk.Stat(fetched); err != nil {
		t.Fatal(err)
	}
	left := slow.disk.Clone()
	g.install(slow)
	if err := slow.disk.MkdirAll(filepath.Dir(fetched)); err != nil {
		t.Fatal(err)
	}
	b, err := left.Bytes(fetched)
	if err != nil {
		t.Fatal(err)
	}
	f, err := slow.disk.Create(fetched)
	if err == nil {
		_, err = f.WriteAt(b, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	g.remove(0, 3)
	g.fill(2)
	g.mustLackAlike()
	if names, err := slow.disk.List(filepath.Dir(fetched)); err != nil || len(names) > 0 {
		t.Fatalf("%v is left of what was fetched: %v", names, err)
	}
}
