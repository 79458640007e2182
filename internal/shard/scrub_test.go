package shard

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// groupPeers implements Peers with the other members of a group.
type groupPeers struct {
	g    *group
	self *member
}

func (p groupPeers) Digests(context.Context, uint32) (map[uint64][]SealedSegment, error) {
	all := map[uint64][]SealedSegment{}
	for _, m := range p.g.members {
		if m == p.self || m.s == nil {
			continue
		}
		for _, s := range m.s.Segments() {
			if s.Sealed {
				all[m.id] = append(all[m.id], sealedSegmentOf(s))
			}
		}
	}
	return all, nil
}

func (p groupPeers) Offers(context.Context, uint32) (map[uint64]Manifest, error) {
	all := map[uint64]Manifest{}
	for _, m := range p.g.members {
		if m == p.self || m.s == nil {
			continue
		}
		if offer, err := m.s.Manifest(); err == nil {
			all[m.id] = offer
		}
	}
	return all, nil
}

func (p groupPeers) Source(_ uint32, id uint64) Source { return &source{m: p.g.member(id)} }

// scrub holds a member's scrubber options and the events that it reported.
type scrub struct {
	ScrubOptions
	repaired    []uint64
	corruptions []error
}

func (g *group) scrub(m *member) *scrub {
	s := &scrub{}
	s.ScrubOptions = ScrubOptions{
		FS: m.faults, Dir: "data", Number: 1, Peers: groupPeers{g, m}, Logger: slog.New(slog.DiscardHandler),
		Repaired:     func(first uint64) { s.repaired = append(s.repaired, first) },
		OnCorruption: func(err error) { s.corruptions = append(s.corruptions, err) },
	}
	return s
}

// flip corrupts a member's sealed segment at a chosen position.
func (g *group) flip(m *member, segment int, at func(seglog.Segment) int64) seglog.Segment {
	g.t.Helper()
	s := m.s.Segments()[segment]
	if !s.Sealed {
		g.t.Fatalf("%s is not sealed", s.Name)
	}
	path, offset := filepath.Join("data", s.Name), at(s)
	if info, err := m.disk.Stat(path); err == nil && s.Packed {
		offset %= info.Size()
	}
	if err := m.disk.Flip(path, offset); err != nil {
		g.t.Fatal(err)
	}
	return s
}

// TestScrubRepairs corrupts segments in the middle, the footer and the header, and deletes one. One round must replace
// them all with a peer's copies.
func TestScrubRepairs(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(6)
	g.mustBeInSync()
	m := g.members[1]
	g.flip(m, 0, func(s seglog.Segment) int64 { return s.Bytes / 2 })
	g.flip(m, 2, func(s seglog.Segment) int64 { return s.Bytes + 5 })
	g.flip(m, 4, func(seglog.Segment) int64 { return 40 })
	if err := m.disk.Remove(filepath.Join("data", m.s.Segments()[3].Name)); err != nil {
		t.Fatal(err)
	}
	s := g.scrub(m)
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.repaired) != 4 || len(s.corruptions) != 0 {
		t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
	}
	g.mustBeInSync()
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.repaired) != 4 {
		t.Fatal("a repaired segment is corrupt again")
	}
	g.stop(m)
	g.start(m)
	g.append()
	g.mustBeInSync()
}

// TestScrubWithoutAnIntactCopy corrupts the same segment on every replica. The report must include the file and the
// offset.
func TestScrubWithoutAnIntactCopy(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.mustBeInSync()
	for _, m := range g.members {
		g.flip(m, 1, func(s seglog.Segment) int64 { return s.Bytes - 20 })
	}
	m := g.members[0]
	s := g.scrub(m)
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.corruptions) != 1 || len(s.repaired) != 0 {
		t.Fatalf("repaired %v, unrepaired %v", s.repaired, s.corruptions)
	}
	e := errs.As(s.corruptions[0])
	if e.Code != errs.Corrupt || filepath.Base(e.Details["file"]) != m.s.Segments()[1].Name || e.Details["offset"] == "" {
		t.Fatalf("%+v", e)
	}
	s.Peers = nil
	NewScrubber(s.ScrubOptions, m.s).Round(t.Context())
	if len(s.corruptions) != 2 {
		t.Fatal("without peers nothing is reported")
	}
}

// trimmingTarget is a log whose only segment is trimmed while it is read.
type trimmingTarget struct{ segments []seglog.Segment }

func (l *trimmingTarget) Segments() []seglog.Segment {
	had := l.segments
	l.segments = nil
	return had
}

