package index

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestStaleSummaryFileIsIgnored leaves only the summary file in a partly emptied directory. Tables of another log, which
// reuse the old file numbers, must get their own summaries.
func TestStaleSummaryFileIsIgnored(t *testing.T) {
	mem, s := vfs.NewCrashableMem(), newSmallLog(3, 50)
	ix, err := s.open(mem)
	ok(t, err)
	ok(t, s.run(ix))
	ok(t, ix.Close())
	names, err := mem.List("index")
	ok(t, err)
	for _, name := range names {
		if name != summaryFileName {
			ok(t, mem.RemoveAll(mem.PathJoin("index", name)))
		}
	}
	for _, batches := range s.batches {
		for _, b := range batches {
			for i := range b {
				b[i].Time++
			}
		}
	}
	ix, err = s.open(mem)
	ok(t, err)
	ok(t, s.run(ix))
	want := slices.Clone(ix.Ingested())
	killed := mem.CrashClone(vfs.CrashCloneCfg{})
	ok(t, ix.Close())
	ix, err = s.open(killed)
	ok(t, err)
	if got := ix.Ingested(); !slices.Equal(got, want) {
		t.Errorf("after a crash the marks are\n%+v, want\n%+v", got, want)
	}
	ok(t, ix.Close())
}
