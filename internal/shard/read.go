package shard

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

const (
	// readAhead is the number of bytes that a sequential reader reads from disk at once.
	readAhead = 512 << 10
	// batchBytes and batchEvents limit one batch. It is large enough to amortize the cost of a frame, and small enough
	// to stream smoothly.
	batchBytes  = 256 << 10
	batchEvents = 4096
	// initialArenaBytes is the initial size of a reader's buffer for events from disk.
	initialArenaBytes = 4 << 10
	// maxArenaBytes is the size up to which that buffer grows. A batch ends with a whole entry, usually of up to 1 MiB.
	maxArenaBytes = batchBytes + 1<<20
	// minPostings and maxPostings are how many postings a short and a long read fetch at once.
	minPostings = 16
	maxPostings = 128
	// batchOffsets limits the offsets that a filter may skip before the reader reports its progress.
	batchOffsets = 100_000
)

// startsAhead reports whether a read resumes at a position that this replica has not reached yet.
func (s *store) startsAhead(spec *event.ReadSpec) bool {
	last, _, _ := s.tail.end()
	return spec.From.Kind == event.AtPosition && spec.From.Position.Offset > last
}

// Read starts a read at the point given in spec. Unless spec allows stale results, it first waits until every
// previously acknowledged write is readable on this replica. The caller must close the reader.
func (s *Shard) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Backwards && spec.Follow {
		return nil, errs.New(errs.Invalid, "follow cannot be combined with a backwards read").With("field", "follow")
	}
	if !spec.Stale || s.startsAhead(&spec) {
		if err := s.readBarrier(ctx, &spec); err != nil {
			return nil, err
		}
	}
	if err := s.acquire(); err != nil {
		return nil, err
	}
	defer s.release()
	r := &reader{s: &s.store, spec: spec, remaining: spec.Limit}
	if spec.Failover {
		r.checkContact = s.checkContact
	}
	r.expandTypes()
	r.end, _, _ = s.tail.end()
	if err := r.seek(); err != nil {
		r.Close()
		return nil, s.reportCorruption(err)
	}
	return r, nil
}

// defaultReadTimeout is how long a read waits for a leader to confirm the commit index.
const defaultReadTimeout = 5 * time.Second

// readBarrier waits until every acknowledged write is readable. A read that follows the log waits for a leader until
// ctx is done or it fails over; any other read gives up after the read timeout.
func (s *Shard) readBarrier(ctx context.Context, spec *event.ReadSpec) error {
	if spec.Failover {
		return s.awaitContact(ctx)
	}
	if spec.Follow {
		return s.Barrier(ctx)
	}
	return s.barrierWithTimeout(ctx)
}

// barrierWithTimeout is like Barrier, but fails with errs.NoLeader after the read timeout.
func (s *Shard) barrierWithTimeout(ctx context.Context) error {
	if s.isCurrent() {
		return nil // saves the timer
	}
	limited, cancel := context.WithTimeout(ctx, cmp.Or(s.o.ReadTimeout, defaultReadTimeout))
	defer cancel()
	err := s.Barrier(limited)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		st := s.status.Load()
		if e := s.admission.rejection.Load(); e != nil && e.Code == errs.NoSpace && st.Leader != 0 {
			return errs.New(errs.NoLeader, "this node's replica of shard %d cannot catch up for the read, because its disk is full; use another node or a stale read", s.o.Number)
		}
		return errs.New(errs.NoLeader, "shard %d did not confirm the read in time: %s; retry, or use a stale read",
			s.o.Number, st.Conf.DelayCause(s.o.Replica, st.Leader))
	}
	return err
}

