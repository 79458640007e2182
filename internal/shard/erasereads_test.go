package shard

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestErasureReadsItsSegments erases an event from a log with several segments. No other file may be read, except for
// the entry after the segment, which gives its end offset.
func TestErasureReadsItsSegments(t *testing.T) {
	testkit.PlainSegments(t, "it counts the reads of each file")
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.fill("before", 2)
	r.mustAppend(one("a", "1", event.Expect{}, "x"))
	r.mustAppend(one("a", "1", event.Expect{}, "y"))
	r.fill("behind", 4)
	until(t, "the segments are sealed", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
	var x Selection
	if _, err := r.s.SelectSpan(&x, Span{Topic: []byte("a"), Key: []byte("1"), First: 1, End: 2}, 1); err != nil || x.Len() != 1 {
		t.Fatal(x.Len(), err)
	}
	var mu sync.Mutex
	read := map[string]bool{}
	all := r.s.Segments()
	for _, s := range all[:len(all)-1] {
		r.faults.Fail(faultfs.Rule{Op: faultfs.Read, Path: s.Name, Block: func() {
			mu.Lock()
			defer mu.Unlock()
			read[s.Name] = true
		}})
	}
	if err := r.s.RemoveSelected(t.Context(), &x, true); err != nil {
		t.Fatal(err)
	}
	removal := r.s.LastRemoval()
	until(t, "the event is erased from the files", func() bool {
		upTo, known, err := r.s.ErasedUpTo()
		return err == nil && known && upTo >= removal
	})
	at := slices.IndexFunc(r.s.Segments(), func(s seglog.Segment) bool { return s.Generation == removal })
	if at < 1 {
		t.Fatalf("segment %d was compacted", at)
	}
	mu.Lock()
	defer mu.Unlock()
	delete(read, all[at+1].Name)
	if got := slices.Sorted(maps.Keys(read)); !slices.Equal(got, []string{all[at].Name}) {
		t.Errorf("read %v of %d segments, to erase an event of %s", got, len(all), all[at].Name)
	}
}

// A tag table has the hashes of its segments' tags, and a posting table the sizes of their events, so none that was built
// before an erasure may outlive it.
func TestErasureDeletesDerivedTables(t *testing.T) {
	t.Run("tags", func(t *testing.T) { checkErasureDeletes(t, "-4.tags", (*index.Index).RequestTagTables) })
	t.Run("postings", func(t *testing.T) {
		checkErasureDeletes(t, "-4.postings", func(ix *index.Index) {
			for range 1000 {
				if _, err := ix.ReadStream([]byte("a"), []byte("1"), 1, false).Next(make([]index.Posting, 1)); err != nil {
					t.Fatal(err)
				}
			}
		})
	})
}

// checkErasureDeletes calls request until the index has a file with a suffix, and erases an event that the file covers.
func checkErasureDeletes(t *testing.T, suffix string, request func(*index.Index)) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(tagged("a", "1", "T email:ann"))
	r.fill("behind", 5)
	until(t, "the segments are sealed", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
	tables := func() (found []vfs.FileInfo) {
		names, err := r.mem.List(r.o.IndexDir)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if info, err := r.mem.Stat(r.mem.PathJoin(r.o.IndexDir, name)); err == nil && strings.HasSuffix(name, suffix) {
				found = append(found, info)
			}
		}
		return found
	}
	until(t, "a table is built", func() bool {
		request(r.s.ix)
		return len(tables()) > 0
	})
	before := tables()[0].ModTime()

	r.erase(t, "a", "1")
	removal := r.s.LastRemoval()
	until(t, "the event is erased from the files", func() bool {
		upTo, known, err := r.s.ErasedUpTo()
		return err == nil && known && upTo >= removal
	})
	if slices.ContainsFunc(tables(), func(f vfs.FileInfo) bool { return f.ModTime().Equal(before) }) {
		t.Error("the table still exists")
	}
	wake(r.s.maint.merging)
	until(t, "the table is rebuilt", func() bool { return len(tables()) > 0 })
}
