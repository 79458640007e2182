package restore

import (
	"bytes"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// memoryScratch is a file system with a single file in memory, whatever its name. Planning reads segments through it,
// so that it needs no writable directory and leaves no decrypted events on a disk. It supports only the methods below,
// and is not safe for concurrent use.
type memoryScratch struct {
	vfs.FS
	file memoryFile
}

// Create empties the file.
func (m *memoryScratch) Create(name string) (vfs.File, error) {
	m.file.data = m.file.data[:0]
	return m.Open(name)
}

// Open returns the file.
func (m *memoryScratch) Open(string) (vfs.File, error) { return &m.file, nil }

// Remove does nothing, because the next Create reuses the memory.
func (m *memoryScratch) Remove(string) error { return nil }

// memoryFile is a file that is written sequentially.
type memoryFile struct {
	vfs.File
	data []byte
}

// ReadAt implements io.ReaderAt.
func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, at)
}

// WriteAt replaces the content from at, which must not be beyond the end.
func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	f.data = append(f.data[:at], b...)
	return len(b), nil
}

// Size returns the number of bytes written.
func (f *memoryFile) Size() (int64, error) { return int64(len(f.data)), nil }

// SyncData does nothing.
func (f *memoryFile) SyncData() error { return nil }

// Close does nothing.
func (f *memoryFile) Close() error { return nil }
