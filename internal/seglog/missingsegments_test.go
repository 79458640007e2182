package seglog

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// TestGapsAreFilledFromAPeer corrupts or removes a segment in every way that prevents opening, and fills the gap from a
// replica that batched differently.
func TestGapsAreFilledFromAPeer(t *testing.T) {
	all := entriesFor(0, 150, 3)
	peer, made := crashfs.New(1), crashfs.New(2)
	list := sealedLog(t, testOptions(peer), all, 7)
	sealedLog(t, testOptions(made), all, 3)
	l, _ := mustOpen(t, testOptions(made))
	mustAppend(t, l, 40, 3)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	path := func(i int) string { return filepath.Join("data/0001", list[i].Name) }
	flip := func(i int, at int64) func(*crashfs.FS) error {
		return func(d *crashfs.FS) error { return d.Flip(path(i), at) }
	}
	for name, damage := range map[string][]func(*crashfs.FS) error{
		"header":         {flip(1, 30)},
		"seal":           {flip(1, sealOffset+20)},
		"first":          {flip(0, 30)},
		"two in a row":   {flip(1, 30), flip(2, 30)},
		"two":            {flip(0, 30), flip(2, 30)},
		"missing":        {func(d *crashfs.FS) error { return d.Remove(path(1)) }},
		"missing first":  {func(d *crashfs.FS) error { return d.Remove(path(0)) }},
		"missing, after": {func(d *crashfs.FS) error { return d.Remove(path(1)) }, flip(2, 30)},
	} {
		disk := made.Clone()
		for _, d := range damage {
			if err := d(disk); err != nil {
				t.Fatal(err)
			}
		}
		_, _, err := Open(testOptions(disk))
		wantCode(t, err, errs.Corrupt)
		filled := 0
		for {
			gaps, err := Gaps(testOptions(disk))
			if err != nil {
				t.Fatal(err)
			}
			if len(gaps) == 0 {
				break
			}
			g := gaps[0]
			if g.Err == nil {
				t.Fatalf("%s: %+v", name, g)
			}
			copyFile(t, peer, disk, filepath.Join("data/0001", Name(g.First)), filepath.Join(incoming, Name(g.First)))
			wrong := g
			wrong.Term++
			wantCode(t, FillGap(testOptions(disk), wrong, incoming), errs.Invalid)
			if err := FillGap(testOptions(disk), g, incoming); err != nil {
				t.Fatal(err)
			}
			filled++
		}
		if filled != len(damage) {
			t.Errorf("%s: %d gaps filled, want %d", name, filled, len(damage))
		}
		l, rec := mustOpen(t, testOptions(disk))
		if rec.Truncation != nil {
			t.Fatalf("%s: %+v", name, rec)
		}
		checkEntries(t, l, append(all[:150:150], entriesFor(150, 40, 3)...))
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestGapAtTheEnd checks that the last segment is never reported as a gap, because only this replica may have
// acknowledged its entries.
func TestGapAtTheEnd(t *testing.T) {
	disk, list, _, _ := mixedLog(t)
	if err := disk.Flip(filepath.Join("data/0001", list[len(list)-1].Name), 20); err != nil {
		t.Fatal(err)
	}
	_, err := Gaps(testOptions(disk))
	wantCode(t, err, errs.Corrupt)
}

// TestOpenFromStartSegment skips corruption at the start of the log and then drops it permanently. Until then the files
// are unchanged.
func TestOpenFromStartSegment(t *testing.T) {
	all := entriesFor(0, 150, 3)
	made := crashfs.New(1)
	list := sealedLog(t, testOptions(made), all, 3)
	for i, at := range []int64{30, 0, sealOffset + 20} { // corrupt headers and a missing file
		path := filepath.Join("data/0001", list[i].Name)
		if i == 1 {
			if err := made.Remove(path); err != nil {
				t.Fatal(err)
			}
		} else if err := made.Flip(path, at); err != nil {
			t.Fatal(err)
		}
	}
	first := list[3].First
	for n := 1; ; n++ {
		disk := made.Clone()
		faults := faultfs.New(disk)
		faults.FailNth(n)
		o := testOptions(disk)
		o.FS, o.StartSegment = faults, first
		l, _, err := Open(o)
		if err == nil {
			if l.First() != first || l.Last() != 150 {
				t.Fatalf("entries %d to %d", l.First(), l.Last())
			}
			err = errors.Join(l.DropSkipped(), l.Close())
		}
		disk = disk.Crash()
		if l, _, opens := Open(testOptions(disk)); opens == nil {
			checkLast(t, l, first, 150)
		} else if err == nil {
			t.Fatalf("operation %d: %v", n, opens)
		} else if gaps, err := Gaps(testOptions(disk)); err != nil || len(gaps) == 0 || gaps[0].First != list[2].First {
			t.Fatalf("operation %d: the gaps are %+v, %v", n, gaps, err)
		}
		if err == nil {
			break
		}
	}
	o := testOptions(made)
	o.StartSegment = 1_000_000
	_, _, err := Open(o)
	wantCode(t, err, errs.Corrupt)
}

func checkLast(t *testing.T, l *Log, first, last uint64) {
	t.Helper()
	if l.First() != first || l.Last() != last {
		t.Fatalf("entries %d to %d, want %d to %d", l.First(), l.Last(), first, last)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}
