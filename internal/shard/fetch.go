package shard

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// incomingDir is the subdirectory of a shard that collects segments fetched from peers.
	incomingDir = "incoming"
	partExt     = ".part"
	// flushBytes is how much of an incoming file accumulates before it is flushed. Flushing a whole file at once would
	// delay the fsyncs of appends.
	flushBytes = 1 << 20
	// maxFetchAttempts limits the attempts for a file that arrives corrupt. Each resumes after the intact prefix.
	maxFetchAttempts = 3
	// maxTableBytes limits the size of a fetched index table, unless its segment is larger.
	maxTableBytes = 16 << 20
)

// Source is another replica from which segments can be fetched.
type Source interface {
	// Fetch streams a sealed segment's file in order, from an offset to the end. It stops and returns the error if the
	// callback fails.
	Fetch(ctx context.Context, file string, from int64, onChunk func([]byte) error) error
}

// RateLimiter delays the transfer or verification of the given number of bytes, so that background work
// does not disturb clients. A nil RateLimiter never delays.
type RateLimiter func(ctx context.Context, bytes int) error

// wait blocks until the limiter allows the given number of bytes. It fails if ctx is done.
func (p RateLimiter) wait(ctx context.Context, bytes int) error {
	if err := ctx.Err(); err != nil || p == nil {
		return err
	}
	return p(ctx, bytes)
}

// FetchOptions configures Fetch.
type FetchOptions struct {
	FS       vfs.FS
	Dir      string // the shard's directory
	Manifest Manifest
	// Sources are tried in order for each segment, until one provides an intact copy.
	Sources []Source
	Limiter RateLimiter
	// Compression selects the segments to pack on arrival, so that a new replica needs no more space than the others.
	// It may be nil.
	Compression *Compression
}

// Fetch downloads the segments of a manifest that the shard's log lacks into the incoming directory. It runs while the
// shard is open, and returns once all of them are durable and verified. It may be interrupted at any time, even by a
// crash; intact data is not fetched again. It returns errs.Unavailable, errs.NoSpace, errs.Corrupt if no source has an
// intact copy, or an error from a Source.
func Fetch(ctx context.Context, f FetchOptions) error {
	in := filepath.Join(f.Dir, incomingDir)
	if err := f.prepareDir(in); err != nil {
		return err
	}
	for i := range f.Manifest.Segments {
		p := &f.Manifest.Segments[i]
		if f.hasSegment(f.Dir, p) || f.hasSegment(in, p) {
			continue
		}
		if err := f.fetchSegment(ctx, in, p); err != nil {
			return err
		}
	}
	return nil
}

// prepareDir creates the download directory in, and deletes the files in it that this manifest does not list.
func (f *FetchOptions) prepareDir(in string) error {
	if err := f.FS.MkdirAll(in); err != nil {
		return diskError(err, in)
	}
	wanted := map[string]bool{}
	for i := range f.Manifest.Segments {
		name := seglog.Name(f.Manifest.Segments[i].First)
		wanted[name], wanted[name+partExt], wanted[filepath.Base(IndexFile("", f.Manifest.Segments[i].First))] = true, true, true
	}
	names, err := f.FS.List(in)
	if err != nil {
		return diskError(err, in)
	}
	for _, name := range names {
		if !wanted[name] {
			if err := f.FS.RemoveAll(filepath.Join(in, name)); err != nil {
				return diskError(err, in)
			}
		}
	}
	return f.sync(in)
}

// sync makes the download directory in, and the names of its files, durable.
func (f *FetchOptions) sync(in string) error {
	return diskError(errors.Join(f.FS.SyncDir(in), f.FS.SyncDir(f.Dir)), in)
}

// logOptions returns the options with which package seglog reads this shard's segment files in dir.
func (f *FetchOptions) logOptions(dir string) seglog.Options {
	return seglog.Options{FS: f.FS, Dir: dir, Shard: uint64(f.Manifest.Shard)}
}

