package seglog

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	// frameBytes is the amount of a segment that one frame holds. Reading a single record decodes a whole frame, and
	// larger frames save less than a tenth more.
	frameBytes = 16 << 10
	// maxStoredFrame bounds a stored frame, which exceeds frameBytes by its headers if the data is incompressible.
	maxStoredFrame = frameBytes + 256
	// frameRefBytes is the size of a frame's entry in the frame table.
	frameRefBytes = 16
	// cachedFrames limits a log's decoded frames to 8 MiB.
	cachedFrames = 512
)

var errPackedReadOnly = errors.New("a compressed segment is read-only")

// frameDecoder is safe for concurrent use and starts no goroutines. NewReader fails only for invalid options.
var frameDecoder, _ = zstd.NewReader(nil,
	zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(4*frameBytes), zstd.WithDecodeAllCapLimit(true))

// frameBuffer is the memory for decoding one frame. The decoder is faster if it may write past the end of its output.
type frameBuffer struct{ stored, decoded [maxStoredFrame]byte }

var frameBuffers = sync.Pool{New: func() any { return new(frameBuffer) }}

// packedHeader is the first sector of a packed file.
type packedHeader struct {
	salt  uint64 // that of the original file
	size  int64  // size of the original file
	table int64  // offset of the frame table
}

func (h packedHeader) encode() []byte {
	b := make([]byte, sectorBytes)
	copy(b, segmentMagic)
	le.PutUint32(b[8:], packedVersion)
	le.PutUint64(b[16:], h.salt)
	le.PutUint64(b[24:], uint64(h.size))
	le.PutUint64(b[32:], uint64(h.table))
	le.PutUint32(b[12:], headerSum(b))
	return b
}

func (h packedHeader) frames() int64 { return (h.size + frameBytes - 1) / frameBytes }

// frameLength returns the decoded size of a frame.
func (h packedHeader) frameLength(number int64) int {
	return int(min(frameBytes, h.size-number*frameBytes))
}

// diskSize returns the size of the packed file.
func (h packedHeader) diskSize() int64 { return h.table + h.frames()*frameRefBytes }

// frameSum returns the checksum of a frame that is stored at offset at. It also covers the frame's table entry.
func (h packedHeader) frameSum(number, at int64, stored []byte) uint32 {
	seed := mix(mix(h.salt, uint64(number)), mix(uint64(at), uint64(len(stored))))
	return crc32.Update(uint32(seed), castagnoli, stored)
}

// OpenFile opens a sealed segment's file for reading. If the file is packed, the result has the original bytes and size,
// and returns errs.Corrupt for a corrupt frame. Any other file is returned as it is.
func OpenFile(fsys vfs.FS, path string) (vfs.File, error) {
	return openUnpacked(fsys, path, nil)
}

// openUnpacked implements OpenFile. cache may be nil.
func openUnpacked(fsys vfs.FS, path string, cache *frameCache) (vfs.File, error) {
	raw, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	return unpack(raw, path, cache)
}

// unpack wraps an open file if it is packed. It closes the file on failure.
func unpack(raw vfs.File, path string, cache *frameCache) (vfs.File, error) {
	b := make([]byte, sectorBytes)
	n, err := raw.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, errors.Join(err, raw.Close())
	}
	if h, ok := decodeHeader(b[:n]); !ok || h.version != packedVersion {
		return raw, nil
	}
	size, err := raw.Size()
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	h := packedHeader{salt: le.Uint64(b[16:]), size: int64(le.Uint64(b[24:])), table: int64(le.Uint64(b[32:]))}
	p := &packedFile{raw: raw, path: path, head: h, cache: cache}
	const maxFileBytes = 8 << 32 // an entry's position is a uint32 in units of 8 bytes
	switch {
	case h.size < pageBytes || h.size > maxFileBytes || h.table < sectorBytes || !bytes.Equal(b, h.encode()):
		p.invalid = corrupt(path, 0, "invalid header of a compressed segment")
	case size != h.diskSize():
		p.invalid = corrupt(path, min(size, h.diskSize()), "file has %d bytes, but was compressed to %d", size, h.diskSize())
	}
	return p, nil
}

// packedFile presents a packed file as the original. It reads the frame table on demand, so that neither the time to
// open a log nor its memory depends on the number of frames.
type packedFile struct {
	raw     vfs.File
	path    string
	head    packedHeader
	cache   *frameCache // may be nil
	invalid error       // if not nil, the result of every read
}

