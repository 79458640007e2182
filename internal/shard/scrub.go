package shard

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

// repairDir is the folder in a shard's folder where a segment is put together that replaces a damaged one.
const repairDir = "repair"

// Peers are the other replicas of a shard, as who repairs it sees them.
type Peers interface {
	// Digests asks those that answer which sealed segments they have; the keys are replicas.
	Digests(ctx context.Context, shard uint32) (map[uint64][]Piece, error)
	// Offers asks those that answer for all that they have sealed, as a leader would offer it; the keys are replicas.
	Offers(ctx context.Context, shard uint32) (map[uint64]Manifest, error)
	// Source is one of them.
	Source(shard uint32, replica uint64) Source
}

// Scrubbing is what a Scrubber works with.
type Scrubbing struct {
	FS     vfs.FS
	Dir    string
	Number uint32
	Peers  Peers // nil: there are none, and damage is only reported
	// Pace holds up what is read in the background; a segment that is suspected, and a repair, are not held up.
	Pace Pace
	// CatchUp holds up what is fetched for a log that does not open, where that lacks more than the damaged segment.
	CatchUp Pace
	// Every is the pause between two rounds through all segments.
	Every  time.Duration
	Logger *slog.Logger
	// Repaired and Damaged, which may be nil, hear of a segment that was replaced, and of damage that no replica has a whole copy of
	// (corrupt, with file and offset), or that shows only in comparison.
	Repaired func(first uint64)
	Damaged  func(error)
}

// scrubbed is an open shard.
type scrubbed interface {
	Segments() []seglog.Segment
	// Kept is the entry that the log begins with; files may still have what was before.
	Kept() uint64
	Replace(first uint64, from string) error
}

// Scrubber reads a shard's sealed segments again and again, compares them with those of other replicas, and replaces the damaged ones, while
// the replica goes on. A read that meets a damaged one fails until it is replaced.
type Scrubber struct {
	o       Scrubbing
	s       scrubbed
	suspect chan uint64
	mending sync.Mutex // one repair at a time
}

// suspects bounds the segments that wait to be looked at at once. What does not fit is met again by the next read, or round.
const suspects = 16

// NewScrubber makes a scrubber of an open shard, for as long as that is open.
func NewScrubber(o Scrubbing, s scrubbed) *Scrubber {
	return &Scrubber{o: o, s: s, suspect: make(chan uint64, suspects)}
}

// Run works until ctx ends.
func (b *Scrubber) Run(ctx context.Context) {
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { b.watch(ctx) })
	for {
		b.Round(ctx)
		select {
		case <-ctx.Done():
			return
		case <-time.After(b.o.Every):
		}
	}
}

// Suspect has the segment looked at at once that an error tells of; other errors, and other files, are nothing to it. It does not
// block: a shard's Listener.Damaged may call it.
func (b *Scrubber) Suspect(err error) {
	first, ok := segmentIn(err)
	if !ok {
		return
	}
	select {
	case b.suspect <- first:
	default:
	}
}

// segmentIn is the segment in whose file an error found damage.
func segmentIn(err error) (first uint64, ok bool) {
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return 0, false
	}
	return seglog.ParseName(filepath.Base(errs.As(err).Details["file"]))
}

// watch looks after suspects. The same one is told by every read that meets it, so one that was just found whole, or replaced, is let
// be.
func (b *Scrubber) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-b.suspect:
			for _, s := range b.s.Segments() {
				if s.First == first && s.Sealed {
					b.look(ctx, s, nil)
				}
			}
		}
	}
}

// Round goes through all sealed segments once, and then compares them with those of the peers.
func (b *Scrubber) Round(ctx context.Context) {
	looked := 0
	for _, s := range b.s.Segments() {
		if !s.Sealed || ctx.Err() != nil {
			break
		}
		b.look(ctx, s, b.o.Pace)
		looked++
	}
	if b.o.Peers == nil || looked == 0 || ctx.Err() != nil {
		return
	}
	theirs, err := b.o.Peers.Digests(ctx, b.o.Number)
	if err != nil {
		b.o.Logger.Warn("failed to compare segments with other replicas; retrying", "shard", b.o.Number, "error", err)
		return
	}
	b.compare(theirs)
}

// has reports whether the log still needs a segment's file: all of its events may be removed by now.
func (b *Scrubber) has(s seglog.Segment) bool {
	return s.First >= b.s.Kept() && slices.ContainsFunc(b.s.Segments(), func(is seglog.Segment) bool { return is.Name == s.Name })
}

