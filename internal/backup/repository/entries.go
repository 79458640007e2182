package repository

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// ChunkBytes is the amount of entry data that a chunk should not exceed, unless it has a single entry.
const ChunkBytes = partBytes

// The content of a chunk is:
//
//	magic | shard u32 | history u64 | first index u64 | count u32 | (term u64, type u8, length u32, data) …
const (
	chunkMagic       = "GESTACHK"
	chunkHeaderBytes = len(chunkMagic) + 4 + 8 + 8 + 4
	entryHeaderBytes = 8 + 1 + 4
)

var (
	le         = binary.LittleEndian
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// EntryChecksum returns the checksum that, with the index and term, identifies an entry.
func EntryChecksum(e seglog.Entry) uint32 { return crc32.Update(uint32(e.Type), castagnoli, e.Data) }

// preludeOf returns an entry's prelude. Empty entries and configuration changes have none.
func preludeOf(e seglog.Entry) (p event.Prelude, ok bool) {
	records := seglog.WalkRecords(e.Data)
	if e.Type != seglog.TypeRecords || !records.Next() || event.Kind(records.Kind()).Base() != event.KindPrelude {
		return p, false
	}
	p, err := event.DecodePrelude(records.Payload())
	return p, err == nil
}

// retainedFrom returns the first retained entry according to e, or 0 unless e is a removal record that trims the log.
func retainedFrom(e seglog.Entry) (uint64, error) {
	records := seglog.WalkRecords(e.Data)
	if prelude := e.Type == seglog.TypeRecords && records.Next(); !prelude || !records.Next() || event.Kind(records.Kind()).Base() != event.KindRemoval {
		return 0, nil
	}
	removal, err := event.DecodeRemoval(records.Payload())
	return removal.Entry, err
}

// Advance returns the end after the given entries. It keeps Chain and Through.
func (e End) Advance(entries []seglog.Entry) End {
	if len(entries) == 0 {
		return e
	}
	last := entries[len(entries)-1]
	e.Index, e.Term, e.Checksum = last.Index, last.Term, EntryChecksum(last)
	if span := spanOf(entries); span.LastTime != 0 {
		e.Offset, e.Recorded = span.LastOffset, span.LastTime
	}
	return e
}

// addTimes extends the span's times and offset by the next entry.
func (s *Span) addTimes(e seglog.Entry) {
	if p, ok := preludeOf(e); ok {
		if s.FirstTime == 0 {
			s.FirstTime = p.Recorded
		}
		s.LastTime, s.LastOffset = p.Recorded, p.FirstOffset+uint64(p.Events)-1
	}
}

// spanOf describes one or more entries.
func spanOf(entries []seglog.Entry) Span {
	last := entries[len(entries)-1]
	s := Span{First: entries[0].Index, Last: last.Index, Term: last.Term}
	for _, e := range entries {
		s.addTimes(e)
	}
	return s
}

func encodeChunk(chain ChainID, entries []seglog.Entry) []byte {
	size := chunkHeaderBytes
	for _, e := range entries {
		size += entryHeaderBytes + len(e.Data)
	}
	b := append(make([]byte, 0, size), chunkMagic...)
	b = le.AppendUint64(le.AppendUint32(b, chain.Shard), chain.History)
	b = le.AppendUint32(le.AppendUint64(b, entries[0].Index), uint32(len(entries)))
	for _, e := range entries {
		b = append(le.AppendUint64(b, e.Term), byte(e.Type))
		b = append(le.AppendUint32(b, uint32(len(e.Data))), e.Data...)
	}
	return b
}

// decodeChunk returns one or more entries, whose data points into b, and verifies their records.
func decodeChunk(b []byte) (chain ChainID, entries []seglog.Entry, err error) {
	if len(b) < chunkHeaderBytes || !bytes.HasPrefix(b, []byte(chunkMagic)) {
		return chain, nil, errors.New("invalid header")
	}
	header, b := b[len(chunkMagic):], b[chunkHeaderBytes:]
	chain = ChainID{Shard: le.Uint32(header), History: le.Uint64(header[4:])}
	first, count := le.Uint64(header[12:]), uint64(le.Uint32(header[20:]))
	if first == 0 || first > math.MaxInt64 || count == 0 {
		return chain, nil, errors.New("invalid entry range")
	}
	for index := first; index < first+count; index++ {
		if len(b) < entryHeaderBytes || uint64(len(b)-entryHeaderBytes) < uint64(le.Uint32(b[9:])) {
			return chain, nil, fmt.Errorf("entry %d is truncated", index)
		}
		end := entryHeaderBytes + int(le.Uint32(b[9:]))
		e := seglog.Entry{Index: index, Term: le.Uint64(b), Type: seglog.Type(b[8]), Data: b[entryHeaderBytes:end:end]}
		if err := verifyEntry(chain, e); err != nil {
			return chain, nil, err
		}
		entries, b = append(entries, e), b[end:]
	}
	if len(b) > 0 {
		return chain, nil, errors.New("data follows the last entry")
	}
	return chain, entries, nil
}

// verifyEntry checks the records of an entry, whose checksums also cover its shard and index.
func verifyEntry(chain ChainID, e seglog.Entry) error {
	if e.Type != seglog.TypeRecords {
		return nil
	}
	return seglog.VerifyRecords(e.Data, uint64(chain.Shard), e.Index)
}

func chunkPrefix(timeline string, shard uint32) string {
	return fmt.Sprintf("%s/log/%04d/", timeline, shard)
}

// PutChunk uploads consecutive committed entries that compaction has not changed. They may span segments.
func (r *Repository) PutChunk(ctx context.Context, timeline string, chain ChainID, entries []seglog.Entry) (Chunk, error) {
	if len(entries) == 0 {
		return Chunk{}, errs.New(errs.Invalid, "a backup chunk must not be empty")
	}
	for i, e := range entries {
		if e.Index != entries[0].Index+uint64(i) {
			return Chunk{}, errs.New(errs.Invalid, "entry %d does not follow entry %d in a backup chunk", e.Index, entries[i-1].Index)
		}
		if err := verifyEntry(chain, e); err != nil {
			return Chunk{}, err
		}
	}
	c := Chunk{Chain: chain, Span: spanOf(entries)}
	key := fmt.Sprintf("%s%020d-%020d-%s", chunkPrefix(timeline, chain.Shard), c.First, c.Last, r.randomName())
	content := encodeChunk(chain, entries)
	if len(content) > objects.MaxBytes {
		return Chunk{}, errs.New(errs.TooLarge, "a backup chunk has %d bytes; the fixed limit is %d", len(content), objects.MaxBytes)
	}
	// A chunk has a single part, so that Extend can read it without a checkpoint.
	var err error
	c.Object, err = r.upload(ctx, key, bytes.NewReader(content), int64(len(content)), objects.MaxBytes, nil)
	return c, err
}

// ReadChunk returns a chunk's entries. Errors are as for Read.
func (r *Repository) ReadChunk(ctx context.Context, c Chunk) ([]seglog.Entry, error) {
	content, err := r.ReadAll(ctx, c.Object)
	if err != nil {
		return nil, err
	}
	chain, entries, err := decodeChunk(content)
	if err != nil {
		return nil, errDamaged(c.Key, "is corrupt: %v", err)
	}
	if chain != c.Chain || spanOf(entries) != c.Span {
		return nil, errDamaged(c.Key, "does not contain the entries that its checkpoint describes")
	}
	return entries, nil
}

// PutSegment verifies and uploads the sealed segment that starts at entry first. log needs FS, Dir and Shard. limiter
// is called for both reads of the file. It returns errs.Corrupt for a corrupt file, and errs.Unavailable if the file
// was deleted or replaced before the upload began.
func (r *Repository) PutSegment(ctx context.Context, timeline string, chain ChainID, log seglog.Options, first uint64, limiter RateLimiter) (Segment, error) {
	name := seglog.Name(first)
	path := filepath.Join(log.Dir, name)
	file, header, err := openWithHeader(log.FS, path)
	if err != nil {
		return Segment{}, err
	}
	defer file.Close()
	size, err := seglog.FileSize(log, first, header)
	if err != nil {
		return Segment{}, err
	}
	s := Segment{Chain: chain}
	described, err := seglog.VisitSealed(log, first, name, func(e seglog.Entry) error {
		s.addTimes(e)
		begin, err := retainedFrom(e)
		s.Begin = max(s.Begin, begin)
		if err != nil {
			return err
		}
		return wait(ctx, limiter, seglog.EntryHeader+len(e.Data))
	})
	if err != nil {
		return Segment{}, err
	}
	// VisitSealed opened the file by name. Headers are unique, so an unchanged header shows that it was the same file.
	current, currentHeader, err := openWithHeader(log.FS, path)
	if err != nil {
		return Segment{}, err
	}
	_ = current.Close() // it was only read
	if !bytes.Equal(header, currentHeader) {
		return Segment{}, errs.New(errs.Unavailable, "%s was rewritten while it was being verified", path)
	}
	s.First, s.Last, s.Term, s.Generation, s.Digest = first, described.Last, described.Term, described.Generation, described.Digest
	key := fmt.Sprintf("%s/segments/%04d/%020d-%d-%s", timeline, chain.Shard, first, s.Generation, r.randomName())
	s.Object, err = r.upload(ctx, key, io.NewSectionReader(file, 0, size), size, partBytes, limiter)
	return s, err
}

// openWithHeader opens a segment file and reads its header.
func openWithHeader(fsys vfs.FS, path string) (vfs.File, []byte, error) {
	file, err := seglog.OpenFile(fsys, path)
	if err != nil {
		return nil, nil, errs.New(errs.Unavailable, "failed to open %s: %w", path, err)
	}
	header := make([]byte, seglog.HeaderBytes)
	if n, err := file.ReadAt(header, 0); n < len(header) {
		_ = file.Close() // it was only read
		if errs.CodeOf(err) == errs.Corrupt {
			return nil, nil, err
		}
		return nil, nil, errs.New(errs.Unavailable, "failed to read %s: %w", path, err)
	}
	return file, header, nil
}

// PutMeta uploads a state of the meta group that has just been read. chains lists all its shards.
func (r *Repository) PutMeta(ctx context.Context, timeline string, index uint64, chains []ChainID, state []byte) (Meta, error) {
	m, err := r.putState(ctx, timeline+"/meta/", index, state)
	m.Chains = chains
	return m, err
}

// PutCursors uploads the named cursors, which have just been read.
func (r *Repository) PutCursors(ctx context.Context, timeline string, index uint64, state []byte) (Meta, error) {
	return r.putState(ctx, timeline+"/cursors/", index, state)
}

func (r *Repository) putState(ctx context.Context, prefix string, index uint64, state []byte) (Meta, error) {
	o, err := r.uploadBytes(ctx, prefix, index, state)
	return Meta{Index: index, Time: o.Uploaded, Object: o}, err
}

// uploadBytes stores content under a new key that starts with prefix and number.
func (r *Repository) uploadBytes(ctx context.Context, prefix string, number uint64, content []byte) (Object, error) {
	key := sequenceKey(prefix, number) + "-" + r.randomName()
	return r.upload(ctx, key, bytes.NewReader(content), int64(len(content)), partBytes, nil)
}

// errCutReached ends the reading of a tail.
var errCutReached = errors.New("reached the cut")

// ReadTail calls visit for each entry from the end of p.Files to the cut. An entry's data is valid during the call. A
// segment in p.Tail is downloaded to scratchDir, which must exist, and is removed afterwards.
func (r *Repository) ReadTail(ctx context.Context, p ShardPlan, fsys vfs.FS, scratchDir string, visit func(seglog.Entry) error) error {
	next := p.tailStart()
	untilCut := func(e seglog.Entry) error {
		if e.Index < next {
			return nil
		}
		if prelude, ok := preludeOf(e); e.Index > p.MaxIndex || ok && prelude.Recorded > p.MaxTime {
			return errCutReached
		}
		next++
		return visit(e)
	}
	for _, source := range p.Tail {
		var err error
		if source.IsSegment {
			err = r.visitSegment(ctx, source, seglog.Options{FS: fsys, Dir: scratchDir, Shard: uint64(p.Chain.Shard)}, untilCut)
		} else {
			err = r.visitChunk(ctx, Chunk{Chain: p.Chain, Span: source.Span, Object: source.Object}, untilCut)
		}
		if errors.Is(err, errCutReached) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Repository) visitChunk(ctx context.Context, c Chunk, visit func(seglog.Entry) error) error {
	entries, err := r.ReadChunk(ctx, c)
	for i := 0; i < len(entries) && err == nil; i++ {
		err = visit(entries[i])
	}
	return err
}

// visitSegment downloads a segment to a temporary file in scratch.Dir and visits its entries.
func (r *Repository) visitSegment(ctx context.Context, s Source, scratch seglog.Options, visit func(seglog.Entry) error) error {
	name := fmt.Sprintf("tail-%d.tmp", scratch.Shard)
	path := filepath.Join(scratch.Dir, name)
	if err := scratch.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return scratchError(path, err)
	}
	file, err := scratch.FS.Create(path)
	if err != nil {
		return scratchError(path, err)
	}
	defer func() { _ = scratch.FS.Remove(path) }() // the next call removes a leftover
	var offset int64
	err = r.Read(ctx, s.Object, 0, func(data []byte) error {
		n, err := file.WriteAt(data, offset)
		offset += int64(n)
		return scratchError(path, err)
	})
	if closeErr := file.Close(); err == nil {
		err = scratchError(path, closeErr)
	}
	if err != nil {
		return err
	}
	var visitErr error
	_, err = seglog.VisitSealed(scratch, s.First, name, func(e seglog.Entry) error {
		visitErr = visit(e)
		return visitErr
	})
	if visitErr != nil {
		return visitErr
	}
	if errs.CodeOf(err) == errs.Corrupt {
		return errDamaged(s.Key, "is not a valid segment: %v", err)
	}
	return err
}

// scratchError adds an error code to the error of a file operation. It returns nil for nil.
func scratchError(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case vfs.IsNoSpace(err):
		return errs.New(errs.NoSpace, "no space to write %s: %w", path, err)
	}
	return errs.New(errs.Unavailable, "failed to write %s: %w", path, err)
}
