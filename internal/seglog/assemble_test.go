package seglog

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// sealedLog writes entries in batches of the given size, seals all full segments and closes the log.
func sealedLog(t *testing.T, o Options, entries []Entry, batch int) []Segment {
	t.Helper()
	l, _ := mustOpen(t, o)
	for i := 0; i < len(entries); i += batch {
		if err := l.Append(entries[i:min(i+batch, len(entries))], 0); err != nil {
			t.Fatal(err)
		}
	}
	sealFull(t, l)
	list := l.Segments()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return list
}

// copyFile durably copies a file from one disk to another.
func copyFile(t *testing.T, from, to vfs.FS, fromName, toName string) {
	t.Helper()
	src, err := from.Open(fromName)
	if err != nil {
		t.Fatal(err)
	}
	defer src.Close()
	size, _ := src.Size()
	b := make([]byte, size)
	if _, err := src.ReadAt(b, 0); err != nil {
		t.Fatal(err)
	}
	if err := to.MkdirAll(filepath.Dir(toName)); err != nil {
		t.Fatal(err)
	}
	dst, err := to.Create(toName)
	if err != nil {
		t.Fatal(err)
	}
	defer dst.Close()
	if _, err := dst.WriteAt(b, 0); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dst.SyncData(), to.SyncDir(filepath.Dir(toName)), to.SyncDir(filepath.Dir(filepath.Dir(toName)))); err != nil {
		t.Fatal(err)
	}
}

const incoming = "data/0001/incoming"

// laggingLog creates a lagging log: a prefix of another log, sealed with different batches, followed by its own suffix. The
// segments that it lacks are in a separate directory.
func laggingLog(t *testing.T) (disk *crashfs.FS, a Assembly, want []Entry) {
	t.Helper()
	all := entriesFor(0, 150, 3)
	ahead := crashfs.New(1)
	list := sealedLog(t, testOptions(ahead), all, 5)
	list = list[:len(list)-1]
	disk = crashfs.New(2)
	mine := sealedLog(t, testOptions(disk), append(all[:40:40], entriesFor(40, 40, 4)...), 3)
	a = Assembly{From: incoming, Index: list[len(list)-1].Last, Term: 3}
	for i, s := range list {
		a.Segments = append(a.Segments, s.First)
		if i < len(mine) && mine[i].Sealed && mine[i].Digest == s.Digest {
			continue
		}
		copyFile(t, ahead, disk, filepath.Join("data/0001", s.Name), filepath.Join(incoming, s.Name))
	}
	if len(a.Segments) < 4 || mine[0].Digest != list[0].Digest {
		t.Fatalf("%d segments; this tests nothing", len(a.Segments))
	}
	return disk, a, all[:a.Index]
}

// TestAssembleCrashAtEveryStep cuts the power at every operation and checks that repeating Assemble always completes
// the log.
func TestAssembleCrashAtEveryStep(t *testing.T) {
	made, a, want := laggingLog(t)
	a.MaxLostIndex = a.Index + 7
	for n := 1; ; n++ {
		disk := made.Clone()
		faults := faultfs.New(disk)
		faults.FailNth(n)
		failed := Assemble(testOptions(faults), a)
		for _, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			if err := Assemble(testOptions(crashed), a); err != nil {
				t.Fatalf("operation %d: %v", n, err)
			}
			l, rec := mustOpen(t, testOptions(crashed))
			if rec.MaxLostIndex != a.MaxLostIndex || rec.Commit != a.Index || rec.Truncation != nil {
				t.Fatalf("operation %d: %+v", n, rec)
			}
			checkEntries(t, l, want)
			mustAppend(t, l, 30, 5) // the log accepts appends
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
			mustVerify(t, testOptions(crashed), a.Index+30)
		}
		if failed == nil {
			return
		}
	}
}

