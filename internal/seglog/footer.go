package seglog

import (
	"crypto/sha256"
	"hash"
	"hash/crc32"
	"slices"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	footerMagic   = "GESTAFTR"
	trailerBytes  = 128
	blockBytes    = 4096
	blockEntries  = blockBytes/4 - 1 // positions per block; the last 4 bytes are a checksum
	runBytes      = 16
	maxFooterRuns = 1 << 24
)

// footer is the end of a sealed segment: blocks of entry positions, the term runs and the trailer. Only the positions
// depend on how this replica batched its writes. The digest is the same on all replicas that hold the same entries.
type footer struct {
	at     int64  // file offset
	count  uint64 // number of entries, including removed ones
	first  uint64
	last   uint64
	used   int64 // logical size; see entryBytes
	runs   []run
	digest [sha256.Size]byte
	// If sparse is set, blocks whose positions are all 0 are omitted from the file, and blocks lists the numbers of the
	// others.
	sparse bool
	blocks []uint32
}

// sumState is the running digest of the entry headers in an unsealed segment. Only the writer updates it.
type sumState struct{ hash.Hash }

// newSum returns the digest state of an empty segment.
func newSum() sumState { return sumState{sha256.New()} }

// digest returns the SHA-256 of the entry headers written so far.
func (s sumState) digest() (d [sha256.Size]byte) {
	s.Sum(d[:0])
	return d
}

// blockSum returns the checksum of a position block, seeded with its segment and its block number.
func blockSum(h *header, block int, positions []byte) uint32 {
	return crc32.Update(uint32(mix(mix(h.shard, h.first), uint64(block))), castagnoli, positions)
}

// encodeFooter returns the footer of a full segment. The encoding is deterministic.
func encodeFooter(s *segment) []byte {
	var b []byte
	var blocks []uint32
	all := 0
	for pos := range slices.Chunk(s.pos, blockEntries) {
		if slices.ContainsFunc(pos, func(p uint32) bool { return p != 0 }) {
			start := len(b)
			for _, p := range pos {
				b = le.AppendUint32(b, p)
			}
			b = le.AppendUint32(b, blockSum(&s.head, all, b[start:]))
			blocks = append(blocks, uint32(all))
		}
		all++
	}
	tail, sparse := len(b), len(blocks) < all
	if sparse {
		for _, block := range blocks {
			b = le.AppendUint32(b, block)
		}
	}
	for _, r := range s.runs {
		b = le.AppendUint64(le.AppendUint64(b, r.first), r.term)
	}
	return appendTrailer(b, tail, s, sparse, len(blocks))
}

// appendTrailer appends the fixed-size trailer that ends the footer b. tail is the offset in b at which the position
// blocks end, and blocks is their number.
func appendTrailer(b []byte, tail int, s *segment, sparse bool, blocks int) []byte {
	at := len(b)
	b = append(b, make([]byte, trailerBytes)...)
	t := b[at:]
	copy(t, footerMagic)
	le.PutUint32(t[12:], uint32(len(s.runs)))
	for i, v := range []uint64{uint64(len(s.pos)), s.head.first, s.last, uint64(s.end), uint64(s.used)} {
		le.PutUint64(t[16+8*i:], v)
	}
	digest := s.sum.digest()
	copy(t[56:], digest[:])
	if sparse {
		le.PutUint32(t[88:], 1)
		le.PutUint32(t[92:], uint32(blocks))
	}
	le.PutUint32(t[8:], trailerSum(&s.head, b[tail:at], t))
	return b
}

// trailerSum returns the checksum of a footer's fixed-size trailer t, excluding its checksum field, and of lists, the
// block numbers and term runs that precede the trailer. It is seeded with the shard and first index, so that the footer
// of another segment does not verify.
func trailerSum(h *header, lists, t []byte) uint32 {
	sum := crc32.Update(uint32(mix(mix(h.shard, h.first), 0x666f6f746572)), castagnoli, lists)
	sum = crc32.Update(sum, castagnoli, t[:8])
	return crc32.Update(sum, castagnoli, t[12:])
}

// trailerSumOf returns the checksum stored in an encoded footer.
func trailerSumOf(foot []byte) uint32 { return le.Uint32(foot[len(foot)-trailerBytes+8:]) }

// isSparse reports whether an encoded footer omits position blocks.
func isSparse(foot []byte) bool { return le.Uint32(foot[len(foot)-trailerBytes+88:]) == 1 }

// blocksBytes returns the size of the position blocks in the file.
func (f *footer) blocksBytes() int64 {
	all := (f.count + blockEntries - 1) / blockEntries
	if !f.sparse {
		return int64(4*f.count + 4*all)
	}
	n := int64(len(f.blocks)) * blockBytes
	if len(f.blocks) > 0 && uint64(f.blocks[len(f.blocks)-1]) == all-1 {
		n -= int64(4 * (all*blockEntries - f.count)) // the last block is partial
	}
	return n
}

