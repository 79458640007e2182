package source

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Core is the deterministic state machine of one source's worker during one leader term. It performs no I/O: the caller
// passes in the time and the results of earlier actions, and Next returns the actions to perform.
//
// Batches are written in order, with many appends in flight. Each append expects the event that the previous one
// adds to the checkpoint stream, so every append after a failed one also fails. Once all of them have an outcome, the
// core reloads the checkpoint to learn which were committed, and resends the others. If another worker has written in
// the meantime, the feed is reopened from that worker's checkpoint.
type Core struct {
	settings Settings
	writerID string
	recorder *recorder // nil unless the source captures tables

	loaded, loading bool   // whether the stored checkpoint has been loaded, or is being loaded
	revision        uint64 // revision of the checkpoint stream once all queued writes are committed
	changes         int    // number of patches since the last full checkpoint
	fullBytes       int    // size of the last full checkpoint that this worker wrote
	positioned      bool   // hasPosition of the committed checkpoint

	// checkpoint is the checkpoint including every received batch. If it has changes that are not yet part of a write,
	// written is the checkpoint without them; otherwise written is nil.
	checkpoint, written document
	advanced            bool  // the unwritten changes include batches without events
	notBefore           int64 // the latest Batch.NotBefore, in Unix nanoseconds

	writes     []*Write      // writes not yet known to be committed, in order
	serial     uint64        // number of writes that have been queued
	sent       int           // number of writes that have been returned by Next
	bytes      int           // total size of writes
	mustReload bool          // a write failed, so the checkpoint must be reloaded
	reloadAt   time.Time     // earliest time to load the checkpoint again
	logBackoff time.Duration // current backoff for log errors
	logErr     error         // why the log rejects writes, or nil

	feed           feedState
	openedAt       time.Time // when the latest feed was opened
	mustClose      bool      // the feed must be closed
	committed      []*Write  // committed writes not yet reported to the observer
	receivedBatch  uint64    // number of the feed's latest batch
	committedBatch uint64    // committedBatch of the feed's latest committed batch
	confirmed      uint64    // number of the latest batch that was confirmed to the feed

	reopenAt        time.Time     // earliest time to reopen the feed
	upstreamBackoff time.Duration // current backoff for upstream errors
	upstreamErr     error         // current upstream error, or nil
	lastErr         error         // most recent upstream error, kept after recovery
	lastErrAt       time.Time     // when lastErr occurred
	resume          resumeRequest
}

// Settings are the options that a Core takes from the source's definition.
type Settings struct {
	// Resync enables an automatic resync after a gap that a new snapshot can repair.
	Resync bool
	// Observed makes the core keep committed writes until TakeCommitted is called.
	Observed bool
	// SourceID and Name are set if the source captures tables, and therefore records its coverage.
	SourceID, Name string
}

// feedState is the lifecycle state of a Core's feed.
type feedState uint8

const (
	feedClosed feedState = iota
	feedOpening
	feedOpen
	feedClosing
)

// Write describes one commit: the events of a batch and the matching checkpoint update.
type Write struct {
	Events []Event
	Tables []*tabledef.Table
	// Patch is a merge patch for the checkpoint. Full is the resulting checkpoint if the commit also stores a full
	// copy, and nil otherwise.
	Patch, Full []byte
	// Expect is the expected revision of the checkpoint stream.
	Expect uint64
	// RegenerateIDs replaces the IDs of all events with generated ones. It is set when an upstream ID was already used
	// for a different event.
	RegenerateIDs bool
	// Built caches the commit on behalf of the caller. If it is nil, the commit must be built or rebuilt.
	Built any
	// Marks are copied from the batch. Outcome is the result of the append, if the log reported one.
	Marks   []Mark
	Outcome event.Outcome

	number         uint64 // the batch number, or 0 if the write has no batch
	notBefore      int64
	size           int
	returned, done bool // whether the append has returned, and whether it is committed
	resumes        bool // the write stores a resume patch
	positioned     bool // hasPosition of the resulting checkpoint

	// serial identifies the write within its worker. follows is set if it must directly follow the previous one. Expect
	// alone would admit it after one event of another writer, which makes the previous write fail.
	serial  uint64
	follows bool

	records  []keyedRecord
	internal bool // the write stores only records or a heartbeat, and does not count as progress
	opens    bool // it opens a span
}

