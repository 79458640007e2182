package seglog

import (
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// A full disk fails appends before anything is written. They resume when there is space, without reopening or data
// loss.
func TestDiskFullThenFreed(t *testing.T) {
	disk := crashfs.New(1)
	disk.SetCapacity(40 << 10)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	var want []Entry
	for {
		more := entriesFor(l.Last(), 3, 1)
		err := l.Append(more, 0)
		if err != nil {
			wantCode(t, err, errs.NoSpace)
			break
		}
		want = append(want, more...)
	}
	wantCode(t, l.Preallocate(), errs.NoSpace)
	checkEntries(t, l, want)
	disk.SetCapacity(1 << 30)
	more := entriesFor(l.Last(), 100, 1)
	if err := l.Append(more, 0); err != nil {
		t.Fatal(err)
	}
	want = append(want, more...)
	checkEntries(t, l, want)
	l, rec := mustOpen(t, o)
	if rec.Truncation != nil {
		t.Fatal(rec.Truncation)
	}
	checkEntries(t, l, want)
}

// Any write that hits a full disk returns errs.NoSpace, and all acknowledged entries are present after reopening.
func TestNoSpaceAtAnyWrite(t *testing.T) {
	steps := script()
	for n := 0; ; n += sample {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		o := testOptions(faulty)
		l, _ := mustOpen(t, o)
		faulty.Fail(faultfs.Rule{Op: faultfs.Write | faultfs.Create | faultfs.SyncData, After: n, Times: 1, Err: syscall.ENOSPC, Short: 100})
		x, at, err := runSteps(l, steps)
		if err == nil {
			return
		}
		wantCode(t, err, errs.NoSpace)
		poisoned := l.usable() != nil
		if !poisoned {
			// The log is still writable, so the call can be retried, except for a partly written append.
			if err := at.call(l); err != nil {
				t.Fatalf("%s again after %v: %v", at.name, n, err)
			}
			x.done(at)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		l, _ = mustOpen(t, o)
		if err := x.check(l); err != nil {
			t.Fatalf("%s at write %d, poisoned %v: %v", at.name, n, poisoned, err)
		}
	}
}

func TestSyncThatFailsWithNoSpacePoisons(t *testing.T) {
	faulty := faultfs.New(crashfs.New(1))
	var poisoned error
	o := testOptions(faulty)
	o.Listener = &Listener{Poisoned: func(err error) { poisoned = err }}
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 2, 1)
	faulty.Fail(faultfs.Rule{Op: faultfs.SyncData, Times: 1, Err: syscall.ENOSPC})
	err := l.Append(entriesFor(2, 1, 1), 0)
	wantCode(t, err, errs.NoSpace)
	if poisoned == nil || l.Mark(0) != poisoned || l.Append(entriesFor(2, 1, 1), 0) != poisoned {
		t.Fatal("a failed sync does not poison:", poisoned)
	}
	if l.Last() != 2 {
		t.Fatal("readers see entries that may not be durable")
	}
	checkEntries(t, l, entriesFor(0, 2, 1))
}

// On a disk that others have filled, the active segment takes the space that it needs from the next segment's file.
func TestSpareFileYieldsSpace(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, testOptions(disk))
	mustAppend(t, l, 1, 1)
	if err := l.Preallocate(); err != nil {
		t.Fatal(err)
	}
	free, err := disk.Free(".")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(crashfs.DefaultCapacity - free)
	for len(l.Segments()) == 1 { // append one at a time, so that batch headers exceed the preallocation
		if err := l.Append(entriesFor(l.Last(), 1, 1), 0); err != nil {
			t.Fatalf("entry %d: %v", l.Last()+1, err)
		}
	}
	for range 2 {
		wantCode(t, l.Preallocate(), errs.NoSpace)
	}
	want := entriesFor(0, int(l.Last()), 1)
	checkEntries(t, l, want)
	disk.SetCapacity(crashfs.DefaultCapacity)
	if err := l.Preallocate(); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, testOptions(disk.Crash()))
	checkEntries(t, l, want)
}
