package testcluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

var errPowerFailure = errors.New("simulated power failure")

// disk is the file system of one run of a node. It writes to real files, and keeps an undo log of the changes that have
// not been synced. A sync only trims that log, so tests never wait for the real device.
//
// Package crashfs explores more outcomes of a crash, but SQLite and the tests that inspect a data directory need real files.
type disk struct {
	vfs.FS
	*undoLog
	// hidesFailure makes changes and syncs appear to succeed while the power is off. They are reverted like all others.
	hidesFailure bool
}

// undoLog holds the unsynced changes of a disk.
type undoLog struct {
	trash   string // holds the files whose removal can still be undone
	changes atomic.Uint64

	mu       sync.Mutex
	unsynced []change // oldest first
	off      bool
	offAfter uint64 // if not 0, the power fails after this number of changes
}

// change is an entry of the undo log. It is durable once any of the files or directories in syncedBy has been synced.
type change struct {
	syncedBy []fs.FileInfo
	undo     func() error
	release  func() // frees what undo needs; may be nil
}

func newDisk(trash string) *disk { return &disk{FS: vfs.OS(), undoLog: &undoLog{trash: trash}} }

// modify runs an operation under the lock, unless the power is off.
func (d *disk) modify(operation func() error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.offAfter > 0 && d.changes.Load() >= d.offAfter {
		d.off = true
	}
	if d.off && !d.hidesFailure {
		return errPowerFailure
	}
	d.changes.Add(1)
	return operation()
}

// record adds a change of the given directory entries to the undo log.
func (d *disk) record(c change, names ...string) error {
	for _, name := range names {
		dir, err := os.Stat(filepath.Dir(name))
		if err != nil {
			return err
		}
		c.syncedBy = append(c.syncedBy, dir)
	}
	d.unsynced = append(d.unsynced, c)
	return nil
}

// add runs an operation that creates name.
func (d *disk) add(name string, create func() error) error {
	return d.modify(func() error {
		if err := create(); err != nil {
			return err
		}
		return d.record(change{undo: func() error { return os.RemoveAll(name) }}, name)
	})
}

func (d *disk) Create(name string) (f vfs.File, err error) {
	err = d.add(name, func() error {
		f, err = d.openFile(name, os.O_CREATE|os.O_EXCL)
		return err
	})
	return f, err
}

func (d *disk) Open(name string) (vfs.File, error) { return d.openFile(name, 0) }

func (d *disk) Link(from, to string) error {
	return d.add(to, func() error { return d.FS.Link(from, to) })
}

func (d *disk) MkdirAll(name string) error {
	name = filepath.Clean(name)
	if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return d.FS.MkdirAll(name)
	}
	if err := d.MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	err := d.add(name, func() error { return os.Mkdir(name, 0o750) })
	if errors.Is(err, fs.ErrExist) {
		return nil // created concurrently
	}
	return err
}

func (d *disk) Rename(from, to string) error {
	return d.modify(func() error {
		replaced := d.trashName()
		replaces := os.Link(to, replaced) == nil
		if err := d.FS.Rename(from, to); err != nil {
			return err
		}
		if replaces {
			if err := d.record(restoration(replaced, to), from, to); err != nil {
				return err
			}
		}
		return d.record(change{undo: func() error { return os.Rename(to, from) }}, from, to)
	})
}

func (d *disk) Remove(name string) error {
	if entries, _ := os.ReadDir(name); len(entries) > 0 {
		return d.FS.Remove(name) // fails
	}
	return d.moveToTrash(name)
}

func (d *disk) RemoveAll(name string) error {
	if err := d.moveToTrash(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d *disk) moveToTrash(name string) error {
	return d.modify(func() error {
		removed := d.trashName()
		if err := os.Rename(name, removed); err != nil {
			return err
		}
		return d.record(restoration(removed, name), name)
	})
}

// trashName returns a name that is unique to the current call of modify.
func (d *disk) trashName() string {
	return filepath.Join(d.trash, strconv.FormatUint(d.changes.Load(), 10))
}

// restoration returns the change that moves a file from the trash back to its name.
func restoration(trashed, name string) change {
	return change{
		undo:    func() error { return os.Rename(trashed, name) },
		release: func() { _ = os.RemoveAll(trashed) }, // the test's cleanup removes what remains
	}
}

// Chmod is optional in a vfs.FS. The node uses it for its credentials.
func (d *disk) Chmod(name string, mode fs.FileMode) error { return os.Chmod(name, mode) }

func (d *disk) SyncDir(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	return d.sync(info)
}

// sync makes the changes of a file or directory durable.
func (d *disk) sync(synced fs.FileInfo) error {
	return d.modify(func() error {
		if d.off {
			return nil
		}
		d.forget(func(c change) bool {
			return slices.ContainsFunc(c.syncedBy, func(info fs.FileInfo) bool { return os.SameFile(info, synced) })
		})
		return nil
	})
}

// forget removes the selected changes from the undo log.
func (d *disk) forget(selected func(change) bool) {
	var kept []change
	for _, c := range d.unsynced {
		if !selected(c) {
			kept = append(kept, c)
		} else if c.release != nil {
			c.release()
		}
	}
	d.unsynced = kept
}

// powerOff makes all later changes and syncs fail.
func (d *disk) powerOff() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.off = true
}

// close releases the undo log. If the power is off, it first reverts the unsynced changes.
func (d *disk) close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	defer d.forget(func(change) bool { return true })
	if !d.off {
		return nil
	}
	for _, c := range slices.Backward(d.unsynced) {
		// A durable change of another directory may have moved or replaced the entry. The change then survives.
		err := c.undo()
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}
