package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// loadedShard is the result of opening a shard's directory: the log, an index that is up to date with it, and the
// position at which both end.
type loadedShard struct {
	disk       *replica.Disk
	index      *index.Index
	fs         vfs.FS
	dir        string
	settings   event.Settings
	removed    *removalState
	lastOffset uint64
	lastTime   int64
	segment    uint64 // first entry index of the last segment that was read into memory
}

// IndexFile returns the path of the index table stored next to a sealed segment. With these tables, rebuilding the
// index only requires copying.
func IndexFile(dir string, segment uint64) string {
	return filepath.Join(dir, fmt.Sprintf("%020d.idx", segment))
}

// load brings the index up to date with the log. It ingests the missing tables of sealed segments, rebuilds lost ones,
// and reads unsealed segments into memory.
func load(cfg Config, fsys vfs.FS, dir string, disk *replica.Disk, ix *index.Index, settings event.Settings) (*loadedShard, error) {
	l := &loadedShard{disk: disk, index: ix, fs: fsys, dir: dir, settings: settings, removed: newRemovalState()}
	if l.settings.History != 0 && l.settings.Shard != cfg.Number {
		return nil, errs.New(errs.Corrupt, "directory %s contains shard %d, expected shard %d; check whether directories were swapped", dir, l.settings.Shard, cfg.Number)
	}
	if cfg.Cluster != "" && l.settings.History != 0 && string(l.settings.Cluster) != cfg.Cluster {
		return nil, errs.New(errs.Corrupt, "directory %s belongs to cluster %s, but this node belongs to %s; check whether directories were swapped", dir, l.settings.Cluster, cfg.Cluster)
	}
	if err := errors.Join(fsys.RemoveAll(filepath.Join(dir, compactDir)), fsys.RemoveAll(filepath.Join(dir, repairDir))); err != nil {
		return nil, diskError(err, dir) // leftovers of a crash may contain erased events
	}
	if err := l.resetForeignIndex(); err != nil {
		return nil, err
	}
	in := map[uint64]index.SegmentSummary{}
	for _, m := range ix.Ingested() {
		in[m.Segment] = m
	}
	segs := disk.Log.Segments()
	startedAt := time.Now()
	for i, s := range segs {
		if err := l.loadSegment(cfg, s, in); err != nil {
			return nil, err
		}
		if cfg.Listener != nil && cfg.Listener.Loading != nil {
			cfg.Listener.Loading(i+1, len(segs), time.Since(startedAt))
		}
	}
	return l, l.loadRemovals()
}

// resetForeignIndex resets an index that is ahead of the log or refers to unknown segments, because the directory was
// restored or the index belongs to another one.
func (l *loadedShard) resetForeignIndex() error {
	sealed := map[uint64]bool{}
	for _, s := range l.disk.Log.Segments() {
		sealed[s.First] = s.Sealed
	}
	for _, m := range l.index.Ingested() {
		if !sealed[m.Segment] && m.Segment >= l.disk.Log.First() {
			return l.index.Reset()
		}
	}
	return nil
}

// loadSegment makes the index cover one segment. It prefers a table that the index already has (listed in in), then the
// table file next to the segment, and otherwise reads the segment's entries.
func (l *loadedShard) loadSegment(cfg Config, s seglog.Segment, in map[uint64]index.SegmentSummary) error {
	if m, ok := in[s.First]; ok && l.adoptEnd(s, m) {
		return nil
	}
	if s.Sealed && l.ingest(s.First) == nil {
		if m, ok := l.index.Summary(s.First); ok && l.adoptEnd(s, m) {
			return nil
		}
	}
	if err := l.read(cfg, s); err != nil {
		return err
	}
	if !s.Sealed {
		return nil
	}
	return l.rebuild(s)
}

// adoptEnd takes the log's last offset and time so far from m, the summary of a segment's index table. It returns false
// if the table is stale, because it was built for another generation of the file.
func (l *loadedShard) adoptEnd(s seglog.Segment, m index.SegmentSummary) bool {
	if m.Generation != s.Generation {
		return false
	}
	if offset, at := m.End(); offset > 0 {
		l.lastOffset, l.lastTime = offset, at
	}
	return true
}

// ingest ingests a segment's stored table. After any failure, the caller rebuilds the table.
func (l *loadedShard) ingest(segment uint64) error {
	return l.index.Ingest(segment, IndexFile(l.dir, segment))
}

// rebuild writes a new index table for a sealed segment that was read into memory, and ingests it.
func (l *loadedShard) rebuild(s seglog.Segment) error {
	file := IndexFile(l.dir, s.First)
	if err := l.fs.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := l.index.Build(s.First, file); err != nil {
		return err
	}
	return l.index.Ingest(s.First, file)
}

// read adds a segment's committed entries to the in-memory index.
func (l *loadedShard) read(cfg Config, s seglog.Segment) error {
	if s.Last == 0 || s.First > l.disk.LoadableIndex() {
		return nil
	}
	l.segment = s.First
	l.index.Begin(s.First)
	r := l.disk.Log.NewReader(readAhead)
	f := EntryDecoder{Shard: cfg.Number, LastOffset: l.lastOffset, LastTime: l.lastTime, Compacted: s.Generation > 0}
	for i := s.First; i <= min(s.Last, l.disk.LoadableIndex()); i++ {
		e, err := r.Entry(i)
		if err != nil {
			return err
		}
		if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
			continue
		}
		if f.LastOffset == 0 && s.First > 1 {
			p, err := preludeOf(e) // the log starts here; earlier entries were trimmed
			if err != nil {
				return err
			}
			f.LastOffset = p.FirstOffset - 1
		}
		if err := f.Decode(e); err != nil {
			return err
		}
		f.index(l.index)
	}
	l.lastOffset, l.lastTime = f.LastOffset, f.LastTime
	if s.Generation == 0 {
		return nil
	}
	removalInfo, err := removalInfoOf(l.disk.Log, s, &f)
	if err == nil {
		l.lastOffset = removalInfo.EndOffset
		l.index.SetRemovalInfo(removalInfo)
	}
	return err
}
