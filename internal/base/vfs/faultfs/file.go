package faultfs

import (
	"errors"
	"io/fs"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// file is an open file. Rules match it by the name that it was opened with.
type file struct {
	fs    *FS
	inner vfs.File
	name  string
}

func (f *file) ReadAt(b []byte, off int64) (int, error) {
	if _, err := f.fs.inject(Read, f.name); err != nil {
		return 0, f.fail(Read, err)
	}
	return f.inner.ReadAt(b, off)
}

func (f *file) WriteAt(b []byte, off int64) (int, error) {
	short, err := f.fs.inject(Write, f.name)
	if err == nil {
		return f.inner.WriteAt(b, off)
	}
	if short == 0 {
		return 0, f.fail(Write, err)
	}
	n, inner := f.inner.WriteAt(b[:min(short, len(b))], off)
	return n, errors.Join(f.fail(Write, err), inner)
}

// SyncData notifies a simulated disk of an injected failure, so that it marks the unsynced pages clean without writing
// them.
func (f *file) SyncData() error {
	_, err := f.fs.inject(SyncData, f.name)
	if err == nil {
		return f.inner.SyncData()
	}
	if disk, ok := f.inner.(interface{ FailSync() }); ok {
		disk.FailSync()
	}
	return f.fail(SyncData, err)
}

func (f *file) Truncate(size int64) error {
	return f.fs.do(Truncate, f.name, func() error { return f.inner.Truncate(size) })
}

func (f *file) Size() (int64, error) { return get(f.fs, Size, f.name, f.inner.Size) }

// Close closes the inner file even if a rule fails the call, so that tests do not leak files.
func (f *file) Close() error {
	_, err := f.fs.inject(Close, f.name)
	if err != nil {
		err = f.fail(Close, err)
	}
	return errors.Join(err, f.inner.Close())
}

func (f *file) fail(op Op, err error) error {
	return &fs.PathError{Op: op.String(), Path: f.name, Err: err}
}
