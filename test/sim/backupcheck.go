package sim

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/backup"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// The invariants of a backup are:
//
//   - Every time that the catalog offers has a plan. It yields exactly the committed entries that were or will be
//     recorded up to that time, less only the events that those entries remove, and a meta state from before that time.
//   - A plan fails to read only if the store has damaged an object that no verification has reported.
//   - The original cluster never diverges. A clone does, and writes no checkpoint.
//   - Once the faults have ended, the whole log becomes restorable.

// scratchDir receives downloaded segments.
const scratchDir = "scratch"

// restoredCut is the last entry that a restore to a time yielded.
type restoredCut struct {
	time time.Time
	last uint64
}

// load reads the catalog as a restore would. It returns nil if there is none yet.
func (b *backupSim) load() (*repository.Catalog, error) {
	catalog, err := b.repo.Load(b.ctx, simTimeline)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, nil
	}
	return catalog, err
}

// checkRandomTime checks the plan for one restorable time.
func (b *backupSim) checkRandomTime() error {
	catalog, err := b.load()
	if catalog == nil || len(catalog.Ranges()) == 0 {
		return err
	}
	ranges := catalog.Ranges()
	return b.checkTime(catalog, b.randomTime(ranges[b.w.rng.IntN(len(ranges))]))
}

func (b *backupSim) randomTime(r repository.Range) time.Time {
	return r.From.Add(time.Duration(b.w.rng.Int64N(int64(min(r.To.Sub(r.From), time.Minute)) + 1)))
}

// checkAll checks both ends and a random time of every range, and that no entry belongs to an earlier restore.
func (b *backupSim) checkAll(catalog *repository.Catalog) error {
	ranges := catalog.Ranges()
	b.w.stats.Backup.Gaps += len(repository.Gaps(ranges))
	for _, r := range ranges {
		for _, t := range []time.Time{r.From, b.randomTime(r), r.To} {
			if err := b.checkTime(catalog, t); err != nil {
				return err
			}
		}
	}
	for _, cut := range b.cuts {
		for i := cut.last + 1; b.w.seen[i].Index != 0; i++ {
			if at := recordedTime(b.w.seen[i]); at != 0 && at <= cut.time.UnixNano() {
				return fmt.Errorf("the restore to %v ends at entry %d, but entry %d was recorded at %v", cut.time, cut.last, i, time.Unix(0, at))
			}
		}
	}
	return nil
}

// recordedTime returns an entry's recorded time in Unix nanoseconds, or 0 if it has none.
func recordedTime(e seglog.Entry) int64 { return repository.End{}.Advance([]seglog.Entry{e}).Recorded }

// checkTime compares the result of the plan for a time with the committed log.
func (b *backupSim) checkTime(catalog *repository.Catalog, t time.Time) error {
	plan, err := catalog.Plan(repository.Target{Time: t})
	if err == nil {
		err = b.checkMeta(plan, t)
	}
	if err == nil {
		err = b.checkLog(plan.Shards[0], t)
	}
	if err != nil && !(b.damaged && plan != nil && repository.DamagedKey(err) != "") {
		return fmt.Errorf("restore to %v: %w", t, err)
	}
	return nil
}

// checkMeta checks that a plan has no meta state from after t.
func (b *backupSim) checkMeta(plan *repository.Plan, t time.Time) error {
	state, err := b.repo.ReadAll(b.ctx, plan.Meta.Object)
	if err != nil {
		return err
	}
	index, err := strconv.Atoi(string(state))
	if err == nil && b.metaChanges[index-1].After(t) {
		err = fmt.Errorf("the plan has the meta state of %v", b.metaChanges[index-1])
	}
	return err
}

