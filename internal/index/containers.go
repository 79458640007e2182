package index

import "math/bits"

const (
	chunkBits = 11
	chunkLen  = 1 << chunkBits
)

// chunks is a list that grows without moving its elements, which avoids copy pauses and garbage.
type chunks[T any] struct {
	list [][]T
	n    uint32
}

// len returns the number of elements.
func (c *chunks[T]) len() uint32 { return c.n }

// at returns a pointer to element i, which stays valid as the list grows.
func (c *chunks[T]) at(i uint32) *T { return &c.list[i>>chunkBits][i&(chunkLen-1)] }

// push appends an element and returns its position.
func (c *chunks[T]) push(v T) uint32 {
	if c.n&(chunkLen-1) == 0 {
		c.list = append(c.list, make([]T, chunkLen))
	}
	i := c.n
	*c.at(i) = v
	c.n++
	return i
}

// slots is an open-addressing hash table of positions in a list. Each word holds 32 hash bits and the position plus
// one, so a miss touches one cache line and never the list.
type slots struct {
	words []uint64
	n     int
}

// maxLoadEighths is how many eighths of a hash table may be used. Most lookups are misses, which probe 4 slots on
// average at this load, but 32 at seven eighths.
const maxLoadEighths = 5

// newSlots returns a hash table that holds the expected number of positions without growing.
func newSlots(expected int) slots {
	size := 1 << bits.Len(uint(max(expected, 32)*8/maxLoadEighths))
	return slots{words: make([]uint64, size)}
}

// word packs the high 32 bits of a hash and a list position into a hash table word. It is never 0, which marks a free
// slot.
func word(hash uint64, i uint32) uint64 { return hash&^0xffffffff | uint64(i+1) }

// put inserts position i under hash. hashOf returns the hashes of existing positions when the table grows.
func (s *slots) put(hash uint64, i uint32, hashOf func(uint32) uint64) {
	if s.n >= len(s.words)/8*maxLoadEighths {
		s.grow(hashOf)
	}
	s.place(word(hash, i), hash)
	s.n++
}

// place stores the word w in the first free slot for hash, using linear probing.
func (s *slots) place(w, hash uint64) {
	mask := uint64(len(s.words) - 1)
	at := hash & mask
	for s.words[at] != 0 {
		at = (at + 1) & mask
	}
	s.words[at] = w
}

// grow doubles the table. hashOf returns the full hash of the element at a position.
func (s *slots) grow(hashOf func(uint32) uint64) {
	old := s.words
	s.words = make([]uint64, 2*len(old))
	for _, w := range old {
		if w != 0 {
			s.place(w, hashOf(uint32(w)-1))
		}
	}
}
