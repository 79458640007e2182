package testcluster

import (
	"errors"
	"io/fs"

	indexfs "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// indexDisk adapts a disk to the index's file system interface. Reads go directly to the operating system.
type indexDisk struct {
	indexfs.FS
	disk *disk
}

// newIndexDisk shares the undo log of d. It hides a power failure, because some write errors are fatal in Pebble.
func newIndexDisk(d *disk) indexDisk {
	return indexDisk{FS: indexfs.Default, disk: &disk{FS: d.FS, undoLog: d.undoLog, hidesFailure: true}}
}

func (d indexDisk) Link(from, to string) error               { return d.disk.Link(from, to) }
func (d indexDisk) Rename(from, to string) error             { return d.disk.Rename(from, to) }
func (d indexDisk) Remove(name string) error                 { return d.disk.Remove(name) }
func (d indexDisk) RemoveAll(name string) error              { return d.disk.RemoveAll(name) }
func (d indexDisk) MkdirAll(dir string, _ fs.FileMode) error { return d.disk.MkdirAll(dir) }

func (d indexDisk) Create(name string, _ indexfs.DiskWriteCategory) (indexfs.File, error) {
	if err := d.disk.RemoveAll(name); err != nil {
		return nil, err
	}
	writer, err := d.disk.Create(name)
	if err != nil {
		return nil, err
	}
	reader, err := d.Open(name)
	if err != nil {
		return nil, errors.Join(err, writer.Close())
	}
	return &indexFile{File: reader, writer: writer}, nil
}

func (d indexDisk) OpenDir(name string) (indexfs.File, error) {
	dir, err := d.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return indexDir{File: dir, disk: d.disk, name: name}, nil
}

// indexFile is a file that the index has created.
type indexFile struct {
	indexfs.File
	writer vfs.File
	offset int64
}

func (f *indexFile) Write(b []byte) (int, error) {
	n, err := f.writer.WriteAt(b, f.offset)
	f.offset += int64(n)
	return n, err
}

func (f *indexFile) WriteAt(b []byte, offset int64) (int, error) { return f.writer.WriteAt(b, offset) }
func (f *indexFile) Preallocate(_, _ int64) error                { return nil }
func (f *indexFile) Sync() error                                 { return f.writer.SyncData() }
func (f *indexFile) SyncData() error                             { return f.writer.SyncData() }
func (f *indexFile) SyncTo(int64) (durable bool, _ error)        { return false, nil }
func (f *indexFile) Close() error                                { return errors.Join(f.File.Close(), f.writer.Close()) }

// indexDir is a directory that the index has opened in order to sync it.
type indexDir struct {
	indexfs.File
	disk *disk
	name string
}

func (d indexDir) Sync() error { return d.disk.SyncDir(d.name) }
