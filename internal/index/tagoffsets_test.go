package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Searches agree with the events whether a tag table lists all, some or none of a tag's offsets, also after compaction,
// a restart and the deletion of leading segments.
func TestTagTableOffsetsMatchEvents(t *testing.T) {
	const overflowed, compacted, tags = 9, 6, 12
	o := Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20}
	o.TermBytes = 60 * (termCost + postingCost)
	ix, err := Open(o)
	ok(t, err)
	defer func() { ok(t, ix.Close()) }()
	ix.RequestTagTables()
	rng := rand.New(rand.NewPCG(1, 2))
	name := func(tag int) string { return fmt.Sprint("tag", tag) }
	var segments [][]Event
	grow := func(n int) {
		for i := len(segments); i < n; i++ {
			events := taggedSegment(i)
			for j := range events {
				tag := rng.IntN(1 + rng.IntN(1+rng.IntN(tags))) // higher numbers are rarer
				events[j].Tags = append(events[j].Tags, TagHash([]byte(name(tag))))
			}
			segments = append(segments, events)
			first := events[0].Offset
			ix.Begin(first)
			if i != overflowed {
				ix.current.terms.budget = termBytes
			}
			ix.Add(events)
			ix.Begin(first + 100)
			_, err := ix.Build(first, file(i))
			ok(t, err)
			ok(t, ix.Ingest(first, file(i)))
			ok(t, mergeAll(ix))
		}
	}
	check := func(when string) {
		t.Helper()
		for tag := 1; tag < tags; tag++ { // tag 0 is so frequent that segments are scanned
			var want []uint64
			for _, e := range slices.Concat(segments...) {
				if slices.Contains(e.Tags, TagHash([]byte(name(tag)))) {
					want = append(want, e.Offset)
				}
			}
			got, _ := findTags(t, ix, true, name(tag))
			got = slices.DeleteFunc(got, func(offset uint64) bool { // unindexed events are candidates
				return (offset-1)/100 == overflowed && !slices.Contains(want, offset)
			})
			if !slices.Equal(got, want) {
				t.Fatalf("%s, tag %d is at %v, want %v", when, tag, got, want)
			}
		}
	}
	compact := func(i int) {
		first := segments[i][0].Offset
		segments[i] = slices.Concat(segments[i][10:30], segments[i][70:90])
		d := ix.Draft(first)
		d.Add(segments[i])
		_, err := d.Write(file(i), RemovalInfo{Generation: 1, EndOffset: first + 99})
		ok(t, err)
		r, err := ix.Verify(first, file(i))
		ok(t, err)
		ix.WaitLoaded()
		ok(t, ix.ReplaceTable(r))
	}

	grow(4)
	for _, backwards := range []bool{false, true} {
		if offsets, lookups := findTags(t, ix, backwards, "250"); fmt.Sprint(offsets) != "[250]" || lookups != 2 {
			t.Errorf("found %v with %d lookups, want one in the tag table and one for the topic", offsets, lookups)
		}
	}
	grow(12)
	check("at first")
	compact(compacted)
	compact(overflowed)
	check("after compaction")
	ok(t, ix.Close())
	ix, err = Open(o)
	ok(t, err)
	if covered := ix.view.Load().tags.covered; covered != 12 {
		t.Errorf("tag tables cover %d segments after a restart", covered)
	}
	ix.Drop(201, 201)
	clear(segments[:2])
	grow(32)
	check("after a deletion and more merges")
}
