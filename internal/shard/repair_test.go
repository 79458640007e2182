package shard

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// removedOnPeers returns a stopped replica with a corrupt segment that the others have since compacted or trimmed. If
// behind is set, it received the removal record but did not seal it.
func removedOnPeers(t *testing.T, corrupt int, behind bool) (*group, *member, error) {
	t.Helper()
	g := newGroup(t, 3)
	g.fill(7)
	g.until("all replicas are in sync", g.inSync)
	m := g.members[2]
	if g.leader() == m {
		m = g.members[0]
	}
	m.isolated, m.noSealing = !behind, behind
	g.remove(2, 3)
	g.fill(2)
	if behind {
		g.until("all replicas are in sync", g.inSync)
	}
	for _, other := range g.members {
		if other != m {
			if err := applyRemovals(other.s); err != nil {
				t.Fatal(err)
			}
		}
	}
	g.flip(m, corrupt, func(seglog.Segment) int64 { return 30 })
	g.stop(m)
	m.isolated, m.noSealing = false, false
	cause := g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	return g, m, cause
}

// TestRepairOfRemovedSegment repairs a corrupt segment of which no replica has the original. A trimmed segment is
// dropped, and a compacted one is fetched with its removal record. Entries that only this replica has must stay.
func TestRepairOfRemovedSegment(t *testing.T) {
	for _, behind := range []bool{true, false} {
		for _, corrupt := range []int{0, 1, 2, 4} {
			g, m, cause := removedOnPeers(t, corrupt, behind)
			last := lastStored(t, g, m)
			if n, err := Repair(t.Context(), g.config(m), g.scrub(m).ScrubOptions, cause); err != nil || n != 1 {
				t.Fatalf("segment %d, behind %v: %d segments repaired: %v", corrupt, behind, n, err)
			}
			g.start(m)
			if now := m.s.Status().Last; now < last {
				t.Errorf("segment %d, behind %v: the log ended with entry %d, and now with %d", corrupt, behind, last, now)
			}
			if sealed := m.s.disk.Log.SealedBefore(0); m.s.FirstRetainedEntry() > 1 && m.s.core.removed.load().at >= sealed || newestGeneration(m) >= sealed {
				t.Errorf("segment %d, behind %v: files depend on unsealed removal records", corrupt, behind)
			}
			g.append()
			g.mustCompactIdentically()
		}
	}
}

func newestGeneration(m *member) (newest uint64) {
	for _, s := range m.s.Segments() {
		newest = max(newest, s.Generation)
	}
	return newest
}