// checkLog reads a shard's plan and compares it with the committed entries.
func (b *backupSim) checkLog(p repository.ShardPlan, t time.Time) error {
	disk, first, last := crashfs.New(0), uint64(1), uint64(0)
	if err := disk.MkdirAll(scratchDir); err != nil {
		return err
	}
	if len(p.Files) > 0 {
		first, last = p.Files[0].First, p.Files[0].First-1
	}
	original := func(e seglog.Entry) error {
		if want := b.w.seen[e.Index]; e.Index != last+1 || e.Term != want.Term || !bytes.Equal(e.Data, want.Data) {
			return fmt.Errorf("entry %d, after entry %d, is not the next committed entry", e.Index, last)
		}
		last = e.Index
		return nil
	}
	rewritten := map[uint64]seglog.Entry{}
	for _, file := range p.Files {
		if file.First != last+1 {
			return fmt.Errorf("segment %d follows entry %d", file.First, last)
		}
		visit := original
		if file.Generation > 0 {
			b.w.stats.Backup.Rewritten++
			for i := file.First; i <= file.Last; i++ {
				rewritten[i] = seglog.Entry{Index: i}
			}
			visit = func(e seglog.Entry) error {
				e.Data = slices.Clone(e.Data)
				rewritten[e.Index] = e
				return nil
			}
		}
		if err := b.visitFile(disk, file, visit); err != nil {
			return err
		}
		last = file.Last
	}
	if err := b.repo.ReadTail(b.ctx, p, disk, scratchDir, original); err != nil {
		return err
	}
	model, err := b.w.upTo(last)
	if err != nil {
		return err
	}
	if first > max(model.first, 1) {
		return fmt.Errorf("the log starts at entry %d, but entries from %d on are retained", first, model.first)
	}
	for i := first; i <= last; i++ {
		if at := recordedTime(b.w.seen[i]); at > t.UnixNano() {
			return fmt.Errorf("entry %d was recorded later, at %v", i, time.Unix(0, at))
		}
		if e, ok := rewritten[i]; ok {
			if err := model.checkEntry(e, false); err != nil {
				return err
			}
		}
	}
	b.cuts = append(b.cuts, restoredCut{t, last})
	b.w.stats.Backup.Restores++
	return nil
}

// visitFile downloads a segment and visits its entries.
func (b *backupSim) visitFile(disk vfs.FS, file repository.Segment, visit func(seglog.Entry) error) error {
	data, err := b.repo.ReadAll(b.ctx, file.Object)
	if err == nil {
		err = vfs.Replace(disk, filepath.Join(scratchDir, "file"), data)
	}
	if err == nil {
		_, err = seglog.VisitSealed(seglog.Options{FS: disk, Dir: scratchDir, Shard: 1}, file.First, "file", visit)
	}
	return err
}

// cloneLog is the log of a clone that was copied before the backup's last entry, and has written its own entries since.
type cloneLog struct {
	backup.Log
	entries []seglog.Entry
}

func (c cloneLog) Settle(context.Context) (uint64, error) { return uint64(len(c.entries)), nil }

func (c cloneLog) Entries(lo, hi, _ uint64) ([]seglog.Entry, error) {
	return c.entries[lo-1 : hi-1], nil
}

// checkClone runs a round of a clone against the repository.
func (b *backupSim) checkClone() error {
	c := b.newCoordinator()
	if c.Load(b.ctx, false) != nil || c.Catalog().Chain(simChain) == nil {
		return nil
	}
	q, sequence := c.Request(simChain), c.Catalog().Sequence
	copied := b.w.rng.Uint64N(q.After.Index)
	var log cloneLog
	for i := range copied + b.w.rng.Uint64N(2*(q.After.Index-copied)) {
		e := b.w.seen[min(i+1, q.After.Index)]
		if e.Index = i + 1; i >= copied && len(e.Data) > 0 { // the same term, but other events
			e.Data = append(slices.Clone(e.Data[:len(e.Data)-1]), ^e.Data[len(e.Data)-1])
		} else if i >= copied {
			e.Term++
		}
		log.entries = append(log.entries, e)
	}
	shipper := backup.Shipper{Repository: b.repo, Timeline: simTimeline, Chain: simChain, Log: log, Now: c.Now}
	report, err := shipper.Ship(b.ctx, q)
	c.Accept(q, report, err)
	if err := c.Commit(b.ctx, true); err != nil || c.Diverged() == "" || c.Catalog().Sequence != sequence {
		return fmt.Errorf("a clone from entry %d with %d entries continued the backup after entry %d (error: %v)", copied, len(log.entries), q.After.Index, err)
	}
	b.w.stats.Backup.Clones++
	return nil
}
