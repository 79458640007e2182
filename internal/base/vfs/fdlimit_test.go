//go:build unix

package vfs

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// Opening a file or syncing a directory waits until a file descriptor is free.
func TestWaitsForAFileDescriptor(t *testing.T) {
	dir := t.TempDir()
	var old syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &old); err != nil {
		t.Fatal(err)
	}
	few := old
	few.Cur = 64
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &few); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &old)
	for name, open := range map[string]func() error{
		"create": func() error {
			f, err := OS().Create(filepath.Join(dir, "a"))
			if err == nil {
				err = f.Close()
			}
			return err
		},
		"sync a directory": func() error { return OS().SyncDir(dir) },
	} {
		var taken []*os.File
		for {
			f, err := os.Open(dir)
			if err != nil {
				break
			}
			taken = append(taken, f)
		}
		time.AfterFunc(2*openRetryInterval, func() {
			for _, f := range taken {
				_ = f.Close()
			}
		})
		if err := open(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
