package restore

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

const (
	// downloadsDir is the subdirectory of a shard that holds unverified downloads.
	downloadsDir = "downloads"
	// appendBytes is the size of the batches in which entries are appended to a log.
	appendBytes = 4 << 20
)

// shardBuilder builds the directory of one shard.
type shardBuilder struct {
	plan     *Plan
	objects  repository.ShardPlan
	erasures *erasureScan
	restored func(bytes int64)
	dir      string

	scans   []*logScan // one for each file, and then one for the remaining entries
	created bool       // set once the log exists
}

func newShardBuilder(p *Plan, sp repository.ShardPlan, erasures *erasureScan, restored func(int64)) *shardBuilder {
	return &shardBuilder{
		plan: p, objects: sp, erasures: erasures, restored: restored, scans: make([]*logScan, len(sp.Files)),
		dir: inspect.ShardDir(p.request.Dir, inspect.ShardsDir, sp.Chain.Shard),
	}
}

func (b *shardBuilder) logOptions() seglog.Options {
	return seglog.Options{FS: b.plan.request.FS, Dir: b.dir, Shard: uint64(b.objects.Chain.Shard)}
}

// prepareDir removes all that an earlier attempt has left, except the sealed segments that the plan needs.
func (b *shardBuilder) prepareDir() error {
	wanted := map[string]repository.Segment{}
	for _, file := range b.objects.Files {
		wanted[seglog.Name(file.First)] = file
	}
	err := removeExcept(b.plan.request.FS, b.dir, func(name string) bool {
		segment, ok := wanted[name]
		if !ok {
			return false
		}
		file, err := seglog.Describe(b.logOptions(), segment.First)
		return err == nil && matches(file, segment)
	})
	if err != nil {
		return err
	}
	return b.plan.request.FS.MkdirAll(filepath.Join(b.dir, downloadsDir))
}

// restoreFile downloads the i-th sealed segment, unless an earlier attempt has left an intact copy, and indexes it.
func (b *shardBuilder) restoreFile(ctx context.Context, i int) error {
	fsys, segment := b.plan.request.FS, b.objects.Files[i]
	name := seglog.Name(segment.First)
	path, download := filepath.Join(b.dir, name), filepath.Join(b.dir, downloadsDir, name)
	if _, err := fsys.Stat(path); err == nil {
		if err = b.indexFile(ctx, i, path); errs.CodeOf(err) != errs.Corrupt {
			b.restored(segment.Bytes)
			return err
		}
	}
	if err := b.plan.download(ctx, segment.Object, fsys, download, b.restored); err != nil {
		return err
	}
	if err := b.indexFile(ctx, i, download); err != nil {
		return err
	}
	if b.plan.packs(segment) {
		o := b.logOptions()
		o.Dir = filepath.Dir(download)
		if err := seglog.PackInPlace(o, segment.First, name, func(int) error { return ctx.Err() }); err != nil {
			return err
		}
	}
	if err := fsys.Rename(download, path); err != nil {
		return err
	}
	return fsys.SyncDir(b.dir)
}

// indexFile verifies a copy of the i-th sealed segment and writes its index table. The table of a compacted segment
// depends on the next segment, so the first start builds it.
func (b *shardBuilder) indexFile(ctx context.Context, i int, path string) error {
	segment, scan := b.objects.Files[i], newLogScan(b.objects.Chain.Shard, b.erasures)
	if segment.Generation == 0 {
		scan.table = index.NewDraft(b.plan.request.IndexFS, segment.First)
	}
	err := scan.addFile(ctx, segment, b.plan.request.FS, path)
	if err == nil && scan.table != nil {
		_, err = scan.table.Write(shard.IndexFile(b.dir, segment.First), index.RemovalInfo{Removal: scan.removed})
	}
	// Keep only the summary: a log may have many thousands of segments.
	scan.table, scan.decoder = nil, shard.EntryDecoder{LastOffset: scan.decoder.LastOffset, SchemaVersion: scan.decoder.SchemaVersion}
	b.scans[i] = scan
	return err
}