// Actions lists the operations that the caller of Next must perform.
type Actions struct {
	// Load asks for the checkpoint to be read from the log.
	Load bool
	// Open, if not nil, is the checkpoint at which to open a feed. Close asks for the feed to be closed.
	Open  Checkpoint
	Close bool
	// Sync asks for a call of CoverageFeed.Sync.
	Sync bool
	// AcceptBatches reports whether the core can accept more batches.
	AcceptBatches bool
	// Write lists commits to append in order, without waiting for one to finish before submitting the next.
	Write []*Write
	// Confirm is the number of the batch up to which everything is committed, or 0 if that has not changed.
	Confirm uint64
	// Wake is the time at which to call Next again even if nothing happens. It is zero if no timer is needed.
	Wake time.Time
}

const (
	initialUpstreamBackoff, maxUpstreamBackoff = time.Second, time.Minute
	// maxObservedBackoff caps the reconnect backoff for Kafka-backed topics, where every append waits for the source.
	maxObservedBackoff = 2 * time.Second
	// initialLogBackoff and maxLogBackoff bound the backoff when the log is busy or full.
	initialLogBackoff, maxLogBackoff = 10 * time.Millisecond, time.Second
	// maxWrites and maxBytes limit the writes in flight. They are large enough to keep the disk busy, but only a small
	// part of a shard's queue.
	maxWrites, maxBytes = 4096, 8 << 20
	// fullInterval is the number of patches after which a full checkpoint is written. A large checkpoint is written
	// less often, so that it costs at most fullBytesPerPatch for each commit.
	fullInterval, fullBytesPerPatch = 100, 64
	// fullBytesPerHeartbeat replaces fullBytesPerPatch while a source is idle, to keep it below 5 MB a day.
	fullBytesPerHeartbeat = 8
)

// NewCore returns a Core. writerID must be unique among all workers.
func NewCore(set Settings, writerID string) *Core {
	c := &Core{settings: set, writerID: writerID}
	if set.SourceID != "" {
		c.recorder = &recorder{sourceID: set.SourceID, name: set.Name}
	}
	return c
}

// Next returns the actions to perform now.
func (c *Core) Next(now time.Time) (do Actions) {
	if !c.loaded || c.mustReload {
		switch {
		case c.loading || c.Busy():
		case now.Before(c.reloadAt):
			do.Wake = c.reloadAt
		default:
			c.loading, do.Load = true, true
		}
		return do
	}
	c.stepCoverage(now, &do)
	switch c.feed {
	case feedOpen:
		if c.mustClose || c.resume.pending() {
			c.feed, do.Close = feedClosing, true
		} else {
			do.AcceptBatches = len(c.writes) < maxWrites && c.bytes < maxBytes
		}
	case feedClosed:
		do.Wake = c.reopen(now, &do)
	}
	if do.Write = c.writes[c.sent:len(c.writes):len(c.writes)]; len(do.Write) > 0 {
		c.sent = len(c.writes)
	}
	if c.feed == feedOpen && c.committedBatch > c.confirmed {
		c.confirmed, do.Confirm = c.committedBatch, c.committedBatch
	}
	return do
}

// reopen opens the next feed once the backoff has elapsed and every write of the previous feed is committed. It first
// writes a pending resume request to the checkpoint.
func (c *Core) reopen(now time.Time, do *Actions) (wake time.Time) {
	switch {
	case len(c.writes) > 0:
	case c.resume.pending():
		c.discardUnwritten()
		if c.checkpoint.apply(c.resume.patch()) == nil {
			c.enqueue(&Write{resumes: true}, c.resume.patch())
		}
	case now.Before(c.reopenAt):
		return c.reopenAt
	default:
		c.discardUnwritten()
		c.feed, c.mustClose, c.committedBatch, c.confirmed = feedOpening, false, 0, 0
		c.receivedBatch = 0
		do.Open = c.checkpoint.connectorState()
	}
	return wake
}

