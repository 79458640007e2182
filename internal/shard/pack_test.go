package shard

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

func packUpTo(cutoff time.Time) *Compression {
	return &Compression{Cutoff: func() time.Time { return cutoff }, Enabled: func() bool { return true }}
}

func packEverything() *Compression { return packUpTo(fixtureStart.AddDate(100, 0, 0)) }

// packSealed packs the sealed segments of a stepped replica, except those that a test has corrupted or removed.
func (m *member) packSealed(t fataler) {
	in := filepath.Join("data", compactDir)
	files := seglog.Options{FS: m.disk, Dir: "data", Shard: 1}
	for _, s := range m.s.Segments() {
		if !s.Sealed || s.Packed {
			continue
		}
		if err := m.disk.MkdirAll(in); err != nil {
			t.Fatal(err)
		}
		if seglog.Pack(files, s.First, s.Name, filepath.Join(in, s.Name), nil) != nil {
			continue
		}
		if err := m.s.disk.Log.Replace(s.First, in); err != nil {
			t.Fatal(err)
		}
	}
}

func TestPacksOnlyOldSegments(t *testing.T) {
	r := newFixture(t)
	r.o.Compression = packUpTo(fixtureStart.Add(time.Second))
	r.open().mustServe()
	defer r.close()
	want := r.fill("old", 2)
	r.clock.Advance(time.Minute)
	want = append(want, r.fill("new", 2)...)
	until(t, "two segments are packed", func() bool { return len(r.s.ix.Ingested()) == 4 && r.s.Segments()[1].Packed })
	r.s.maint.compactMu.Lock()
	defer r.s.maint.compactMu.Unlock()
	if _, due := r.s.maint.nextToPack(r.o.Compression.Cutoff()); due || r.s.Segments()[2].Packed {
		t.Error("a segment with a recent event is packed")
	}
	if got := r.ids(); !slices.Equal(got, want) {
		t.Errorf("read %d events, want %d", len(got), len(want))
	}
}

func TestPackNeedsTheClustersPermission(t *testing.T) {
	r := newFixture(t)
	r.o.Compression = packEverything()
	r.o.Compression.Enabled = func() bool { return false }
	r.o.Compression.Enable = func(context.Context) error { return errors.New("the meta group has no leader") }
	r.open().mustServe()
	defer r.close()
	r.fill("a", 1)
	until(t, "the problem is reported", func() bool { return len(r.s.maint.packProblems()) > 0 })
	if left, _ := hasFiles(r.disk, r.o.Dir, compactDir); left || r.s.Segments()[0].Packed {
		t.Error("a packed file exists")
	}
}

