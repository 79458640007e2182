package shard

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

const (
	// incomingDir is the folder in a shard's folder where segments gather that come from peers.
	incomingDir = "incoming"
	partExt     = ".part"
	// pushBytes is how much of a file that comes in gathers before it is written to the disk: all of it at once would hold up the syncs of
	// appends.
	pushBytes = 1 << 20
	// fetchTries is how often a file that arrives damaged is asked for again, from where it is whole.
	fetchTries = 3
	// tableBytes, or the size of its segment, is what an index table may have.
	tableBytes = 16 << 20
)

// Source is another replica of the shard, as who fetches sees it.
type Source interface {
	// Fetch gives the bytes of a sealed segment's file from an offset to its end, in order and piece by piece. An error of take ends
	// it and is returned.
	Fetch(ctx context.Context, file string, from int64, take func([]byte) error) error
}

// Pace holds up who transfers or verifies this many bytes, so that the work for clients is not disturbed; nil: never.
type Pace func(ctx context.Context, bytes int) error

func (p Pace) wait(ctx context.Context, bytes int) error {
	if err := ctx.Err(); err != nil || p == nil {
		return err
	}
	return p(ctx, bytes)
}

// Fetching says what Fetch brings where.
type Fetching struct {
	FS       vfs.FS
	Dir      string // the shard's folder
	Manifest Manifest
	// Sources are asked one after another, for each segment, until one has it whole.
	Sources []Source
	Pace    Pace
}

// Fetch brings the segments of a manifest that a shard's log does not have into the folder incoming beside it. It runs while the shard is
// open, and is done when all are there, durable and verified. It may be broken off at any moment, by a crash as well: what has arrived
// whole is not fetched again. Errors: errs.Unavailable, errs.NoSpace, errs.Corrupt when no source has a segment whole; or of a Source.
func Fetch(ctx context.Context, f Fetching) error {
	in := filepath.Join(f.Dir, incomingDir)
	if err := f.begin(in); err != nil {
		return err
	}
	for i := range f.Manifest.Segments {
		p := &f.Manifest.Segments[i]
		if f.has(f.Dir, p) || f.has(in, p) {
			continue
		}
		if err := f.bring(ctx, in, p); err != nil {
			return err
		}
	}
	return nil
}

// begin makes the folder and removes from it what another manifest has left.
func (f *Fetching) begin(in string) error {
	if err := f.FS.MkdirAll(in); err != nil {
		return storing(err, in)
	}
	wanted := map[string]bool{}
	for i := range f.Manifest.Segments {
		name := seglog.Name(f.Manifest.Segments[i].First)
		wanted[name], wanted[name+partExt], wanted[filepath.Base(IndexFile("", f.Manifest.Segments[i].First))] = true, true, true
	}
	names, err := f.FS.List(in)
	if err != nil {
		return storing(err, in)
	}
	for _, name := range names {
		if !wanted[name] {
			if err := f.FS.RemoveAll(filepath.Join(in, name)); err != nil {
				return storing(err, in)
			}
		}
	}
	return f.sync(in)
}

func (f *Fetching) sync(in string) error {
	return storing(errors.Join(f.FS.SyncDir(in), f.FS.SyncDir(f.Dir)), in)
}

func (f *Fetching) log(dir string) seglog.Options {
	return seglog.Options{FS: f.FS, Dir: dir, Shard: uint64(f.Manifest.Shard)}
}

// has tells that a folder has a segment, sealed and with the same entries, or with what was left of them when they were compacted later.
func (f *Fetching) has(dir string, p *Piece) bool {
	s, err := seglog.Describe(f.log(dir), p.First)
	return err == nil && f.fits(p, s)
}

// fits reports whether a file may stand for a piece: it has the same entries, or what another compaction has left of them. The removal for which that was done
// must come with the manifest, or be here: events are never gone without what replaces them. What is due besides is done again here.
func (f *Fetching) fits(p *Piece, s seglog.Segment) bool {
	if s.Generation == p.Generation {
		return s.Last == p.Last && s.Digest == p.Digest
	}
	return s.Last == p.Last && s.Generation <= f.Manifest.Index
}

