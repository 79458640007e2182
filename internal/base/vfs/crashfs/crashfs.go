// Package crashfs implements an in-memory file system that simulates power failures.
//
// For every file and directory it tracks the synced state and the changes since. Crash returns a possible state of the
// disk after a power failure. Synced data is intact, and the seed determines the rest:
//
//   - Each write is kept, lost or torn. A torn write keeps any subset of its 512-byte sectors. The writes between two
//     truncations are applied in any order, because a disk writes sectors atomically but reorders them freely.
//   - Each truncation is kept or lost.
//   - A prefix of each directory's changes (create, rename, remove, link, mkdir) is kept. A rename is one change, and a
//     rename between directories never loses both names.
//
// As on Linux, a failed sync marks the pages clean. The disk then holds what it would after a power failure, but reads
// still return the new data, and no later sync writes those pages until they are modified again. EvictCleanPages evicts
// them. FailSync and package faultfs make syncs fail. Names are not lost this way, because they go through a journal
// that accepts nothing more after a failure.
//
// As in POSIX, syncing a file does not make its name durable; that requires SyncDir. After a crash, every operation on
// the old FS and its open files fails with ErrCrashed. The outcome depends only on the seed and the operations.
//
// Data is stored in copy-on-write pages, and zero pages are not stored, so a crash only copies the page tables and a
// preallocated file costs almost nothing.
package crashfs

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// ErrCrashed is the error of every operation on a file system that has crashed.
var ErrCrashed = errors.New("crashfs: simulated power loss")

// DefaultCapacity is the size of a new disk in bytes. See SetCapacity.
const DefaultCapacity = 1 << 40

// FS is a simulated disk. It is safe for concurrent use, and deterministic if its callers are.
type FS struct {
	mu       sync.RWMutex
	rng      *rand.PCG
	root     *inode
	dirs     []*dir // in creation order
	locked   map[*inode]bool
	capacity uint64
	used     uint64
	crashed  bool
	failing  bool // the next sync fails
	counts   counts
}

type counts struct{ reads, writes, syncs, dirSyncs, readBytes, writtenBytes atomic.Uint64 }

// Counts holds the numbers of operations on a disk since it was created.
type Counts struct {
	Reads, Writes, Syncs, DirSyncs uint64
	ReadBytes, WrittenBytes        uint64
}

var _ vfs.FS = (*FS)(nil)

// New returns an empty disk whose crash outcomes are determined by seed.
func New(seed uint64) *FS { return newFS(rand.NewPCG(seed, 0x6765737461)) }

func newFS(rng *rand.PCG) *FS {
	d := &FS{rng: rng, locked: map[*inode]bool{}, capacity: DefaultCapacity}
	d.root = &inode{dir: d.newDir()}
	return d
}

// Counts returns the current operation counts.
func (d *FS) Counts() Counts {
	return Counts{
		Reads: d.counts.reads.Load(), Writes: d.counts.writes.Load(), Syncs: d.counts.syncs.Load(), DirSyncs: d.counts.dirSyncs.Load(),
		ReadBytes: d.counts.readBytes.Load(), WrittenBytes: d.counts.writtenBytes.Load(),
	}
}

// SetCapacity sets the size of the disk in bytes. A write that would make the total file size exceed it fails with
// ENOSPC.
func (d *FS) SetCapacity(bytes uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = bytes
}

// FailSync makes the next SyncData fail.
func (d *FS) FailSync() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failing = true
}

// Reseed sets the seed for later crashes.
func (d *FS) Reseed(seed uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.rng.Seed(seed, 0x6765737461)
}

