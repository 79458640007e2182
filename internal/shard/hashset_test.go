package shard

import (
	"math/rand/v2"
	"testing"
)

// TestHashSetMatchesAMap uses few distinct low bits, so that probe sequences overlap and wrap around.
func TestHashSetMatchesAMap(t *testing.T) {
	for seed := range uint64(50) {
		r := rand.New(rand.NewPCG(seed, 0))
		hashes := []uint64{0}
		for range 1 + r.IntN(100) {
			hashes = append(hashes, r.Uint64N(4)<<32|uint64(uint32(r.IntN(16)-8)))
		}
		var s hashSet
		model := map[uint64]int{}
		for step := range 1000 {
			if h := hashes[r.IntN(len(hashes))]; r.IntN(5) < 2 {
				s.add(h)
				model[h]++
			} else {
				s.remove(h)
				model[h] = max(model[h]-1, 0)
			}
			for _, h := range hashes {
				if got, want := s.contains(h), model[h] > 0; got != want {
					t.Fatalf("seed %d, step %d: contains(%#x) = %v, want %v", seed, step, h, got, want)
				}
			}
		}
	}
}