// bring asks one source after another for a segment.
func (f *Fetching) bring(ctx context.Context, in string, p *Piece) (err error) {
	name := seglog.Name(p.First)
	if err := f.FS.Remove(filepath.Join(in, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return storing(err, in) // another generation, or damaged
	}
	err = errs.New(errs.Unavailable, "no replica is available to fetch %s from", name)
	for _, src := range f.Sources {
		if err = f.from(ctx, src, in, p); err == nil || ctx.Err() != nil {
			return err
		}
	}
	return err
}

// from fetches a segment from one source, goes on where an earlier try was broken off, and gives it its name when it is whole.
func (f *Fetching) from(ctx context.Context, src Source, in string, p *Piece) (err error) {
	name := seglog.Name(p.First)
	for range fetchTries {
		if err = f.transfer(ctx, src, in, p); err != nil {
			return err
		}
		var s seglog.Segment
		s, err = seglog.VerifySealed(f.log(in), p.First, name+partExt, func(int) error { return ctx.Err() })
		if err == nil && !f.fits(p, s) {
			_ = f.FS.Remove(filepath.Join(in, name+partExt))
			if s.Generation > f.Manifest.Index {
				return errs.New(errs.Unavailable, "%s was compacted after it was offered; waiting for the next offer", name)
			}
			return errs.New(errs.Corrupt, "fetched segment %s differs from the leader's; one copy is corrupt despite valid checksums", name)
		}
		if err == nil {
			f.uncache(filepath.Join(in, name+partExt))
			if err := f.table(ctx, src, in, p); err != nil {
				return err
			}
			if err = f.FS.Rename(filepath.Join(in, name+partExt), filepath.Join(in, name)); err != nil {
				return storing(err, in)
			}
			return f.sync(in)
		}
		if errs.CodeOf(err) != errs.Corrupt {
			return err
		}
	}
	return err
}

// uncache frees the memory that a segment took while it was stored and verified: the next one uses it again, and a long log does not push
// out what clients read.
func (f *Fetching) uncache(path string) {
	if file, err := f.FS.Open(path); err == nil {
		vfs.Uncache(file)
		_ = file.Close()
	}
}

// table brings the index table beside a segment, if there is one: it saves the next open from reading the segment, and is verified there.
// Only a full disk, and the end of ctx, are errors.
func (f *Fetching) table(ctx context.Context, src Source, in string, p *Piece) error {
	name := filepath.Base(IndexFile("", p.First))
	path := filepath.Join(in, name)
	if err := f.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return storing(err, path)
	}
	file, err := f.FS.Create(path)
	if err != nil {
		return storing(err, path)
	}
	w := &incoming{ctx: ctx, pace: f.Pace, file: file, path: path, size: max(p.Bytes, tableBytes)}
	err = errors.Join(src.Fetch(ctx, name, 0, w.take), w.end())
	if err == nil {
		return nil
	}
	_ = f.FS.Remove(path)
	if errs.CodeOf(err) == errs.NoSpace {
		return err
	}
	return ctx.Err()
}

// errEnough ends a transfer of which no more is wanted.
var errEnough = errors.New("enough")

// transfer brings a file's bytes, from where those that are there are whole and of the same file.
func (f *Fetching) transfer(ctx context.Context, src Source, in string, p *Piece) error {
	name := seglog.Name(p.First)
	page, err := f.page(ctx, src, name)
	if err != nil {
		return err
	}
	size, err := seglog.FileSize(f.log(in), p.First, page)
	if err != nil {
		return err
	}
	w, whole, err := f.resume(in, p, page)
	if err != nil {
		return err
	}
	w.ctx, w.pace, w.size = ctx, f.Pace, size
	if err = w.rewrite(whole); err == nil {
		err = src.Fetch(ctx, name, w.at, w.take)
	}
	if err == nil && w.at != size {
		err = errs.New(errs.Unavailable, "transfer of %s ended at byte %d of %d", name, w.at, size)
	}
	return errors.Join(err, w.end())
}

