package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// chunkBytes is how much of a file is checksummed and held in memory at a time.
const chunkBytes = 256 * limits.KiB

// maxIdentityBytes limits the length of a file's identity.
const maxIdentityBytes = 256

// castagnoli is the CRC-32C table for chunk checksums.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// File is a file being fetched from another node. It is not safe for concurrent use. The peer sends only a few chunks
// ahead of the calls to Next.
type File struct {
	name     string
	size     int64
	offset   int64
	identity []byte
	call     *serverStream
	held     rpc.Received // the frame that the last chunk aliases
	t        *Transport
}

// Resume continues a fetch where an earlier one stopped.
type Resume struct {
	Offset int64
	// Identity is the identity from the earlier fetch. If the file has changed, Fetch fails with Gone. An empty
	// identity accepts any content.
	Identity []byte
}

// Fetch starts reading a group's file on a peer, from an offset to the end. It returns the error of the peer's
// Handler.Open, Invalid for an offset beyond the end, Gone if the file has changed, or Unavailable if the peer is
// unreachable. The context applies only to opening the file.
func (t *Transport) Fetch(ctx context.Context, to uint64, group uint32, name string, from Resume) (*File, error) {
	q := &peerv1.FetchRequest{Group: group, Name: name, Offset: uint64(from.Offset), Identity: from.Identity}
	p, err := t.openServerStream(ctx, to, Bulk, peerv1.Peer_Fetch_FullMethodName, q)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", name, err)
	}
	f := &File{name: name, call: p, t: t}
	if err := f.readHeader(from); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// readHeader receives the file's size, offset and identity.
func (f *File) readHeader(from Resume) error {
	var first peerv1.FetchResponse
	if err := f.call.stream.RecvMsg(&first); err != nil {
		return fmt.Errorf("fetch %s: %w", f.name, f.transferError(err))
	}
	f.size, f.offset, f.identity = int64(first.GetSize()), int64(first.GetOffset()), first.GetIdentity()
	if f.offset != from.Offset || f.size < f.offset || len(from.Identity) > 0 && !bytes.Equal(from.Identity, f.identity) {
		return fmt.Errorf("fetch %s: %w", f.name, malformed("a file header"))
	}
	return nil
}

// Size returns the size of the whole file.
func (f *File) Size() int64 { return f.size }

// Identity returns a value that distinguishes this content from any other with the same name.
func (f *File) Identity() []byte { return f.identity }

// Offset returns the offset of the next chunk.
func (f *File) Offset() int64 { return f.offset }

// Next returns the next chunk of at most 256 KiB, which is valid until the next call, or io.EOF after the last. It
// returns Corrupt, with the file and offset, if a chunk fails its checksum, and Unavailable if the connection breaks.
// In both cases, fetch again from Offset.
func (f *File) Next() ([]byte, error) {
	f.held.Free()
	if f.offset == f.size {
		return nil, io.EOF
	}
	if err := f.call.stream.RecvMsg(&f.held); err != nil {
		return nil, fmt.Errorf("fetch %s: %w", f.name, f.transferError(err))
	}
	c, err := decodeChunk(f.held.Bytes())
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", f.name, err)
	}
	if int64(c.offset) != f.offset || len(c.data) == 0 || int64(len(c.data)) > f.size-f.offset || crc32.Checksum(c.data, castagnoli) != c.checksum {
		return nil, errs.New(errs.Corrupt, "chunk of %s at byte %d was corrupted in transit; fetch again from that offset", f.name, f.offset).With("file", f.name).With("offset", strconv.FormatInt(f.offset, 10))
	}
	f.offset += int64(len(c.data))
	if notify := f.t.opts.Listener.Fetched; notify != nil {
		notify(len(c.data))
	}
	return c.data, nil
}

// transferError returns the error for a transfer that ended early.
func (f *File) transferError(err error) error {
	if err = f.call.translateError(err, "fetch"); errors.Is(err, io.EOF) {
		return errs.New(errs.Unavailable, "node %s ended the transfer at byte %d of %d; retry from that offset", hex(f.call.to), f.offset, f.size)
	}
	return err
}

