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

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// repairDir is the subdirectory of a shard in which the replacement for a corrupt segment is assembled.
const repairDir = "repair"

// Peers provides access to a shard's other replicas for repairs.
type Peers interface {
	// Digests returns the sealed segments of every replica that responds, by replica ID.
	Digests(ctx context.Context, shard uint32) (map[uint64][]SealedSegment, error)
	// Offers returns a manifest of the sealed segments of every replica that responds, by replica ID.
	Offers(ctx context.Context, shard uint32) (map[uint64]Manifest, error)
	// Source returns a source that fetches from the given replica.
	Source(shard uint32, replica uint64) Source
}

// ScrubOptions configures a Scrubber or a Repair.
type ScrubOptions struct {
	FS     vfs.FS
	Dir    string
	Number uint32
	Peers  Peers // if nil, corruption is only reported
	// Limiter limits background reads. It does not apply to checks of suspected segments or to repairs.
	Limiter RateLimiter
	// CatchUpLimiter limits the fetches for a log that fails to open and lacks more than the corrupt segment.
	CatchUpLimiter RateLimiter
	// Compression applies to every fetched segment; see FetchOptions.
	Compression *Compression
	// Cache stores the progress of Scrubber.Run. It may be nil.
	Cache *localcache.Cache
	// Interval is the pause between two scans of all segments.
	Interval time.Duration
	Logger   *slog.Logger
	// Repaired, if set, is called after a segment has been replaced. OnCorruption, if set, is called with an
	// errs.Corrupt error, including file and offset, if no replica has an intact copy or if replicas differ despite
	// valid checksums.
	Repaired     func(first uint64)
	OnCorruption func(error)
}

// scrubTarget is the part of an open shard that a Scrubber uses.
type scrubTarget interface {
	Segments() []seglog.Segment
	// FirstRetainedEntry returns the index of the first untrimmed entry, or 0 if nothing was trimmed.
	FirstRetainedEntry() uint64
	Replace(first uint64, from string) error
}

// Scrubber repeatedly verifies a shard's sealed segments, compares them with those of other replicas, and replaces
// corrupt ones while the replica keeps running. Reads of a corrupt segment fail until it is replaced.
type Scrubber struct {
	o        ScrubOptions
	s        scrubTarget
	suspect  chan suspect   // segments to verify immediately
	repairMu longlock.Mutex // allows one repair at a time

	mu       sync.Mutex
	corrupt  map[uint64]error // unrepaired corruption, by the segment's first entry index
	diverged error            // a difference that the last comparison with other replicas found
}

// suspect is a segment in which a read found corruption.
type suspect struct {
	first uint64 // its first entry index
	err   error
}

// maxSuspects limits the queue of suspected segments. A dropped one is found again by the next read or scan.
const maxSuspects = 16

// NewScrubber returns a scrubber that is valid while the shard is open.
func NewScrubber(o ScrubOptions, s scrubTarget) *Scrubber {
	return &Scrubber{o: o, s: s, suspect: make(chan suspect, maxSuspects), corrupt: map[uint64]error{}}
}

// Corruption returns the first known corruption that has not been repaired, or nil if there is none.
func (b *Scrubber) Corruption() error {
	b.mu.Lock()
	corrupt, diverged := maps.Clone(b.corrupt), b.diverged
	b.mu.Unlock()
	if len(corrupt) > 0 {
		for _, s := range b.s.Segments() { // a corrupt segment may have been trimmed
			if err := corrupt[s.First]; err != nil {
				return err
			}
		}
	}
	return diverged
}

// record records that a segment is corrupt or, if err is nil, that it is intact.
func (b *Scrubber) record(first uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.corrupt[first] = err; err == nil {
		delete(b.corrupt, first)
	} else {
		b.DiscardProgress()
	}
}

// Run scrubs until ctx is done.
func (b *Scrubber) Run(ctx context.Context) {
	var group sync.WaitGroup
	defer group.Wait()
	group.Go(func() { b.checkSuspects(ctx) })
	group.Go(func() { b.recheckCorrupt(ctx) })
	b.runRounds(ctx)
}

// Suspect schedules an immediate check of the segment that a corruption error refers to. It ignores other errors and
// other files. It does not block, so a shard's Listener.OnCorruption may call it.
func (b *Scrubber) Suspect(err error) {
	first, ok := corruptSegment(err)
	if !ok {
		return
	}
	select {
	case b.suspect <- suspect{first, err}:
	default:
	}
}

// corruptSegment returns the segment in which an error reports corruption.
func corruptSegment(err error) (first uint64, ok bool) {
	if err == nil || errs.CodeOf(err) != errs.Corrupt {
		return 0, false
	}
	return seglog.ParseName(filepath.Base(errs.As(err).Details["file"]))
}

