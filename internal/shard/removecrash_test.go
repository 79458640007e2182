package shard

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// removalFixture is a sole replica with outstanding removals: two whole segments, and two of every three events in three
// more. want lists the events that readers must see.
type removalFixture struct {
	g    *group
	m    *member
	want []string
}

func newRemovalFixture(t *testing.T) *removalFixture {
	g := newGroup(t, 1)
	u := &removalFixture{g: g, m: g.members[0]}
	g.fill(7)
	u.remove(func(log *seglog.Log, marks []index.SegmentSummary, r *event.Removal) error {
		var err error
		r.Entry = marks[2].Segment
		if r.Offset, err = firstOffset(log, r.Entry); err != nil {
			return err
		}
		r.Topics = []event.TopicRemoval{{Topic: "filler", Offset: marks[5].LastOffset}}
		for _, m := range marks[3:6] {
			list := event.RemovalList{Segment: m.Segment, Erase: true, Offsets: event.NewOffsets(m.FirstOffset, m.LastOffset)}
			for offset := m.FirstOffset; offset <= m.LastOffset; offset++ {
				if offset%3 != 0 {
					list.Offsets.Add(offset)
				}
			}
			r.Lists = append(r.Lists, list)
		}
		return nil
	})
	g.fill(recentSegments + 2)
	g.stop(u.m)
	r := u.fixture(u.m.disk.Clone(), copyIndex(t, u.m.mem))
	r.open().mustServe()
	u.want = r.ids()
	r.close()
	if len(u.want) == 0 || slices.Contains(u.want, "id-1") || len(u.want) >= g.sent {
		t.Fatalf("%d events are left of %d", len(u.want), g.sent)
	}
	return u
}

func (u *removalFixture) remove(build func(*seglog.Log, []index.SegmentSummary, *event.Removal) error) {
	u.g.t.Helper()
	removed := false
	s := u.g.mustLead().s
	s.Remove(false, func(r *event.Removal) error { return build(s.disk.Log, s.ix.Ingested(), r) }, func(err error) {
		if removed = true; err != nil {
			u.g.t.Fatal(err)
		}
	})
	u.g.until("it is removed", func() bool { return removed })
}

func copyIndex(t *testing.T, from *vfs.MemFS) *vfs.MemFS {
	t.Helper()
	to := newMem()
	for _, dir := range []string{"index", "data"} {
		if _, err := vfs.Clone(from, to, dir, dir); err != nil {
			t.Fatal(err)
		}
	}
	return to
}

// fixture returns a running shard on the replica's disk.
func (u *removalFixture) fixture(disk *crashfs.FS, mem *vfs.MemFS) *fixture {
	r := newFixture(u.g.t)
	r.o.Config, r.o.Dir, r.mem = u.g.config(u.m), "data", mem
	r.use(disk)
	return r
}

// applyRemovals applies all due removals to the files, until one fails.
func applyRemovals(s *Stepped) error {
	if err := s.DeleteTrimmed(); err != nil {
		return err
	}
	for {
		if more, err := s.Compact(); !more || err != nil {
			return err
		}
	}
}

// checkRecovered opens a disk after a crash or failure. Removed events must stay removed, all others must be present,
// and the files, tables and index must eventually agree.
func (u *removalFixture) checkRecovered(name string, disk *crashfs.FS, mem *vfs.MemFS) {
	t := u.g.t
	t.Helper()
	r := u.fixture(disk, mem)
	if err := r.tryOpen(); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	defer r.close()
	r.mustServe()
	if got := r.ids(); !slices.Equal(got, u.want) {
		t.Fatalf("%s: %d events, want %d", name, len(got), len(u.want))
	}
	r.removed(name)
	if got := r.ids(); !slices.Equal(got, u.want) {
		t.Fatalf("%s, and all is done: %d events, want %d", name, len(got), len(u.want))
	}
	if o := r.mustAppend(one("filler", "1", event.Expect{Kind: event.Exact, Revision: uint64(u.g.sent+6) / 7}, "next")); o.Duplicate {
		t.Fatalf("%s: %+v", name, o)
	}
}

// removed waits until all removed events have left the files, and compares the files with their tables and the index.
func (r *fixture) removed(name string) {
	r.t.Helper()
	log := r.s.disk.Log
	until(r.t, name+": all is taken out of the files", func() bool {
		l := r.s.removed.load()
		return len(l.hidden) == 0 && log.First() == l.Entry
	})
	until(r.t, name+": the tables of trimmed segments are deleted", func() bool {
		names, err := r.mem.List(r.o.Dir)
		return err == nil && !slices.ContainsFunc(names, func(name string) bool {
			number, is := strings.CutSuffix(name, tableExt)
			first, _ := seglog.ParseName(number + ".seg")
			return is && first < log.First()
		})
	})
	// Lock only now: the goroutine that deletes the tables takes this mutex first.
	r.s.maint.compactMu.Lock()
	defer r.s.maint.compactMu.Unlock()
	until(r.t, name+": all tables are taken in", func() bool { return len(r.s.ix.Ingested()) == len(r.s.SealedSegments()) })
	marks := r.s.ix.Ingested()
	for i, p := range r.s.SealedSegments() {
		attached, err := index.ReadSummary(r.mem, p.First, IndexFile(r.o.Dir, p.First))
		if err != nil || marks[i] != attached || marks[i].Segment != p.First || marks[i].Generation != p.Generation || p.Generation < r.s.removed.load().newestFor(p.First) {
			r.t.Fatalf("%s: file %+v, table %+v, index %+v: %v", name, p, attached, marks[i], err)
		}
	}
	if left, err := r.disk.List(filepath.Join(r.o.Dir, compactDir)); err == nil && len(left) > 0 {
		r.t.Fatalf("%s: %v is left", name, left)
	}
}