// lastStored returns the last entry in the directory of a member that fails to open.
func lastStored(t *testing.T, g *group, m *member) uint64 {
	t.Helper()
	c := g.config(m)
	report, err := seglog.Verify(logOptions(c, m.disk, "data", nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	return report.Last
}

// TestRepairCrashAtEveryStep simulates a power failure at every operation of such a repair. Another repair must always
// complete it.
func TestRepairCrashAtEveryStep(t *testing.T) {
	testkit.Slow(t, "crashes at every disk operation")
	for corrupt, behind := range map[int]bool{0: true, 3: false} {
		g, m, cause := removedOnPeers(t, corrupt, behind)
		last, before := lastStored(t, g, m), m.disk
		want, _ := g.visibleIDs(g.mustLead())
		for n := 1; ; n++ {
			disk := before.Clone()
			m.faults = faultfs.New(disk)
			m.faults.FailNth(n)
			_, failed := Repair(t.Context(), g.config(m), g.scrub(m).ScrubOptions, cause)
			crashed := disk.CrashKeepSynced()
			if n%3 == 0 {
				crashed = disk.CrashKeepAll()
			}
			at := &member{id: m.id, disk: crashed, mem: newMem()}
			repairUntilOpen(t, g, at, failed == nil)
			if s := at.s.Status(); s.Last < last {
				t.Fatalf("operation %d: the log ended with entry %d, and now with %d", n, last, s.Last)
			}
			if got, _ := g.visibleIDs(at); len(got) > len(want) || !slices.Equal(got, want[:len(got)]) {
				t.Fatalf("operation %d: %d events are readable, %d on the leader", n, len(got), len(want))
			}
			g.stop(at)
			if failed == nil {
				break
			}
		}
	}
}

// repairUntilOpen acts like a node: it opens the directory and repairs it after each failure.
func repairUntilOpen(t *testing.T, g *group, m *member, repaired bool) {
	t.Helper()
	for range 5 {
		cause := g.tryStart(m)
		if cause == nil {
			return
		}
		if wantCode(t, cause, errs.Corrupt); repaired {
			t.Fatalf("the repaired directory does not open: %v", cause)
		}
		if n, err := Repair(t.Context(), g.config(m), g.scrub(m).ScrubOptions, cause); err != nil || n == 0 {
			t.Fatalf("%d segments repaired after %v: %v", n, cause, err)
		}
	}
	t.Fatal("the directory does not open after repeated repairs")
}

// TestRepairOfUncommittedSegment corrupts a segment of which the others have only the start, because an isolated leader
// wrote the rest.
func TestRepairOfUncommittedSegment(t *testing.T) {
	g := newGroup(t, 3)
	old := g.mustLead()
	g.append()
	g.until("all replicas are in sync", g.inSync)
	common := old.s.Status().Last
	old.noSealing = true
	for i := 0; len(old.s.Segments()) < 3; i++ {
		call := &event.Call{Commit: one("lost", "", event.Expect{}, fmt.Sprint("lost-", i)), Done: func(*event.Call) {}}
		if err := old.s.Submit(call); err != nil {
			t.Fatal(err)
		}
		if g.step(old); i > 10_000 {
			t.Fatal("the log stopped growing")
		}
	}
	g.net, old.isolated = nil, true
	g.fill(5)
	corrupt := old.s.Segments()[1]
	if corrupt.First <= common {
		t.Fatalf("segment %d contains committed entries", corrupt.First)
	}
	g.stop(old)
	old.isolated, old.noSealing = false, false
	if err := old.disk.Flip(filepath.Join("data", corrupt.Name), 30); err != nil {
		t.Fatal(err)
	}
	cause := g.tryStart(old)
	wantCode(t, cause, errs.Corrupt)
	if n, err := Repair(t.Context(), g.config(old), g.scrub(old).ScrubOptions, cause); err != nil || n != 1 {
		t.Fatalf("%d segments repaired: %v", n, err)
	}
	g.start(old)
	g.append()
	g.mustBeInSync()
}

// TestRepairWaits covers peers that cannot provide the dependencies, and a group that was recreated without this
// replica. The error must identify the corruption, and the directory must be unchanged.
func TestRepairWaits(t *testing.T) {
	for _, peers := range []func(Peers) Peers{func(p Peers) Peers { return silentPeers{p} }, func(p Peers) Peers { return excludingPeers{p} }} {
		g, m, cause := removedOnPeers(t, 0, false)
		s := g.scrub(m)
		s.Peers = peers(s.Peers)
		before := lastStored(t, g, m)
		n, err := Repair(t.Context(), g.config(m), s.ScrubOptions, cause)
		if wantCode(t, err, errs.Corrupt); n != 0 || errs.As(err).Details["file"] != filepath.Join("data", seglog.Name(1)) {
			t.Fatalf("%d segments repaired: %+v", n, errs.As(err))
		}
		if lastStored(t, g, m) != before {
			t.Fatal("the directory has changed")
		}
	}
}

// silentPeers list their segments but offer no manifests.
type silentPeers struct{ Peers }

func (silentPeers) Offers(context.Context, uint32) (map[uint64]Manifest, error) { return nil, nil }

// excludingPeers are peers whose group does not include the caller.
type excludingPeers struct{ Peers }

func (p excludingPeers) Offers(ctx context.Context, shard uint32) (map[uint64]Manifest, error) {
	all, err := p.Peers.Offers(ctx, shard)
	for id, m := range all {
		m.Conf = replica.Conf{Voters: []uint64{id}}
		all[id] = m
	}
	return all, err
}

// TestCorruptionInTrimmedSegment corrupts a trimmed segment that awaits deletion. It must be neither fetched nor
// reported.
func TestCorruptionInTrimmedSegment(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.remove(2, 1)
	g.fill(1)
	g.until("all replicas are in sync", g.inSync)
	m := g.members[0]
	for _, other := range g.others(m) {
		if err := applyRemovals(other.s); err != nil {
			t.Fatal(err)
		}
	}
	g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 40 })
	s := g.scrub(m)
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.repaired) != 0 || len(s.corruptions) != 0 {
		t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
	}
	g.mustCompactIdentically()
}
