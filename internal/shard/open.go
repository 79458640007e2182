package shard

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Open opens a shard's directory, brings the index up to date with the log, and starts the shard.
func Open(o Options) (*Shard, error) {
	if err := finishInstall(o.Config, o.FS, o.Dir); err != nil {
		return nil, fmt.Errorf("install segments of shard %d: %w", o.Number, err)
	}
	disk, err := replica.OpenDisk(logOptions(o.Config, o.FS, o.Dir, o.LogListener), o.Voters)
	if err != nil {
		return nil, fmt.Errorf("open log of shard %d: %w", o.Number, err)
	}
	if o.RecordReplica != nil {
		if err := o.RecordReplica(); err != nil {
			_ = disk.Close()
			return nil, fmt.Errorf("record replica of shard %d: %w", o.Number, err)
		}
	}
	if disk.Truncation != nil && o.Listener != nil && o.Listener.Truncated != nil {
		o.Listener.Truncated(*disk.Truncation)
	}
	settings, err := settingsOf(disk, o.IndexFS, o.Dir)
	if err != nil {
		_ = disk.Close()
		return nil, fmt.Errorf("load shard %d: %w", o.Number, err)
	}
	io := index.Options{Dir: o.IndexDir, FS: o.IndexFS, BlockCacheBytes: o.Limits.BlockCacheBytes, HeadsCacheBytes: o.Limits.HeadsCacheBytes, IDWindow: idWindow(o.Config, settings), Listener: o.IndexListener}
	io.ReserveBytes = 2 * o.MinFreeDisk // reads cause posting tables to be built, and must not stop appends
	if o.tune != nil {
		o.tune(&io)
	}
	ix, err := index.Open(io)
	if err != nil {
		_ = disk.Close()
		return nil, fmt.Errorf("open index of shard %d: %w", o.Number, err)
	}
	s, err := start(o, disk, ix, settings)
	if err != nil {
		_ = ix.Close()
		_ = disk.Close()
		return nil, err
	}
	return s, nil
}

// idWindow returns the number of events whose IDs the index must be able to find. The setting in the shard's log
// overrides the current configuration.
func idWindow(cfg Config, settings event.Settings) uint64 {
	configured := uint64(cfg.Limits.IDWindowEvents)
	if settings.History == 0 {
		return configured
	}
	if kept := settings.IDWindowEvents; kept != configured || settings.IDWindow != cfg.Limits.IDWindow {
		cfg.Logger.Warn("ignoring the configured deduplication window; it is fixed when a shard is created", "events", kept, "age", settings.IDWindow, "configured_events", configured, "configured_age", cfg.Limits.IDWindow)
	}
	return settings.IDWindowEvents
}

// logOptions returns the options for opening a shard's log in dir. l may be nil.
func logOptions(cfg Config, fsys vfs.FS, dir string, l *seglog.Listener) seglog.Options {
	return seglog.Options{FS: fsys, Dir: dir, Shard: uint64(cfg.Number), SegmentBytes: cfg.Limits.SegmentBytes, MaxBatchEntries: maxBatchEntries, Salvage: cfg.Salvage, Salt: cfg.Salt, Listener: l}
}

// maxBatchEntries limits the entries in one write, and with it the entries that a corrupt last batch may have held.
const maxBatchEntries = 1024

// start brings an opened index up to date with its log, creates the core, and starts the shard's goroutines.
func start(o Options, disk *replica.Disk, ix *index.Index, settings event.Settings) (*Shard, error) {
	o.Shared = o.Scheduler.Shared
	l, err := load(o.Config, o.FS, o.Dir, disk, ix, settings)
	if err != nil {
		return nil, fmt.Errorf("load shard %d: %w", o.Number, err)
	}
	core, err := openCore(o.Config, l)
	if err != nil {
		return nil, err
	}
	s := newShard(o, core)
	loop := &mainLoop{
		o: &s.o, core: core, store: &s.store, mail: &s.mail, admission: &s.admission, pump: s.pump, maint: s.maint,
		stop: s.stop, group: &s.group,
	}
	if o.OnLeadership != nil {
		loop.onLeadership = func(term uint64) { o.OnLeadership(s, term) }
	}
	loop.publish()
	s.maint.loadErasureCheck()
	s.group.Go(loop.run)
	s.group.Go(s.pump.Run)
	s.group.Go(s.maint.run)
	s.group.Go(s.maint.merge)
	return s, nil
}

// newShard connects a shard's components around the log and index of its core. It starts no goroutines.
func newShard(o Options, core *Core) *Shard {
	s := &Shard{
		store: store{
			o: o, disk: core.disk, ix: core.ix, resolver: newResolver(core), tail: core.tail, removed: core.removed,
			progressInterval: progressInterval,
		},
		admission: admission{shard: o.Number, limit: o.Limits.UncommittedBytes, rejections: map[string]*errs.Error{}},
		stop:      make(chan struct{}),
	}
	s.mail = mailbox{admission: &s.admission, wakeCh: make(chan struct{}, 1), halted: make(chan struct{})}
	s.pump = replica.NewPump(s.disk, s.mail.postWritten)
	s.pump.OnDiskFull, s.pump.Scheduler = s.diskFull, o.Scheduler
	if o.NeededByBackup != nil {
		s.DelayRemovals(func(entry uint64) bool { return o.NeededByBackup(entry, s.disk.Log.SealedBefore(0)-1) })
	}
	s.maint = newMaintainer(&s.store, &s.admission, s.mail.halted)
	return s
}

// openCore creates the core for a loaded directory.
func openCore(cfg Config, l *loadedShard) (*Core, error) {
	c := newCore(cfg, l)
	c.tail.set(l.lastOffset)
	var err error
	if c.lastEvent, err = l.index.NewestExcluding(systemTopics[:], l.lastOffset); err != nil {
		return nil, err
	}
	if err := c.loadSchemaVersion(); err != nil {
		return nil, err
	}
	rep, err := replica.Open(replica.Config{
		ID: cfg.Replica, Disk: l.disk, ElectionTicks: electionTicks, HeartbeatTicks: heartbeatTicks,
		EntryBytes: uint64(cfg.Limits.EntryBytes), UncommittedBytes: uint64(cfg.Limits.UncommittedBytes),
		CacheBytes: tailBytes, Logger: cfg.Logger, CatchUpSegments: cfg.CatchUpSegments, Snapshot: c.snapshot, OnCorruption: cfg.corruptionCallback(), Name: cfg.NodeName,
	}, c)
	if err != nil {
		return nil, fmt.Errorf("open Raft group of shard %d: %w", cfg.Number, err)
	}
	c.rep, c.confirms.rep = rep, rep
	return c, nil
}
