package shard

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// remove trims the segments before the n-th, and removes two of every three events from the given number of following
// segments.
func (g *group) remove(whole, compacted int) {
	g.t.Helper()
	s := g.mustLead().s
	removed := false
	s.Remove(false, func(r *event.Removal) error {
		marks := s.ix.Ingested()
		newest := marks[whole+compacted-1].LastOffset
		r.Topics = mergeTopicRemovals(r.Topics, []event.TopicRemoval{{Topic: "filler", Offset: newest}})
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
				i := slices.IndexFunc(before.Lists, func(l event.RemovalList) bool { return l.Segment == m.Segment })
				list.Offsets = list.Offsets.Union(&before.Lists[i].Offsets)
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

func twoOfThree(m index.SegmentSummary) event.RemovalList {
	list := event.RemovalList{Segment: m.Segment, Erase: true, Offsets: event.NewOffsets(m.FirstOffset, m.LastOffset)}
	for offset := m.FirstOffset; offset <= m.LastOffset; offset++ {
		if offset%3 != 0 {
			list.Offsets.Add(offset)
		}
	}
	return list
}

// visibleIDs returns the IDs of the events that a member returns to readers, and the number of events in its files.
func (g *group) visibleIDs(m *member) (ids []string, stored int) {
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
			if stored++; !m.s.IsRemoved(v.Offset) {
				ids = append(ids, string(v.ID))
			}
		}
	}
	return ids, stored
}

// mustCompactIdentically lets every member apply its due removals independently, and checks that the results are identical.
func (g *group) mustCompactIdentically() {
	g.t.Helper()
	g.until("all replicas are in sync", g.inSync)
	var ids []string
	var pieces []SealedSegment
	for _, m := range g.members {
		if err := applyRemovals(m.s); err != nil {
			g.t.Fatalf("member %d: %v", m.id, err)
		}
		got, stored := g.visibleIDs(m)
		if stored != len(got) {
			g.t.Fatalf("member %d returns %d events, but has %d in its files", m.id, len(got), stored)
		}
		its := m.s.SealedSegments()
		for i := range its {
			its[i].Bytes = 0 // the batching may differ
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
			g.t.Fatalf("member %d returns %d events from %d segments, the first member %d from %d\n%+v\n%+v", m.id, len(got), len(its), len(ids), len(pieces), its, pieces)
		}
	}
}

// TestReplicasCompactIdentically has each replica compact independently, one after every removal and the others only once.
func TestReplicasCompactIdentically(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(0, 2)
	g.fill(2)
	g.until("all replicas are in sync", g.inSync)
	if err := applyRemovals(g.members[1].s); err != nil {
		t.Fatal(err)
	}
	g.remove(1, 4)
	g.fill(2)
	g.mustCompactIdentically()
	g.stop(g.members[2])
	g.members[2].mem = newMem()
	g.start(g.members[2])
	g.append()
	g.mustCompactIdentically()
}

// TestCatchUpAfterRemovals has a replica that was down while the log was trimmed and compacted. It installs the
// leader's offer and keeps its own segments, whether they are more or less compacted than the leader's.
func TestCatchUpAfterRemovals(t *testing.T) {
	for _, who := range []string{"nobody", "the leader", "the replica"} {
		g := newGroup(t, 3)
		g.fill(6)
		g.remove(0, 3)
		g.fill(2)
		g.until("all replicas are in sync", g.inSync)
		leader := g.leader()
		slow := g.members[0]
		if leader == slow {
			slow = g.members[1]
		}
		slow.isolated = true
		if who == "the replica" {
			if err := applyRemovals(slow.s); err != nil {
				t.Fatal(err)
			}
		}
		g.fill(3)
		if who == "the leader" {
			g.remove(2, 4)
			g.fill(2)
			if err := applyRemovals(leader.s); err != nil {
				t.Fatal(err)
			}
		}
		slow.isolated = false
		g.until("an offer", func() bool { return slow.offer != nil })
		had := slow.s.SealedSegments()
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
			if i := slices.IndexFunc(slow.s.SealedSegments(), func(q SealedSegment) bool { return q.First == p.First }); i >= 0 && slow.s.SealedSegments()[i].Generation != p.Generation {
				t.Errorf("%s has compacted: segment %d of generation %d was fetched instead of keeping the local generation %d", who, p.First, slow.s.SealedSegments()[i].Generation, p.Generation)
			}
		}
		leader.s.ReportSnapshot(slow.id, true)
		g.mustCompactIdentically()
	}
}

