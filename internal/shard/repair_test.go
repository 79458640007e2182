package shard

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs/faultfs"
)

// removedElsewhere has a replica that is down with a damaged segment, of which the others have removed events meanwhile, or all. Behind says that it was told of the removal, and
// had not sealed it.
func removedElsewhere(t *testing.T, reportCorruption int, behind bool) (*group, *member, error) {
	t.Helper()
	g := newGroup(t, 3)
	g.fill(7)
	g.until("all are even", g.even)
	m := g.members[2]
	if g.leader() == m {
		m = g.members[0]
	}
	m.deaf, m.lazy = !behind, behind
	g.remove(2, 3)
	g.fill(2)
	if behind {
		g.until("all are even", g.even)
	}
	for _, other := range g.members {
		if other != m {
			if err := work(other.s); err != nil {
				t.Fatal(err)
			}
		}
	}
	g.flip(m, reportCorruption, func(seglog.Segment) int64 { return 30 })
	g.stop(m)
	m.deaf, m.lazy = false, false
	cause := g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	return g, m, cause
}

// TestMendWhatOthersRemoved lets a folder open again whose damaged segment nobody has any more as it was: it is not missed when it is gone for all, and otherwise taken together
// with the removal for which it was compacted. What this replica alone has stays.
func TestMendWhatOthersRemoved(t *testing.T) {
	for _, behind := range []bool{true, false} {
		for _, reportCorruption := range []int{0, 1, 2, 4} {
			g, m, cause := removedElsewhere(t, reportCorruption, behind)
			last := lastStored(t, g, m)
			if n, err := Mend(t.Context(), g.config(m), g.scrub(m).Scrubbing, cause); err != nil || n != 1 {
				t.Fatalf("segment %d, behind %v: %d are mended: %v", reportCorruption, behind, n, err)
			}
			g.start(m)
			if now := m.s.Status().Last; now < last {
				t.Errorf("segment %d, behind %v: the log ended with entry %d, and now with %d", reportCorruption, behind, last, now)
			}
			if sealed := m.s.disk.Log.Behind(0); m.s.Kept() > 1 && m.s.core.removed.load().at >= sealed || newestGeneration(m) >= sealed {
				t.Errorf("segment %d, behind %v: files rest on removals that are not sealed", reportCorruption, behind)
			}
			g.append()
			g.mustLackAlike()
		}
	}
}

func newestGeneration(m *member) (newest uint64) {
	for _, s := range m.s.Segments() {
		newest = max(newest, s.Generation)
	}
	return newest
}

