package main

import (
	"os"

	"golang.org/x/sys/unix"
)

// uncache drops a file from the page cache. How much of a program the kernel maps on each page fault depends on how the
// file got into the cache.
func uncache(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); err != nil {
		return err
	}
	return unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
}
