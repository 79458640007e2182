package index

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testkit"
)

// largeIndex is a freshly reopened index of many 100-event segments, with tiny caches, on a disk that counts operations.
type largeIndex struct {
	*smallLog
	ix           *Index
	reads, opens atomic.Int64
}

func newLargeIndex(t *testing.T, segments int, merge bool) *largeIndex {
	g := &largeIndex{smallLog: newSmallLogOf(50*segments, segments, 100)}
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		switch op.Kind {
		case errorfs.OpFileRead, errorfs.OpFileReadAt:
			g.reads.Add(1)
		case errorfs.OpOpen:
			g.opens.Add(1)
		}
		return nil
	}))
	for range 2 {
		ix, err := Open(Options{Dir: "index", FS: fs, BlockCacheBytes: 1 << 10, HeadsCacheBytes: 64 << 10})
		ok(t, err)
		if g.ix != nil {
			g.ix = ix
			break
		}
		g.ix = ix
		for i := range g.firsts {
			g.add(ix, i)
			_, err := ix.Build(g.firsts[i], file(i))
			ok(t, err)
			ok(t, ix.Ingest(g.firsts[i], file(i)))
			if merge {
				ok(t, mergeAll(ix))
			}
		}
		ok(t, ix.Close())
	}
	t.Cleanup(func() { ok(t, g.ix.Close()) })
	<-g.ix.warm.done
	g.ix.startLoadingHeads()
	<-g.ix.warm.heads
	return g
}

// cost returns the numbers of file reads and opens that f causes.
func (g *largeIndex) cost(f func()) (reads, opens int64) {
	reads, opens = g.reads.Load(), g.opens.Load()
	f()
	return g.reads.Load() - reads, g.opens.Load() - opens
}

// TestCostStaysSmall compares the cost of stream lookups after startup in indexes of 8 and 340 segments, for new
// streams that are in no cache and for a stream that is in few segments.
func TestCostStaysSmall(t *testing.T) {
	testkit.Slow(t, "indexes many segments")
	const asked = 200
	for _, segments := range []int{8, 340} {
		g := newLargeIndex(t, segments, true)
		v := g.ix.view.Load()
		if n := len(v.merged) + len(v.sealed) - v.covered; n > 12 {
			t.Errorf("%d segments: a stream lookup checks %d tables", segments, n)
		}
		reads, opens := g.cost(func() {
			for i := range asked {
				_, found, err := g.ix.SealedHead(benchTopic, fmt.Appendf(nil, "new-%d", i))
				if ok(t, err); found {
					t.Fatal("found an absent value")
				}
			}
		})
		if reads > 12*asked || opens > 0 {
			t.Errorf("%d segments: %d new streams took %d reads and %d opens", segments, asked, reads, opens)
		}
		var scratch [4]Posting
		_, opens = g.cost(func() {
			_, err := g.ix.Stream(benchTopic, []byte("new"), 0, false).Next(scratch[:])
			ok(t, err)
			_, err = g.ix.FindIDs(benchTopic, []byte("new"), 1, nil)
			ok(t, err)
			_, _, _, err = g.ix.State(benchTopic, g.batches[0][0][0].Key, ^uint64(0))
			ok(t, err)
			_, err = g.ix.AtTime(g.batches[segments/2][0][0].Time)
			ok(t, err)
			_, err = g.ix.TopicEvents(benchTopic)
			ok(t, err)
		})
		if opens > 4 {
			t.Errorf("%d segments: looking up an absent stream, a time and a total opened %d files", segments, opens)
		}
	}
}

// Readers of the log would take io.EOF for the end of their read.
func TestTruncatedMergedTableIsMalformed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "merged")
	write(t, vfs.Default, path, make([]byte, lineBytes/2))
	f, err := vfs.Default.Open(path)
	ok(t, err)
	defer f.Close()
	unmapped := &mergedTable{file: f, mergedFooter: mergedFooter{lines: 1}}
	_, err = unmapped.find(streamID{}, new(mergedStream))
	if !errors.Is(err, errMalformed) || errors.Is(err, io.EOF) {
		t.Errorf("got %v, want %v", err, errMalformed)
	}
}

// TestMergeOnDisk merges on the real file system, where merged tables are memory-mapped. It replaces tables that are
// being read, and reads a corrupt one.
func TestMergeOnDisk(t *testing.T) {
	s, dir := newSmallLog(8, 200), t.TempDir()
	o := Options{Dir: filepath.Join(dir, "index"), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 64 << 10}
	ix, err := Open(o)
	ok(t, err)
	ix.width = 2
	var old []*mergedTable
	for i := range s.firsts {
		s.add(ix, i)
		path := filepath.Join(dir, file(i))
		_, err := ix.Build(s.firsts[i], path)
		ok(t, err)
		ok(t, ix.Ingest(s.firsts[i], path))
		ok(t, mergeAll(ix))
		old = append(old, ix.view.Load().merged...)
	}
	s.check(t, ix)
	for _, m := range old {
		e := s.batches[0][0][0]
		if m.covers[0].Segment != s.firsts[0] {
			continue
		}
		if found, err := m.find(streamIDOf(e.Topic, e.Key), new(mergedStream)); !found || err != nil {
			t.Fatalf("a replaced table returned %v, %v", found, err)
		}
	}
	ok(t, ix.Close())

	names, err := vfs.Default.List(o.Dir)
	ok(t, err)
	for _, name := range names {
		if isMergedFile(name) {
			path := filepath.Join(o.Dir, name)
			ok(t, VerifyTable(nil, path))
			bad := contents(t, vfs.Default, path)
			for i := range len(bad) / 2 {
				bad[i] ^= 1
			}
			write(t, vfs.Default, path, bad)
			if err := VerifyTable(nil, path); errs.CodeOf(err) != errs.Corrupt {
				t.Fatalf("a corrupt table: %v", err)
			}
		}
	}
	ix, err = Open(o)
	ok(t, err)
	e := s.batches[0][0][0]
	if _, found, err := ix.SealedHead(e.Topic, e.Key); err == nil {
		t.Fatalf("a corrupt table returned %v", found)
	}
	ok(t, ix.Close())
	ix, err = Open(o)
	ok(t, err)
	if n := len(ix.Ingested()); n != 0 {
		t.Fatalf("%d segments remain in a corrupt index", n)
	}
	ok(t, ix.Close())
}
