package shard

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Mend makes the folder of a shard that did not open, with this error (corrupt), open again, as far as that is possible without
// guessing: segments before the last one whose files are missing or damaged are replaced by those of other replicas that end with the
// same entry, so hold the same. What the others have removed or compacted meanwhile is taken with all that it rests on, and what is gone for all is not missed. It gives
// how many; 0 without an error when it is the last segment or the hard state that is damaged: then
// what this replica has acknowledged, or voted, is not known, and it must come back as another.
func Mend(ctx context.Context, cfg Config, o Scrubbing, cause error) (mended int, err error) {
	if err := finishInstall(cfg, o.FS, o.Dir); err != nil {
		return 0, err
	}
	log := seglog.Options{FS: o.FS, Dir: o.Dir, Shard: uint64(o.Number)}
	for {
		gaps, err := seglog.Gaps(log)
		if errs.CodeOf(err) == errs.Corrupt || errors.Is(err, fs.ErrNotExist) { // the folder may be gone as a whole
			return mended, nil
		}
		if err != nil {
			return mended, err
		}
		if len(gaps) == 0 {
			break
		}
		if err := mendOne(ctx, cfg, o, log, gaps[0]); err != nil {
			return mended, err
		}
		mended++
	}
	if g, ok := suspected(log, cause); ok {
		if err := mendOne(ctx, cfg, o, log, g); err != nil {
			return mended, err
		}
		mended++
	}
	return mended, nil
}

// suspected is the sealed segment that an error tells of, when it is damaged where opening a log does not look, but loading it did.
func suspected(log seglog.Options, cause error) (seglog.Gap, bool) {
	first, ok := segmentIn(cause)
	if !ok {
		return seglog.Gap{}, false
	}
	_, err := seglog.VerifySealed(log, first, seglog.Name(first), nil)
	s, unknown := seglog.Describe(log, first)
	return seglog.Gap{First: s.First, Last: s.Last, Term: s.Term, Err: err}, err != nil && unknown == nil
}

func mendOne(ctx context.Context, cfg Config, o Scrubbing, log seglog.Options, g seglog.Gap) error {
	o.Logger.Error("segment is corrupt or missing; repairing it from another replica", "segment", seglog.Name(g.First), "error", g.Err)
	err := fetchOne(ctx, o, Piece{First: g.First, Last: g.Last}, sealedBefore(log, g), func(Piece) bool { return true })
	if err == nil {
		err = fill(log, g, filepath.Join(o.Dir, repairDir))
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	failed := mendWithRest(ctx, cfg, o, g)
	if failed == nil {
		return nil
	}
	if errors.Is(err, errBeyond) {
		err = failed
	}
	return fmt.Errorf("%w; repair failed: %w", g.Err, err)
}

// fill puts a segment that was fetched into its place. The index table beside it is built anew.
func fill(log seglog.Options, g seglog.Gap, from string) error {
	if err := seglog.Fill(log, g, from); err != nil {
		return err
	}
	if err := log.FS.Remove(IndexFile(log.Dir, g.First)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return storing(err, log.Dir)
	}
	return nil
}

// sealedBefore is the last entry that a closed log is known to have sealed, the gap included: replicas have that sealed.
func sealedBefore(log seglog.Options, g seglog.Gap) uint64 {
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

// mendWithRest mends a gap of which nobody has a file that may be taken alone: the others have removed the segment, or compacted it for a removal that is missing or
// not sealed here, or they have other entries there, which were committed. So what that rests on is taken as well, from one replica: everything that it has sealed.
func mendWithRest(ctx context.Context, cfg Config, o Scrubbing, g seglog.Gap) error {
	if o.Peers == nil {
		return errs.New(errs.Unavailable, "no other replica exists")
	}
	offers, err := o.Peers.Offers(ctx, o.Number)
	if err == nil {
		err = errs.New(errs.Unavailable, "no reachable replica has sealed the entries that this segment depends on; retrying")
	}
	for _, id := range slices.Sorted(maps.Keys(offers)) {
		m := offers[id]
		if m.Index < g.Last || m.Shard != o.Number || m.Cluster != cfg.Cluster {
			continue
		}
		f := Fetching{FS: o.FS, Dir: o.Dir, Manifest: m, Sources: []Source{o.Peers.Source(o.Number, id)}, Pace: o.CatchUp}
		if err = f.mend(ctx, cfg, g); err == nil || ctx.Err() != nil {
			return err
		}
		err = errs.New(errs.CodeOf(err), "replica %d: %w", id, err)
	}
	return err
}

// mend takes what an offer lists into a log with a gap.
func (f *Fetching) mend(ctx context.Context, cfg Config, g seglog.Gap) error {
	r, err := restOf(cfg, f.FS, f.Dir, g, &f.Manifest)
	if err != nil {
		return err
	}
	if r.goesOn {
		return f.mendBelow(ctx, cfg, g, r)
	}
	if r.voter && !f.Manifest.Conf.Counts(cfg.Replica) {
		return errs.New(errs.Unavailable, "this replica is no longer a voter and may hold entries that the others lost; its directory is left unchanged")
	}
	// The log lacks what follows as well: it is brought up to the offer like one that is far behind.
	in := filepath.Join(f.Dir, incomingDir)
	if p := f.Manifest.piece(g.First); p != nil && !f.has(in, p) {
		if err := f.begin(in); err != nil {
			return err
		}
		if err := f.bring(ctx, in, p); err != nil {
			return err
		}
	}
	if err := Fetch(ctx, *f); err != nil {
		return err
	}
	return install(cfg, f.FS, f.Dir, f.Manifest, r.doubt)
}

// mendBelow mends the part of a log up to where an offer ends; what follows there stays. Segments that are not sealed yet are exchanged first, because the
// removals for which others were compacted may stand in them.
func (f *Fetching) mendBelow(ctx context.Context, cfg Config, g seglog.Gap, r rest) error {
	in := filepath.Join(f.Dir, repairDir)
	if err := f.begin(in); err != nil {
		return err
	}
	for _, g := range append(r.unsealed, g) {
		p := f.Manifest.piece(g.First)
		if p == nil {
			continue // it is gone for all
		}
		if err := f.bring(ctx, in, p); err != nil {
			return err
		}
		if err := fill(f.log(f.Dir), g, in); err != nil {
			return err
		}
	}
	first := f.Manifest.Segments[0].First
	if first <= g.First {
		return nil
	}
	o := logOptions(cfg, f.FS, f.Dir, nil)
	o.Since = first
	log, _, err := seglog.Open(o)
	if err != nil {
		return err
	}
	return errors.Join(log.DropPassed(), log.Close())
}

// rest is what a log has behind a gap.
type rest struct {
	goesOn   bool         // it has the last entry of an offer, and more
	unsealed []seglog.Gap // segments up to there that are not sealed here
	doubt    uint64
	voter    bool // the replica votes, as far as it knows
}

// restOf reads a log behind a gap, and compares it with an offer.
func restOf(cfg Config, fsys vfs.FS, dir string, g seglog.Gap, m *Manifest) (r rest, err error) {
	o := logOptions(cfg, fsys, dir, nil)
	o.Since = g.Last + 1
	disk, err := replica.OpenDisk(o, nil)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	r.voter = slices.Contains(disk.State.Load().Conf.Voters, cfg.Replica)
	term, _ := disk.Log.Term(m.Index)
	r.doubt, r.goesOn = disk.Doubt(), term == m.Term && disk.Log.Last() > m.Index
	for _, s := range disk.Log.Segments() {
		p := m.piece(s.First)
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