// TestNewReplicaAfterRemovals adds an empty replica after the leader's log was trimmed and partly compacted.
func TestNewReplicaAfterRemovals(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(2, 2)
	g.fill(2)
	g.mustCompactIdentically()
	g.remove(3, 2) // not applied to the files before the offer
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
	g.mustCompactIdentically()
	g.append()
	g.mustCompactIdentically()
}

// TestCompactedSegmentsAreSentAsFiles has a replica miss recent entries that are then compacted. Their remains would be
// a different log under the same indexes and terms.
func TestCompactedSegmentsAreSentAsFiles(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(4)
	g.until("all replicas are in sync", g.inSync)
	leader := g.leader()
	slow := g.others(leader)[0]
	slow.isolated = true
	g.fill(1)
	g.remove(0, 5)
	g.append()
	g.until("the removal is sealed", func() bool { return leader.s.core.removed.load().at < leader.s.disk.Log.SealedBefore(0) })
	if next := slow.s.Status().Last + 1; next < leader.s.disk.Log.SealedBefore(g.config(leader).CatchUpSegments) {
		t.Fatalf("entry %d is not given any more in any case", next)
	}
	if err := applyRemovals(leader.s); err != nil {
		t.Fatal(err)
	}
	slow.isolated = false
	g.until("an offer", func() bool { return slow.offer != nil })
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	g.mustCompactIdentically()
}

// TestFetchWaitsForTheRemoval has the source compact segments after the offer, for a removal record that the offer
// lacks. A replica that accepted them would have neither the events nor those that supersede them.
func TestFetchWaitsForTheRemoval(t *testing.T) {
	g := newGroup(t, 3)
	slow := g.lag(5)
	slow.isolated = true
	leader := g.leader()
	g.remove(0, 3)
	g.fill(1)
	if err := applyRemovals(leader.s); err != nil {
		t.Fatal(err)
	}
	wantCode(t, Fetch(t.Context(), g.fetching(slow, &source{m: leader})), errs.Unavailable)
	slow.isolated, slow.offer = false, nil
	leader.s.ReportSnapshot(slow.id, false)
	g.until("another offer", func() bool { return slow.offer != nil })
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	g.mustCompactIdentically()
}

// TestOfferCoversLogStart has a replica with a full disk, which deletes trimmed segments immediately. It must make no
// offer until their removal record is sealed.
func TestOfferCoversLogStart(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.remove(1, 1)
	g.fill(2)
	m := g.mustLead()
	if _, err := m.s.Manifest(); err != nil {
		t.Fatal(err)
	}
	m.noSealing = true
	g.remove(3, 1)
	if err := deleteTrimmed(m.s.disk.Log, m.s.ix, "data", m.s.FirstRetainedEntry(), runDirectly); err != nil {
		t.Fatal(err)
	}
	_, err := m.s.Manifest()
	wantCode(t, err, errs.Unavailable)
	m.noSealing = false
	g.until("an offer that covers the start of the log", func() bool { _, err := m.s.Manifest(); return err == nil })
}

// TestOfferAfterASmallDeletion adds a replica while the newest removal record is in the active segment of an idle log.
// Only sealed segments can be offered, and an older removal record in them covers the start of the log.
func TestOfferAfterASmallDeletion(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.remove(2, 1)
	g.fill(2)
	g.mustCompactIdentically()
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
	g.mustCompactIdentically()
}

// TestRepairOfAnotherGeneration corrupts a segment that only this replica has compacted, and vice versa. Removed events
// must stay hidden and be compacted again.
func TestRepairOfAnotherGeneration(t *testing.T) {
	for _, first := range []bool{true, false} {
		g := newGroup(t, 3)
		g.fill(6)
		g.remove(0, 3)
		g.fill(2)
		g.until("all replicas are in sync", g.inSync)
		m := g.members[1]
		want, _ := g.visibleIDs(m)
		for _, other := range g.members {
			if (other == m) == first {
				if err := applyRemovals(other.s); err != nil {
					t.Fatal(err)
				}
			}
		}
		g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
		s := g.scrub(m)
		NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
		if len(s.repaired) != 1 || len(s.corruptions) != 0 {
			t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
		}
		if generation := m.s.Segments()[1].Generation; (generation > 0) == first {
			t.Fatalf("the repaired segment has generation %d", generation)
		}
		if got, _ := g.visibleIDs(m); !slices.Equal(got, want) {
			t.Fatalf("%d events are readable after the repair, %d before", len(got), len(want))
		}
		g.stop(m)
		g.start(m)
		if got, _ := g.visibleIDs(m); !slices.Equal(got, want) {
			t.Fatalf("%d events are readable after the repair and a restart, %d before", len(got), len(want))
		}
		g.mustCompactIdentically()
	}
}