// TestRemovalCrashAtEveryStep fails the n-th and all later operations of a trim and of compactions, for every n, and
// then simulates a power failure. The index may be old, current or lost.
func TestRemovalCrashAtEveryStep(t *testing.T) {
	testkit.Slow(t, "crashes at every disk operation")
	u := newRemovalFixture(t)
	disk, mem := u.m.disk, u.m.mem
	for n := 1; ; n += crashEvery {
		u.m.disk, u.m.mem = disk.Clone(), copyIndex(t, mem)
		u.g.start(u.m)
		u.m.faults.FailNth(n)
		failed := applyRemovals(u.m.s)
		u.m.faults.Heal()
		u.g.stop(u.m)
		u.m.disk.Reseed(uint64(n))
		for i, crashed := range []*crashfs.FS{u.m.disk.CrashKeepSynced(), u.m.disk.CrashKeepAll(), u.m.disk.Clone().Crash()} {
			left := []*vfs.MemFS{copyIndex(t, u.m.mem), copyIndex(t, mem), newMem()}[(n+i)%3]
			u.checkRecovered(fmt.Sprintf("operation %d, crash %d", n, i), crashed, left)
		}
		if failed == nil {
			t.Logf("fewer than %d operations", n)
			return
		}
	}
}

// TestRemovalOnAFullDisk fails each operation in turn for lack of space. Nothing may be lost, and the next attempt must
// succeed.
func TestRemovalOnAFullDisk(t *testing.T) {
	testkit.Slow(t, "injects a fault at every step")
	u := newRemovalFixture(t)
	disk, mem := u.m.disk, u.m.mem
	for n := 0; ; n += crashEvery {
		u.m.disk, u.m.mem = disk.Clone(), copyIndex(t, mem)
		u.g.start(u.m)
		u.m.faults.Fail(faultfs.Rule{Op: faultfs.Create | faultfs.Write | faultfs.MkdirAll | faultfs.Rename, After: n, Times: 1, Err: syscall.ENOSPC})
		failed := applyRemovals(u.m.s)
		u.m.faults.Heal()
		if failed != nil && u.m.s.disk.Log.Last() > 0 {
			if err := applyRemovals(u.m.s); err != nil {
				u.g.stop(u.m) // reopening restores the log's state
				u.g.start(u.m)
				if err := applyRemovals(u.m.s); err != nil {
					t.Fatalf("operation %d failed with %v, and then: %v", n, failed, err)
				}
			}
		}
		u.g.stop(u.m)
		u.checkRecovered(fmt.Sprint("no space for operation ", n), u.m.disk, u.m.mem)
		if failed == nil {
			return
		}
	}
}

// fullIndex is a file system that can be set to report that it is full.
type fullIndex struct {
	vfs.FS
	full bool
}

func (f *fullIndex) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	if f.full {
		return vfs.DiskUsage{}, nil
	}
	return f.FS.GetDiskUsage(dir)
}

// TestIndexRejectsTable fills the index's disk after a segment's file has been swapped. The old file must be restored,
// so that the two match.
func TestIndexRejectsTable(t *testing.T) {
	u := newRemovalFixture(t)
	disk := &fullIndex{FS: u.m.mem}
	ix, err := index.Open(index.Options{Dir: "index", FS: disk, BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 16})
	if err != nil {
		t.Fatal(err)
	}
	s, err := OpenStepped(u.g.config(u.m), u.m.disk, "data", u.g.voters, ix)
	if err != nil {
		t.Fatal(err)
	}
	for _, disk.full = range []bool{true, false} {
		if err := applyRemovals(s); (errs.CodeOf(err) == errs.NoSpace) != disk.full || err != nil && !disk.full {
			t.Fatalf("full %v: %v", disk.full, err)
		}
		for i, p := range s.SealedSegments() {
			if m := ix.Ingested()[i]; m.Segment != p.First || m.Generation != p.Generation || disk.full == (p.Generation > 0) && i > 0 && i < 4 {
				t.Errorf("full %v: the index has %+v of %+v", disk.full, m, p)
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := ix.Close(); err != nil {
		t.Fatal(err)
	}
	u.checkRecovered("the index had no space", u.m.disk, u.m.mem)
}
