package seglog

import (
	"fmt"
	"slices"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// afterProcessCrash returns the disk after a process crash. All written data is readable, except for evicted pages that a failed
// sync left unwritten.
func afterProcessCrash(disk *crashfs.FS) *crashfs.FS {
	after := disk.CrashKeepAll()
	after.EvictCleanPages()
	return after
}

// A write, sync or rename fails once, the process restarts, and then the power fails. Everything that Open returned
// after the restart must survive.
func TestOpenedLogIsDurable(t *testing.T) {
	testkit.Slow(t, "fails every disk operation")
	t.Parallel()
	steps := script()
	for n := 1; ; n++ {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		l, _ := mustOpen(t, testOptions(faulty))
		faulty.Fail(faultfs.Rule{After: n - 1, Times: 1})
		x, at, err := runSteps(l, steps)
		if err == nil && faulty.Count() < n {
			return
		}
		for i := range 3 {
			if (n+i)%sample != 0 {
				continue
			}
			was := disk.Clone()
			was.Reseed(uint64(1000*n + i))
			after := was.CrashKeepAll()
			forgets := faultfs.New(after)
			if i > 0 { // evict at some point during Open
				forgets.Fail(faultfs.Rule{Op: faultfs.Read, After: (n + i) % 6, Times: 1, Block: after.EvictCleanPages})
			}
			t.Run(fmt.Sprintf("%s/%d/%d", at.name, n, i), func(t *testing.T) {
				l, rec := mustOpen(t, testOptions(forgets))
				shown := l.Segments()
				again, secondRec := mustOpen(t, testOptions(after.Clone().CrashKeepSynced()))
				if !slices.Equal(again.Segments(), shown) || secondRec.Truncation != nil || secondRec.MaxLostIndex != rec.MaxLostIndex {
					t.Fatalf("first open:\n%+v\n%+v\nafter the power failure:\n%+v\n%+v, %+v", shown, rec, again.Segments(), secondRec, secondRec.Truncation)
				}
				checkRecovery(t, after, &x)
			})
		}
		if t.Failed() {
			return
		}
	}
}

// The file grows, the sync of that fails, and the process restarts. The log must use the old size, whatever size the
// kernel reports.
func TestFailedGrowth(t *testing.T) {
	const entry = 16 << 10
	for n := 0; ; n++ {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		o := testOptions(faulty)
		o.SegmentBytes = 15 * entry
		l, _ := mustOpen(t, o)
		for len(l.Segments()) < 2 { // the second file is not preallocated
			e := Entry{Index: l.Last() + 1, Term: 1, Data: AppendRecord(nil, testShard, l.Last()+1, 1, make([]byte, entry))}
			if err := l.Append([]Entry{e}, 0); err != nil {
				t.Fatal(err)
			}
		}
		faulty.Fail(faultfs.Rule{Op: faultfs.SyncData, After: n, Times: 1})
		for l.usable() == nil && l.Last() < 100 {
			_ = l.Append(entriesFor(l.Last(), 1, 1), 0)
		}
		if l.usable() == nil {
			if n < 80 {
				t.Fatalf("only %d syncs could fail", n)
			}
			return
		}
		o.FS = disk
		l, _ = mustOpen(t, o)
		mustAppend(t, l, 1, 2)
		last := l.Last()
		o.FS = disk.CrashKeepSynced()
		if l, _ = mustOpen(t, o); l.Last() != last {
			t.Fatalf("after sync %d failed, %d of %d entries are there", n, l.Last(), last)
		}
	}
}

// A full disk is reported as errs.NoSpace, including on file systems where overwriting needs space.
func TestOpenOnAFullDisk(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, testOptions(disk))
	mustAppend(t, l, 3, 1)
	faulty := faultfs.New(disk)
	faulty.Fail(faultfs.Rule{Op: faultfs.Write, Err: syscall.ENOSPC})
	if _, _, err := Open(testOptions(faulty)); errs.CodeOf(err) != errs.NoSpace {
		t.Fatalf("got %v", err)
	}
	if l, _ = mustOpen(t, testOptions(disk)); l.Last() != 3 {
		t.Fatalf("the log then ends at %d", l.Last())
	}
}
