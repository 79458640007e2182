package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// OS returns the real file system. SyncData is fdatasync on Linux, F_FULLFSYNC on macOS (where fsync leaves data in the
// drive's cache) and FlushFileBuffers on Windows.
func OS() FS { return osFS{} }

type osFS struct{}

const (
	filePerm = 0o640
	dirPerm  = 0o750
)

func (osFS) Create(name string) (File, error) {
	return openFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (osFS) Open(name string) (File, error) { return openFile(name, os.O_RDWR) }

func openFile(name string, flag int) (f File, err error) {
	err = retryOnFileLimit(func() error {
		f, err = openOnce(name, flag)
		return err
	})
	return f, err
}

func openOnce(name string, flag int) (File, error) {
	f, err := openShared(name, flag)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (osFS) Rename(from, to string) error { return rename(from, to) }

// Chmod sets a file's permissions. It is not part of FS, because simulated disks have no users.
func (osFS) Chmod(name string, mode fs.FileMode) error { return os.Chmod(name, mode) }

func (osFS) Remove(name string) error { return os.Remove(name) }

func (osFS) RemoveAll(name string) error { return os.RemoveAll(name) }

func (osFS) MkdirAll(name string) error { return os.MkdirAll(name, dirPerm) }

// Link falls back to a copy if the volume does not support hard links. The copy is synced, so it is as durable as the
// original.
func (osFS) Link(from, to string) error {
	err := os.Link(from, to)
	if err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return copyFile(from, to)
}

func copyFile(from, to string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_RDWR|os.O_CREATE|os.O_EXCL, filePerm)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	if err == nil {
		err = syncData(dst)
	}
	err = errors.Join(err, dst.Close())
	if err != nil {
		err = errors.Join(err, os.Remove(to))
	}
	return err
}

func (osFS) List(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func (osFS) Stat(name string) (fs.FileInfo, error) { return os.Stat(name) }

func (osFS) SyncDir(dir string) error { return retryOnFileLimit(func() error { return syncDir(dir) }) }

func (osFS) Free(dir string) (uint64, error) {
	available, _, err := space(dir)
	return available, err
}

// Capacity returns the size in bytes of the volume that holds dir. It returns 0 if that is unknown, as it is for any
// file system other than the operating system's.
func Capacity(fsys FS, dir string) uint64 {
	if _, ok := fsys.(osFS); !ok {
		return 0
	}
	_, total, _ := space(dir)
	return total
}

// Lock creates the file if necessary. The file remains after the lock is released, because removing it would let two
// processes lock different files with the same name.
func (osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, filePerm)
	if err != nil {
		return nil, err
	}
	if err := lock(f); err != nil {
		return nil, errors.Join(Locked(name, err), f.Close())
	}
	return lockedFile{f}, nil
}

// lockedFile holds a lock until it is closed.
type lockedFile struct{ f *os.File }

// Close releases the lock explicitly, because a child process shares the open file between its fork and its exec.
func (l lockedFile) Close() error { return errors.Join(unlock(l.f), l.f.Close()) }

// Locked returns the error that all implementations of Lock use when the lock is already held.
func Locked(name string, cause error) error {
	return errs.New(errs.Unavailable, "%s is locked by another process; stop that process, or use another directory (%w)", filepath.Clean(name), cause).
		With("file", name)
}

type osFile struct{ *os.File }

// DropCache advises the kernel to drop a file from the page cache, so that it does not displace data that is being
// read. The file must be synced. DropCache does nothing on platforms without such a call.
func DropCache(f File) {
	if f, ok := f.(osFile); ok {
		uncache(f.File)
	}
}

// StartWriteback starts the writeback of a range of a file and waits for the preceding range of the same length. This
// keeps a file that is written quickly from filling memory and from delaying other fsyncs when it is finally synced.
// StartWriteback does not guarantee durability. On platforms without such a call it is SyncData.
func StartWriteback(f File, from, length int64) error {
	if f, ok := f.(osFile); ok {
		return push(f.File, from, length)
	}
	return f.SyncData()
}

func (f osFile) SyncData() error { return syncData(f.File) }

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}
