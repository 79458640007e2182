package shard

import (
	"errors"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// maxUnsealed is the number of full segments that may wait to be sealed before appends are rejected.
	maxUnsealed = 4
	// prepareRetryInterval is the delay before retrying on a full disk.
	prepareRetryInterval = time.Second
)

// maintainer does a shard's background work outside the main loop, in two goroutines. run preallocates the next segment
// and seals full ones. merge merges index tables, deletes trimmed segments, compacts and packs.
type maintainer struct {
	s         *store
	admission *admission      // rejects appends on a full disk or a sealing backlog
	halted    <-chan struct{} // closed when the main loop stops
	wakeCh    chan struct{}   // wakes run
	stop      chan struct{}   // closed by close
	rejecting bool            // appends are being rejected for lack of space; used only by run
	// sealed is the segment before which everything is sealed and ingested.
	sealed         uint64
	merging        chan struct{} // wakes merge
	backpressureMu sync.Mutex    // serializes applyBackpressure
	tablesMu       sync.Mutex    // held while changing the index's tables
	outOfSpace     atomic.Bool   // set while there is no space for the next segment
	delayed        atomic.Bool   // set when a removal had to wait for a backup, or packing for another shard

	// compactMu serializes swapping and merging index tables. Acquire it before tablesMu.
	compactMu     longlock.Mutex
	deletedBefore uint64       // segments before this one are deleted, with their tables
	freedBytes    atomic.Int64 // bytes freed by removals since the shard was opened
	removals      removalHealth
	erasureCheck  erasureCheck
	savedCheck    uint64 // the offset of the saved erasureCheck; used only by merge
	packs         packState
	mergeProgress *health.Progress // of the current round of merges
	// firstConsidered holds, by segment, when its compaction was first delayed for a follower.
	firstConsidered map[uint64]time.Time
	hiddenFractions map[uint64]hiddenFraction // by segment
	bytesSincePause int                       // bytes that compaction has read since it last paused
	resumedAt       time.Time                 // when that pause ended
	lastEntry       uint64                    // last entry of the log at the previous pause
}

// newMaintainer returns a maintainer for the files of s. The caller starts its run and merge goroutines, which exit on
// close or when halted is closed.
func newMaintainer(s *store, a *admission, halted <-chan struct{}) *maintainer {
	return &maintainer{
		s: s, admission: a, halted: halted, hiddenFractions: map[uint64]hiddenFraction{}, removals: removalHealth{progress: s.o.Health.NewProgress()},
		wakeCh: make(chan struct{}, 1), stop: make(chan struct{}), merging: make(chan struct{}, 1),
		mergeProgress: s.o.Health.NewProgress(),
		packs: packState{
			incompressible: map[uint64]uint64{}, unreadable: map[uint64]time.Time{}, progress: s.o.Health.NewProgress(),
		},
	}
}

// wake makes run check for segments to preallocate or seal.
func (k *maintainer) wake() { wake(k.wakeCh) }

// wake signals c without blocking. A signal that is already pending is enough.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// close asks the maintainer's goroutines to exit. It does not wait for them.
func (k *maintainer) close() { close(k.stop) }

// run preallocates and seals segments whenever it is woken, and periodically to retry failures, until the shard stops.
func (k *maintainer) run() {
	again := time.NewTicker(prepareRetryInterval)
	defer again.Stop()
	for {
		k.preallocate()
		k.seal()
		select {
		case <-k.stop:
			return
		case <-k.halted:
			return
		case <-k.wakeCh:
		case <-again.C:
		}
	}
}

// seal seals the segments that have filled up since its last success.
func (k *maintainer) seal() {
	applying := k.s.status.Load().segment
	if applying == k.sealed {
		return
	}
	k.tablesMu.Lock()
	err := sealFull(k.s.disk.Log, k.s.ix, k.s.o.FS, k.s.o.Dir, applying)
	k.tablesMu.Unlock()
	if err != nil {
		k.s.o.Logger.Error("failed to seal segment; retrying", "error", err)
	} else {
		k.sealed = applying
		wake(k.merging)
	}
	k.applyBackpressure()
}

// preallocate creates the file for the next segment ahead of time, so that a full disk is noticed while the active
// segment still has room for the appends in flight. On a full disk, the shard rejects new appends until a later call
// succeeds. Other errors reject nothing; the next call retries.
func (k *maintainer) preallocate() {
	err := k.s.disk.Log.Preallocate()
	k.outOfSpace.Store(errs.CodeOf(err) == errs.NoSpace)
	switch {
	case err == nil && k.rejecting:
		k.rejecting = false
		k.admission.reject("space", nil)
		k.s.o.Logger.Info("disk space is available again; accepting appends")
	case errs.CodeOf(err) == errs.NoSpace && !k.rejecting:
		k.rejecting = true
		e := errs.New(errs.NoSpace, "no disk space for the next segment of shard %d; nothing was written, free space and retry", k.s.o.Number)
		k.admission.reject("space", e)
		k.s.o.Logger.Error("no disk space for the next segment; rejecting appends", "error", err)
	}
}

// applyBackpressure rejects appends while too many full segments wait to be sealed, because their index is in memory.
// The main loop also calls it whenever a segment fills up, since sealing may be slow or hang.
func (k *maintainer) applyBackpressure() {
	k.backpressureMu.Lock()
	defer k.backpressureMu.Unlock()
	waiting := len(unsealed(k.s.disk.Log, k.s.ix)) - 1 // exclude the active segment
	var e *errs.Error
	if waiting >= maxUnsealed {
		e = errs.New(errs.Busy, "writes are throttled because %d full segments of shard %d are waiting to be sealed; nothing was written, retry later", waiting, k.s.o.Number).With("reason", "sealing")
	}
	k.admission.reject("sealing", e)
}

// unsealed lists the segments whose index is in memory, oldest first: those that are not sealed or whose table is not
// ingested. Segments are processed in order, so these are always the last ones.
func unsealed(log *seglog.Log, ix *index.Index) []seglog.Segment {
	front := ix.FirstRetainedSegment()
	return slices.DeleteFunc(log.From(ix.Newest()+1), func(s seglog.Segment) bool { return s.Sealed && s.First < front })
}

// sealFull seals every segment before applying, oldest first. applying is the segment to which entries are currently
// being applied.
func sealFull(log *seglog.Log, ix *index.Index, fsys vfs.FS, dir string, applying uint64) error {
	for _, seg := range unsealed(log, ix) {
		if seg.First >= applying {
			return nil
		}
		if err := sealSegment(log, ix, fsys, dir, seg.First); err != nil {
			return err
		}
	}
	return nil
}

// sealSegment builds a full segment's index table, seals the segment, and has the index ingest the table. After a crash
// in between, the next start rebuilds or ingests the table.
func sealSegment(log *seglog.Log, ix *index.Index, fsys vfs.FS, dir string, first uint64) error {
	if first < ix.FirstRetainedSegment() {
		return log.Seal(first) // already trimmed and awaiting deletion
	}
	file := IndexFile(dir, first)
	if err := fsys.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if _, err := ix.Build(first, file); err != nil {
		return err
	}
	if err := log.Seal(first); err != nil {
		return err
	}
	return ix.Ingest(first, file)
}
