package vfs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncData flushes the drive's cache, which fsync on macOS does not. It falls back to fsync on volumes that do not
// support that, such as network shares.
func syncData(f *os.File) error {
	err := fdCall(f, "F_FULLFSYNC", func(fd int) error {
		_, err := unix.FcntlInt(uintptr(fd), unix.F_FULLFSYNC, 0)
		return err
	})
	if errors.Is(err, unix.ENOTSUP) || errors.Is(err, unix.ENOTTY) || errors.Is(err, unix.EINVAL) {
		return fdCall(f, "fsync", unix.Fsync)
	}
	return err
}

func uncache(*os.File) {}

func push(f *os.File, _, _ int64) error { return syncData(f) }