// checkSuspects verifies suspected segments. Every read that hits the corruption reports it again, so a segment that
// turns out to be intact or already replaced is left alone.
func (b *Scrubber) checkSuspects(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case found := <-b.suspect:
			for _, s := range b.s.Segments() {
				switch {
				case s.First != found.first:
				case s.Sealed:
					b.verify(ctx, s, nil)
				default: // it can be repaired only once it is sealed
					b.record(s.First, found.err)
				}
			}
		}
	}
}

// recheckInterval is the pause between two checks of the segments that are known to be corrupt.
const recheckInterval = time.Minute

// recheckCorrupt verifies the corrupt segments until ctx is done. A file may have been repaired or rewritten, or a peer
// with an intact copy may have returned.
func (b *Scrubber) recheckCorrupt(ctx context.Context) {
	for retry.Sleep(ctx, recheckInterval) == nil {
		b.mu.Lock()
		corrupt := maps.Clone(b.corrupt)
		b.mu.Unlock()
		if len(corrupt) == 0 {
			continue
		}
		for _, s := range b.s.Segments() {
			if s.Sealed && corrupt[s.First] != nil {
				b.verify(ctx, s, b.o.Limiter)
			}
		}
	}
}

// Round verifies all sealed segments once, and then compares them with those of the peers.
func (b *Scrubber) Round(ctx context.Context) { b.resumeRound(ctx, newScrubProgress()) }

// resumeRound is like Round, but skips the files that p lists.
func (b *Scrubber) resumeRound(ctx context.Context, p *scrubProgress) {
	verified := 0
	for _, s := range b.s.Segments() {
		if !s.Sealed || ctx.Err() != nil {
			break
		}
		b.verifyOnce(ctx, s, p)
		verified++
	}
	if b.o.Peers == nil || verified == 0 || ctx.Err() != nil {
		return
	}
	remote, err := b.o.Peers.Digests(ctx, b.o.Number)
	if err != nil {
		b.o.Logger.Warn("failed to compare segments with other replicas; retrying", "shard", b.o.Number, "error", err)
		return
	}
	b.compare(remote)
}

// isNeeded reports whether the log still needs a segment's file, which may have been trimmed meanwhile.
func (b *Scrubber) isNeeded(s seglog.Segment) bool {
	return s.First >= b.s.FirstRetainedEntry() && slices.ContainsFunc(b.s.Segments(), func(is seglog.Segment) bool { return is.Name == s.Name })
}

// verify verifies a segment and replaces it if it is corrupt.
func (b *Scrubber) verify(ctx context.Context, s seglog.Segment, limiter RateLimiter) (wasIntact bool) {
	o := seglog.Options{FS: b.o.FS, Dir: b.o.Dir, Shard: uint64(b.o.Number)}
	_, err := seglog.VerifySealed(o, s.First, s.Name, func(n int) error { return limiter.wait(ctx, n) })
	if ctx.Err() != nil {
		return false
	}
	if err == nil || !b.isNeeded(s) {
		b.record(s.First, nil)
		return err == nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errs.New(errs.Corrupt, "file is missing").With("file", filepath.Join(b.o.Dir, s.Name)).With("offset", "0")
	}
	// EIO counts as corruption: the disk has lost a sector.
	if errs.CodeOf(err) != errs.Corrupt && !errors.Is(err, syscall.EIO) {
		b.o.Logger.Warn("failed to read segment for scrubbing; retrying", "segment", s.Name, "error", err)
		return false
	}
	b.o.Logger.Error("sealed segment is corrupt", "segment", s.Name, "error", err)
	if failed := b.repair(ctx, s); failed != nil {
		if ctx.Err() == nil {
			unrepaired := errs.New(errs.Corrupt, "%s is corrupt and could not be repaired: %v (%w)", filepath.Join(b.o.Dir, s.Name), failed, err).
				With("file", errs.As(err).Details["file"]).With("offset", errs.As(err).Details["offset"])
			b.record(s.First, unrepaired)
			b.reportCorruption(unrepaired)
		}
		return false
	}
	b.record(s.First, nil)
	b.o.Logger.Info("repaired segment from another replica", "segment", s.Name)
	if b.o.Repaired != nil {
		b.o.Repaired(s.First)
	}
	return false
}

// reportCorruption logs corruption that the scrubber cannot repair, and passes it to ScrubOptions.OnCorruption.
func (b *Scrubber) reportCorruption(err error) {
	b.o.Logger.Error("corruption was not repaired", "shard", b.o.Number, "error", err)
	if b.o.OnCorruption != nil {
		b.o.OnCorruption(err)
	}
}

