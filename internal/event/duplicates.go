package event

import "hash/maphash"

// dupFinder finds duplicates in a list using an open-addressing hash table of indexes. It does not allocate once it has
// grown.
type dupFinder struct {
	slots []uint32 // index+1; 0 means empty
	seed  maphash.Seed
}

// maxPairwise is the list size up to which comparing all pairs is cheaper than using the table.
const maxPairwise = 8

// begin resets the table for a list of n elements.
func (s *dupFinder) begin(n int) {
	size := 4 * maxPairwise
	for size < 2*n {
		size *= 2
	}
	if cap(s.slots) < size {
		s.slots, s.seed = make([]uint32, size), maphash.MakeSeed()
	}
	s.slots = s.slots[:size]
	clear(s.slots)
}

// add inserts element i and returns the index of an equal earlier element, or -1.
func (s *dupFinder) add(hash uint64, i int, equal func(j int) bool) (duplicate int) {
	mask := uint64(len(s.slots) - 1)
	for at := hash & mask; ; at = (at + 1) & mask {
		slot := s.slots[at]
		if slot == 0 {
			s.slots[at] = uint32(i + 1)
			return -1
		}
		if equal(int(slot - 1)) {
			return int(slot - 1)
		}
	}
}

// firstDuplicate returns the indexes of the first two equal elements of a list.
func (s *dupFinder) firstDuplicate(n int, hash func(maphash.Seed, int) uint64, equal func(i, j int) bool) (first, second int, found bool) {
	if n <= maxPairwise {
		return firstDuplicatePairwise(n, equal)
	}
	s.begin(n)
	for i := range n {
		if j := s.add(hash(s.seed, i), i, func(j int) bool { return equal(i, j) }); j >= 0 {
			return j, i, true
		}
	}
	return 0, 0, false
}

// firstDuplicatePairwise is like firstDuplicate, but compares all pairs.
func firstDuplicatePairwise(n int, equal func(i, j int) bool) (first, second int, found bool) {
	for i := 1; i < n; i++ {
		for j := range i {
			if equal(i, j) {
				return j, i, true
			}
		}
	}
	return 0, 0, false
}