func (*trimmingTarget) FirstRetainedEntry() uint64 { return 1 }

func (*trimmingTarget) Replace(uint64, string) error { return errors.New("nothing is to be replaced") }

// TestScrubOfTrimmedSegment checks that a segment trimmed during verification is not reported.
func TestScrubOfTrimmedSegment(t *testing.T) {
	var logged strings.Builder
	s := newGroup(t, 1).scrub(&member{faults: faultfs.New(crashfs.New(1))})
	s.Logger = slog.New(slog.NewTextHandler(&logged, nil))
	gone := seglog.Segment{First: 1, Name: seglog.Name(1), Sealed: true}
	NewScrubber(s.ScrubOptions, &trimmingTarget{[]seglog.Segment{gone}}).verify(t.Context(), gone, nil)
	if logged.Len() == 0 {
		t.Error("a missing file was not reported")
	}
	logged.Reset()
	NewScrubber(s.ScrubOptions, &trimmingTarget{[]seglog.Segment{gone}}).Round(t.Context())
	if logged.Len() > 0 {
		t.Error(logged.String())
	}
}

// TestScrubCompares finds a replica whose segment has valid checksums but different entries.
func TestScrubCompares(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(3)
	g.mustBeInSync()
	m := g.members[0]
	s := g.scrub(m)
	remote, err := s.Peers.Digests(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	b := NewScrubber(s.ScrubOptions, m.s)
	if b.compare(remote); len(s.corruptions) != 0 {
		t.Fatal(s.corruptions)
	}
	remote[3][1].Digest[7] ^= 1
	if b.compare(remote); len(s.corruptions) != 1 || errs.CodeOf(s.corruptions[0]) != errs.Corrupt {
		t.Fatal(s.corruptions)
	}
}

// TestCorruptionFoundWhileReplicating has a leader hit corruption while reading entries for a follower. The follower is
// offered segments instead, and fetches them from an intact replica.
func TestCorruptionFoundWhileReplicating(t *testing.T) {
	testkit.PlainSegments(t, "a cached frame hides the fault")
	g := newGroup(t, 3)
	g.mustLead()
	g.append()
	g.until("all replicas are in sync", g.inSync)
	slow := g.members[0]
	if g.leader() == slow {
		slow = g.members[1]
	}
	slow.isolated = true
	g.fill(2) // not far enough behind for an offer
	leader := g.leader()
	other := g.member(6 - slow.id - leader.id)
	at := slow.s.Status().Last + 2
	g.stop(leader) // drop its in-memory cache
	g.mustStart(leader, func() {
		for i, s := range leader.s.Segments() {
			if s.Sealed && s.Last >= at {
				g.flip(leader, i, func(s seglog.Segment) int64 { return s.Bytes - 30 })
				return
			}
		}
		t.Fatal("nothing is sealed there")
	})
	g.lead(leader)
	slow.isolated = false
	g.until("an offer", func() bool { return slow.offer != nil })
	if slow.offer.Sender != leader.id {
		t.Fatalf("%d offers", slow.offer.Sender)
	}
	wantCode(t, Fetch(t.Context(), g.fetching(slow, &source{m: leader})), errs.Corrupt)
	if err := Fetch(t.Context(), g.fetching(slow, &source{m: leader}, &source{m: other})); err != nil {
		t.Fatal(err)
	}
	g.install(slow)
	s := g.scrub(leader)
	NewScrubber(s.ScrubOptions, leader.s).Round(t.Context())
	g.mustBeInSync()
}

func (g *group) mustStart(m *member, then func()) {
	g.t.Helper()
	g.start(m)
	then()
}

// lead makes a member the leader.
func (g *group) lead(m *member) {
	g.t.Helper()
	g.until("it leads", func() bool {
		l := g.leader()
		if l != nil && l != m {
			l.s.core.rep.Transfer(m.id)
		}
		return l == m
	})
}

// TestRepair repairs a directory with missing segments, and with corruption that an open detects.
func TestRepair(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(5)
	g.mustBeInSync()
	m := g.members[2]
	g.flip(m, 1, func(seglog.Segment) int64 { return 30 })
	g.flip(m, 2, func(seglog.Segment) int64 { return 520 })
	gone := m.s.Segments()[3]
	g.stop(m)
	if err := m.disk.Remove(filepath.Join("data", gone.Name)); err != nil {
		t.Fatal(err)
	}
	cause := g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	s := g.scrub(m)
	if n, err := Repair(t.Context(), g.config(m), s.ScrubOptions, cause); err != nil || n != 3 {
		t.Fatalf("%d, %v", n, err)
	}
	g.start(m)
	g.append()
	g.mustBeInSync()
	if n, err := Repair(t.Context(), g.config(m), s.ScrubOptions, cause); err != nil || n != 0 {
		t.Fatalf("%d, %v", n, err)
	}
	// Corruption in the middle of a segment is found when the index is rebuilt.
	g.flip(m, 2, func(s seglog.Segment) int64 { return s.Bytes - 30 })
	g.stop(m)
	m.mem = newMem()
	cause = g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	if n, err := Repair(t.Context(), g.config(m), s.ScrubOptions, cause); err != nil || n != 1 {
		t.Fatalf("%d, %v", n, err)
	}
	g.start(m)
	// Peers cannot restore entries that only this replica may have acknowledged.
	segs := m.s.Segments()
	g.stop(m)
	if err := m.disk.Flip(filepath.Join("data", segs[len(segs)-1].Name), 20); err != nil {
		t.Fatal(err)
	}
	cause = g.tryStart(m)
	wantCode(t, cause, errs.Corrupt)
	if n, err := Repair(t.Context(), g.config(m), s.ScrubOptions, cause); err != nil || n != 0 {
		t.Fatalf("%d, %v", n, err)
	}
}

// TestSuspect has a read hit corruption in a running shard. The read fails, the segment is replaced immediately, and
// the next read succeeds.
func TestSuspect(t *testing.T) {
	testkit.PlainSegments(t, "it finds an event in the file")
	r := newFixture(t).open()
	ids := append(r.fill("a", 4), r.fill("b", 1)...)
	eventually(t, func() bool { return r.s.Segments()[1].Sealed })
	copied, first := r.disk.Clone(), r.s.Segments()[1]
	r.close()
	r.corruptEvent(first)
	var b *Scrubber
	r.o.Listener.OnCorruption = func(err error) { b.Suspect(err) }
	r.open()
	defer r.close()
	repaired := make(chan uint64, 1)
	b = NewScrubber(ScrubOptions{
		FS: r.o.FS, Dir: r.o.Dir, Number: 1, Interval: time.Hour, Logger: slog.New(slog.DiscardHandler), Limiter: NewRateLimiter(1 << 40),
		Peers: copyPeers{r, copied}, Repaired: func(first uint64) { repaired <- first },
	}, r.s)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); b.checkSuspects(ctx) }()
	if _, err := r.read(event.ReadSpec{Scope: event.ScopeAll}); errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("%v", err)
	}
	if got := <-repaired; got != first.First {
		t.Fatalf("segment %d was replaced", got)
	}
	if got := r.ids(); len(got) != len(ids) {
		t.Fatalf("%d events, want %d", len(got), len(ids))
	}
	cancel()
	<-done
	b.Suspect(errors.New("nothing of the kind"))
	ended, end := context.WithCancel(t.Context())
	end()
	b.Run(ended)
}