// repair fetches a segment from any replica that has it and puts it in place. A copy of another generation is
// acceptable if its removal record is sealed locally. Otherwise events would be missing while this replica could still
// lose the removal record and the events that supersede them.
func (b *Scrubber) repair(ctx context.Context, s seglog.Segment) error {
	b.repairMu.Lock()
	defer b.repairMu.Unlock()
	in := filepath.Join(b.o.Dir, repairDir)
	defer func() { _ = b.o.FS.RemoveAll(in) }() // leftovers could contain events that are erased later
	p, sealed := sealedSegmentOf(s), uint64(0)
	for _, s := range b.s.Segments() {
		if !s.Sealed {
			break
		}
		sealed = s.Last
	}
	err := fetchOne(ctx, b.o, p, sealed, func(other SealedSegment) bool { return other.Digest == p.Digest && other.Generation == p.Generation })
	if err != nil && ctx.Err() == nil && fetchOne(ctx, b.o, p, sealed, func(other SealedSegment) bool { return other.Generation != p.Generation }) == nil {
		err = nil
	}
	if err != nil {
		return err
	}
	return b.s.Replace(s.First, in)
}

// fetchOne fetches segment p into repairDir from a replica whose copy has the same bounds and satisfies same. sealed is
// the last entry that is sealed locally; a copy that was compacted for a later removal record is not accepted.
func fetchOne(ctx context.Context, o ScrubOptions, p SealedSegment, sealed uint64, same func(SealedSegment) bool) error {
	if o.Peers == nil {
		return errs.New(errs.Unavailable, "cannot repair the segment: no other replica exists")
	}
	remote, err := o.Peers.Digests(ctx, o.Number)
	if err != nil {
		return err
	}
	failed := errs.New(errs.Unavailable, "cannot fetch an intact copy: no reachable replica has sealed this segment")
	beyond := false
	for _, id := range slices.Sorted(maps.Keys(remote)) {
		beyond = beyond || removedOnPeer(remote[id], p, sealed)
		for _, other := range remote[id] {
			if other.First != p.First || other.Last != p.Last || other.Generation > sealed || !same(other) {
				continue
			}
			m := Manifest{Shard: o.Number, Index: sealed, Segments: []SealedSegment{other}}
			f := FetchOptions{FS: o.FS, Dir: o.Dir, Manifest: m, Sources: []Source{o.Peers.Source(o.Number, id)}}
			f.Compression = o.Compression
			in := filepath.Join(o.Dir, repairDir)
			if err := f.prepareDir(in); err != nil {
				return err
			}
			err := f.fetchSegment(ctx, in, &f.Manifest.Segments[0])
			if err == nil {
				return nil
			}
			failed, beyond = errs.New(errs.CodeOf(err), "replica %d: %w", id, err), false
		}
	}
	if beyond {
		return errRemovedOnPeers
	}
	return failed
}

// errRemovedOnPeers means that no replica can provide the segment on its own, because they have trimmed it, or
// compacted it for a removal record that is not sealed locally. An open replica catches up and can then be repaired.
// For a closed one, see Repair.
var errRemovedOnPeers = errs.New(errs.Unavailable, "cannot repair this segment yet, because the other replicas have already deleted some or all of its events; the repair continues after this node has sealed the later segment that records the deletion")

// removedOnPeer reports whether a replica with the given segments has trimmed a segment, or compacted it beyond the
// generation that this replica may accept.
func removedOnPeer(remote []SealedSegment, p SealedSegment, sealed uint64) bool {
	return len(remote) > 0 && remote[0].First > p.Last || slices.ContainsFunc(remote, func(o SealedSegment) bool { return o.First == p.First && o.Generation > sealed })
}

// compare reports segments that differ between replicas although all their checksums are valid. There is no way to
// determine automatically which copy is wrong.
func (b *Scrubber) compare(remote map[uint64][]SealedSegment) {
	var diverged error
	local := map[uint64]SealedSegment{}
	for _, s := range b.s.Segments() {
		if s.Sealed {
			local[s.First] = sealedSegmentOf(s)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(remote)) {
		for _, other := range remote[id] {
			p, ok := local[other.First]
			if !ok || p.Generation != other.Generation || p.Last == other.Last && p.Digest == other.Digest {
				continue
			}
			name := seglog.Name(p.First)
			diverged = errs.New(errs.Corrupt, "%s of shard %d differs from the copy on replica %d although both checksums are valid; preserve both directories and report this", name, b.o.Number, id).
				With("file", filepath.Join(b.o.Dir, name)).With("offset", "0")
			b.reportCorruption(diverged)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.diverged = diverged
}
