package shard

import (
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Stepped is a shard without goroutines, for the simulator. The caller decides when time passes, when a write reaches
// the disk and which messages arrive. It uses the same core, disk and index as a running Shard.
type Stepped struct {
	cfg      Config
	fs       vfs.FS
	dir      string
	disk     *replica.Disk
	ix       *index.Index
	core     *Core
	resolver *resolver

	offer *Manifest // the newest snapshot offer that TakeOffer has not returned yet
}

// OpenStepped opens a shard's directory with an index that the caller has opened.
func OpenStepped(cfg Config, fsys vfs.FS, dir string, voters []uint64, ix *index.Index) (*Stepped, error) {
	if err := finishInstall(cfg, fsys, dir); err != nil {
		return nil, err
	}
	disk, err := replica.OpenDisk(logOptions(cfg, fsys, dir, nil), voters)
	if err != nil {
		return nil, err
	}
	core, err := loadCore(cfg, fsys, dir, disk, ix)
	if err != nil {
		_ = disk.Close()
		return nil, err
	}
	return &Stepped{cfg: cfg, fs: fsys, dir: dir, disk: disk, ix: ix, core: core, resolver: newResolver(core)}, nil
}

// loadCore brings an index up to date with an opened log, and returns a core for both.
func loadCore(cfg Config, fsys vfs.FS, dir string, disk *replica.Disk, ix *index.Index) (*Core, error) {
	settings, err := settingsOf(disk, ix.FS(), dir)
	if err != nil {
		return nil, err
	}
	l, err := load(cfg, fsys, dir, disk, ix, settings)
	if err != nil {
		return nil, err
	}
	return openCore(cfg, l)
}

// Submit performs the calls' lookups and queues them.
func (s *Stepped) Submit(calls ...*event.Call) error {
	for _, call := range calls {
		t := &task{call: call}
		if err := s.resolver.resolve(t); err != nil {
			return err
		}
		s.core.Submit([]*task{t})
	}
	return nil
}

// Barrier calls done once every previously acknowledged write is applied locally.
func (s *Stepped) Barrier(deadline time.Time, done func(error)) {
	s.core.QueueBarrier(&readBarrier{deadline: deadline, done: done})
}

// Receive processes a Raft message from a peer.
func (s *Stepped) Receive(m *pb.Message) { s.core.Receive(m) }

// Tick advances time by one tick.
func (s *Stepped) Tick() { s.core.Tick() }

// Advance performs the work that is due and delivers outcomes. The caller must store the returned writes and send the
// messages.
func (s *Stepped) Advance(now time.Time) ([]*replica.Write, []*pb.Message, error) {
	step := s.core.Advance(now)
	if step.Offer != nil {
		s.offer = step.Offer
	}
	for _, d := range step.Done {
		d.finish()
	}
	for _, t := range step.Resolve {
		t.lookupErr = s.resolver.resolve(t)
		s.core.Resolved(t)
	}
	return step.Writes, step.Messages, step.Fatal
}

// Store makes writes durable, as replica.Pump does in a running Shard. Call Wrote afterward.
func (s *Stepped) Store(ws []*replica.Write) error { return s.disk.Store(ws) }

// Wrote reports to the core that writes are durable.
func (s *Stepped) Wrote(ws []*replica.Write) {
	for _, w := range ws {
		s.core.Wrote(w)
	}
}

// Mark appends a sync mark to the log, which proves after a crash that all earlier writes were complete. A running
// Shard does this when it is idle.
func (s *Stepped) Mark() error { return s.disk.Mark(s.core.rep.Status().Commit) }

// Preallocate preallocates the next segment.
func (s *Stepped) Preallocate() error { return s.disk.Log.Preallocate() }

// Seal seals every full, applied segment and then merges index tables as needed.
func (s *Stepped) Seal() error {
	if err := sealFull(s.disk.Log, s.ix, s.fs, s.dir, s.core.segment); err != nil {
		return err
	}
	for {
		if merged, err := s.ix.Merge(nil, nil); !merged || err != nil {
			return err
		}
	}
}

// Remove removes events like Shard.Remove. If deferred is set, the active segment stays open.
func (s *Stepped) Remove(deferred bool, build func(*event.Removal) error, done func(error)) {
	s.core.removals = append(s.core.removals, &removal{deferred: deferred, build: build, done: done})
}

// HasPendingRemovals reports whether this replica has files to compact or delete.
func (s *Stepped) HasPendingRemovals() bool {
	_, ok := nextCompaction(s.disk.Log, s.ix, s.core.removed.load(), func(seglog.Segment, *event.RemovalList) bool { return true })
	return ok || canDeleteTrimmed(s.disk.Log, s.core.removed.load(), false)
}

// Compact rewrites one segment without its removed events. It returns false if no segment is due.
func (s *Stepped) Compact() (bool, error) {
	all := func(seglog.Segment, *event.RemovalList) bool { return true }
	d, ok := nextCompaction(s.disk.Log, s.ix, s.core.removed.load(), all)
	if !ok {
		return false, nil
	}
	_, err := s.newCompactor().run(d)
	return err == nil, err
}

// newCompactor returns a compactor for the shard's files that neither pauses nor locks.
func (s *Stepped) newCompactor() *compactor {
	return &compactor{
		log: s.disk.Log, ix: s.ix, fs: s.fs, dir: s.dir, shard: uint64(s.cfg.Number),
		removed: s.core.removed, tail: s.core.tail, excludeReads: runDirectly,
	}
}

// runDirectly runs do. It replaces the exclusion of reads in a Stepped shard, which has no concurrent readers.
func runDirectly(do func() error) error { return do() }

// DeleteTrimmed deletes the files of trimmed segments, if that is safe yet.
func (s *Stepped) DeleteTrimmed() error {
	l := s.core.removed.load()
	if !canDeleteTrimmed(s.disk.Log, l, false) {
		return nil
	}
	return deleteTrimmed(s.disk.Log, s.ix, s.dir, l.Entry, runDirectly)
}

// IsRemoved reports whether an applied removal covers the event at an offset.
func (s *Stepped) IsRemoved(offset uint64) bool { return s.core.removed.load().isRemoved(offset) }

// Head returns the newest applied head of a stream.
func (s *Stepped) Head(topic, key []byte) (event.Head, error) {
	h, err := s.core.removed.load().head(s.ix, topic, key)
	return event.Head(h), err
}

// Status returns the shard's current status.
func (s *Stepped) Status() Status {
	return Status{Status: s.core.rep.Status(), History: s.core.settings.History, LastOffset: s.core.lastOffset, Serving: s.core.serving}
}

// Entries returns the stored entries in [lo, hi), so that replicas can be compared.
func (s *Stepped) Entries(lo, hi uint64) ([]replica.Entry, error) {
	var all []replica.Entry
	for lo < hi {
		es, err := s.disk.Log.Entries(lo, hi, 1<<30)
		if err != nil {
			return nil, err
		}
		all = append(all, es...)
		lo += uint64(len(es))
	}
	return all, nil
}

// TakeOffer returns and clears the newest snapshot offer from a leader, or nil if there is none.
func (s *Stepped) TakeOffer() *Manifest {
	m := s.offer
	s.offer = nil
	return m
}

// ReportSnapshot reports to the leader whether a replica has installed its offer.
func (s *Stepped) ReportSnapshot(id uint64, installed bool) { s.core.rep.ReportSnapshot(id, installed) }

// Members returns the leader's view of the group, or nil on a follower.
func (s *Stepped) Members() []replica.Member { return s.core.rep.Members() }

// ChangeConf changes the group's membership. It works only on the leader.
func (s *Stepped) ChangeConf(changes ...replica.ConfChange) error {
	return s.core.rep.ChangeConf(changes...)
}

// Conf returns the group's configuration as applied on this replica.
func (s *Stepped) Conf() replica.Conf { return s.core.rep.Conf() }

// ConfIndex returns the entry that created the current configuration.
func (s *Stepped) ConfIndex() uint64 { return s.disk.State.Load().ConfIndex }

// Transfer transfers leadership to another voter.
func (s *Stepped) Transfer(to uint64) { s.core.rep.Transfer(to) }

// LastStored returns the last entry on disk. lost is set if later entries may have been lost; see package replica.
func (s *Stepped) LastStored() (last uint64, lost bool) {
	return s.disk.Log.Last(), s.disk.RestrictionIndex() > 0
}

// VotingRestriction describes the entries that this replica may have acknowledged and lost, and the peers that it is
// waiting for.
func (s *Stepped) VotingRestriction() replica.VotingRestriction {
	return s.core.rep.VotingRestriction()
}

// RunIDs returns the ID that this replica got when it was last opened, and the newest such ID that it has recorded
// for each peer. Package replica uses them to detect a directory that was restored from a stale copy.
func (s *Stepped) RunIDs() (own uint64, peers map[uint64]uint64) { return s.core.rep.RunIDs() }

// Truncation returns the possibly incomplete last batch that was truncated at open, if any.
func (s *Stepped) Truncation() *seglog.Truncation { return s.disk.Truncation }

// Segments lists the log's segments.
func (s *Stepped) Segments() []seglog.Segment { return s.disk.Log.Segments() }

// SealedSegments lists the sealed segments, for a peer that compares or repairs its own.
func (s *Stepped) SealedSegments() []SealedSegment { return describeSealed(s.disk.Log.Segments()) }

// FirstRetainedEntry returns the index of the first untrimmed entry, or 0 if nothing was trimmed.
func (s *Stepped) FirstRetainedEntry() uint64 { return s.core.removed.load().Entry }

// Manifest returns a manifest of this replica's sealed segments, like Shard.Offer.
func (s *Stepped) Manifest() (Manifest, error) {
	return buildManifest(&s.cfg, s.disk, s.ix, s.core.settings.History, s.core.removed.load())
}

// Replace replaces a corrupt segment with the copy in another directory; see Scrubber.
func (s *Stepped) Replace(first uint64, from string) error {
	return s.newCompactor().replace(first, from)
}

// Index returns the shard's index.
func (s *Stepped) Index() *index.Index { return s.ix }

// Close closes the log. The caller remains responsible for the index.
func (s *Stepped) Close() error { return s.disk.Close() }
