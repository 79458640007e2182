//go:build unix

package index

import (
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// mapFile maps a file into memory, so that cached pages are read without a system call. It returns nil if the file
// cannot be mapped.
func mapFile(f vfs.File, size int64) []byte {
	fd := f.Fd()
	if fd == vfs.InvalidFd || int64(int(size)) != size {
		return nil
	}
	data, err := syscall.Mmap(int(fd), 0, int(size), syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		return nil
	}
	return data
}

// unmapFile releases the result of mapFile.
func unmapFile(data []byte) { _ = syscall.Munmap(data) }