// look verifies a segment, and replaces it when it is damaged.
func (b *Scrubber) look(ctx context.Context, s seglog.Segment, pace Pace) {
	o := seglog.Options{FS: b.o.FS, Dir: b.o.Dir, Shard: uint64(b.o.Number)}
	_, err := seglog.VerifySealed(o, s.First, s.Name, func(n int) error { return pace.wait(ctx, n) })
	if err == nil || ctx.Err() != nil || !b.has(s) {
		return
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errs.New(errs.Corrupt, "file is missing").With("file", filepath.Join(b.o.Dir, s.Name)).With("offset", "0")
	}
	if errs.CodeOf(err) != errs.Corrupt && !errors.Is(err, syscall.EIO) { // which is damage too: the disk has lost a sector
		b.o.Logger.Warn("failed to read segment for scrubbing; retrying", "segment", s.Name, "error", err)
		return
	}
	b.o.Logger.Error("sealed segment is corrupt", "segment", s.Name, "error", err)
	if failed := b.repair(ctx, s); failed != nil {
		if ctx.Err() == nil {
			b.damaged(errs.New(errs.Corrupt, "%s is corrupt and could not be repaired: %v (%w)", filepath.Join(b.o.Dir, s.Name), failed, err).
				With("file", errs.As(err).Details["file"]).With("offset", errs.As(err).Details["offset"]))
		}
		return
	}
	b.o.Logger.Info("repaired segment from another replica", "segment", s.Name)
	if b.o.Repaired != nil {
		b.o.Repaired(s.First)
	}
}

func (b *Scrubber) damaged(err error) {
	b.o.Logger.Error("corruption was not repaired", "shard", b.o.Number, "error", err)
	if b.o.Damaged != nil {
		b.o.Damaged(err)
	}
}

// repair fetches a segment from whoever has it, and puts it in its place. One that another compaction has left does as well, when the removal for which that was
// done is sealed here: otherwise events would be gone whose removal, and what replaces them, this replica can still lose.
func (b *Scrubber) repair(ctx context.Context, s seglog.Segment) error {
	b.mending.Lock()
	defer b.mending.Unlock()
	in := filepath.Join(b.o.Dir, repairDir)
	defer func() { _ = b.o.FS.RemoveAll(in) }() // what is left of it may have what is erased later
	p, sealed := pieceOf(s), uint64(0)
	for _, s := range b.s.Segments() {
		if !s.Sealed {
			break
		}
		sealed = s.Last
	}
	err := fetchOne(ctx, b.o, p, sealed, func(other Piece) bool { return other.Digest == p.Digest && other.Generation == p.Generation })
	if err != nil && ctx.Err() == nil && fetchOne(ctx, b.o, p, sealed, func(other Piece) bool { return other.Generation != p.Generation }) == nil {
		err = nil
	}
	if err != nil {
		return err
	}
	return b.s.Replace(s.First, in)
}

// fetchOne brings one segment into the folder repair, from a replica that has it with the same bounds and otherwise as asked. Sealed is the last entry of all
// that is sealed here.
func fetchOne(ctx context.Context, o Scrubbing, p Piece, sealed uint64, same func(Piece) bool) error {
	if o.Peers == nil {
		return errs.New(errs.Unavailable, "no other replica exists")
	}
	theirs, err := o.Peers.Digests(ctx, o.Number)
	if err != nil {
		return err
	}
	failed := errs.New(errs.Unavailable, "no reachable replica has sealed this segment")
	beyond := false
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		beyond = beyond || beyondIn(theirs[id], p, sealed)
		for _, other := range theirs[id] {
			if other.First != p.First || other.Last != p.Last || other.Generation > sealed || !same(other) {
				continue
			}
			m := Manifest{Shard: o.Number, Index: sealed, Segments: []Piece{other}}
			f := Fetching{FS: o.FS, Dir: o.Dir, Manifest: m, Sources: []Source{o.Peers.Source(o.Number, id)}}
			in := filepath.Join(o.Dir, repairDir)
			if err := f.begin(in); err != nil {
				return err
			}
			err := f.bring(ctx, in, &f.Manifest.Segments[0])
			if err == nil {
				return nil
			}
			failed, beyond = errs.New(errs.CodeOf(err), "replica %d: %w", id, err), false
		}
	}
	if beyond {
		return errBeyond
	}
	return failed
}

// errBeyond says that no other replica can give a segment alone: they have removed it, or so much from it that the removal is not sealed here. One that is open
// catches up, and then it can; see Mend for one that is not.
var errBeyond = errs.New(errs.Unavailable, "other replicas have deleted all or part of the segment; it will be repaired once that removal record is sealed on this node")

// beyondIn reports whether a replica with these segments has removed one, or more from it than may be taken here.
func beyondIn(theirs []Piece, p Piece, sealed uint64) bool {
	return len(theirs) > 0 && theirs[0].First > p.Last || slices.ContainsFunc(theirs, func(o Piece) bool { return o.First == p.First && o.Generation > sealed })
}

// compare finds segments that are whole by all their checksums and yet are not the same: then one of the replicas is wrong in a way
// that nothing here can decide.
func (b *Scrubber) compare(theirs map[uint64][]Piece) {
	mine := map[uint64]Piece{}
	for _, s := range b.s.Segments() {
		if s.Sealed {
			mine[s.First] = pieceOf(s)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(theirs)) {
		for _, other := range theirs[id] {
			p, ok := mine[other.First]
			if !ok || p.Generation != other.Generation || p.Last == other.Last && p.Digest == other.Digest {
				continue
			}
			name := seglog.Name(p.First)
			b.damaged(errs.New(errs.Corrupt, "%s of shard %d differs from the copy on replica %d although both checksums are valid; preserve both directories and report this", name, b.o.Number, id).
				With("file", filepath.Join(b.o.Dir, name)).With("offset", "0"))
		}
	}
}
