package testcluster

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// After random operations and a power failure, the real files equal those of a crashfs that keeps only synced data.
func TestDiskKeepsOnlySyncedChanges(t *testing.T) {
	for seed := range uint64(200) {
		dir := t.TempDir()
		d := newDisk(t.TempDir())
		model := crashfs.New(seed)
		if got, want := runOperations(d, dir, seed), runOperations(model, "/", seed); got != want {
			t.Fatalf("seed %d: the operations succeeded as\n%s, want\n%s", seed, got, want)
		}
		d.powerOff()
		if err := d.SyncDir(dir); !errors.Is(err, errPowerFailure) {
			t.Fatalf("a sync without power returned %v", err)
		}
		if err := d.close(); err != nil {
			t.Fatal(err)
		}
		if got, want := readFiles(t, vfs.OS(), dir), readFiles(t, model.CrashKeepSynced(), "/"); !maps.Equal(got, want) {
			t.Fatalf("seed %d: the files are %q, want %q", seed, got, want)
		}
	}
}

// runOperations applies random operations to three files, and returns which of them succeeded.
func runOperations(fsys vfs.FS, dir string, seed uint64) (outcomes string) {
	rng := rand.New(rand.NewPCG(seed, 0))
	for step := range 60 {
		i := rng.IntN(3)
		name := filepath.Join(dir, fmt.Sprint(i))
		other := filepath.Join(dir, fmt.Sprint((i+1)%3))
		offset := rng.Int64N(12)
		withFile := func(open func(string) (vfs.File, error), use func(vfs.File) error) error {
			f, err := open(name)
			if err != nil {
				return err
			}
			return errors.Join(use(f), f.Close())
		}
		write := func(f vfs.File) error {
			_, err := f.WriteAt(fmt.Append(nil, "step", step), offset)
			return err
		}
		var err error
		switch rng.IntN(10) {
		case 0, 1:
			err = withFile(fsys.Create, write)
		case 2, 3:
			err = withFile(fsys.Open, write)
		case 4, 5:
			err = withFile(fsys.Open, vfs.File.SyncData)
		case 6:
			err = withFile(fsys.Open, func(f vfs.File) error { return f.Truncate(offset) })
		case 7:
			err = fsys.Rename(name, other)
		case 8:
			err = fsys.Remove(name)
		case 9:
			err = fsys.SyncDir(dir)
		}
		outcomes += fmt.Sprint(err == nil, " ")
	}
	return outcomes
}

func readFiles(t *testing.T, fsys vfs.FS, dir string) map[string]string {
	names, err := fsys.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, name := range names {
		f, err := fsys.Open(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<10))
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		files[name] = string(data)
	}
	return files
}

func TestIndexKeepsOnlySyncedWrites(t *testing.T) {
	dir := t.TempDir()
	d := newDisk(t.TempDir())
	f, err := newIndexDisk(d).Create(filepath.Join(dir, "table"), "")
	if err != nil {
		t.Fatal(err)
	}
	write := func(text string) error {
		_, err := io.WriteString(f, text)
		return err
	}
	beforeFailure := errors.Join(write("synced"), f.Sync(), d.SyncDir(dir), write(", unsynced"))
	d.powerOff()
	if err := errors.Join(beforeFailure, write(", too late"), f.Sync(), f.Close(), d.close()); err != nil {
		t.Fatal(err)
	}
	if got := readFiles(t, vfs.OS(), dir)["table"]; got != "synced" {
		t.Errorf("the file has %q, want only the synced write", got)
	}
}
