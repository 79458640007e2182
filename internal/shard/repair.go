package shard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Repair repairs the directory of a shard that failed to open with the corruption error cause, as far as that is
// possible without guessing. Missing or corrupt segments before the last one are replaced with other replicas' segments
// that end in the same entry and therefore have the same content. A segment that the others have since trimmed or
// compacted is taken together with everything that it depends on, and one that every replica has deleted is not needed.
//
// Repair returns the number of repaired segments. It returns 0 and no error if the last segment or the Raft hard state
// is corrupt. The replica's acknowledgments or votes are then unknown, and it must rejoin as a new replica.
func Repair(ctx context.Context, cfg Config, o ScrubOptions, cause error) (repaired int, err error) {
	if err := finishInstall(cfg, o.FS, o.Dir); err != nil {
		return 0, err
	}
	log := seglog.Options{FS: o.FS, Dir: o.Dir, Shard: uint64(o.Number)}
	for {
		gaps, err := seglog.Gaps(log)
		if errs.CodeOf(err) == errs.Corrupt || errors.Is(err, fs.ErrNotExist) { // the whole directory may be missing
			return repaired, nil
		}
		if err != nil {
			return repaired, err
		}
		if len(gaps) == 0 {
			break
		}
		if err := repairGap(ctx, cfg, o, log, gaps[0]); err != nil {
			return repaired, err
		}
		repaired++
	}
	if g, ok := suspectedGap(log, cause); ok {
		if err := repairGap(ctx, cfg, o, log, g); err != nil {
			return repaired, err
		}
		repaired++
	}
	return repaired, nil
}

// suspectedGap returns the sealed segment that an error refers to. It covers corruption that opening the log does not
// detect, but loading it did.
func suspectedGap(log seglog.Options, cause error) (seglog.Gap, bool) {
	first, ok := corruptSegment(cause)
	if !ok {
		return seglog.Gap{}, false
	}
	_, err := seglog.VerifySealed(log, first, seglog.Name(first), nil)
	s, unknown := seglog.Describe(log, first)
	return seglog.Gap{First: s.First, Last: s.Last, Term: s.Term, Err: err}, err != nil && unknown == nil
}