// reader iterates over a shard's events. It scans the log to read everything, uses the index's postings to read a
// stream or a topic, and uses the in-memory tail near the end.
type reader struct {
	s         *store
	spec      event.ReadSpec
	types     [][]byte       // the types in spec, with their aliases
	items     event.Query    // the query in spec, with the aliases of its types
	disk      *seglog.Reader // created on first use
	remaining uint64         // events remaining until the limit

	examined uint64 // number of events examined

	// next is the next offset to examine. In a backward read, it is the lowest offset already examined.
	next     uint64
	end      uint64 // the newest applied offset known to the reader
	reported uint64 // the value of next in the last batch returned

	start   *position.Position // see event.Batch.Start
	started bool               // a batch has been returned

	revision    uint64          // a stream's first revision to read, if the starting point determines it
	minRevision uint64          // events with a lower revision are skipped
	postings    *index.Iter     // of a stream or a topic
	finder      *index.Finder   // candidates for the filter, possibly a superset
	scanUpTo    uint64          // up to this offset, scan the log because any event may match
	at          []index.Posting // buffer for fetched
	fetched     []index.Posting // postings that were fetched but not yet examined
	lastEntry   uint64          // entry of the last posting consumed, or 0 after a skip
	commit      openCommit      // used only if the read reports commits

	startTrimmed  bool           // the starting point was trimmed, so the first batch reports the actual start
	resolved      uint64         // the actual start offset
	checked       uint64         // the newest removal that is known to have deleted nothing that the read needs
	swaps         uint64         // store.swaps when the postings were fetched
	live, done    bool           // caught up with the log at least once; nothing more to return
	progressTimer *time.Timer    // fires when a following read has reported nothing for a while
	fired         bool           // progressTimer has fired since it was last reset
	failed        error          // the terminal error, returned after the events found before it
	view          eventwire.View // the event being examined
	batch         event.Batch    // the batch being filled
	bytes         int            // total size of its events
	arena         []byte         // holds copies of the batch's events that were read from disk
	// cancelled is the Done channel of the current call of Next, if the read evaluates expressions.
	cancelled <-chan struct{}
	// checkContact is nil unless the read can fail over.
	checkContact func(ctx context.Context, grown <-chan struct{}) error
}

// Next returns the next batch of events, or io.EOF at the end of the read. A read that follows the log blocks until
// there is something to report. The batch is valid until the next call.
func (r *reader) Next(ctx context.Context) (event.Batch, error) {
	if r.spec.Where != nil || r.spec.Latest != nil {
		r.cancelled = ctx.Done()
	}
	for !r.done && r.failed == nil {
		if r.abandoned() {
			return event.Batch{}, ctx.Err()
		}
		r.batch = event.Batch{Events: r.batch.Events[:0], Commits: r.batch.Commits[:0]}
		r.arena, r.bytes, r.commit = r.arena[:0], 0, openCommit{}
		next, left, resolves, resolved := r.next, r.remaining, r.startTrimmed, r.resolved
		caughtUp, err := r.fillLocked()
		if errors.Is(err, errAbandoned) {
			// The batch may end inside a commit, so discard it. Another call reads it again.
			r.dropPostings()
			r.next, r.remaining, r.startTrimmed, r.resolved, r.lastEntry = next, left, resolves, resolved, 0
			return event.Batch{}, ctx.Err()
		}
		if err != nil {
			r.failed = r.s.reportCorruption(err)
			if r.dropOpenCommit(); len(r.batch.Events) > 0 {
				return r.finishBatch(), nil
			}
			break
		}
		unreported := caughtUp && !r.live && !r.spec.Backwards && (r.spec.Follow || r.spec.ReportEnd)
		r.done = r.limitReached() || caughtUp && !r.spec.Follow && !unreported
		switch {
		case len(r.batch.Events) > 0 || r.batch.Unmigrated.Events > 0 || !caughtUp || r.progressDue():
			return r.finishBatch(), nil
		case unreported:
			r.live, r.batch.Live = true, true
			return r.finishBatch(), nil
		case r.spec.Follow && r.progressTimerFired() && r.next != r.reported:
			return r.finishBatch(), nil
		case r.spec.Follow:
			if err := r.wait(ctx); err != nil {
				return event.Batch{}, err
			}
			r.expandTypes() // new aliases may have been registered
		}
	}
	if r.failed != nil {
		return event.Batch{}, r.failed
	}
	if r.start != nil && !r.started {
		r.batch.Live = true
		return r.finishBatch(), nil
	}
	return event.Batch{}, io.EOF
}

// finishBatch sets the batch's position to the reader's progress, even if the filter skipped every event.
func (r *reader) finishBatch() event.Batch {
	r.batch.Position, r.batch.Start, r.started = r.s.position(r.next-1), r.start, true
	if r.resolved > 0 {
		r.batch.ResolvedOffset, r.resolved = r.resolved, 0
	}
	r.reported = r.next
	if r.live {
		r.resetProgressTimer()
	}
	return r.batch
}

// file returns the reader of the log's files, which retains its position.
func (r *reader) file() *seglog.Reader {
	if r.disk == nil {
		r.disk = r.s.disk.Log.NewReader(readAhead)
	}
	return r.disk
}

// Close releases the reader's resources.
func (r *reader) Close() {
	r.dropPostings()
	if r.progressTimer != nil {
		r.progressTimer.Stop()
	}
}