// hasSegment reports whether dir contains a sealed segment with the same entries as p, possibly of another generation.
func (f *FetchOptions) hasSegment(dir string, p *SealedSegment) bool {
	s, err := seglog.Describe(f.logOptions(dir), p.First)
	return err == nil && f.isAcceptableCopy(p, s)
}

// isAcceptableCopy reports whether the file s is an acceptable copy of the manifest's segment p: it covers the same
// entries, possibly in another generation. The removal record for that generation must be covered by the manifest, so
// that events are never missing without the events that supersede them. Any outstanding compaction is repeated locally.
func (f *FetchOptions) isAcceptableCopy(p *SealedSegment, s seglog.Segment) bool {
	if s.Generation == p.Generation {
		return s.Last == p.Last && s.Digest == p.Digest
	}
	return s.Last == p.Last && s.Generation <= f.Manifest.Index
}

// fetchSegment downloads a segment into the directory in, trying each source until one succeeds.
func (f *FetchOptions) fetchSegment(ctx context.Context, in string, p *SealedSegment) (err error) {
	name := seglog.Name(p.First)
	if err := f.FS.Remove(filepath.Join(in, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return diskError(err, in) // it was of another generation, or corrupt
	}
	err = errs.New(errs.Unavailable, "no replica is available from which to fetch segment %s", name)
	for _, src := range f.Sources {
		if err = f.fetchFrom(ctx, src, in, p); err == nil || ctx.Err() != nil {
			return err
		}
	}
	return err
}

// fetchFrom fetches a segment from one source, resuming an interrupted attempt, and renames the file once it is
// verified.
func (f *FetchOptions) fetchFrom(ctx context.Context, src Source, in string, p *SealedSegment) (err error) {
	name := seglog.Name(p.First)
	for range maxFetchAttempts {
		if err = f.transfer(ctx, src, in, p); err != nil {
			return err
		}
		var s seglog.Segment
		var newest int64
		s, newest, err = f.verify(ctx, in, p)
		if err == nil && !f.isAcceptableCopy(p, s) {
			_ = f.FS.Remove(filepath.Join(in, name+partExt))
			if s.Generation > f.Manifest.Index {
				return errs.New(errs.Unavailable, "%s was compacted after the leader listed it for transfer; waiting for a new segment manifest", name)
			}
			return errs.New(errs.Corrupt, "fetched segment %s differs from the leader's; one copy is corrupt despite valid checksums", name)
		}
		if err == nil && f.Compression.packsOnArrival(newest) {
			err = seglog.PackInPlace(f.logOptions(in), p.First, name+partExt, func(int) error { return ctx.Err() })
		}
		if err == nil {
			f.dropCache(filepath.Join(in, name+partExt))
			if err := f.fetchTable(ctx, src, in, p); err != nil {
				return err
			}
			if err = f.FS.Rename(filepath.Join(in, name+partExt), filepath.Join(in, name)); err != nil {
				return diskError(err, in)
			}
			return f.sync(in)
		}
		if errs.CodeOf(err) != errs.Corrupt {
			return err
		}
	}
	return err
}

// verify verifies and describes a downloaded segment. newest is its last recorded time, or 0 if it has none.
func (f *FetchOptions) verify(ctx context.Context, in string, p *SealedSegment) (s seglog.Segment, newest int64, err error) {
	s, err = seglog.VisitSealed(f.logOptions(in), p.First, seglog.Name(p.First)+partExt, func(e seglog.Entry) error {
		if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
			return ctx.Err()
		}
		prelude, err := preludeOf(e)
		newest = max(newest, prelude.Recorded)
		return cmp.Or(err, ctx.Err())
	})
	return s, newest, err
}

// dropCache evicts a stored and verified segment from the page cache, so that a long catch-up does not displace the
// data that clients read.
func (f *FetchOptions) dropCache(path string) {
	if file, err := f.FS.Open(path); err == nil {
		vfs.DropCache(file)
		_ = file.Close()
	}
}