// Close ends the fetch.
func (f *File) Close() {
	f.call.close()
	f.held.Free()
}

// chunk is a FetchResponse other than the first.
type chunk struct {
	offset   uint64
	data     []byte
	checksum uint32
}

// decodeChunk decodes a FetchResponse that carries file data. The data aliases b.
func decodeChunk(b []byte) (c chunk, err error) {
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return c, malformed("a file chunk")
		}
		b = b[n:]
		switch {
		case number == 3 && kind == protowire.VarintType:
			c.offset, n = protowire.ConsumeVarint(b)
		case number == 4 && kind == protowire.BytesType:
			c.data, n = protowire.ConsumeBytes(b)
		case number == 5 && kind == protowire.Fixed32Type:
			c.checksum, n = protowire.ConsumeFixed32(b)
		default:
			n = protowire.ConsumeFieldValue(number, kind, b)
		}
		if n < 0 {
			return c, malformed("a file chunk")
		}
		b = b[n:]
	}
	return c, nil
}

// chunkTrailer is the space reserved for a frame's fields other than the data.
const chunkTrailer = 64

// Fetch streams a file to a peer.
func (s server) Fetch(q *peerv1.FetchRequest, stream grpc.ServerStreamingServer[peerv1.FetchResponse]) error {
	src, err := s.t.opts.Handler.Open(stream.Context(), q.GetGroup(), q.GetName())
	if err != nil {
		return err
	}
	defer func() { _ = src.Close() }()
	if err := checkFetchRequest(q, src); err != nil {
		return err
	}
	if err := s.t.accept(stream); err != nil {
		return err
	}
	if err := stream.Send(&peerv1.FetchResponse{Size: uint64(src.Size()), Identity: src.Identity(), Offset: q.GetOffset()}); err != nil {
		return err
	}
	for offset := int64(q.GetOffset()); offset < src.Size(); offset += chunkBytes {
		if s.t.draining.Err() != nil {
			return s.t.errDraining()
		}
		if err := s.t.sendChunk(stream, src, offset, min(chunkBytes, int(src.Size()-offset))); err != nil {
			return fmt.Errorf("%s: %w", q.GetName(), err)
		}
	}
	return nil
}

// checkFetchRequest rejects a fetch whose offset or identity does not match the file src.
func checkFetchRequest(q *peerv1.FetchRequest, src Source) error {
	switch {
	case q.GetOffset() > uint64(src.Size()):
		return errs.New(errs.Invalid, "cannot transfer %s: the file has %d bytes, so offset %d is out of range", q.GetName(), src.Size(), q.GetOffset()).With("field", "offset")
	case len(src.Identity()) > maxIdentityBytes:
		return errs.New(errs.Internal, "internal error: cannot transfer %s: its content identifier has %d bytes, exceeding the limit of %d", q.GetName(), len(src.Identity()), maxIdentityBytes)
	case len(q.GetIdentity()) > 0 && !bytes.Equal(q.GetIdentity(), src.Identity()):
		return errs.New(errs.Gone, "file %s has changed since its transfer to another node began; restart the transfer", q.GetName()).With("file", q.GetName())
	}
	return nil
}

// sendChunk sends one chunk. It reads the data directly into the frame's buffer.
func (t *Transport) sendChunk(stream grpc.ServerStream, src Source, offset int64, n int) error {
	b := newFrame(n + chunkTrailer)
	*b = protowire.AppendVarint(append(*b, 3<<3), uint64(offset))
	*b = protowire.AppendVarint(append(*b, 4<<3|2), uint64(n))
	at := len(*b)
	*b = (*b)[:at+n]
	if got, err := src.ReadAt((*b)[at:], offset); got < n {
		pool.Put(b)
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return errs.New(errs.Corrupt, "cannot read the file to transfer at byte %d: %w", offset, err).With("offset", strconv.FormatInt(offset, 10))
	}
	*b = protowire.AppendFixed32(append(*b, 5<<3|5), crc32.Checksum((*b)[at:at+n], castagnoli))
	if err := stream.SendMsg(encoded(b)); err != nil {
		return err
	}
	if notify := t.opts.Listener.Served; notify != nil {
		notify(n)
	}
	return nil
}
