package testcluster

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// diskFile is an open file of a disk.
type diskFile struct {
	disk   *disk
	file   *os.File
	info   fs.FileInfo
	closed atomic.Bool
	// users counts the caller and the entries of the undo log, which need the file after it is closed or renamed.
	users atomic.Int64
}

func (d *disk) openFile(name string, flag int) (vfs.File, error) {
	file, err := os.OpenFile(name, os.O_RDWR|flag, 0o640)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	f := &diskFile{disk: d, file: file, info: info}
	f.users.Store(1)
	return f, nil
}

func (f *diskFile) ReadAt(b []byte, offset int64) (int, error) {
	if f.closed.Load() {
		return 0, fs.ErrClosed
	}
	return f.file.ReadAt(b, offset)
}

func (f *diskFile) WriteAt(b []byte, offset int64) (n int, err error) {
	err = f.overwrite(offset, offset+int64(len(b)), func() error {
		n, err = f.file.WriteAt(b, offset)
		return err
	})
	return n, err
}

func (f *diskFile) Truncate(size int64) error {
	return f.overwrite(size, math.MaxInt64, func() error { return f.file.Truncate(size) })
}

// Allocate implements vfs.Allocator.
func (f *diskFile) Allocate(size int64) error {
	current, err := f.Size()
	if err != nil || current >= size {
		return err
	}
	return f.Truncate(size)
}

// overwrite adds the file's size and a range of its bytes to the undo log, and runs an operation that changes them.
func (f *diskFile) overwrite(from, to int64, operation func() error) error {
	if f.closed.Load() {
		return fs.ErrClosed
	}
	return f.disk.modify(func() error {
		size, err := f.Size()
		if err != nil {
			return err
		}
		previous := make([]byte, max(min(to, size)-from, 0))
		if _, err := f.file.ReadAt(previous, from); err != nil {
			return err
		}
		undo := func() error {
			_, err := f.file.WriteAt(previous, from)
			return errors.Join(err, f.file.Truncate(size))
		}
		f.users.Add(1)
		f.disk.unsynced = append(f.disk.unsynced, change{[]fs.FileInfo{f.info}, undo, f.release})
		return operation()
	})
}

func (f *diskFile) SyncData() error { return f.disk.sync(f.info) }

func (f *diskFile) Size() (int64, error) {
	info, err := f.file.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f *diskFile) Close() error {
	if f.closed.Swap(true) {
		return fs.ErrClosed
	}
	f.release()
	return nil
}

func (f *diskFile) release() {
	if f.users.Add(-1) == 0 {
		_ = f.file.Close() // nothing is buffered
	}
}