// fetchTable fetches a segment's index table if there is one. The table saves the next open from reading the segment,
// and is verified then. Only a full disk and a canceled ctx are errors.
func (f *FetchOptions) fetchTable(ctx context.Context, src Source, in string, p *SealedSegment) error {
	name := filepath.Base(IndexFile("", p.First))
	path := filepath.Join(in, name)
	if err := f.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return diskError(err, path)
	}
	file, err := f.FS.Create(path)
	if err != nil {
		return diskError(err, path)
	}
	w := &incomingFile{ctx: ctx, limiter: f.Limiter, file: file, path: path, size: max(p.Bytes, maxTableBytes)}
	err = errors.Join(src.Fetch(ctx, name, 0, w.write), w.end())
	if err == nil {
		return nil
	}
	_ = f.FS.Remove(path)
	if errs.CodeOf(err) == errs.NoSpace {
		return err
	}
	return ctx.Err()
}

// errHeaderComplete stops the transfer in fetchHeader once the whole header has arrived.
var errHeaderComplete = errors.New("enough")

// transfer downloads a segment into a partial file in dir. If an earlier attempt left a copy of the same
// file, it resumes after that copy's intact prefix.
func (f *FetchOptions) transfer(ctx context.Context, src Source, dir string, p *SealedSegment) error {
	name := seglog.Name(p.First)
	page, err := f.fetchHeader(ctx, src, name)
	if err != nil {
		return err
	}
	size, err := seglog.FileSize(f.logOptions(dir), p.First, page)
	if err != nil {
		return err
	}
	w, intact, err := f.resume(dir, p, page)
	if err != nil {
		return err
	}
	w.ctx, w.limiter, w.size = ctx, f.Limiter, size
	if err = w.rewrite(intact); err == nil {
		err = src.Fetch(ctx, name, w.at, w.write)
	}
	if err == nil && w.at != size {
		err = errs.New(errs.Unavailable, "transfer of %s ended at byte %d of %d", name, w.at, size)
	}
	return errors.Join(err, w.end())
}

// fetchHeader fetches a file's header, which identifies it uniquely.
func (f *FetchOptions) fetchHeader(ctx context.Context, src Source, name string) (page []byte, err error) {
	err = src.Fetch(ctx, name, 0, func(b []byte) error {
		if page = append(page, b...); len(page) >= seglog.HeaderBytes {
			page = page[:seglog.HeaderBytes]
			return errHeaderComplete
		}
		return nil
	})
	if errors.Is(err, errHeaderComplete) {
		err = nil
	}
	return page, err
}

// resume opens or creates a segment's partial file and truncates it to its intact prefix, whose length it returns. page
// is the source file's header; if the partial file has a different one, nothing is kept.
func (f *FetchOptions) resume(dir string, p *SealedSegment, page []byte) (w *incomingFile, intact int64, err error) {
	name := seglog.Name(p.First) + partExt
	path := filepath.Join(dir, name)
	file, err := f.FS.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = f.FS.Create(path)
	}
	if err != nil {
		return nil, 0, diskError(err, path)
	}
	w = &incomingFile{file: file, path: path}
	localHeader := make([]byte, seglog.HeaderBytes)
	if n, err := file.ReadAt(localHeader, 0); n == len(localHeader) && (err == nil || errors.Is(err, io.EOF)) && string(localHeader) == string(page) {
		if intact, err = seglog.IntactPrefix(f.logOptions(dir), p.First, name); err != nil {
			_ = file.Close()
			return nil, 0, err
		}
	}
	if err := file.Truncate(intact); err != nil {
		_ = file.Close()
		return nil, 0, diskError(err, path)
	}
	return w, intact, nil
}