// TestRepairWaitsForTheRemoval corrupts a segment that the others have compacted for a removal record that is not
// sealed locally. Their copy must be rejected, because this replica could still lose that record.
func TestRepairWaitsForTheRemoval(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.until("all replicas are in sync", g.inSync)
	m := g.members[1]
	if m == g.leader() {
		m = g.members[2]
	}
	m.isolated = true
	g.remove(0, 3)
	g.fill(2)
	for _, other := range g.members {
		if other != m {
			if err := applyRemovals(other.s); err != nil {
				t.Fatal(err)
			}
		}
	}
	g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
	s := g.scrub(m)
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.repaired) != 0 || len(s.corruptions) != 1 {
		t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
	}
	m.isolated = false
	g.until("all replicas are in sync", g.inSync)
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.repaired) != 1 {
		t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
	}
	g.mustCompactIdentically()
}

// TestOfflineRepairOfAnotherGeneration repairs a directory that lacks a segment and whose log was trimmed.
func TestOfflineRepairOfAnotherGeneration(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(7)
	g.remove(1, 3)
	g.fill(2)
	g.until("all replicas are in sync", g.inSync)
	m := g.members[2]
	for _, one := range []*member{m, g.members[0]} {
		if err := applyRemovals(one.s); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := g.visibleIDs(m)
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
	n, err := Repair(t.Context(), g.config(m), g.scrub(m).ScrubOptions, cause)
	if err != nil || n != len(lacking) {
		t.Fatalf("%d segments repaired: %v", n, err)
	}
	g.start(m)
	if got, _ := g.visibleIDs(m); !slices.Equal(got, want) {
		t.Fatalf("%d events are readable after the repair, %d before", len(got), len(want))
	}
	g.mustCompactIdentically()
}

// TestErasureReachesFetchedFiles has a replica catch up through log replication after it has fetched files. An erasure
// must delete those too.
func TestErasureReachesFetchedFiles(t *testing.T) {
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
	g.mustCompactIdentically()
	if names, err := slow.disk.List(filepath.Dir(fetched)); err != nil || len(names) > 0 {
		t.Fatalf("fetched files remain: %v, %v", names, err)
	}
}

// TestRewritesWaitForIngestion stops a replica between sealing its segments and ingesting their tables. Neither
// compaction nor a repair may replace a segment then, because the index would describe a different file.
func TestRewritesWaitForIngestion(t *testing.T) {
	g := newGroup(t, 3)
	m := g.members[1]
	if m == g.mustLead() {
		m = g.members[2]
	}
	m.noSealing = true
	g.fill(6)
	g.remove(0, 3)
	g.fill(2)
	g.until("all replicas are in sync", g.inSync)
	segments := m.s.Segments()
	for _, s := range segments[:len(segments)-1] {
		if err := m.s.disk.Log.Seal(s.First); err != nil {
			t.Fatal(err)
		}
	}
	for _, each := range g.members {
		if err := applyRemovals(each.s); err != nil {
			t.Fatal(err)
		}
	}
	if s := m.s.Segments()[1]; s.Generation > 0 {
		t.Fatalf("%s was compacted before its table was ingested", s.Name)
	}
	g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
	scrub := g.scrub(m)
	NewScrubber(scrub.ScrubOptions, m.s).Round(t.Context())
	if len(scrub.repaired) != 0 {
		t.Fatalf("segments %v were replaced before their tables were ingested", scrub.repaired)
	}

	m.noSealing = false
	if err := m.s.Seal(); err != nil {
		t.Fatal(err)
	}
	NewScrubber(scrub.ScrubOptions, m.s).Round(t.Context())
	if len(scrub.repaired) != 1 {
		t.Fatalf("repaired %v, unrepaired %v", scrub.repaired, scrub.corruptions)
	}
	g.mustCompactIdentically()
}
