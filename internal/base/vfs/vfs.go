// Package vfs is the file system interface of the storage layer. It has few operations, each with explicit durability,
// so that tests can substitute a disk that loses or tears writes (package crashfs) or fails them (package faultfs).
//
// A file's data is durable once SyncData has returned nil. Its name is durable once SyncDir has returned nil for its
// directory.
package vfs

import (
	"io"
	"io/fs"
)

// FS is a file system. Build paths with filepath.Join. Implementations are safe for concurrent use.
type FS interface {
	// Create creates an empty file for reading and writing. It fails with fs.ErrExist if the file exists.
	Create(name string) (File, error)
	// Open opens a file for reading and writing. It fails with fs.ErrNotExist if the file does not exist.
	Open(name string) (File, error)
	// Rename atomically replaces to with from. The change is durable after SyncDir.
	Rename(from, to string) error
	Remove(name string) error
	RemoveAll(name string) error
	MkdirAll(name string) error
	// Link creates a hard link, or a copy if the file system does not support links.
	Link(from, to string) error
	// List returns the sorted names in a directory.
	List(dir string) ([]string, error)
	Stat(name string) (fs.FileInfo, error)
	SyncDir(dir string) error
	// Free returns the number of bytes available on the volume that holds dir.
	Free(dir string) (uint64, error)
	// Lock acquires an exclusive lock that is released when the process exits. It fails immediately if the lock is
	// held.
	Lock(name string) (io.Closer, error)
}

// File is an open file. ReadAt may run concurrently with WriteAt.
type File interface {
	io.ReaderAt
	io.WriterAt
	// SyncData makes the file's data and size durable (fdatasync; F_FULLFSYNC on macOS).
	SyncData() error
	Truncate(size int64) error
	Size() (int64, error)
	Close() error
}

// Allocator is a File that can reserve disk space without writing to it.
type Allocator interface {
	// Allocate extends the file to size. The new part reads as zeros, and is durable after SyncData. Allocate fails with
	// errors.ErrUnsupported if the volume cannot reserve space.
	Allocate(size int64) error
}