// incomingFile is a file that is being downloaded from another replica.
type incomingFile struct {
	ctx       context.Context // of one transfer
	limiter   RateLimiter
	file      vfs.File
	path      string
	at        int64 // bytes written so far
	size      int64 // maximum number of bytes to accept
	unflushed int64 // bytes not yet flushed
}

// write appends received bytes to the file, subject to the rate limit, and flushes it periodically.
func (w *incomingFile) write(b []byte) error {
	if w.at+int64(len(b)) > w.size {
		return errs.New(errs.Corrupt, "received more than the expected %d bytes of %s", w.size, w.path)
	}
	if err := w.limiter.wait(w.ctx, len(b)); err != nil {
		return err
	}
	if _, err := w.file.WriteAt(b, w.at); err != nil {
		return diskError(err, w.path)
	}
	w.at += int64(len(b))
	if w.unflushed += int64(len(b)); w.unflushed < flushBytes {
		return nil
	}
	due := w.unflushed
	w.unflushed = 0
	return diskError(vfs.StartWriteback(w.file, w.at-due, due), w.path)
}

// rewrite writes the first to bytes of the file again. The previous transfer may have failed to sync them, in which
// case they are readable but may not be on disk.
func (w *incomingFile) rewrite(to int64) error {
	b := make([]byte, min(to, flushBytes))
	for w.at < to {
		n, err := w.file.ReadAt(b[:min(to-w.at, flushBytes)], w.at)
		if n == 0 {
			return diskError(err, w.path)
		}
		if err := w.write(b[:n]); err != nil {
			return err
		}
	}
	return nil
}

// end syncs and closes the file.
func (w *incomingFile) end() error {
	return diskError(errors.Join(w.file.SyncData(), w.file.Close()), w.path)
}

// diskError wraps an error from a file operation on path with the code errs.NoSpace or errs.Unavailable. It returns nil
// for nil.
func diskError(err error, path string) error {
	switch {
	case err == nil:
		return nil
	case vfs.IsNoSpace(err):
		return errs.New(errs.NoSpace, "no space to store %s from a peer: %w; free space on the volume", path, err)
	}
	return errs.New(errs.Unavailable, "store %s from a peer: %w", path, err)
}

// SealedSegments lists the shard's sealed segments, for a peer that compares or repairs its own.
func (s *store) SealedSegments() []SealedSegment { return describeSealed(s.Segments()) }

// describeSealed returns the descriptions of the sealed segments among segs.
func describeSealed(segs []seglog.Segment) (all []SealedSegment) {
	for _, seg := range segs {
		if seg.Sealed {
			all = append(all, sealedSegmentOf(seg))
		}
	}
	return all
}

// FirstRetainedEntry returns the index of the first untrimmed entry, or 0 if nothing was trimmed.
func (s *store) FirstRetainedEntry() uint64 { return s.removed.load().Entry }

// OpenSegment opens a sealed segment or its index table by file name, for a peer to fetch. The file stays readable
// after the shard is closed.
func OpenSegment(fsys vfs.FS, dir string, number uint32, name string) (vfs.File, error) {
	first, ok := seglog.ParseName(strings.TrimSuffix(name, tableExt) + segmentExt(name))
	if !ok {
		return nil, errs.New(errs.Invalid, "invalid segment name %q", name).With("field", "name")
	}
	if _, err := seglog.Describe(seglog.Options{FS: fsys, Dir: dir, Shard: uint64(number)}, first); err != nil {
		return nil, err
	}
	f, err := seglog.OpenFile(fsys, filepath.Join(dir, name))
	if err != nil {
		return nil, errs.New(errs.NotFound, "open %s: %w", name, err)
	}
	return f, nil
}

// tableExt is the file name extension of an index table.
const tableExt = ".idx"

// segmentExt returns the extension that turns the stem of a table's name into its segment's name, or "" if name is not
// a table.
func segmentExt(name string) string {
	if strings.HasSuffix(name, tableExt) {
		return ".seg"
	}
	return ""
}
