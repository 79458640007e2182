package index

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Searches in long, interleaved streams with gaps find the same rows as a binary search of their revisions.
func TestSeekInLongActiveStreams(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	active := newTable(1, 0, 0, 0)
	topic := []byte("t")
	streams := [][]uint64{{0}, {0}, {0}} // 0 means that there is no such revision
	for offset := uint64(1); offset <= 15*skipInterval; offset++ {
		n := random.IntN(len(streams))
		revision := slices.Max(streams[n]) + 1 + random.Uint64N(3)
		streams[n] = append(streams[n], revision)
		key, loc := []byte{byte(n)}, Loc{Entry: offset}
		active.add([]Event{{Topic: topic, Key: key, Offset: offset, Revision: revision, ID: offset, Loc: loc}})
		active.addState(topic, key, revision, loc)
	}
	for n, revisions := range streams {
		key := []byte{byte(n)}
		hash := streamHash(topic, key)
		seek := func(from uint64, backwards bool) uint64 {
			var one [1]Posting
			active.streamRows(&streamQuery{hash: hash, topic: topic, key: key, backwards: backwards}, from, one[:])
			return one[0].Revision
		}
		for from := uint64(1); from <= slices.Max(revisions); from++ {
			next, _ := slices.BinarySearch(revisions, from)
			beyond, _ := slices.BinarySearch(revisions, from+1)
			snapshot, _, _ := active.state(hash, topic, key, from)
			got := [3]uint64{seek(from, false), seek(from, true), snapshot}
			want := [3]uint64{revisions[next], revisions[beyond-1], revisions[beyond-1]}
			if got != want {
				t.Fatalf("stream %d from %d: next, previous and snapshot are %v, want %v", n, from, got, want)
			}
		}
	}
}