// fillLocked calls fill while keeping the shard's log and index open.
func (r *reader) fillLocked() (caughtUp bool, err error) {
	if err := r.s.acquire(); err != nil {
		return false, err
	}
	defer r.s.release()
	return r.fill()
}

// fill adds the next events to the batch. caughtUp is set if there are no more for now.
func (r *reader) fill() (caughtUp bool, err error) {
	if err := r.checkTrimmed(); err != nil {
		return false, err
	}
	switch {
	case r.spec.Backwards && !r.usesIndex():
		return r.fillBackwards()
	case r.spec.Backwards:
		return r.fillPostings()
	}
	if r.next > r.end {
		r.dropPostings() // The iterator may have advanced past later events that were cut off.
		return true, nil
	}
	// Use the index until the reader has caught up, because most of the tail is irrelevant to it.
	if !r.usesIndex() || r.live {
		if es := r.s.tail.from(r.next); es != nil {
			return r.fillTail(es)
		}
	}
	if !r.usesIndex() {
		return r.fillLog(r.end)
	}
	return r.fillPostings()
}

// consider examines an event, adds it to the batch if it matches, and advances past it. copied is set if payload must
// be copied, because the next disk read overwrites it.
func (r *reader) consider(payload []byte, v *eventwire.View, copied bool) error {
	if l := r.s.removed.load(); l.isRemoved(v.Offset) {
		return r.skipRemoved(l, v.Offset)
	}
	if r.abandoned() {
		return errAbandoned
	}
	r.examined++
	wanted, err := r.match(payload, v)
	if err != nil {
		return err
	}
	r.advancePast(v.Offset)
	if wanted != nil {
		if r.startTrimmed {
			r.startTrimmed, r.resolved = false, v.Offset
		}
		r.addToBatch(wanted, copied && &wanted[0] == &payload[0])
		if r.spec.Commits && !r.spec.Backwards {
			r.addToCommit(v.Offset)
		}
	}
	return nil
}

// skipRemoved advances past an event that l has removed.
func (r *reader) skipRemoved(l *removalView, offset uint64) error {
	if r.abandoned() {
		return errAbandoned
	}
	r.examined++
	if err := r.checkMissed(l); err != nil { // the removal may be newer than this batch
		return err
	}
	r.advancePast(offset)
	return nil
}

// advancePast moves the reader past an offset.
func (r *reader) advancePast(offset uint64) {
	if r.next = max(r.next, offset+1); r.spec.Backwards { // the index may list expired events before the reader's position
		r.next = offset
	}
}

// addToBatch adds an event to the batch. If copied is set, it copies the bytes, which the next disk read would
// overwrite.
func (r *reader) addToBatch(payload []byte, copied bool) {
	if copied {
		start := len(r.arena)
		if start+len(payload) > cap(r.arena) {
			// Earlier events stay in the old array. Grow by doubling, since most readers need little.
			r.arena = make([]byte, 0, max(min(2*cap(r.arena), maxArenaBytes), initialArenaBytes, len(payload)))
			start = 0
		}
		r.arena = append(r.arena, payload...)
		payload = r.arena[start:len(r.arena):len(r.arena)]
	}
	if r.batch.Events == nil {
		r.batch.Events = make([][]byte, 0, minPostings)
	}
	r.batch.Events = append(r.batch.Events, payload)
	r.bytes += len(payload)
	if r.remaining > 0 {
		r.remaining--
	}
}

// limitReached reports whether the read has returned as many events as its limit allows.
func (r *reader) limitReached() bool { return r.spec.Limit > 0 && r.remaining == 0 }

// full reports whether the current batch should be returned without examining more events.
func (r *reader) full() bool {
	return r.limitReached() || r.bytes >= batchBytes || len(r.batch.Events) >= batchEvents || r.progressDue() || r.abandoned()
}

// errAbandoned interrupts a batch whose caller has stopped waiting. Next returns the context's error instead.
var errAbandoned = errors.New("read abandoned")

// abandoned reports whether the caller has stopped waiting for a read that evaluates expressions, which can be slow.
func (r *reader) abandoned() bool {
	if r.cancelled == nil {
		return false
	}
	select {
	case <-r.cancelled:
		return true
	default:
		return false
	}
}

// progressDue reports whether the reader has skipped enough offsets that it should report its progress, even without
// events.
func (r *reader) progressDue() bool { return distance(r.next, r.reported) > batchOffsets }

// distance returns the absolute difference of two offsets.
func distance(a, b uint64) uint64 { return max(a, b) - min(a, b) }