// A copy in progress must not delay the receipts of earlier erasures, nor count as erased for a new one.
func TestErasureDuringPacking(t *testing.T) {
	r := newFixture(t)
	r.o.Compression = packEverything()
	blocked, resume := make(chan struct{}), make(chan struct{})
	r.faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Path: filepath.Join(r.o.Dir, compactDir, "*"), Times: 1, Block: func() {
		close(blocked)
		<-resume
	}})
	r.open().mustServe()
	defer r.close()
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	r.fill("a", 1)
	<-blocked
	throttle := (&maintainer{s: &r.s.store}).packThrottle()
	summary := r.s.ix.Ingested()[0]
	err := r.s.Remove(t.Context(), func(next *event.Removal) error {
		list := event.RemovalList{Segment: 1, Erase: true, Offsets: event.NewOffsets(1, summary.LastOffset)}
		list.Offsets.Add(1)
		next.Topics = []event.TopicRemoval{{Topic: "filler", Offset: 1}}
		next.Lists = append(next.Lists, list)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	until(t, "packing yields", func() bool { return errors.Is(throttle(0), errErasureDue) })
	if upTo, known, err := r.s.ErasedUpTo(); err != nil || !known || upTo != r.s.LastRemoval()-1 {
		t.Errorf("erased up to %d (%v, %v) before removal %d", upTo, known, err, r.s.LastRemoval())
	}
	release()
	until(t, "the segment is rewritten and packed", func() bool {
		s := r.s.Segments()[0]
		return s.Generation > 0 && s.Packed
	})
	if slices.Contains(r.ids(), "a-0") {
		t.Error("the erased event is back")
	}
}

func TestCompactionKeepsSegmentsPacked(t *testing.T) {
	u := newRemovalFixture(t)
	u.g.start(u.m)
	u.m.packSealed(t)
	if err := applyRemovals(u.m.s); err != nil {
		t.Fatal(err)
	}
	for _, s := range u.m.s.Segments() {
		if s.Sealed && !s.Packed {
			t.Errorf("%s of generation %d is not packed", s.Name, s.Generation)
		}
	}
	u.g.stop(u.m)
	u.checkRecovered("packed", u.m.disk.Crash(), u.m.mem)
}

func TestFetchPacksOnArrival(t *testing.T) {
	testkit.Slow(t, "crashes at every disk operation")
	g := newGroup(t, 1)
	g.fill(2)
	from := g.mustLead()
	from.packSealed(t)
	manifest, err := from.s.Manifest()
	if err != nil || len(manifest.Segments) == 0 {
		t.Fatal(manifest, err)
	}
	f := FetchOptions{Dir: "data", Manifest: manifest, Sources: []Source{&source{m: from}}}
	check := func(name string, disk *crashfs.FS, packed bool) {
		t.Helper()
		f.FS = disk
		if err := Fetch(t.Context(), f); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		for _, want := range manifest.Segments {
			s, err := seglog.VerifySealed(f.logOptions(filepath.Join(f.Dir, incomingDir)), want.First, seglog.Name(want.First), nil)
			if err != nil || s.Packed != packed || sealedSegmentOf(s) != want {
				t.Fatalf("%s: %+v, %v", name, s, err)
			}
		}
	}
	f.Compression = packUpTo(fixtureStart.Add(-time.Hour))
	check("recent", crashfs.New(1), false)
	f.Compression = packEverything()
	f.Compression.Enabled = func() bool { return false }
	check("not enabled", crashfs.New(1), false)
	f.Compression = packEverything()
	for n := 1; ; n++ {
		disk := crashfs.New(uint64(n))
		if err := errors.Join(disk.MkdirAll(f.Dir), disk.SyncDir(".")); err != nil {
			t.Fatal(err)
		}
		faults := faultfs.New(disk)
		faults.FailNth(n)
		f.FS = faults
		failure := Fetch(t.Context(), f)
		for _, crashed := range []*crashfs.FS{disk.CrashKeepAll(), disk.CrashKeepSynced(), disk.Crash()} {
			check(fmt.Sprint("operation ", n), crashed, true)
		}
		if failure == nil {
			return
		}
	}
}

// Nothing else packs while a shard is closed, and the volume may be too small for many plain segments.
func TestRepairPacksOnArrival(t *testing.T) {
	g := newGroup(t, 3)
	g.fill(4)
	g.mustBeInSync()
	m := g.members[2]
	m.packSealed(t)
	lost := m.s.Segments()[1]
	g.stop(m)
	if err := m.disk.Remove(filepath.Join("data", lost.Name)); err != nil {
		t.Fatal(err)
	}
	o := g.scrub(m).ScrubOptions
	o.Compression = packEverything()
	if _, err := Repair(t.Context(), g.config(m), o, g.tryStart(m)); err != nil {
		t.Fatal(err)
	}
	g.start(m)
	g.flip(m, 0, func(s seglog.Segment) int64 { return s.Bytes / 2 })
	o.FS = m.faults
	NewScrubber(o, m.s).Round(t.Context())
	for _, s := range m.s.Segments()[:2] {
		repaired, err := seglog.VerifySealed(seglog.Options{FS: m.disk, Dir: "data", Shard: 1}, s.First, s.Name, nil)
		if err != nil || !repaired.Packed {
			t.Errorf("%s: packed %v, %v", s.Name, repaired.Packed, err)
		}
	}
	g.mustBeInSync()
}