// ReadAt implements io.ReaderAt. At a corrupt frame, it returns the bytes before it and errs.Corrupt.
func (p *packedFile) ReadAt(b []byte, at int64) (n int, err error) {
	if p.invalid != nil {
		return 0, p.invalid
	}
	buf := frameBuffers.Get().(*frameBuffer)
	defer frameBuffers.Put(buf)
	for n < len(b) {
		if at < 0 || at >= p.head.size {
			return n, io.EOF
		}
		number, skip := at/frameBytes, at%frameBytes
		frame := p.cache.get(p, number)
		if frame == nil {
			if frame, err = p.decode(number, buf); err != nil {
				return n, err
			}
			if skip > 0 || len(b)-n < len(frame) { // a scan does not return to the frames that it reads whole
				p.cache.put(p, number, frame)
			}
		}
		copied := copy(b[n:], frame[skip:])
		n += copied
		at += int64(copied)
	}
	return n, nil
}

// decode reads, verifies and decompresses a frame. The result aliases buf.
func (p *packedFile) decode(number int64, buf *frameBuffer) ([]byte, error) {
	ref, refAt := buf.stored[:frameRefBytes], p.head.table+number*frameRefBytes
	if err := p.readStored(ref, refAt); err != nil {
		return nil, err
	}
	at := int64(le.Uint64(ref))
	length := int64(le.Uint32(ref[8:]))
	sum := le.Uint32(ref[12:])
	if length > maxStoredFrame || at < sectorBytes || at > p.head.table-length {
		return nil, corrupt(p.path, refAt, "invalid location of compressed frame %d", number)
	}
	stored := buf.stored[:length]
	if err := p.readStored(stored, at); err != nil {
		return nil, err
	}
	if sum != p.head.frameSum(number, at, stored) {
		return nil, corrupt(p.path, at, "checksum mismatch in compressed frame %d", number)
	}
	frame, err := frameDecoder.DecodeAll(stored, buf.decoded[:0])
	if err != nil {
		return nil, corrupt(p.path, at, "cannot decompress frame %d: %v", number, err)
	}
	if want := p.head.frameLength(number); len(frame) != want {
		return nil, corrupt(p.path, at, "frame %d decompresses to %d bytes, expected %d", number, len(frame), want)
	}
	return frame, nil
}

// readStored fills b from the packed file.
func (p *packedFile) readStored(b []byte, at int64) error {
	n, err := p.raw.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	if errors.Is(err, io.EOF) {
		return corrupt(p.path, at+int64(n), "compressed segment is truncated")
	}
	return err
}

// Size returns the size of the original file.
func (p *packedFile) Size() (int64, error) { return p.head.size, nil }

// WriteAt always fails.
func (p *packedFile) WriteAt([]byte, int64) (int, error) { return 0, errPackedReadOnly }

// Truncate always fails.
func (p *packedFile) Truncate(int64) error { return errPackedReadOnly }

// SyncData always fails.
func (p *packedFile) SyncData() error { return errPackedReadOnly }

// Close closes the file and drops its cached frames, which may contain erased events.
func (p *packedFile) Close() error {
	p.cache.purge(p)
	return p.raw.Close()
}

// frameCache is a fixed-size, direct-mapped cache of decoded frames. It is safe for concurrent use. A nil cache stores
// nothing.
type frameCache struct {
	slots [cachedFrames]atomic.Pointer[cachedFrame]
}

type cachedFrame struct {
	file   *packedFile
	number int64
	data   []byte
}

func (c *frameCache) slot(p *packedFile, number int64) *atomic.Pointer[cachedFrame] {
	return &c.slots[(p.head.salt+uint64(number))%cachedFrames]
}

// get returns a frame, or nil if it is not cached.
func (c *frameCache) get(p *packedFile, number int64) []byte {
	if c == nil {
		return nil
	}
	if f := c.slot(p, number).Load(); f != nil && f.file == p && f.number == number {
		return f.data
	}
	return nil
}

// put stores a copy of a frame.
func (c *frameCache) put(p *packedFile, number int64, data []byte) {
	if c != nil {
		c.slot(p, number).Store(&cachedFrame{file: p, number: number, data: bytes.Clone(data)})
	}
}

// purge drops the frames of a file.
func (c *frameCache) purge(p *packedFile) {
	if c == nil {
		return
	}
	for i := range c.slots {
		if f := c.slots[i].Load(); f != nil && f.file == p {
			c.slots[i].CompareAndSwap(f, nil)
		}
	}
}