// Create creates an empty file.
func (d *FS) Create(name string) (vfs.File, error) {
	var made *file
	err := d.change("create", name, func(in *dir, base string) error {
		if in.entries[base] != nil {
			return fs.ErrExist
		}
		node := newFile()
		in.set(base, node)
		made = &file{disk: d, node: node, name: name}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return made, nil
}

// Open opens a file.
func (d *FS) Open(name string) (vfs.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	node, err := d.find(name)
	if err == nil && node.dir != nil {
		err = syscall.EISDIR
	}
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return &file{disk: d, node: node, name: name}, nil
}

// Rename replaces to with from.
func (d *FS) Rename(from, to string) error {
	return d.change2("rename", from, to, func(a *dir, x string, b *dir, y string) error {
		node := a.entries[x]
		switch old := b.entries[y]; {
		case node == nil:
			return fs.ErrNotExist
		case old == node:
			return nil
		case old != nil && old.dir != nil && len(old.dir.entries) > 0:
			return syscall.ENOTEMPTY
		case old != nil && (old.dir != nil) != (node.dir != nil):
			return fs.ErrExist
		case old != nil:
			d.unlink(old)
		}
		move(a, x, b, y, node)
		return nil
	})
}

// Remove removes a file or an empty directory.
func (d *FS) Remove(name string) error {
	return d.change("remove", name, func(in *dir, base string) error {
		node := in.entries[base]
		switch {
		case node == nil:
			return fs.ErrNotExist
		case node.dir != nil && len(node.dir.entries) > 0:
			return syscall.ENOTEMPTY
		}
		d.unlink(node)
		in.unset(base)
		return nil
	})
}

// RemoveAll removes a tree depth first, in name order. A missing tree is not an error.
func (d *FS) RemoveAll(name string) error {
	err := d.change("removeall", name, func(in *dir, base string) error {
		if in.entries[base] != nil {
			d.removeTree(in, base)
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (d *FS) removeTree(in *dir, base string) {
	node := in.entries[base]
	if node.dir != nil {
		for _, below := range slices.Sorted(maps.Keys(node.dir.entries)) {
			d.removeTree(node.dir, below)
		}
	}
	d.unlink(node)
	in.unset(base)
}

// MkdirAll creates a directory and its parents.
func (d *FS) MkdirAll(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.alive()
	at := d.root
	for _, part := range parts(name) {
		if err != nil {
			break
		}
		at, err = d.step(at, part)
	}
	if err != nil {
		return &fs.PathError{Op: "mkdir", Path: name, Err: err}
	}
	return nil
}

// step returns the subdirectory named part, creating it if necessary.
func (d *FS) step(at *inode, part string) (*inode, error) {
	next := at.dir.entries[part]
	if next == nil {
		next = &inode{dir: d.newDir()}
		at.dir.set(part, next)
	}
	if next.dir == nil {
		return nil, syscall.ENOTDIR
	}
	return next, nil
}

// Link creates a hard link.
func (d *FS) Link(from, to string) error {
	return d.change2("link", from, to, func(a *dir, x string, b *dir, y string) error {
		node := a.entries[x]
		switch {
		case node == nil:
			return fs.ErrNotExist
		case node.dir != nil:
			return syscall.EPERM
		case b.entries[y] != nil:
			return fs.ErrExist
		}
		node.links++
		b.set(y, node)
		return nil
	})
}

// List returns the sorted names in a directory.
func (d *FS) List(name string) ([]string, error) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	in, err := d.findDir(name)
	if err != nil {
		return nil, &fs.PathError{Op: "list", Path: name, Err: err}
	}
	return slices.Sorted(maps.Keys(in.entries)), nil
}

// Stat returns a file's name, size and type. The modification time is zero.
func (d *FS) Stat(name string) (fs.FileInfo, error) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	node, err := d.find(name)
	if err != nil {
		return nil, &fs.PathError{Op: "stat", Path: name, Err: err}
	}
	return node.info(path.Base(filepath.ToSlash(name))), nil
}

// SyncDir makes the directory's entries durable.
func (d *FS) SyncDir(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	in, err := d.findDir(name)
	if err != nil {
		return &fs.PathError{Op: "syncdir", Path: name, Err: err}
	}
	d.counts.dirSyncs.Add(1)
	in.sync()
	return nil
}

// Free returns the capacity minus the total file size.
func (d *FS) Free(name string) (uint64, error) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if _, err := d.findDir(name); err != nil {
		return 0, &fs.PathError{Op: "free", Path: name, Err: err}
	}
	return d.capacity - min(d.used, d.capacity), nil
}

// Lock locks a file, creating it if necessary. A crash releases the lock.
func (d *FS) Lock(name string) (io.Closer, error) {
	var held *lock
	err := d.change("lock", name, func(in *dir, base string) error {
		node := in.entries[base]
		if node == nil {
			node = newFile()
			in.set(base, node)
		}
		if d.locked[node] {
			return vfs.Locked(name, fs.ErrExist)
		}
		d.locked[node] = true
		held = &lock{disk: d, node: node}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return held, nil
}

type lock struct {
	disk *FS
	node *inode
}

// Close releases the lock.
func (l *lock) Close() error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	if !l.disk.locked[l.node] {
		return fs.ErrClosed
	}
	delete(l.disk.locked, l.node)
	return nil
}

func (d *FS) alive() error {
	if d.crashed {
		return ErrCrashed
	}
	return nil
}

// change calls do with the parent directory and base name of name.
func (d *FS) change(op, name string, do func(in *dir, base string) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	in, base, err := d.parent(name)
	if err == nil {
		err = do(in, base)
	}
	if err != nil {
		return &fs.PathError{Op: op, Path: name, Err: err}
	}
	return nil
}

// change2 is like change for two names.
func (d *FS) change2(op, from, to string, do func(a *dir, x string, b *dir, y string) error) error {
	return d.change(op, from, func(a *dir, x string) error {
		b, y, err := d.parent(to)
		if err != nil {
			return err
		}
		return do(a, x, b, y)
	})
}

// unlink removes one link to node. A file's space is freed with its last link.
func (d *FS) unlink(node *inode) {
	node.links--
	if node.data != nil && node.links == 0 {
		d.used -= uint64(node.data.size)
	}
}