// lastStored is the last entry in the folder of a member that does not open.
func lastStored(t *testing.T, g *group, m *member) uint64 {
	t.Helper()
	c := g.config(m)
	report, err := seglog.Verify(logOptions(c, m.disk, "data", nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	return report.Last
}

// TestMendThroughEveryCrash cuts the power at every operation of such a repair: another one always ends it.
func TestMendThroughEveryCrash(t *testing.T) {
	for reportCorruption, behind := range map[int]bool{0: true, 3: false} {
		g, m, cause := removedElsewhere(t, reportCorruption, behind)
		last, before := lastStored(t, g, m), m.disk
		want, _ := g.given(g.mustLead())
		for n := 1; ; n++ {
			disk := before.Clone()
			m.faults = faultfs.New(disk)
			m.faults.FailNth(n)
			_, failed := Mend(t.Context(), g.config(m), g.scrub(m).Scrubbing, cause)
			crashed := disk.CrashKeepSynced()
			if n%3 == 0 {
				crashed = disk.CrashKeepAll()
			}
			at := &member{id: m.id, disk: crashed, mem: newMem()}
			mendUntilOpen(t, g, at, failed == nil)
			if s := at.s.Status(); s.Last < last {
				t.Fatalf("operation %d: the log ended with entry %d, and now with %d", n, last, s.Last)
			}
			if got, _ := g.given(at); len(got) > len(want) || !slices.Equal(got, want[:len(got)]) {
				t.Fatalf("operation %d: %d events are given, the leader gives %d", n, len(got), len(want))
			}
			g.stop(at)
			if failed == nil {
				break
			}
		}
	}
}

// mendUntilOpen does what a node does: it opens the folder, and mends it as often as it does not open.
func mendUntilOpen(t *testing.T, g *group, m *member, repaired bool) {
	t.Helper()
	for range 5 {
		cause := g.tryStart(m)
		if cause == nil {
			return
		}
		if wantCode(t, cause, errs.Corrupt); repaired {
			t.Fatalf("it was mended, and does not open: %v", cause)
		}
		if n, err := Mend(t.Context(), g.config(m), g.scrub(m).Scrubbing, cause); err != nil || n == 0 {
			t.Fatalf("%d are mended of %v: %v", n, cause, err)
		}
	}
	t.Fatal("it does not open, however often it is mended")
}

// TestMendWhatWasNeverCommitted damages a segment of which the others have the beginning alone: a leader that was cut off wrote the rest, and nobody heard of it.
func TestMendWhatWasNeverCommitted(t *testing.T) {
	g := newGroup(t, 3)
	old := g.mustLead()
	g.append()
	g.until("all are even", g.even)
	common := old.s.Status().Last
	old.lazy = true
	for i := 0; len(old.s.Segments()) < 3; i++ {
		call := &event.Call{Commit: one("lost", "", event.Expect{}, fmt.Sprint("lost-", i)), Done: func(*event.Call) {}}
		if err := old.s.Submit(call); err != nil {
			t.Fatal(err)
		}
		if g.step(old); i > 10_000 {
			t.Fatal("it takes no more")
		}
	}
	g.net, old.deaf = nil, true
	g.fill(5)
	reportCorruption := old.s.Segments()[1]
	if reportCorruption.First <= common {
		t.Fatalf("segment %d has what was committed", reportCorruption.First)
	}
	g.stop(old)
	old.deaf, old.lazy = false, false
	if err := old.disk.Flip(filepath.Join("data", reportCorruption.Name), 30); err != nil {
		t.Fatal(err)
	}
	cause := g.tryStart(old)
	wantCode(t, cause, errs.Corrupt)
	if n, err := Mend(t.Context(), g.config(old), g.scrub(old).Scrubbing, cause); err != nil || n != 1 {
		t.Fatalf("%d are mended: %v", n, err)
	}
	g.start(old)
	g.append()
	g.mustBeEven()
}

// TestMendWaits has nobody who can say what followed, or a group that was made anew without this replica: the error names the damage, and the folder stays as it is.
func TestMendWaits(t *testing.T) {
	for _, peers := range []func(Peers) Peers{func(p Peers) Peers { return discreet{p} }, func(p Peers) Peers { return without{p} }} {
		g, m, cause := removedElsewhere(t, 0, false)
		s := g.scrub(m)
		s.Peers = peers(s.Peers)
		before := lastStored(t, g, m)
		n, err := Mend(t.Context(), g.config(m), s.Scrubbing, cause)
		if wantCode(t, err, errs.Corrupt); n != 0 || errs.As(err).Details["file"] != filepath.Join("data", seglog.Name(1)) {
			t.Fatalf("%d are mended: %+v", n, errs.As(err))
		}
		if lastStored(t, g, m) != before {
			t.Fatal("the folder has changed")
		}
	}
}

// discreet are peers that say which segments they have, and not what those rest on, as earlier releases do.
type discreet struct{ Peers }

func (discreet) Offers(context.Context, uint32) (map[uint64]Manifest, error) { return nil, nil }

// without are peers whose group does not count who asks.
type without struct{ Peers }

func (p without) Offers(ctx context.Context, shard uint32) (map[uint64]Manifest, error) {
	all, err := p.Peers.Offers(ctx, shard)
	for id, m := range all {
		m.Conf = replica.Conf{Voters: []uint64{id}}
		all[id] = m
	}
	return all, err
}

// TestDamageInWhatIsGone has damage in a segment that is gone for the whole shard, and waits to be removed here: nobody is asked for it, and nothing is reported.
func TestDamageInWhatIsGone(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.remove(2, 1)
	g.fill(1)
	g.until("all are even", g.even)
	m := g.members[0]
	for _, other := range g.others(m) {
		if err := work(other.s); err != nil {
			t.Fatal(err)
		}
	}
	g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
	s := g.scrub(m)
	NewScrubber(s.Scrubbing, m.s).Round(t.Context())
	if len(s.repaired) != 0 || len(s.damages) != 0 {
		t.Fatalf("repaired %v, damages %v", s.repaired, s.damages)
	}
	g.mustLackAlike()
}
