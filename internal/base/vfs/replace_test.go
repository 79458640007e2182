package vfs_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// After a power failure at any point in Replace, the file has the old or the new content, and the new content if
// Replace succeeded. A leftover temporary file does not affect the next Replace.
func TestPowerFailureDuringReplace(t *testing.T) {
	name := filepath.Join("d", "a")
	before, after := strings.Repeat("old", 1000), strings.Repeat("newer", 1000)
	for n := 1; ; n++ {
		for seed := range uint64(32) {
			disk := crashfs.New(seed)
			must(t, disk.MkdirAll("d"))
			must(t, disk.SyncDir("."))
			must(t, vfs.Replace(disk, name, []byte(before)))
			faults := faultfs.New(disk)
			faults.FailNth(n)
			err := vfs.Replace(faults, name, []byte(after))
			found := disk.Crash()
			if got := read(t, found, name); got != after && (got != before || err == nil) {
				t.Fatalf("operation %d, seed %d: %d other bytes after %v", n, seed, len(got), err)
			}
			must(t, vfs.Replace(found, name, []byte("again")))
			if got := read(t, found, name); got != "again" {
				t.Fatalf("operation %d, seed %d: then it has %q", n, seed, got)
			}
			if err == nil && faults.Count() < n {
				return // there was no n-th operation
			}
		}
	}
}
