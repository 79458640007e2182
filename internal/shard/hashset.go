package shard

// hashSet is a multiset of 64-bit hashes. It is an open-addressing table with linear probing, which costs a fraction of
// a Go map because its keys need no further hashing. The zero value is empty.
type hashSet struct {
	slots []uint64 // 0 marks a free slot; the length is a power of two
	used  int      // number of occupied slots
	zeros int      // occurrences of the hash 0, which has no slot
}

// minHashSlots is the initial size of a hashSet.
const minHashSlots = 64

// find returns the first slot with the non-zero hash h, or the free slot that ends its probe sequence.
func (s *hashSet) find(h uint64) uint64 {
	mask := uint64(len(s.slots) - 1)
	at := h & mask
	for s.slots[at] != 0 && s.slots[at] != h {
		at = (at + 1) & mask
	}
	return at
}

// contains reports whether h has been added more often than removed.
func (s *hashSet) contains(h uint64) bool {
	if h == 0 {
		return s.zeros > 0
	}
	return s.used > 0 && s.slots[s.find(h)] != 0
}

// add adds one occurrence of h.
func (s *hashSet) add(h uint64) {
	if h == 0 {
		s.zeros++
		return
	}
	if 3*s.used >= len(s.slots) {
		old := s.slots
		s.slots, s.used = make([]uint64, max(2*len(old), minHashSlots)), 0
		for _, h := range old {
			if h != 0 {
				s.add(h)
			}
		}
	}
	mask := uint64(len(s.slots) - 1)
	at := h & mask
	for s.slots[at] != 0 {
		at = (at + 1) & mask
	}
	s.slots[at] = h
	s.used++
}

// remove removes one occurrence of h, if there is one.
func (s *hashSet) remove(h uint64) {
	if h == 0 {
		s.zeros = max(s.zeros-1, 0)
		return
	}
	if s.used == 0 {
		return
	}
	free := s.find(h)
	if s.slots[free] == 0 {
		return
	}
	// Close the gap: move back each later hash of the run whose probe sequence passes through the free slot.
	mask := uint64(len(s.slots) - 1)
	for at := (free + 1) & mask; s.slots[at] != 0; at = (at + 1) & mask {
		if (at-s.slots[at])&mask >= (at-free)&mask {
			s.slots[free], free = s.slots[at], at
		}
	}
	s.slots[free] = 0
	s.used--
}