// Loaded reports the result of reading the checkpoint from the log.
func (c *Core) Loaded(now time.Time, s storedCheckpoint, err error) {
	c.loading = false
	if err != nil {
		c.backOff(now, err)
		return
	}
	if c.mustReload = false; !c.loaded || !c.reconcile(now, s) {
		c.dropWrites()
		c.loaded, c.mustClose = true, true
		c.revision, c.changes = s.revision, s.changes
		c.positioned = s.at.hasPosition()
		c.adoptCoverage(now, s)
		c.adopt(s.at)
	}
}

// reconcile determines from the stored checkpoint which writes were committed, and queues the others to be sent again.
// It returns false if another worker has written.
func (c *Core) reconcile(now time.Time, s storedCheckpoint) bool {
	first, revision := c.committedRevision(), s.revision
	if revision < first || revision > first && (s.at.writer() != c.writerID || revision > c.revision) {
		return false
	}
	for i, w := range c.writes {
		if w.returned = false; uint64(i) < revision-first {
			w.returned, w.done = true, true
		}
	}
	if c.recorder != nil && revision > first { // the offsets of those writes are unknown
		c.recorder.lastChange = s.end
	}
	c.sent = int(revision - first)
	c.dropDone(now)
	if len(c.writes) > 0 { // the index does not retain the ID of its predecessor forever
		c.writes[0].follows = false
	}
	return true
}

// adopt makes a stored checkpoint the current one. The next write also records this worker's ID.
func (c *Core) adopt(stored document) {
	c.checkpoint, c.written, c.advanced = stored, nil, false
	if stored.writer() != c.writerID {
		c.written = stored.clone()
		_ = c.checkpoint.apply(stored.writerPatch(c.writerID))
	}
}

// discardUnwritten drops the checkpoint changes that were never written, which restores the state of a newly started
// worker.
func (c *Core) discardUnwritten() {
	if c.written != nil {
		c.adopt(c.written)
	}
}

// WriteDone reports the result of a write.
func (c *Core) WriteDone(now time.Time, w *Write, err error) {
	if w.returned = true; err == nil {
		w.done = true
		c.dropDone(now)
		return
	}
	if c.mustReload = true; !w.amend(err) {
		c.backOff(now, err)
	}
}

// backOff records a log error and delays the next attempt.
func (c *Core) backOff(now time.Time, err error) {
	// Writes after a failed one always conflict, so keep the first cause.
	if c.logErr == nil || errs.CodeOf(err) != errs.Conflict {
		c.logErr = err
	}
	if now.Before(c.reloadAt) {
		return
	}
	c.logBackoff = min(max(2*c.logBackoff, initialLogBackoff), maxLogBackoff)
	c.reloadAt = now.Add(c.logBackoff)
}

// amend modifies a write that can never succeed in its current form, and reports whether it changed anything.
func (w *Write) amend(err error) bool {
	e := errs.As(err)
	switch {
	case e.Code == errs.Conflict && e.Details["topic"] != event.Cursors:
		// The stream received new events after its deletion was decided, so the row exists again. Drop the deletion.
		left := slices.DeleteFunc(slices.Clone(w.Events), func(one Event) bool {
			return one.Revision != 0 && one.Topic == e.Details["topic"] && one.Key == e.Details["key"]
		})
		if len(left) == len(w.Events) {
			return false // the topic does not accept writes from this source
		}
		w.Events = left
	case e.Code == errs.Invalid && !w.RegenerateIDs:
		w.RegenerateIDs = true
	default:
		return false
	}
	w.Built = nil
	return true
}

// dropDone removes the committed writes from the front of the queue.
func (c *Core) dropDone(now time.Time) {
	for len(c.writes) > 0 && c.writes[0].done {
		w := c.writes[0]
		c.writes[0] = nil
		c.writes, c.sent, c.bytes = c.writes[1:], c.sent-1, c.bytes-w.size
		c.committedBatch = max(c.committedBatch, w.number)
		c.positioned = w.positioned
		if c.settings.Observed {
			c.committed = append(c.committed, w)
		}
		c.recordCommit(now, w)
		c.logBackoff, c.logErr = 0, nil
		if !w.internal {
			c.upstreamBackoff = 0
		}
		if w.resumes {
			c.resume.written()
		}
	}
}