// createLog turns the restored files into a replica, and appends the remaining entries. It creates nothing if the cut
// precedes the shard's settings, which are its first record.
func (b *shardBuilder) createLog(ctx context.Context, id uint64) error {
	o, downloads := b.logOptions(), filepath.Join(b.dir, downloadsDir)
	assembly := seglog.Assembly{From: downloads}
	for _, file := range b.objects.Files {
		assembly.Segments, assembly.Index, assembly.Term = append(assembly.Segments, file.First), file.Last, file.Term
	}
	var err error
	if o.SegmentBytes, err = b.segmentBytes(ctx); o.SegmentBytes == 0 || err != nil {
		return err
	}
	if err := replica.Create(o, assembly, id, func(log *seglog.Log) error { return b.appendTail(ctx, log) }); err != nil {
		return err
	}
	b.created = true
	return errors.Join(o.FS.RemoveAll(downloads), o.FS.SyncDir(b.dir))
}

// readTail visits the entries after the files, up to the cut.
func (b *shardBuilder) readTail(ctx context.Context, visit func(seglog.Entry) error) error {
	return b.plan.repo.ReadTail(ctx, b.objects, b.plan.request.FS, filepath.Join(b.dir, downloadsDir), visit)
}

// errFound ends a visit early.
var errFound = errors.New("found")

// segmentBytes returns the segment size with which to open the log, or 0 if the log has no settings. All replicas must
// end their segments at the same entries.
func (b *shardBuilder) segmentBytes(ctx context.Context) (int64, error) {
	if len(b.objects.Files) > 0 {
		return appendBytes, nil // any valid size will do, because the log takes that of its last file
	}
	scan := newLogScan(b.objects.Chain.Shard, b.erasures)
	err := b.readTail(ctx, func(e seglog.Entry) error {
		if err := scan.add(e); err != nil || scan.decoder.Settings == nil {
			return err
		}
		return errFound
	})
	if errors.Is(err, errFound) {
		return scan.decoder.Settings.SegmentBytes, nil
	}
	return 0, err
}

// appendTail appends the entries after the files, up to the cut, and seals the segments that they fill.
func (b *shardBuilder) appendTail(ctx context.Context, log *seglog.Log) error {
	scan := newLogScan(b.objects.Chain.Shard, b.erasures)
	scan.decoder.LastOffset, scan.decoder.Compacted = b.describe().LastOffset, false
	b.scans = append(b.scans, scan)
	var batch []seglog.Entry
	var size int64
	flush := func() error {
		if len(batch) == 0 {
			return nil
		}
		if err := log.Append(batch, batch[len(batch)-1].Index); err != nil {
			return err
		}
		b.restored(size)
		batch, size = batch[:0], 0
		return sealFull(log)
	}
	err := b.readTail(ctx, func(e seglog.Entry) error {
		if err := scan.add(e); err != nil {
			return err
		}
		e.Data = bytes.Clone(e.Data)
		if batch, size = append(batch, e), size+seglog.EntryHeader+int64(len(e.Data)); size < appendBytes {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// sealFull seals all segments of a log but the last.
func sealFull(log *seglog.Log) error {
	segments := log.Segments()
	for _, s := range segments[:len(segments)-1] {
		if s.Sealed {
			continue
		}
		if err := log.Seal(s.First); err != nil {
			return err
		}
	}
	return nil
}

// describe summarizes the entries that have been scanned.
func (b *shardBuilder) describe() meta.RestoredLog {
	log := meta.RestoredLog{History: b.objects.Chain.History}
	topics, losses := map[string]uint64{}, []event.TopicRemoval(nil)
	for _, scan := range b.scans {
		log.LastOffset, log.Schemas = max(log.LastOffset, scan.decoder.LastOffset), max(log.Schemas, scan.decoder.SchemaVersion)
		if maps.Copy(topics, scan.topics); scan.removal != nil {
			losses = scan.removal.Topics
		}
	}
	for _, loss := range losses {
		if topics[loss.Topic] <= loss.DeletedUpTo { // the topic was deleted, and has no newer events
			delete(topics, loss.Topic)
		}
	}
	log.Topics = slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), func(name string) bool { return event.IsSystem([]byte(name)) })
	return log
}
