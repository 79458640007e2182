// Package faultfs wraps a file system to fail or delay selected operations.
//
// A Rule selects operations by kind, path and count. FailNth fails the n-th mutating operation and all later ones, so
// that a test can try every n. A failed operation does not reach the inner file system, with two exceptions: a short
// write passes on its first bytes, and a failed sync marks the pages clean if the inner file system simulates that
// (package crashfs).
package faultfs

import (
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Op is a set of operations.
type Op uint32

// The operations. Combine them with |.
const (
	Create Op = 1 << iota
	Rename
	Remove
	RemoveAll
	MkdirAll
	Link
	SyncDir
	Lock
	Write
	SyncData
	Truncate
	Open
	List
	Stat
	Free
	Read
	Size
	Close
)

// Mutating is the set of operations that change stored data. Count and FailNth count only these.
const Mutating Op = Create | Rename | Remove | RemoveAll | MkdirAll | Link | SyncDir | Write | SyncData | Truncate

// Any is every operation.
const Any Op = Close<<1 - 1

// Rule fails or delays operations.
type Rule struct {
	Op    Op     // the operations to match; 0 means Mutating
	Path  string // filepath.Match pattern for the base name, or for the path if it has a separator; "" matches all
	After int    // number of matching operations to let through first
	Times int    // number of operations to affect after that; 0 means all
	// Err is the error to return. It defaults to EIO, unless the rule only has Delay or Block, in which case the
	// operation succeeds.
	Err   error
	Delay time.Duration // real time to sleep before the operation
	Block func()        // called before the operation; may block until the test releases it
	Short int           // number of bytes that a write passes on before it fails
}

// FS is a file system that injects faults according to rules.
type FS struct {
	inner vfs.FS

	mu    sync.Mutex
	rules []*active
	count int
	nth   int // see FailNth; 0 if unset
}

type active struct {
	Rule
	seen int
}

var _ vfs.FS = (*FS)(nil)

// New returns a file system that passes all operations to inner until a rule is added.
func New(inner vfs.FS) *FS { return &FS{inner: inner} }

// Fail adds a rule. Rules are tried in the order they were added, and the first match applies.
func (f *FS) Fail(r Rule) {
	if r.Op == 0 {
		r.Op = Mutating
	}
	if r.Err == nil && (r.Short > 0 || r.Delay == 0 && r.Block == nil) {
		r.Err = syscall.EIO
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules = append(f.rules, &active{Rule: r})
}

// FailNth makes the n-th mutating operation from now, counting from 1, and all later ones fail with EIO.
func (f *FS) FailNth(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.nth = f.count + n
}

// Heal removes all rules and cancels FailNth.
func (f *FS) Heal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules, f.nth = nil, 0
}

// Count returns the number of mutating operations since New, including failed ones.
func (f *FS) Count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.count
}

// fault is the effect of the rules on one operation.
type fault struct {
	err   error
	short int
	delay time.Duration
	block func()
}

// inject applies the matching rule's delays. It returns the rule's error and the number of bytes that a write still
// passes on.
func (f *FS) inject(op Op, paths ...string) (short int, err error) {
	met := f.choose(op, paths)
	if met.block != nil {
		met.block()
	}
	if met.delay > 0 {
		time.Sleep(met.delay)
	}
	return met.short, met.err
}

func (f *FS) choose(op Op, paths []string) fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	if op&Mutating != 0 {
		f.count++
		if f.nth > 0 && f.count >= f.nth {
			return fault{err: syscall.EIO}
		}
	}
	for _, r := range f.rules {
		if r.applies(op, paths) {
			return fault{err: r.Err, short: r.Short, delay: r.Delay, block: r.Block}
		}
	}
	return fault{}
}

func (r *active) applies(op Op, paths []string) bool {
	if r.Op&op == 0 || !r.matches(paths) {
		return false
	}
	r.seen++
	return r.seen > r.After && (r.Times == 0 || r.seen <= r.After+r.Times)
}

