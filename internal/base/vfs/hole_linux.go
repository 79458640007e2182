package vfs

import (
	"os"

	"golang.org/x/sys/unix"
)

// PunchHole deallocates a range of a file, which then reads as zeros. The file keeps its length. The error is
// errors.ErrUnsupported if the file system cannot do that.
func PunchHole(f *os.File, offset, length int64) error {
	return fdCall(f, "fallocate", func(fd int) error {
		return unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, offset, length)
	})
}
