package dbfile

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// secure_delete fills free pages with zeros, so holes can replace them without changing a byte that SQLite reads. Unlike
// VACUUM, that needs no disk space and blocks the writer only briefly. Unlike auto_vacuum, it works in every existing file,
// and adds no pointer maps, which the page layer would mistake for b-tree pages.

// ReleaseSpace returns the free pages of the file to the file system, if that supports holes.
func (f *File) ReleaseSpace(ctx context.Context) error {
	err := f.pages.Release(ctx, f.raw, func(offset, length int64) error {
		return vfs.PunchHole(f.raw.File, offset, length)
	})
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
