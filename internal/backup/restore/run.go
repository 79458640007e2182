package restore

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/shard"
)

// Result describes a completed restore.
type Result struct {
	// InferredTopics lists the topics that have events, but were created and deleted between two checkpoints or created
	// after the last one. Their settings are unknown.
	InferredTopics []string
}

// Run carries out the plan. It fails if there are MissingChoices. progress, if not nil, is called serially with the
// number of bytes restored so far, which approaches Bytes.
func (p *Plan) Run(ctx context.Context, progress func(bytes int64)) (result Result, err error) {
	if missing := p.MissingChoices(); len(missing) > 0 {
		return result, missing[0]
	}
	if err := p.checkOldNodes(); err != nil {
		return result, err
	}
	if err := p.checkSpace(); err != nil {
		return result, err
	}
	defer func() { err = p.explain(err) }()
	dir, err := datadir.BeginRestore(p.request.FS, p.request.Dir)
	if err != nil {
		return result, err
	}
	defer dir.Close()
	var logs map[uint32]meta.RestoredLog
	err = p.avoidingDamage(func() (err error) {
		logs, err = p.buildShards(ctx, dir.Replica(), counter(progress))
		return err
	})
	if err != nil {
		return result, err
	}
	if err := p.checkErasures(); err != nil { // again, now that all entries have been seen
		return result, err
	}
	result.InferredTopics, err = p.meta.Write(p.request.FS, filepath.Join(p.request.Dir, inspect.MetaDir), dir.Replica(), logs, time.Now().UTC())
	if err != nil {
		return result, err
	}
	return result, dir.Finish(p.repo.Origin(), slices.Sorted(maps.Keys(logs)), p.request.Recovery, p.undone(logs))
}

// checkSpace returns an error if the logs cannot fit in a new directory.
func (p *Plan) checkSpace() error {
	free, err := p.request.FS.Free(p.request.Dir)
	if err != nil { // the directory does not exist yet
		free, err = p.request.FS.Free(filepath.Dir(filepath.Clean(p.request.Dir)))
	}
	p.lowSpace = err == nil && free < 2*uint64(p.Bytes)
	if needed := p.minDiskBytes(); err == nil && !p.Resumes && free < uint64(needed) {
		return errs.New(errs.NoSpace, "the restore needs %d bytes, but the volume of %s has %d free; free space or choose another directory", needed, p.request.Dir, free)
	}
	return nil
}

// packs reports whether a segment is packed on arrival. The age at which the old nodes packed theirs is unknown.
func (p *Plan) packs(s repository.Segment) bool {
	return p.meta.CompressionEnabled() && (p.lowSpace || time.Since(time.Unix(0, s.LastTime)) >= shard.DefaultCompressAfter)
}

// minDiskBytes returns the space that the logs need at least. A packed segment is somewhat larger than its object.
func (p *Plan) minDiskBytes() int64 {
	total := p.Bytes
	for _, sp := range p.objects.Shards {
		for _, file := range sp.Files {
			if !p.packs(file) {
				continue
			}
			total -= file.Bytes
			for _, part := range file.Parts {
				total += part.Size
			}
		}
	}
	return total
}

// explain adds the code and the remedy to the error for a full disk.
func (p *Plan) explain(err error) error {
	if vfs.IsNoSpace(err) {
		return errs.New(errs.NoSpace, "no space to restore into %s; free space on the volume and run the command again, which continues the restore (%w)", p.request.Dir, err)
	}
	return err
}

// counter returns a function that adds up bytes from several goroutines, and reports the total if report is not nil.
func counter(report func(total int64)) func(bytes int64) {
	var mu sync.Mutex
	var total int64
	return func(bytes int64) {
		mu.Lock()
		defer mu.Unlock()
		if total += bytes; report != nil {
			report(total)
		}
	}
}

// buildShards makes the shards directory match the plan, and describes the logs. It omits shards without entries.
func (p *Plan) buildShards(ctx context.Context, replica uint64, restored func(bytes int64)) (map[uint32]meta.RestoredLog, error) {
	fsys, parent := p.request.FS, filepath.Join(p.request.Dir, inspect.ShardsDir)
	erasures := p.newScan()
	var builders []*shardBuilder
	var files, tails []task
	for _, sp := range p.objects.Shards {
		b := newShardBuilder(p, sp, erasures, restored)
		if err := b.prepareDir(); err != nil {
			return nil, err
		}
		for i := range sp.Files {
			files = append(files, func(ctx context.Context) error { return b.restoreFile(ctx, i) })
		}
		builders, tails = append(builders, b), append(tails, func(ctx context.Context) error { return b.createLog(ctx, replica) })
	}
	for _, tasks := range [][]task{files, tails} {
		if err := runTasks(ctx, p.request.Workers, tasks); err != nil {
			return nil, err
		}
	}
	p.resolveErasures(erasures)
	logs, dirs := map[uint32]meta.RestoredLog{}, map[string]bool{}
	for _, b := range builders {
		if b.created {
			logs[b.objects.Chain.Shard], dirs[filepath.Base(b.dir)] = b.describe(), true
		}
	}
	return logs, removeExcept(fsys, parent, func(name string) bool { return dirs[name] })
}

// removeExcept creates a directory if necessary, and durably removes the entries that keep rejects.
func removeExcept(fsys vfs.FS, dir string, keep func(name string) bool) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	for _, name := range slices.DeleteFunc(names, keep) {
		if err := fsys.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	for _, changed := range []string{dir, filepath.Dir(dir)} {
		if err := fsys.SyncDir(changed); err != nil {
			return err
		}
	}
	return nil
}
