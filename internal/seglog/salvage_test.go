package seglog

import (
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// salvaged opens a corrupt log with Salvage. It checks that the log is a prefix of the written entries, that the loss
// is reported, and that the next open still knows it.
func salvaged(t *testing.T, disk *crashfs.FS, want []Entry) *Truncation {
	t.Helper()
	o := testOptions(disk)
	o.Salvage = true
	l, rec, err := Open(o)
	if err != nil {
		wantCode(t, err, errs.Corrupt)
		return nil
	}
	last := uint64(len(want))
	if l.Last() < last && (rec.Truncation == nil || rec.Truncation.HighestIndex < last || rec.MaxLostIndex < last) {
		t.Fatalf("the log ends with %d of %d: %+v, doubt %d", l.Last(), last, rec.Truncation, rec.MaxLostIndex)
	}
	checkEntries(t, l, want[:l.Last()])
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, again := mustOpen(t, testOptions(disk))
	if again.Truncation != nil || again.MaxLostIndex != rec.MaxLostIndex {
		t.Fatalf("opened again: %+v, before %+v", again, rec)
	}
	mustAppend(t, l, 30, 20)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	return rec.Truncation
}

// TestSalvage corrupts the last segment at every offset after its header page, and truncates its file at every length.
func TestSalvage(t *testing.T) {
	made, list, want, _ := mixedLog(t)
	active := list[len(list)-1]
	path := filepath.Join("data/0001", active.Name)
	sure := 0
	for at := int64(HeaderBytes); at < active.Bytes; at += 7 {
		disk := made.Clone()
		if err := disk.Flip(path, at); err != nil {
			t.Fatal(err)
		}
		_, _, err := Open(testOptions(disk.Clone()))
		cut := salvaged(t, disk, want)
		if err != nil {
			sure++
		}
		if cut == nil {
			t.Fatalf("byte %d: the log did not open, or no truncation was reported", at)
		}
	}
	if sure < 10 {
		t.Fatalf("%d corrupt offsets that cannot be a torn write", sure)
	}
	for size := int64(HeaderBytes); size < active.Bytes; size += 61 {
		disk := made.Clone()
		f, err := disk.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Truncate(size); err != nil {
			t.Fatal(err)
		}
		if err := f.SyncData(); err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
		if cut := salvaged(t, disk, want); cut == nil {
			t.Fatalf("size %d: the log did not open, or no truncation was reported", size)
		}
	}
}

// TestSalvageCrashAtEveryStep cuts the power at every operation of a salvage and checks that the next open repeats it.
func TestSalvageCrashAtEveryStep(t *testing.T) {
	made, list, want, _ := mixedLog(t)
	active := list[len(list)-1]
	if err := made.Flip(filepath.Join("data/0001", active.Name), HeaderBytes+100); err != nil {
		t.Fatal(err)
	}
	for n := 1; ; n++ {
		disk := made.Clone()
		faults := faultfs.New(disk)
		faults.FailNth(n)
		o := testOptions(faults)
		o.Salvage = true
		l, _, failed := Open(o)
		if failed == nil {
			_ = l.Close()
		}
		for _, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			o := testOptions(crashed)
			o.Salvage = true
			l, rec := mustOpen(t, o)
			if rec.MaxLostIndex < uint64(len(want)) {
				t.Fatalf("operation %d: doubt %d, want at least %d", n, rec.MaxLostIndex, len(want))
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if failed == nil {
			return
		}
	}
}
