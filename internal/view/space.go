package view

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// secure_delete fills free pages with zeros, so holes can replace them without changing a byte that SQLite reads. Unlike
// VACUUM, that needs no disk space and blocks the writer only briefly. Unlike auto_vacuum, it works in every existing file,
// and adds no pointer maps, which a wipe would mistake for b-tree pages.

const (
	pageBytes = 4096 // see settings
	// releaseBytes is how much of the file is examined while the writer waits.
	releaseBytes = 256 * pageBytes
)

// releaseSpace returns the free pages of the file to the file system, if that supports holes.
func (f *file) releaseSpace(ctx context.Context) error {
	f.mu.Lock()
	free, err := f.integer("pragma freelist_count")
	f.mu.Unlock()
	if err != nil || free == 0 {
		return err
	}
	if f.raw == nil {
		if f.raw, err = os.OpenFile(f.path, os.O_RDWR, 0); err != nil {
			return err
		}
	}
	buffer := make([]byte, releaseBytes)
	for offset := int64(0); err == nil && ctx.Err() == nil; offset += releaseBytes {
		err = f.releaseRange(offset, buffer)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// releaseRange reads a part of the file into buffer, and deallocates its zeroed pages. It returns io.EOF after the last part.
func (f *file) releaseRange(offset int64, buffer []byte) error {
	f.mu.Lock() // only the writer's checkpoints change the file
	defer f.mu.Unlock()
	size, readErr := f.raw.ReadAt(buffer, offset)
	for start := 0; start < size; {
		end := start
		for end+pageBytes <= size && bytes.Count(buffer[end:end+pageBytes], []byte{0}) == pageBytes {
			end += pageBytes
		}
		if end > start {
			if err := vfs.PunchHole(f.raw, offset+int64(start), int64(end-start)); err != nil {
				return err
			}
		}
		start = end + pageBytes
	}
	return readErr
}
