package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// indexOfTopics returns an index with one event for each element of topics, from offset 1. All segments but the last are
// ingested.
func indexOfTopics(t *testing.T, topics []string, perSegment int) *Index {
	ix, err := Open(Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20})
	ok(t, err)
	t.Cleanup(func() { ok(t, ix.Close()) })
	for i, topic := range topics {
		offset := uint64(i + 1)
		if i%perSegment == 0 {
			ix.Begin(offset)
		}
		if previous := offset - uint64(perSegment); i > 0 && i%perSegment == 0 {
			file := fmt.Sprintf("%d.idx", previous)
			_, err := ix.Build(previous, file)
			ok(t, err)
			ok(t, ix.Ingest(previous, file))
		}
		ix.Add([]Event{{Offset: offset, Revision: 1, Topic: []byte(topic), Key: fmt.Append(nil, i), ID: offset << 40, Loc: Loc{Entry: offset, Size: 1}, Time: 1}})
	}
	return ix
}

func TestNewestExcludingMatchesAScan(t *testing.T) {
	excluded := []string{"a", "b"}
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 0))
		topics := make([]string, 3000)
		for i := range topics {
			if topics[i] = excluded[r.IntN(2)]; r.IntN(1000) == 0 {
				topics[i] = "user"
			}
		}
		ix := indexOfTopics(t, topics, 700)
		for range 30 {
			last := 1 + r.IntN(len(topics))
			want := last
			for want > 0 && topics[want-1] != "user" {
				want--
			}
			got, err := ix.NewestExcluding(excluded, uint64(last))
			if ok(t, err); got != uint64(want) {
				t.Fatalf("seed %d: the newest event up to %d is %d, want %d", seed, last, got, want)
			}
		}
	}
}

// A shard calls NewestExcluding when it opens, and its log may end with millions of timers.
func TestNewestExcludingDoesNotLookUpEachEvent(t *testing.T) {
	topics := append([]string{"user"}, slices.Repeat([]string{"timers"}, 20_000)...)
	ix := indexOfTopics(t, topics, 2000)
	<-ix.warm.done
	before := ix.Metrics()
	got, err := ix.NewestExcluding([]string{"timers"}, uint64(len(topics)))
	if ok(t, err); got != 1 {
		t.Errorf("the newest event is %d, want 1", got)
	}
	after := ix.Metrics()
	if blocks := after.BlockHits + after.BlockMisses - before.BlockHits - before.BlockMisses; blocks > 200 {
		t.Errorf("read %d blocks for %d events", blocks, len(topics))
	}
}
