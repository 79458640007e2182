package seglog

import "hash/crc32"

// The kinds of batch.
const (
	batchEntries    = 1 // entries follow
	batchMark       = 2 // no entries; everything before it was durable when it was written
	batchTruncation = 3 // a mark whose note is the highest index that the batch truncated here may have held
	batchTrim       = 4 // a mark whose note is the new first index of the log
)

const (
	batchHeader = 64
	batchMagic  = 0x48435442 // "BTCH"
	// margin is the space kept free between the last batch and the end of the file. The header of a batch that extends
	// the file lies entirely in the margin, which was already durable, and records the new size. So a file that was
	// truncated at any point is detected.
	margin = 3 * batchHeader
)

// batch is the header of one write.
type batch struct {
	kind        uint8
	seq         uint64 // position of the batch in its file, starting at 1
	first       uint64 // index of its first entry, or the next index if it has none
	count       uint32
	length      uint32 // bytes of entries, including padding
	commit      uint64 // the highest index known to be committed when it was written
	markerIndex uint64 // the lost index for batchTruncation, or the new first index for batchTrim
	synced      int64  // end of the durable data in this file before the write
	size        int64  // durable file size before the write
}

// batchSum binds a batch header to its file and offset, so that bytes copied from elsewhere, even from this log, are
// never taken for a header.
func batchSum(h *header, at int64, b []byte) uint32 {
	return crc32.Update(uint32(mix(mix(h.shard, h.first), mix(h.salt, uint64(at)))), castagnoli, b[8:batchHeader])
}

// encode writes the batch header to the start of b. h is the header of its segment and at its file offset, both of
// which seed the checksum.
func (t *batch) encode(b []byte, h *header, at int64) {
	le.PutUint32(b, batchMagic)
	le.PutUint64(b[8:], t.seq)
	le.PutUint64(b[16:], t.first)
	le.PutUint64(b[24:], t.commit)
	le.PutUint64(b[32:], t.markerIndex)
	le.PutUint64(b[40:], uint64(t.synced))
	le.PutUint32(b[48:], t.count)
	le.PutUint32(b[52:], t.length)
	le.PutUint32(b[56:], uint32(t.size/pageBytes))
	le.PutUint32(b[60:], uint32(t.kind))
	le.PutUint32(b[4:], batchSum(h, at, b))
}

// decodeBatch decodes the batch header at file offset at of the segment with header h. It returns false if b does not
// start with a valid one.
func decodeBatch(b []byte, h *header, at int64) (t batch, ok bool) {
	if len(b) < batchHeader || le.Uint32(b) != batchMagic || le.Uint32(b[4:]) != batchSum(h, at, b) {
		return t, false
	}
	return batch{
		seq: le.Uint64(b[8:]), first: le.Uint64(b[16:]), commit: le.Uint64(b[24:]), markerIndex: le.Uint64(b[32:]),
		synced: int64(le.Uint64(b[40:])), count: le.Uint32(b[48:]), length: le.Uint32(b[52:]),
		size: int64(le.Uint32(b[56:])) * pageBytes, kind: b[60],
	}, b[61] == 0 && b[62] == 0 && b[63] == 0
}
