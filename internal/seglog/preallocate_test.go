package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// allocatingFS makes the files that it creates implement vfs.Allocator. If err is set, Allocate returns it after
// allocating half of the space.
type allocatingFS struct {
	vfs.FS
	err error
}

func (d allocatingFS) Create(name string) (vfs.File, error) {
	f, err := d.FS.Create(name)
	return allocatingFile{f, d.err}, err
}

type allocatingFile struct {
	vfs.File
	err error
}

func (f allocatingFile) Allocate(size int64) error {
	if f.err != nil {
		return errors.Join(f.err, f.Truncate(size/2))
	}
	return f.Truncate(size)
}

// bulkOptions returns the options of a log whose segments hold four large entries.
func bulkOptions(fsys vfs.FS) Options {
	o := testOptions(fsys)
	o.SegmentBytes = 4 * bulkBytes
	return o
}

// largeEntry returns an entry that makes a large batch.
func largeEntry(index uint64) []Entry {
	return []Entry{{Index: index, Term: 1, Data: AppendRecord(nil, testShard, index, 1, bytes.Repeat([]byte{byte(index)}, bulkBytes))}}
}

func appendStep(entries []Entry) step {
	return step{name: "append", add: entries, call: func(l *Log) error { return l.Append(entries, 0) }}
}

// bulkSteps returns the steps that append large entries from index first to last.
func bulkSteps(first, last uint64) (steps []step) {
	for i := first; i <= last; i++ {
		steps = append(steps, appendStep(largeEntry(i)))
	}
	return steps
}

var preallocateStep = step{name: "prepare", call: (*Log).Preallocate}

// bytesWritten runs steps and returns the number of bytes that they wrote.
func bytesWritten(t *testing.T, disk *crashfs.FS, l *Log, steps ...step) int64 {
	t.Helper()
	before := disk.Counts().WrittenBytes
	if _, at, err := runSteps(l, steps); err != nil {
		t.Fatalf("%s: %v", at.name, err)
	}
	return int64(disk.Counts().WrittenBytes - before)
}

// The next segment is zero-filled unless the previous one had large batches. Small batches in a segment that was not
// zero-filled write zeros ahead of themselves, once.
func TestZeroFillFollowsBatchSize(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, bulkOptions(allocatingFS{FS: disk}))
	size := fullBytes(4 * bulkBytes)
	if n := bytesWritten(t, disk, l, preallocateStep); n != size {
		t.Errorf("a new log wrote %d zeros, want %d", n, size)
	}
	bytesWritten(t, disk, l, bulkSteps(1, 5)...)
	if n := bytesWritten(t, disk, l, preallocateStep); n != 0 || l.next.size != size {
		t.Errorf("after large batches, %d zeros were written to a file of %d bytes, want 0 and %d", n, l.next.size, size)
	}
	if n := bytesWritten(t, disk, l, bulkSteps(6, 10)...); n > 5*(bulkBytes+3*pageBytes) {
		t.Errorf("5 large batches wrote %d bytes", n)
	}
	if n := bytesWritten(t, disk, l, appendStep(entriesFor(10, 1, 1))); n < fillBytes {
		t.Errorf("the first small batch wrote only %d bytes", n)
	}
	if n := bytesWritten(t, disk, l, appendStep(entriesFor(11, 1, 1))); n > 2*pageBytes {
		t.Errorf("the second small batch wrote %d bytes", n)
	}
	for len(l.Segments()) < 4 {
		mustAppend(t, l, 8, 1)
	}
	if n := bytesWritten(t, disk, l, preallocateStep); n != size {
		t.Errorf("after small batches, %d zeros were written, want %d", n, size)
	}
}

func TestPreallocatedBytesAccountsForFiles(t *testing.T) {
	disk := crashfs.New(1)
	o := bulkOptions(disk)
	l, _ := mustOpen(t, o)
	steps := append([]step{preallocateStep}, bulkSteps(1, 5)...)
	reopen := step{name: "reopen", call: func(old *Log) error {
		err := old.Close()
		l, _ = mustOpen(t, o)
		return err
	}}
	for _, s := range append(steps, preallocateStep, reopen) {
		if err := s.call(l); err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		names, err := disk.List(o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		var want int64
		for _, name := range names {
			f, err := disk.Open(filepath.Join(o.Dir, name))
			if err != nil {
				t.Fatal(err)
			}
			size, err := f.Size()
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			want += size
		}
		if used, unused := l.DiskBytes(), l.PreallocatedBytes(); used+unused != want {
			t.Errorf("after %s, %d bytes are used and %d preallocated, but the files have %d", s.name, used, unused, want)
		}
	}
}

func TestZeroFillIfAllocationFails(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, bulkOptions(allocatingFS{disk, errors.ErrUnsupported}))
	bytesWritten(t, disk, l, bulkSteps(1, 5)...)
	if n, want := bytesWritten(t, disk, l, preallocateStep), fullBytes(4*bulkBytes); n != want {
		t.Errorf("%d zeros were written, want %d", n, want)
	}
}

