package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData uses fdatasync, which skips the file's timestamps and so avoids a journal commit for each batch.
func syncData(f *os.File) error {
	return fdCall(f, "fdatasync", unix.Fdatasync)
}

// Allocate implements Allocator.
func (f osFile) Allocate(size int64) error {
	return fdCall(f.File, "fallocate", func(fd int) error { return unix.Fallocate(fd, 0, 0, size) })
}

func uncache(f *os.File) {
	_ = fdCall(f, "fadvise", func(fd int) error { return unix.Fadvise(fd, 0, 0, unix.FADV_DONTNEED) })
}

func push(f *os.File, from, length int64) error {
	return fdCall(f, "sync_file_range", func(fd int) error {
		err := unix.SyncFileRange(fd, from, length, unix.SYNC_FILE_RANGE_WRITE)
		if err != nil || from < length {
			return err
		}
		return unix.SyncFileRange(fd, from-length, length, unix.SYNC_FILE_RANGE_WAIT_BEFORE|unix.SYNC_FILE_RANGE_WRITE|unix.SYNC_FILE_RANGE_WAIT_AFTER)
	})
}
