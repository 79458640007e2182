package index

import "encoding/binary"

const (
	// filterBits is the number of filter bits per stream. It gives a false positive rate of about 1%.
	filterBits = 10
	// filterBlock is the size of a filter block in bytes. A lookup touches only this one cache line.
	filterBlock = 64
	// filterProbes is the number of bits that a stream sets in its block.
	filterProbes = 6
	// filterChunkBytes is the number of filter bytes stored under one key.
	filterChunkBytes = 32 << 10
)

// bloom is a blocked Bloom filter over stream hashes.
type bloom []uint64

// blockWords is the number of 64-bit words in a filter block.
const blockWords = filterBlock / 8

// filterBlocks returns the number of blocks in a filter for n streams.
func filterBlocks(n int) uint32 {
	return uint32((n*filterBits + filterBlock*8 - 1) / (filterBlock * 8))
}

// newBloom returns an empty filter with the given number of blocks.
func newBloom(blocks uint32) bloom { return make(bloom, int(blocks)*blockWords) }

// block returns the block that holds all the bits of a hash.
func (b bloom) block(hash uint64) []uint64 {
	blocks := uint64(len(b) / blockWords)
	at := (hash >> 32) * blocks >> 32 * blockWords
	return b[at : at+blockWords : at+blockWords]
}

// spread derives the probe bits from a hash. They are independent of the bits that select the block.
func spread(hash uint64) uint64 { return hash * 0x9e3779b97f4a7c15 }

// add inserts a stream hash.
func (b bloom) add(hash uint64) {
	block := b.block(hash)
	for i, h := 0, spread(hash); i < filterProbes; i, h = i+1, h>>9 {
		block[h>>6&7] |= 1 << (h & 63)
	}
}

// has reports whether hash may have been added. It returns true for a filter without blocks.
func (b bloom) has(hash uint64) bool {
	if len(b) == 0 {
		return true
	}
	block := b.block(hash)
	for i, h := 0, spread(hash); i < filterProbes; i, h = i+1, h>>9 {
		if block[h>>6&7]&(1<<(h&63)) == 0 {
			return false
		}
	}
	return true
}

// appendBytes appends the stored form of the filter.
func (b bloom) appendBytes(dst []byte) []byte {
	for _, w := range b {
		dst = binary.LittleEndian.AppendUint64(dst, w)
	}
	return dst
}

// load copies one stored piece of the filter into place, starting at word at.
func (b bloom) load(at int, chunk []byte) error {
	if len(chunk)%8 != 0 || at+len(chunk)/8 > len(b) {
		return errMalformed
	}
	for i := 0; i < len(chunk); i += 8 {
		b[at+i/8] = binary.LittleEndian.Uint64(chunk[i:])
	}
	return nil
}