// decodeBlockList decodes the list of present blocks, which precedes the runs.
func (f *footer) decodeBlockList(b []byte) (ok bool) {
	next := uint64(0)
	for ; len(b) > 0; b = b[4:] {
		block := le.Uint32(b)
		if uint64(block) < next || uint64(block)*blockEntries >= f.count {
			return false
		}
		f.blocks, next = append(f.blocks, block), uint64(block)+1
	}
	return true
}

// loadFooter reads and verifies the footer that a seal points to. Position blocks are verified later, when they are
// used.
func loadFooter(f *file, h *header, s seal) (*footer, error) {
	size, err := f.f.Size()
	if err != nil {
		return nil, errs.New(errs.Unavailable, "seglog: cannot get the size of %s: %w", f.path, err)
	}
	if size != s.size || s.size-s.footer < trailerBytes {
		return nil, corrupt(f.path, min(size, s.size), "file has %d bytes, but was sealed with %d", size, s.size)
	}
	t, err := f.read(make([]byte, trailerBytes), s.size-trailerBytes)
	if err != nil {
		return nil, err
	}
	bad := corrupt(f.path, s.size-trailerBytes, "footer checksum mismatch in sealed segment")
	runs, lists := int64(le.Uint32(t[12:])), int64(le.Uint32(t[12:]))*runBytes+int64(le.Uint32(t[92:]))*4
	if string(t[:8]) != footerMagic || runs > maxFooterRuns || s.size-trailerBytes-lists < s.footer {
		return nil, bad
	}
	b, err := f.read(make([]byte, lists), s.size-trailerBytes-lists)
	if err != nil {
		return nil, err
	}
	if sum := trailerSum(h, b, t); sum != le.Uint32(t[8:]) || sum != s.sum {
		return nil, bad
	}
	foot, ok := decodeFooter(b, t, h, s)
	if !ok {
		return nil, bad
	}
	return foot, nil
}

// decodeFooter decodes a footer from its trailer t and from lists, the preceding block numbers and term runs. It
// returns false if they are inconsistent with each other, the header h or the seal s.
func decodeFooter(lists, t []byte, h *header, s seal) (*footer, bool) {
	v := func(i int) uint64 { return le.Uint64(t[16+8*i:]) }
	f := &footer{at: s.footer, count: v(0), first: v(1), last: v(2), used: int64(v(4))}
	copy(f.digest[:], t[56:])
	f.sparse = h.version >= compactedVersion && le.Uint32(t[88:]) == 1
	blocks := 4 * int(le.Uint32(t[92:]))
	if !f.sparse && !isZero(t[88:96]) || !f.decodeBlockList(lists[:blocks]) {
		return nil, false
	}
	for b := lists[blocks:]; len(b) > 0; b = b[runBytes:] {
		f.runs = append(f.runs, run{first: le.Uint64(b), term: le.Uint64(b[8:])})
	}
	fits := f.count > 0 && f.count < 1<<32 && f.first == h.first && f.last == f.first+f.count-1 && int64(v(3)) == s.footer &&
		f.blocksBytes()+int64(len(lists))+trailerBytes == s.size-s.footer && len(f.runs) > 0 && f.runs[0].first == f.first
	return f, fits && isZero(t[96:])
}

// positionCache is a fixed-size, direct-mapped cache of the position blocks of sealed segments. It is safe for
// concurrent use.
type positionCache struct {
	slots [2048]atomic.Pointer[positionBlock]
}

// positionBlock is a verified block of entry positions, with the file and block number that it came from.
type positionBlock struct {
	file  *file
	block uint64
	b     []byte
}

// find returns the file offset of the i-th entry of a sealed segment, or 0 if compaction removed it. It reads the
// position block on a cache miss.
func (c *positionCache) find(s *segment, i uint64) (int64, error) {
	block := i / blockEntries
	if s.foot.sparse && !s.foot.has(block) {
		return 0, nil
	}
	slot := &c.slots[mix(s.head.first, block)%uint64(len(c.slots))]
	p := slot.Load()
	if p == nil || p.file != s.file || p.block != block {
		b, err := readBlock(s, block)
		if err != nil {
			return 0, err
		}
		p = &positionBlock{file: s.file, block: block, b: b}
		slot.Store(p)
	}
	return int64(le.Uint32(p.b[4*(i%blockEntries):])) * 8, nil
}

// has reports whether a position block is present in the file.
func (f *footer) has(block uint64) bool {
	_, ok := slices.BinarySearch(f.blocks, uint32(block))
	return ok
}

// readBlock reads and verifies one position block of a sealed segment, and returns it without its checksum.
func readBlock(s *segment, block uint64) ([]byte, error) {
	before := int64(block)
	if s.foot.sparse {
		i, _ := slices.BinarySearch(s.foot.blocks, uint32(block))
		before = int64(i)
	}
	at := s.foot.at + before*blockBytes
	n := 4 * min(s.foot.count-block*blockEntries, blockEntries)
	b, err := s.file.read(make([]byte, n+4), at)
	if err != nil {
		return nil, err
	}
	if uint64(len(b)) < n+4 || le.Uint32(b[n:]) != blockSum(&s.head, int(block), b[:n]) {
		return nil, s.corrupt(at, "checksum mismatch in a position table block of the segment footer")
	}
	return b[:n], nil
}
