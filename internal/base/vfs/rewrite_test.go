package vfs_test

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// After a failed sync, a second sync may write nothing, but rewritten data is durable.
func TestRewriteIsDurable(t *testing.T) {
	text := strings.Repeat("gesta", 500_000)
	for seed := range uint64(8) {
		disk := crashfs.New(seed)
		faults := faultfs.New(disk)
		f, err := faults.Create("a")
		must(t, err)
		must(t, disk.SyncDir("."))
		_, err = f.WriteAt([]byte(text), 0)
		must(t, err)
		faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Times: 1})
		if f.SyncData() == nil {
			t.Fatal("the sync did not fail")
		}
		must(t, vfs.Rewrite(f, 0, int64(len(text))))
		must(t, f.SyncData())
		if got := read(t, disk.CrashKeepSynced(), "a"); got != text {
			t.Fatalf("seed %d: %d other bytes are on the disk", seed, len(got))
		}
	}
}

func TestRewriteBeyondTheEnd(t *testing.T) {
	d := crashfs.New(1)
	write(t, d, "a", "short")
	f, err := d.Open("a")
	must(t, err)
	if err := vfs.Rewrite(f, 2, 9); err == nil {
		t.Fatal("Rewrite succeeded beyond the end of the file")
	}
	must(t, vfs.Rewrite(f, 5, 5))
	if got := read(t, d, "a"); got != "short" {
		t.Fatalf("it has %q", got)
	}
}
