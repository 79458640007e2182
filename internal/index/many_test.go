package index

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestManySegments counts block reads to check that opening an index and searching for an absent topic do not read
// every segment.
func TestManySegments(t *testing.T) {
	const segments, few = 64, 16
	s, o := newSmallLog(segments, 50), Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20, IDWindow: 1}
	ix, err := Open(o)
	ok(t, err)
	ok(t, s.run(ix))
	want := slices.Clone(ix.Ingested())
	ok(t, ix.Close())
	ix, err = Open(o)
	ok(t, err)
	<-ix.warm.done
	last := uint64(0)
	check := func(what string) {
		t.Helper()
		m := ix.Metrics()
		if blocks := m.BlockHits + m.BlockMisses; blocks-last > few {
			t.Errorf("%s reads %d blocks of %d segments", what, blocks-last, segments)
		}
		m = ix.Metrics()
		last = m.BlockHits + m.BlockMisses
	}
	check("opening")
	if got := ix.Ingested(); !slices.Equal(got, want) || len(got) != segments {
		t.Errorf("got %d segments, or different ones, after reopening", len(got))
	}
	for _, backwards := range []bool{false, true} {
		from := uint64(0)
		if backwards {
			from = ^from
		}
		var one [1]Posting
		n, err := ix.Topic([]byte("nowhere"), from, backwards).Next(one[:])
		if ok(t, err); n > 0 {
			t.Errorf("found %+v", one)
		}
		check("an absent topic")
	}
	end := want[segments-1].LastOffset
	if newest, err := ix.NewestExcluding([]string{"nowhere"}, end); err != nil || newest != end {
		t.Errorf("the newest event is %d, want %d: %v", newest, end, err)
	}
	check("the newest event")
	if newest, err := ix.NewestExcluding([]string{"nowhere", string(benchTopic)}, end); err != nil || newest != 0 {
		t.Errorf("the newest event of no topic is %d: %v", newest, err)
	}
	n, err := ix.TopicEvents(benchTopic)
	if ok(t, err); n != segments*50 {
		t.Errorf("the topic has %d events", n)
	}
	ok(t, ix.Close())
}

// TestIDWindowOfManySegments uses segments with one ID each. A lookup must search only a few of them, and no ID may be
// lost when larger segments follow.
func TestIDWindowOfManySegments(t *testing.T) {
	const small, large, each, window = 4000, 150, 1000, 100_000
	w, random := newIDWindow(window), rand.New(rand.NewPCG(1, 1))
	offset := uint64(0)
	add := func(segments, events int) (first []uint64, all []*segment) {
		var batch []segmentHashes
		for range segments {
			s := &segment{}
			s.Segment, s.FirstOffset, s.Events = offset+1, offset+1, uint64(events)
			offset += uint64(events)
			s.LastOffset = offset
			hashes := make([]uint64, events)
			for i := range hashes {
				hashes[i] = random.Uint64()
			}
			slices.Sort(hashes)
			batch, first, all = append(batch, segmentHashes{s, hashes}), append(first, hashes[0]), append(all, s)
		}
		for group := range slices.Chunk(batch, 100) {
			w.add(group...)
		}
		return first, all
	}
	found := func(ids []uint64, in []*segment, highest int) {
		t.Helper()
		for i, id := range ids {
			if all := w.candidates(id, nil); !slices.Contains(all, in[i]) || len(all) > highest {
				t.Fatalf("ID %d has %d candidate segments, or its own is missing", i, len(all))
			}
		}
	}
	ids, in := add(small, 1)
	found(ids, in, small/spanSegmentDivisor+maxSpanSegments)
	ids, in = add(large, each)
	found(ids[large-window/each:], in[large-window/each:], 2*maxSpanSegments)
}
