package event

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestOffsetsGrow adds offsets in random order and compares the set with a map.
func TestOffsetsGrow(t *testing.T) {
	for seed := range uint64(50) {
		r, o, want := rand.New(rand.NewPCG(seed, 1)), Offsets{}, map[uint64]bool{}
		first, last := uint64(1<<40), uint64(0)
		for range 1 + r.IntN(300) {
			offset := 1 + r.Uint64N(5000)
			o.Put(offset)
			want[offset] = true
			first, last = min(first, offset), max(last, offset)
		}
		for _, set := range []Offsets{o, o.Shrunk()} {
			for offset := range uint64(6000) {
				if set.Has(offset) != want[offset] {
					t.Fatalf("seed %d: %d is in it: %v", seed, offset, set.Has(offset))
				}
			}
			var listed []uint64
			for next, found := set.After(0); found; next, found = set.After(next) {
				listed = append(listed, next)
			}
			if sorted := slices.Sorted(maps.Keys(want)); !slices.Equal(listed, sorted) {
				t.Fatalf("seed %d: After lists %v, want %v", seed, listed, sorted)
			}
			if set.Len() != uint64(len(want)) || set.Last() != last {
				t.Fatalf("seed %d: %d to %d", seed, set.Len(), set.Last())
			}
		}
		if tight := o.Shrunk(); tight.First() != first {
			t.Fatalf("seed %d: begins at %d, not %d", seed, tight.First(), first)
		}
	}
}