func (r *active) matches(paths []string) bool {
	if r.Path == "" {
		return true
	}
	for _, p := range paths {
		if filepath.Base(r.Path) == r.Path {
			p = filepath.Base(p)
		}
		if ok, err := filepath.Match(r.Path, p); ok && err == nil {
			return true
		}
	}
	return false
}

// do runs the operation unless a rule fails it.
func (f *FS) do(op Op, name string, inner func() error) error {
	if _, err := f.inject(op, name); err != nil {
		return &fs.PathError{Op: op.String(), Path: name, Err: err}
	}
	return inner()
}

func (f *FS) do2(op Op, from, to string, inner func(from, to string) error) error {
	if _, err := f.inject(op, from, to); err != nil {
		return &fs.PathError{Op: op.String(), Path: to, Err: err}
	}
	return inner(from, to)
}

func get[T any](f *FS, op Op, name string, inner func() (T, error)) (T, error) {
	var got T
	err := f.do(op, name, func() (err error) {
		got, err = inner()
		return err
	})
	return got, err
}

// Create calls the inner Create unless a rule fails it. The methods below work the same way.
func (f *FS) Create(name string) (vfs.File, error) { return f.file(Create, name, f.inner.Create) }

// Open opens a file.
func (f *FS) Open(name string) (vfs.File, error) { return f.file(Open, name, f.inner.Open) }

func (f *FS) file(op Op, name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	inner, err := get(f, op, name, func() (vfs.File, error) { return open(name) })
	if err != nil {
		return nil, err
	}
	return &file{fs: f, inner: inner, name: name}, nil
}

// Rename replaces to with from.
func (f *FS) Rename(from, to string) error { return f.do2(Rename, from, to, f.inner.Rename) }

// Link creates a hard link.
func (f *FS) Link(from, to string) error { return f.do2(Link, from, to, f.inner.Link) }

// Remove removes a file or an empty directory.
func (f *FS) Remove(name string) error {
	return f.do(Remove, name, func() error { return f.inner.Remove(name) })
}

// RemoveAll removes a tree.
func (f *FS) RemoveAll(name string) error {
	return f.do(RemoveAll, name, func() error { return f.inner.RemoveAll(name) })
}

// MkdirAll creates a directory and its parents.
func (f *FS) MkdirAll(name string) error {
	return f.do(MkdirAll, name, func() error { return f.inner.MkdirAll(name) })
}

// List returns the names in a directory.
func (f *FS) List(dir string) ([]string, error) {
	return get(f, List, dir, func() ([]string, error) { return f.inner.List(dir) })
}

// Stat describes a file or directory.
func (f *FS) Stat(name string) (fs.FileInfo, error) {
	return get(f, Stat, name, func() (fs.FileInfo, error) { return f.inner.Stat(name) })
}

// SyncDir makes a directory's entries durable.
func (f *FS) SyncDir(dir string) error {
	return f.do(SyncDir, dir, func() error { return f.inner.SyncDir(dir) })
}

// Free returns the number of bytes available.
func (f *FS) Free(dir string) (uint64, error) {
	return get(f, Free, dir, func() (uint64, error) { return f.inner.Free(dir) })
}

// Lock acquires an exclusive lock.
func (f *FS) Lock(name string) (io.Closer, error) {
	return get(f, Lock, name, func() (io.Closer, error) { return f.inner.Lock(name) })
}

var names = map[Op]string{
	Create: "create", Rename: "rename", Remove: "remove", RemoveAll: "removeall", MkdirAll: "mkdir", Link: "link",
	SyncDir: "syncdir", Lock: "lock", Write: "write", SyncData: "sync", Truncate: "truncate", Open: "open", List: "list",
	Stat: "stat", Free: "free", Read: "read", Size: "size", Close: "close",
}

// String returns the name of a single operation.
func (o Op) String() string { return names[o] }
