package index

import (
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/test/testkit"
)

// taggedSegment returns the 100 events of segment i. Each has a unique tag, and the last event of every 50th segment also
// has the tag "rare".
func taggedSegment(i int) (events []Event) {
	for j := range 100 {
		offset := uint64(100*i + j + 1)
		e := Event{Offset: offset, Revision: offset, Topic: benchTopic, Type: []byte("T"), ID: offset, Loc: Loc{Entry: offset}}
		if e.Tags = []uint64{TagHash(fmt.Append(nil, offset))}; j == 99 && i%50 == 0 {
			e.Tags = append(e.Tags, TagHash([]byte("rare")))
		}
		events = append(events, e)
	}
	return events
}

// addTaggedSegment adds, seals and merges segment i with the given term budget.
func addTaggedSegment(t *testing.T, ix *Index, i, budget int) {
	t.Helper()
	first := uint64(100*i + 1)
	ix.Begin(first)
	ix.current.terms.budget = budget
	ix.Add(taggedSegment(i))
	ix.Begin(first + 100)
	_, err := ix.Build(first, file(i))
	ok(t, err)
	ok(t, ix.Ingest(first, file(i)))
	ok(t, mergeAll(ix))
}

// findTags returns the candidates for any of the tags in ascending order, and the number of lookups.
func findTags(t *testing.T, ix *Index, backwards bool, tags ...string) (offsets []uint64, lookups int) {
	t.Helper()
	q, from := Query{Topic: benchTopic}, uint64(1)
	for _, tag := range tags {
		q.AnyOf = append(q.AnyOf, Terms{Tags: [][]byte{[]byte(tag)}})
	}
	if backwards {
		from, _ = ix.Last()
	}
	f := ix.Find(q, from, backwards)
	var at [64]Posting
	for {
		n, more, err := f.Next(at[:])
		if ok(t, err); !more {
			slices.Sort(offsets)
			return offsets, f.Lookups()
		}
		for _, p := range at[:n] {
			offsets = append(offsets, p.Offset)
		}
	}
}

// The cost of a search by tag depends on the segments that have the tag, and hardly on the length of the log.
func TestTagTablesSkipSegments(t *testing.T) {
	testkit.Slow(t, "indexes many segments")
	const segments = 203
	o := Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20}
	ix, err := Open(o)
	ok(t, err)
	for i := range segments {
		addTaggedSegment(t, ix, i, termBytes)
	}
	if _, lookups := findTags(t, ix, false, "absent"); lookups != segments {
		t.Fatalf("%d lookups before tag tables are requested", lookups)
	}
	ix.RequestTagTables()
	ok(t, mergeAll(ix))
	check := func(rare string) {
		t.Helper()
		for _, backwards := range []bool{false, true} {
			if offsets, lookups := findTags(t, ix, backwards, "absent"); len(offsets) > 0 || lookups > 12 {
				t.Errorf("an absent tag: %v after %d lookups", offsets, lookups)
			}
			if offsets, lookups := findTags(t, ix, backwards, "rare", "7777"); fmt.Sprint(offsets) != rare || lookups > 45 {
				t.Errorf("rare tags: %v after %d lookups, want %s", offsets, lookups, rare)
			}
		}
	}
	check("[100 5100 7777 10100 15100 20100]")
	ok(t, ix.Close())

	ix, err = Open(o)
	ok(t, err)
	check("[100 5100 7777 10100 15100 20100]")
	ix.Drop(5001, 5001)
	ix.WaitLoaded()
	ok(t, ix.Free())
	for i := segments; i < segments+45; i++ {
		addTaggedSegment(t, ix, i, termBytes)
	}
	check("[5100 7777 10100 15100 20100]")
	ok(t, ix.Close())
}

// A segment whose terms were not all indexed remains a candidate, even after a new table has indexed them.
func TestTagTablesKeepOverflowedSegments(t *testing.T) {
	const budget = 60 * (termCost + postingCost)
	ix, err := Open(Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20, TermBytes: budget})
	ok(t, err)
	defer func() { ok(t, ix.Close()) }()
	ix.RequestTagTables()
	for i := range 16 {
		addTaggedSegment(t, ix, i, []int{budget, termBytes}[min(i, 1)])
	}
	_, due := ix.NextOverflowed()
	if offsets, _ := findTags(t, ix, false, "rare"); !slices.Contains(offsets, 100) || due || ix.Metrics().OverflowedSegments != 1 || ix.view.Load().tags.covered != 16 {
		t.Fatalf("found %v; a rebuild is due: %v; %+v", offsets, due, ix.Metrics())
	}
	d := ix.Draft(1)
	d.Add(taggedSegment(0)[90:])
	_, err = d.Write(file(0), RemovalInfo{Generation: 1, EndOffset: 100})
	ok(t, err)
	r, err := ix.Verify(1, file(0))
	ok(t, err)
	ix.WaitLoaded()
	ok(t, ix.ReplaceTable(r))
	if offsets, _ := findTags(t, ix, false, "rare"); fmt.Sprint(offsets) != "[100]" || ix.Metrics().OverflowedSegments != 0 {
		t.Errorf("after compaction, found %v; %+v", offsets, ix.Metrics())
	}
}
