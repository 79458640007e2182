//go:build linux || darwin

package vfs

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestLockIsReleasedDespiteAnInheritedDescriptor(t *testing.T) {
	name := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		held, err := OS().Lock(name)
		if err != nil {
			t.Fatal(err)
		}
		inherited, err := unix.Dup(int(held.(lockedFile).f.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		defer unix.Close(inherited)
		if err := held.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