// repairGap replaces one missing or corrupt segment of a closed log. It first tries to fetch only that segment from
// another replica, and falls back to repairFromManifest.
func repairGap(ctx context.Context, cfg Config, o ScrubOptions, log seglog.Options, g seglog.Gap) error {
	o.Logger.Error("segment is corrupt or missing; repairing it from another replica", "segment", seglog.Name(g.First), "error", g.Err)
	err := fetchOne(ctx, o, SealedSegment{First: g.First, Last: g.Last}, lastSealed(log, g), func(SealedSegment) bool { return true })
	if err == nil {
		err = fillGap(log, g, filepath.Join(o.Dir, repairDir))
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	failed := repairFromManifest(ctx, cfg, o, g)
	if failed == nil {
		return nil
	}
	if errors.Is(err, errRemovedOnPeers) {
		err = failed
	}
	return fmt.Errorf("%w; repair failed: %w", g.Err, err)
}

// fillGap moves a segment that was fetched into the directory from into the log's gap. It deletes the old index table,
// which the next open rebuilds.
func fillGap(log seglog.Options, g seglog.Gap, from string) error {
	if err := seglog.FillGap(log, g, from); err != nil {
		return err
	}
	if err := log.FS.Remove(IndexFile(log.Dir, g.First)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return diskError(err, log.Dir)
	}
	return nil
}

// lastSealed returns the last entry that a closed log is known to have sealed, including the gap. Other replicas have
// sealed it too.
func lastSealed(log seglog.Options, g seglog.Gap) uint64 {
	sealed := g.Last
	names, _ := log.FS.List(log.Dir)
	for _, name := range names {
		if first, ok := seglog.ParseName(name); ok && first > sealed {
			if s, err := seglog.Describe(log, first); err == nil {
				sealed = s.Last
			}
		}
	}
	return sealed
}

// repairFromManifest repairs a gap that no single file can fill: the other replicas have trimmed the segment, have
// compacted it for a removal record that is missing or unsealed here, or have different, committed entries there. It
// takes everything that one replica has sealed, which includes all dependencies.
func repairFromManifest(ctx context.Context, cfg Config, o ScrubOptions, g seglog.Gap) error {
	if o.Peers == nil {
		return errs.New(errs.Unavailable, "cannot repair the segment: no other replica exists")
	}
	offers, err := o.Peers.Offers(ctx, o.Number)
	if err == nil {
		err = errs.New(errs.Unavailable, "no reachable replica has sealed the log entries that are needed to repair this segment; retrying")
	}
	for _, id := range slices.Sorted(maps.Keys(offers)) {
		m := offers[id]
		if m.Index < g.Last || m.Shard != o.Number || m.Cluster != cfg.Cluster {
			continue
		}
		f := FetchOptions{FS: o.FS, Dir: o.Dir, Manifest: m, Sources: []Source{o.Peers.Source(o.Number, id)}, Limiter: o.CatchUpLimiter}
		f.Compression = o.Compression
		if err = f.repair(ctx, cfg, g); err == nil || ctx.Err() != nil {
			return err
		}
		err = errs.New(errs.CodeOf(err), "replica %d: %w", id, err)
	}
	return err
}

// repair repairs a closed log that lacks the segment g, using the segments of f's manifest.
func (f *FetchOptions) repair(ctx context.Context, cfg Config, g seglog.Gap) error {
	r, err := inspectSuffix(cfg, f.FS, f.Dir, g, &f.Manifest)
	if err != nil {
		return err
	}
	if r.extendsPast {
		return f.repairPrefix(ctx, cfg, g, r)
	}
	if r.voter && !f.Manifest.Conf.IsMember(cfg.Replica) {
		return errs.New(errs.Unavailable, "cannot repair this replica from its peers: it is no longer a voter and may hold entries that the others lost; its directory is left unchanged")
	}
	// The log also lacks the later entries, so catch up like a replica that is far behind.
	in := filepath.Join(f.Dir, incomingDir)
	if p := f.Manifest.segmentAt(g.First); p != nil && !f.hasSegment(in, p) {
		if err := f.prepareDir(in); err != nil {
			return err
		}
		if err := f.fetchSegment(ctx, in, p); err != nil {
			return err
		}
	}
	if err := Fetch(ctx, *f); err != nil {
		return err
	}
	return install(cfg, f.FS, f.Dir, f.Manifest, r.maxLostIndex)
}

// repairPrefix repairs a log up to the end of the manifest and keeps the later entries. Locally unsealed segments are
// replaced first, because they may contain the removal records for which other segments were compacted.
func (f *FetchOptions) repairPrefix(ctx context.Context, cfg Config, g seglog.Gap, r logSuffix) error {
	in := filepath.Join(f.Dir, repairDir)
	if err := f.prepareDir(in); err != nil {
		return err
	}
	for _, g := range append(r.unsealed, g) {
		p := f.Manifest.segmentAt(g.First)
		if p == nil {
			continue // trimmed on every replica
		}
		if err := f.fetchSegment(ctx, in, p); err != nil {
			return err
		}
		if err := fillGap(f.logOptions(f.Dir), g, in); err != nil {
			return err
		}
	}
	first := f.Manifest.Segments[0].First
	if first <= g.First {
		return nil
	}
	o := logOptions(cfg, f.FS, f.Dir, nil)
	o.StartSegment = first
	log, _, err := seglog.Open(o)
	if err != nil {
		return err
	}
	return errors.Join(log.DropSkipped(), log.Close())
}

// logSuffix describes the part of a log after a missing or corrupt segment, compared with a peer's manifest.
type logSuffix struct {
	extendsPast  bool         // it extends beyond the manifest's last entry
	unsealed     []seglog.Gap // segments of the manifest that are not sealed locally
	maxLostIndex uint64       // the highest entry index that may have been acknowledged and lost, or 0
	voter        bool         // the replica is a voter in its own configuration
}

// inspectSuffix reads the log after a gap and compares it with a manifest.
func inspectSuffix(cfg Config, fsys vfs.FS, dir string, g seglog.Gap, m *Manifest) (r logSuffix, err error) {
	o := logOptions(cfg, fsys, dir, nil)
	o.StartSegment = g.Last + 1
	disk, err := replica.OpenDisk(o, nil)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	r.voter = slices.Contains(disk.State.Load().Conf.Voters, cfg.Replica)
	term, _ := disk.Log.Term(m.Index)
	r.maxLostIndex, r.extendsPast = disk.RestrictionIndex(), term == m.Term && disk.Log.Last() > m.Index
	for _, s := range disk.Log.Segments() {
		p := m.segmentAt(s.First)
		switch {
		case p == nil:
		case !s.Sealed:
			r.unsealed = append(r.unsealed, seglog.Gap{First: s.First, Last: s.Last, Term: s.Term})
		case s.Last != p.Last || s.Generation == p.Generation && s.Digest != p.Digest:
			return r, errs.New(errs.Corrupt, "%s differs from the copy on replica %d although both checksums are valid; preserve both directories and report this", s.Name, m.Sender).
				With("file", filepath.Join(dir, s.Name)).With("offset", "0")
		}
	}
	return r, nil
}
