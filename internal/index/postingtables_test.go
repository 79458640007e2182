package index

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// spreadLog is an index whose every segment has one event of each of 20 short streams, 40 of a stream that outgrows its
// list, and 70 of a stream with external postings.
type spreadLog struct {
	t        *testing.T
	o        Options
	ix       *Index
	segments [][]Event
	heads    map[string]uint64
}

const spreadEvents = 130 // per segment

func newSpreadLog(t *testing.T) *spreadLog {
	l := &spreadLog{t: t, o: Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20}, heads: map[string]uint64{}}
	l.open()
	t.Cleanup(func() { ok(t, l.ix.Close()) })
	return l
}

func (l *spreadLog) open() {
	var err error
	l.ix, err = Open(l.o)
	ok(l.t, err)
	l.ix.WaitLoaded()
}

func spreadSegment(i int) uint64 { return uint64(i*spreadEvents + 1) }

// grow adds, seals and merges segments.
func (l *spreadLog) grow(segments int) {
	for range segments {
		i := len(l.segments)
		var events []Event
		for j := range spreadEvents {
			key := fmt.Sprint("short", j)
			if j >= 60 {
				key = "external"
			} else if j >= 20 {
				key = "long"
			}
			l.heads[key]++
			offset := spreadSegment(i) + uint64(j)
			events = append(events, Event{Offset: offset, Revision: l.heads[key], Topic: benchTopic, Key: []byte(key), Type: []byte("T"), ID: offset,
				Loc: Loc{Entry: offset, Off: uint32(7 * j), Size: uint32(200 + i)}})
		}
		l.segments = append(l.segments, events)
		l.ix.Begin(spreadSegment(i))
		l.ix.Add(events)
		l.ix.Begin(spreadSegment(i + 1))
		_, err := l.ix.Build(spreadSegment(i), file(i))
		ok(l.t, err)
		ok(l.t, l.ix.Ingest(spreadSegment(i), file(i)))
		ok(l.t, mergeAll(l.ix))
	}
}

// compact removes the first event of segment i, and moves the other records.
func (l *spreadLog) compact(i int) {
	l.segments[i] = l.segments[i][1:]
	for j := range l.segments[i] {
		l.segments[i][j].Loc.Off += 3
	}
	d := l.ix.Draft(spreadSegment(i))
	d.Add(l.segments[i])
	_, err := d.Write(file(i), RemovalInfo{Generation: 1, EndOffset: spreadSegment(i+1) - 1})
	ok(l.t, err)
	r, err := l.ix.Verify(spreadSegment(i), file(i))
	ok(l.t, err)
	ok(l.t, l.ix.ReplaceTable(r))
}

// read checks a stream's postings in both directions, and returns the number of Pebble blocks that this took.
func (l *spreadLog) read(key string) (blocks uint64) {
	l.t.Helper()
	var want []Posting
	for _, e := range slices.Concat(l.segments...) {
		if string(e.Key) == key {
			want = append(want, Posting{e.Offset, e.Revision, e.Loc})
		}
	}
	before := l.ix.Metrics()
	for _, from := range []uint64{0, ^uint64(0)} {
		var got []Posting
		var at [16]Posting
		for it, n := l.ix.ReadStream(benchTopic, []byte(key), from, from > 0), 1; n > 0; got = append(got, at[:n]...) {
			var err error
			n, err = it.Next(at[:])
			ok(l.t, err)
		}
		if !slices.Equal(got, want) {
			l.t.Fatalf("stream %s from %d:\n got %v\nwant %v", key, from, got, want)
		}
		slices.Reverse(want)
	}
	after := l.ix.Metrics()
	return after.BlockHits + after.BlockMisses - before.BlockHits - before.BlockMisses
}

func TestPostingTablesAreBuiltOnDemand(t *testing.T) {
	l := newSpreadLog(t)
	l.grow(16)
	l.ix.postingDemand.Store(postingTableDemand - 1)
	l.read("external")
	var one [1]Posting
	_, err := l.ix.Stream(benchTopic, []byte("short0"), 1, false).Next(one[:])
	if ok(t, err); l.ix.wantsPostings.Load() {
		t.Fatal("a long stream or an internal read requested posting tables")
	}
	if l.read("short0") == 0 || len(l.ix.MergeRequested()) == 0 {
		t.Fatal("a short stream was read without Pebble, or requested no merge")
	}
	ok(t, mergeAll(l.ix))
	ok(t, l.ix.Close())
	l.open()
	l.grow(1) // the request survives a restart
	if blocks := l.read("short1"); blocks > 0 {
		t.Errorf("a short stream took %d Pebble blocks", blocks)
	}
	if l.read("long") == 0 || l.read("external") == 0 {
		t.Error("a long stream is listed")
	}
}

// Locations from before a compaction are never returned, even after their table has been merged into a larger one.
func TestPostingTablesAfterRemovals(t *testing.T) {
	l := newSpreadLog(t)
	l.ix.request(&l.ix.wantsPostings)
	check := func() {
		t.Helper()
		for _, key := range []string{"short0", "short1", "long", "external", "absent"} {
			l.read(key)
		}
	}
	l.grow(8)
	l.compact(5)
	check()
	l.ix.Drop(spreadSegment(2), spreadSegment(2))
	l.segments[0], l.segments[1] = nil, nil
	check()
	l.grow(8)
	if c := l.ix.view.Load().postings; len(c.merged) != 1 || c.outdated[0] != 1 {
		t.Fatalf("%d posting tables, with %v outdated segments", len(c.merged), c.outdated)
	}
	check()
	for i := 6; i < 12; i++ {
		l.compact(i)
	}
	l.grow(2) // half of the segments are outdated, so the tables are rebuilt
	if check(); l.read("short1") > 0 {
		t.Error("the tables were not rebuilt")
	}
}

// fixedSpaceFS is a file system that always has 1 GiB free.
type fixedSpaceFS struct{ vfs.FS }

func (fixedSpaceFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 1 << 30}, nil
}

func TestOnlyPostingTablesLeaveTheReserveFree(t *testing.T) {
	l := newSpreadLog(t)
	ok(t, l.ix.Close())
	l.o.FS, l.o.ReserveBytes = fixedSpaceFS{l.o.FS}, 1<<30
	l.open()
	l.grow(4)
	l.ix.request(&l.ix.wantsPostings)
	err := mergeAll(l.ix)
	if v := l.ix.view.Load(); errs.CodeOf(err) != errs.NoSpace || len(v.merged) != 1 || len(v.postings.merged) != 0 {
		t.Fatalf("%d stream tables and %d posting tables, %v", len(v.merged), len(v.postings.merged), err)
	}
	l.read("short0")
}