// page is the beginning of a file, which tells it from every other.
func (f *Fetching) page(ctx context.Context, src Source, name string) (page []byte, err error) {
	err = src.Fetch(ctx, name, 0, func(b []byte) error {
		if page = append(page, b...); len(page) >= seglog.HeaderBytes {
			page = page[:seglog.HeaderBytes]
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return page, err
}

// resume opens the file that is to be filled, cut to what is whole of it.
func (f *Fetching) resume(in string, p *Piece, page []byte) (w *incoming, whole int64, err error) {
	name := seglog.Name(p.First) + partExt
	path := filepath.Join(in, name)
	file, err := f.FS.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = f.FS.Create(path)
	}
	if err != nil {
		return nil, 0, storing(err, path)
	}
	w = &incoming{file: file, path: path}
	was := make([]byte, seglog.HeaderBytes)
	if n, err := file.ReadAt(was, 0); n == len(was) && (err == nil || errors.Is(err, io.EOF)) && string(was) == string(page) {
		if whole, err = seglog.SoundPrefix(f.log(in), p.First, name); err != nil {
			_ = file.Close()
			return nil, 0, err
		}
	}
	if err := file.Truncate(whole); err != nil {
		_ = file.Close()
		return nil, 0, storing(err, path)
	}
	return w, whole, nil
}

// incoming is a file that is being filled.
type incoming struct {
	ctx  context.Context // of one transfer
	pace Pace
	file vfs.File
	path string
	at   int64
	size int64
	due  int64 // bytes that the system was not told to write yet
}

func (w *incoming) take(b []byte) error {
	if w.at+int64(len(b)) > w.size {
		return errs.New(errs.Corrupt, "received more than the expected %d bytes of %s", w.size, w.path)
	}
	if err := w.pace.wait(w.ctx, len(b)); err != nil {
		return err
	}
	if _, err := w.file.WriteAt(b, w.at); err != nil {
		return storing(err, w.path)
	}
	w.at += int64(len(b))
	if w.due += int64(len(b)); w.due < pushBytes {
		return nil
	}
	due := w.due
	w.due = 0
	return storing(vfs.Push(w.file, w.at-due, due), w.path)
}

// rewrite stores what is there once more: the transfer before may have failed to sync it, and then the disk need not have it.
func (w *incoming) rewrite(to int64) error {
	b := make([]byte, min(to, pushBytes))
	for w.at < to {
		n, err := w.file.ReadAt(b[:min(to-w.at, pushBytes)], w.at)
		if n == 0 {
			return storing(err, w.path)
		}
		if err := w.take(b[:n]); err != nil {
			return err
		}
	}
	return nil
}

func (w *incoming) end() error {
	return storing(errors.Join(w.file.SyncData(), w.file.Close()), w.path)
}

// storing gives an error of the disk its code.
func storing(err error, path string) error {
	switch {
	case err == nil:
		return nil
	case vfs.IsNoSpace(err):
		return errs.New(errs.NoSpace, "no space to store %s from a peer: %w; free space on the volume", path, err)
	}
	return errs.New(errs.Unavailable, "store %s from a peer: %w", path, err)
}

// Pieces lists the sealed segments of a shard, for a peer that compares or repairs its own.
func (s *Shard) Pieces() []Piece { return pieces(s.Segments()) }

func pieces(segs []seglog.Segment) (all []Piece) {
	for _, seg := range segs {
		if seg.Sealed {
			all = append(all, pieceOf(seg))
		}
	}
	return all
}

// Segments lists the segments of the shard's log; none once it is closed.
func (s *Shard) Segments() []seglog.Segment {
	if s.enter() != nil {
		return nil
	}
	defer s.leave()
	return s.disk.Log.Segments()
}

// Kept is the entry that the shard's log begins with; files may still have what was before.
func (s *Shard) Kept() uint64 { return s.lost.load().Entry }

// Replace puts a segment from another folder in the place of a damaged one; see Scrubber.
func (s *Shard) Replace(first uint64, from string) error {
	if done, err := s.replaceAlike(first, from); done || err != nil {
		return err
	}
	s.keep.compacting.Lock()
	defer s.keep.compacting.Unlock()
	if err := s.enter(); err != nil {
		return err
	}
	c := s.keep.compaction()
	s.leave() // it waits for all who are in
	return c.replace(first, from)
}

// replaceAlike replaces a segment by one of the same generation, so that its table stays, and waits for no compaction.
func (s *Shard) replaceAlike(first uint64, from string) (bool, error) {
	s.keep.tables.Lock()
	defer s.keep.tables.Unlock()
	if err := s.enter(); err != nil {
		return false, err
	}
	defer s.leave()
	other, err := seglog.Describe(seglog.Options{FS: s.o.FS, Dir: from, Shard: uint64(s.o.Number)}, first)
	if err != nil || !alike(s.disk.Log, other) {
		return false, err
	}
	return true, s.disk.Log.Replace(first, from)
}

// OpenSegment opens the file of one of this replica's sealed segments, or the index table beside one, for a peer that fetches it. The name
// is that of the file. It may be read while the shard is closed, and until it is closed itself.
func OpenSegment(fsys vfs.FS, dir string, number uint32, name string) (vfs.File, error) {
	first, ok := seglog.ParseName(strings.TrimSuffix(name, tableExt) + segmentExt(name))
	if !ok {
		return nil, errs.New(errs.Invalid, "invalid segment name %q", name).With("field", "name")
	}
	if _, err := seglog.Describe(seglog.Options{FS: fsys, Dir: dir, Shard: uint64(number)}, first); err != nil {
		return nil, err
	}
	f, err := fsys.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, errs.New(errs.NotFound, "open %s: %w", name, err)
	}
	return f, nil
}

const tableExt = ".idx"

// segmentExt is what makes the name of a table, without its own ending, the name of its segment.
func segmentExt(name string) string {
	if strings.HasSuffix(name, tableExt) {
		return ".seg"
	}
	return ""
}