// copyPeers is a single peer, backed by a copy of the directory.
type copyPeers struct {
	r    *fixture
	disk *crashfs.FS
}

func (p copyPeers) Digests(context.Context, uint32) (map[uint64][]SealedSegment, error) {
	return map[uint64][]SealedSegment{9: p.r.s.SealedSegments()}, nil
}

func (p copyPeers) Offers(context.Context, uint32) (map[uint64]Manifest, error) { return nil, nil }

func (p copyPeers) Source(uint32, uint64) Source {
	return copySource{&source{m: &member{disk: p.disk}}, p.r.o.Dir}
}

type copySource struct {
	*source
	dir string
}

func (s copySource) Fetch(ctx context.Context, name string, from int64, onChunk func([]byte) error) error {
	f, err := OpenSegment(s.m.disk, s.dir, 1, name)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	b := make([]byte, size-from)
	if _, err := f.ReadAt(b, from); err != nil {
		return err
	}
	return onChunk(b)
}

// TestRateLimiter checks that a Pace accumulates its debt, and that a canceled context ends the wait.
func TestRateLimiter(t *testing.T) {
	if NewRateLimiter(0) != nil {
		t.Fatal("Budget(0) is not nil")
	}
	p := NewRateLimiter(100 << 20)
	startedAt := time.Now()
	for range 60 {
		if err := p(t.Context(), 1<<20); err != nil {
			t.Fatal(err)
		}
	}
	if took := time.Since(startedAt); took < 200*time.Millisecond {
		t.Fatalf("60 MiB at 100 MiB/s took %v", took)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := NewRateLimiter(1)(ctx, 1<<20); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
}