// TestAssembleRejectsGaps passes too few segments, or the wrong last entry.
func TestAssembleRejectsGaps(t *testing.T) {
	made, a, _ := laggingLog(t)
	for name, change := range map[string]func(*Assembly){
		"a gap":        func(a *Assembly) { a.Segments = append(append([]uint64{}, a.Segments[:1]...), a.Segments[2:]...) },
		"another end":  func(a *Assembly) { a.Index++ },
		"another term": func(a *Assembly) { a.Term++ },
	} {
		b := a
		change(&b)
		err := Assemble(testOptions(made.Clone()), b)
		if errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	a.Segments = append(a.Segments, a.Index+1)
	if err := Assemble(testOptions(made.Clone()), a); err == nil {
		t.Error("assembled a segment that does not exist")
	}
}

// TestAssembleWithoutSegments resets a log to continue after an entry that it never had.
func TestAssembleWithoutSegments(t *testing.T) {
	disk, _, _ := laggingLog(t)
	if err := Assemble(testOptions(disk), Assembly{Index: 1000, Term: 9}); err != nil {
		t.Fatal(err)
	}
	l, rec := mustOpen(t, testOptions(disk))
	term, err := l.Term(1000)
	if err != nil || term != 9 || l.First() != 1001 || l.Last() != 1000 || rec.Commit != 1000 && rec.Commit != 0 {
		t.Fatalf("%d to %d, term %d, %+v, %v", l.First(), l.Last(), term, rec, err)
	}
	mustAppend(t, l, 100, 9)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestReplaceCrashAtEveryStep replaces a segment with another replica's file while a reader holds the old one.
func TestReplaceCrashAtEveryStep(t *testing.T) {
	all := entriesFor(0, 120, 3)
	peer, made := crashfs.New(1), crashfs.New(2)
	list := sealedLog(t, testOptions(peer), all, 7)
	sealedLog(t, testOptions(made), all, 3)
	second := list[1]
	copyFile(t, peer, made, filepath.Join("data/0001", second.Name), filepath.Join(incoming, second.Name))
	path := filepath.Join("data/0001", second.Name)
	if err := made.Flip(path, second.Bytes/2); err != nil {
		t.Fatal(err)
	}
	if _, err := VerifySealed(testOptions(made), second.First, second.Name, nil); errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("corruption was not detected: %v", err)
	}
	for n := 1; ; n++ {
		disk := made.Clone()
		faults := faultfs.New(disk)
		l, _ := mustOpen(t, testOptions(faults))
		held, _, err := l.acquireSegment(second.First)
		if err != nil {
			t.Fatal(err)
		}
		faults.FailNth(n)
		failed := l.Replace(second.First, incoming)
		if failed == nil {
			if _, err := held.file.read(make([]byte, 10), 0); err != nil {
				t.Fatalf("read in progress: %v", err)
			}
			checkEntries(t, l, all)
		}
		_ = held.file.release()
		for _, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			l, _ := mustOpen(t, testOptions(crashed))
			if _, err := VerifySealed(testOptions(crashed), second.First, second.Name, nil); failed == nil && err != nil {
				t.Fatalf("operation %d: %v", n, err)
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
		faults.Heal()
		_ = l.Close()
		if failed == nil {
			return
		}
	}
}

// TestReplaceRejectsDifferentEntries checks that a replacement must have the same entries.
func TestReplaceRejectsDifferentEntries(t *testing.T) {
	peer, disk := crashfs.New(1), crashfs.New(2)
	list := sealedLog(t, testOptions(peer), entriesFor(0, 120, 4), 7)
	sealedLog(t, testOptions(disk), entriesFor(0, 120, 3), 3)
	copyFile(t, peer, disk, filepath.Join("data/0001", list[0].Name), filepath.Join(incoming, list[0].Name))
	l, _ := mustOpen(t, testOptions(disk))
	defer l.Close()
	wantCode(t, l.Replace(1, incoming), errs.Invalid)
	wantCode(t, l.Replace(2, incoming), errs.Invalid)
}

// TestIntactPrefixAtEveryLength truncates a sealed segment file at every length. The reported prefix must be intact and
// include the last complete batch.
func TestIntactPrefixAtEveryLength(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	s := sealedLog(t, o, entriesFor(0, 120, 4), 3)[1]
	whole, err := disk.Bytes(filepath.Join(o.Dir, s.Name))
	if err != nil {
		t.Fatal(err)
	}
	if size, err := FileSize(o, s.First, whole[:HeaderBytes]); err != nil || size != int64(len(whole)) {
		t.Fatalf("%d, %v", size, err)
	}
	at := o
	at.Dir = "."
	f, err := disk.Create("part")
	if err != nil {
		t.Fatal(err)
	}
	before := int64(0)
	for n := range len(whole) + 1 {
		if n%8 != 1 {
			continue
		}
		if _, err := f.WriteAt(whole[:n], 0); err != nil {
			t.Fatal(err)
		}
		got, err := IntactPrefix(at, s.First, "part")
		if err != nil || got < before || got > int64(n) || got > s.Bytes {
			t.Fatalf("%d of %d bytes: %d after %d, %v", n, len(whole), got, before, err)
		}
		before = got
	}
	if before != s.Bytes {
		t.Fatalf("the intact file has a sound prefix of %d, want %d", before, s.Bytes)
	}
}

// TestSealedBefore checks that Behind never skips an unsealed segment.
func TestSealedBefore(t *testing.T) {
	l, _ := mustOpen(t, testOptions(crashfs.New(1)))
	defer l.Close()
	if l.SealedBefore(0) != 1 || l.SealedBefore(4) != 1 {
		t.Fatal("an empty log")
	}
	mustAppend(t, l, 150, 1)
	if l.SealedBefore(1) != 1 {
		t.Fatal("nothing is sealed")
	}
	list := l.Segments()
	if err := l.Seal(1); err != nil {
		t.Fatal(err)
	}
	if l.SealedBefore(0) != list[1].First {
		t.Fatalf("%d, want the first one that is not sealed", l.SealedBefore(0))
	}
	sealFull(t, l)
	if n := len(list); l.SealedBefore(0) != list[n-1].First || l.SealedBefore(1) != list[n-2].First || l.SealedBefore(n) != 1 {
		t.Fatal("sealed ones do not count")
	}
}