// A partial allocation on a full disk is released without being zero-filled, and the log remains usable.
func TestAllocationOnFullDisk(t *testing.T) {
	disk := crashfs.New(1)
	o := bulkOptions(allocatingFS{disk, syscall.ENOSPC})
	l, _ := mustOpen(t, o)
	bytesWritten(t, disk, l, bulkSteps(1, 5)...)
	before := disk.Counts().WrittenBytes
	wantCode(t, l.Preallocate(), errs.NoSpace)
	if _, err := disk.Stat(filepath.Join(o.Dir, spareName)); err == nil || disk.Counts().WrittenBytes != before {
		t.Errorf("%d zeros were written, and Stat of the file returned %v", disk.Counts().WrittenBytes-before, err)
	}
	bytesWritten(t, disk, l, bulkSteps(6, 6)...)
}

// Recovery clears a corrupt large batch only after its truncation marker is durable.
func TestTruncationMarkerPrecedesZeros(t *testing.T) {
	disk := crashfs.New(1)
	o := bulkOptions(disk)
	l, _ := mustOpen(t, o)
	bytesWritten(t, disk, l, bulkSteps(1, 3)...)
	after, at := disk.CrashKeepSynced(), l.tail.end-bulkBytes/2
	if err := after.Flip(l.tail.file.path, at-1); err != nil {
		t.Fatal(err)
	}
	f, err := after.Open(l.tail.file.path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	remains := make([]byte, 8)
	o.FS, o.Listener = after, &Listener{Synced: func(time.Duration, int, int) { _, err = f.ReadAt(remains, at) }}
	if _, rec := mustOpen(t, o); rec.Truncation == nil || err != nil || isZero(remains) {
		t.Errorf("truncation %v; when its marker was synced, the batch read as %x (%v)", rec.Truncation, remains, err)
	}
}

// allocatedScript returns steps that write large and small batches to segments that were not zero-filled.
func allocatedScript() []step {
	return slices.Concat(bulkSteps(1, 5), []step{preallocateStep}, bulkSteps(6, 9),
		[]step{appendStep(entriesFor(9, 3, 1)), appendStep(entriesFor(12, 3, 1))}, bulkSteps(16, 16),
		[]step{appendStep(entriesFor(16, 3, 1)), preallocateStep, {name: "truncate", from: 11, call: func(l *Log) error { return l.Truncate(11) }}},
		[]step{appendStep(entriesFor(10, 3, 2)), {name: "close", call: (*Log).Close}})
}

// The power is cut at every disk operation. Recovery, on a file system that cannot allocate, loses no acknowledged entry.
func TestPowerFailureInAllocatedSegments(t *testing.T) {
	testkit.Slow(t, "injects a fault at every step")
	steps := allocatedScript()
	for n := 1; ; n += sample {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		l, _ := mustOpen(t, bulkOptions(allocatingFS{FS: faulty}))
		faulty.FailNth(n)
		opened := faulty.Count()
		x, at, _ := runSteps(l, steps)
		t.Run(fmt.Sprintf("%s/%d", at.name, n), func(t *testing.T) { checkRecovery(t, disk.Crash(), &x) })
		if faulty.Count() < opened+n || t.Failed() {
			return
		}
	}
}

// In a segment that was not zero-filled, only the last batch is taken for a torn write.
func TestCorruptionInAllocatedSegment(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, bulkOptions(allocatingFS{FS: disk}))
	bytesWritten(t, disk, l, slices.Concat(bulkSteps(1, 5), []step{preallocateStep}, bulkSteps(6, 11))...)
	if !l.tail.unwritten {
		t.Fatal("the last segment was zero-filled")
	}
	reopen := func(corruptAt int64) (Recovery, error) {
		after := disk.Clone().CrashKeepSynced()
		if err := after.Flip(l.tail.file.path, corruptAt); err != nil {
			t.Fatal(err)
		}
		_, rec, err := Open(bulkOptions(after))
		return rec, err
	}
	if rec, err := reopen(l.tail.end - bulkBytes/2); err != nil || rec.Truncation == nil || rec.Truncation.HighestIndex != 11 {
		t.Errorf("a corrupt last batch: truncation %v, error %v", rec.Truncation, err)
	}
	_, err := reopen(l.tail.end - 3*bulkBytes/2)
	wantCode(t, err, errs.Corrupt)
}

// On the real file system, a log with allocated segments reads back after a restart.
func TestAllocatedSegmentsOnDisk(t *testing.T) {
	o := bulkOptions(vfs.OS())
	o.Dir = t.TempDir()
	l, _ := mustOpen(t, o)
	x, at, err := runSteps(l, allocatedScript())
	if err != nil {
		t.Fatalf("%s: %v", at.name, err)
	}
	l, rec := mustOpen(t, o)
	defer l.Close()
	if err := x.check(l); err != nil || rec.Truncation != nil {
		t.Fatal(err, rec.Truncation)
	}
}