// TakeCommitted returns the writes committed since the previous call, in order.
func (c *Core) TakeCommitted() (all []*Write) {
	all, c.committed = c.committed, nil
	return all
}

// dropWrites discards the write queue.
func (c *Core) dropWrites() { c.writes, c.sent, c.bytes = nil, 0, 0 }

// Opened reports the result of opening a feed.
func (c *Core) Opened(now time.Time, err error) {
	if err != nil {
		c.feed = feedClosed
		c.fail(now, err)
		return
	}
	c.feed, c.upstreamErr, c.openedAt = feedOpen, nil, now
}

// FeedFailed reports that the feed failed and will return no more batches.
func (c *Core) FeedFailed(now time.Time, err error) {
	if c.isStreaming() {
		c.mustClose = true
		c.fail(now, err)
	}
}

// Closed reports that the feed has been closed.
func (c *Core) Closed() { c.feed = feedClosed }

// Received passes a batch to the core. A batch that arrives while the feed is closing is dropped; the next feed
// delivers it again.
func (c *Core) Received(now time.Time, b Batch) {
	if !c.isStreaming() {
		return
	}
	endsSpans, err := c.recordBatch(now, &b)
	if err != nil {
		c.FeedFailed(now, err)
		return
	}
	c.receivedBatch = b.Number
	if !b.NotBefore.IsZero() {
		c.notBefore = max(c.notBefore, b.NotBefore.UnixNano())
	}
	write := len(b.Events) > 0 || len(b.Tables) > 0 || b.ForceCheckpoint || endsSpans
	if !write {
		if c.advanced = true; c.written == nil {
			c.written = c.checkpoint.clone()
		}
	}
	if err := c.checkpoint.apply(b.Patch); err != nil {
		c.FeedFailed(now, err)
	} else if write {
		c.enqueue(&Write{Events: b.Events, Tables: b.Tables, Marks: b.Marks, number: b.Number}, b.Patch)
	}
}

// enqueue appends w to the write queue. patch is its checkpoint update; if there are earlier unwritten changes, a
// combined patch is computed instead.
func (c *Core) enqueue(w *Write, patch []byte) {
	if w.Patch = patch; c.written != nil {
		w.Patch, c.written, c.advanced = c.written.diff(c.checkpoint).encode(), nil, false
	}
	if len(w.Patch) == 0 {
		w.Patch = []byte("{}")
	}
	w.Patch = c.withHeartbeat(w.Patch)
	fullBytesPerWrite := fullBytesPerPatch
	if w.internal {
		fullBytesPerWrite = fullBytesPerHeartbeat
	}
	c.changes++
	if c.revision == 0 || c.changes >= max(fullInterval, c.fullBytes/fullBytesPerWrite) {
		w.Full, c.changes = c.checkpoint.encode(), 0
		c.fullBytes = len(w.Full)
	}
	w.Expect, w.notBefore = c.revision, max(w.notBefore, c.notBefore)
	w.positioned = c.checkpoint.hasPosition()
	c.revision++
	c.serial++
	w.serial, w.follows = c.serial, len(c.writes) > 0
	w.size = len(w.Patch) + len(w.Full) + sizeOf(w.Events) + definitionsSize(w.Tables)
	c.writes, c.bytes = append(c.writes, w), c.bytes+w.size
}

// FinalWrites returns the writes to submit when the worker stops, including any checkpoint progress made without
// events.
func (c *Core) FinalWrites() []*Write {
	if c.advanced && !c.mustReload && c.isStreaming() {
		c.enqueue(&Write{}, nil)
	}
	c.recordStop()
	if c.mustReload || c.sent == len(c.writes) {
		return nil
	}
	some := c.writes[c.sent:]
	c.sent = len(c.writes)
	return some
}

// Busy reports whether any submitted write has not returned yet.
func (c *Core) Busy() bool {
	return slices.ContainsFunc(c.writes[:c.sent], func(w *Write) bool { return !w.returned })
}

// CommittedBatch returns the number of the feed's latest committed batch.
func (c *Core) CommittedBatch() uint64 { return c.committedBatch }
