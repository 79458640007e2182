package retention

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/shard"
)

// An erasure has two steps. The events are hidden from readers immediately, and the files are rewritten once the event
// IDs have left the deduplication window. Pending work is stored in the log (see event.Erasures). A new leader resumes
// after the checkpoint up to which all erasures are complete.

const (
	// maxSelected is the maximum number of events in one removal.
	maxSelected = 1 << 20
	// maxPending limits a shard's pending erasures, which are held in memory.
	maxPending = 100_000
	// maxScheduled is the number of pending erasures at which they stop waiting for Options.EraseEvery.
	maxScheduled = maxPending / 2
	// maxUpdatesPerCommit is the maximum number of erasures whose progress one commit records.
	maxUpdatesPerCommit = 256
)

// eraseJob processes the erasures of one shard during one term.
type eraseJob struct {
	w *Worker
	eraseState

	// Requests use these fields concurrently.
	count       atomic.Int64 // len(pending)
	pausedUntil atomic.Int64 // the end of the last pause that has delayed a rewrite, in Unix nanoseconds
	mu          sync.Mutex
	hiddenUpTo  uint64        // erasures up to this offset are hidden from readers
	changed     chan struct{} // closed when hiddenUpTo advances
}

// eraseState is the part of an eraseJob that only its rounds use. A panic discards it.
type eraseState struct {
	started      bool
	pending      map[string]*event.Erasure // pending erasures, by name
	revisions    map[string]uint64         // log revision of each pending erasure
	firstOffsets map[string]uint64         // offset of the first event of each pending erasure
	hasCompleted bool                      // an erasure has completed since the checkpoint
	readPos      event.Point               // how far @erasures has been read
	newest       uint64                    // offset of the newest erasure event read
	checkpoint   uint64                    // stored checkpoint: all erasures up to this offset are complete
	lastRewrite  time.Time                 // when a file rewrite was last requested
	sealing      uint64                    // this job's newest removal that sealed its segment
	rollPause    time.Duration             // the minimum time between lastRewrite and a roll for a blocked erasure
}

// beginEraseJob returns the job that carries out deletions and erasures, with the state of a new leader. Only the first
// call sets w.eraseJob, because requests use it concurrently.
func beginEraseJob(w *Worker) func(context.Context) error {
	if w.eraseJob == nil {
		w.eraseJob = &eraseJob{w: w, changed: make(chan struct{})}
	}
	e := w.eraseJob
	e.eraseState = eraseState{
		pending: map[string]*event.Erasure{}, revisions: map[string]uint64{}, firstOffsets: map[string]uint64{},
	}
	e.count.Store(0)
	return e.run
}

// run reads new requests, hides or erases the events of those that are due, and saves the checkpoint.
func (e *eraseJob) run(ctx context.Context) error {
	for {
		if err := e.readRequests(ctx); err != nil {
			return err
		}
		if err := e.locateTombstones(ctx); err != nil {
			return err
		}
		hide, erase, err := e.nextBatch()
		if err != nil {
			return err
		}
		if len(hide)+len(erase) == 0 {
			break
		}
		if err := e.remove(ctx, hide, false); err != nil {
			return err
		}
		if err := e.remove(ctx, erase, true); err != nil {
			return err
		}
	}
	e.notifyHidden()
	if err := e.saveCheckpoint(ctx); err != nil {
		return err
	}
	return e.rollIfOverdue(ctx)
}

// nextBatch returns the erasures whose events must be hidden now, and those whose files must be rewritten now. A due
// erasure that waits to be batched with others is hidden in the meantime.
func (e *eraseJob) nextBatch() (hide, erase []*event.Erasure, err error) {
	if hide, erase = e.due(); len(erase) == 0 || e.lastRewrite.IsZero() {
		return hide, erase, nil
	}
	stats, err := e.w.Shard.SegmentStats()
	if err != nil || !e.mustWait(erasePause(e.w.fragmentation(stats))) {
		return hide, erase, err
	}
	for _, one := range erase {
		if !one.Removed {
			hide = append(hide, one)
		}
	}
	return hide, nil, nil
}

// mustWait reports whether a due rewrite must wait for a pause after the last one, whose end it records for receipts.
func (e *eraseJob) mustWait(pause time.Duration) bool {
	end := e.lastRewrite.Add(pause)
	waits := end.After(e.w.Clock.Now())
	if waits {
		e.pausedUntil.Store(end.UnixNano())
	}
	return waits
}

// pauseEnd returns the time for which a due rewrite waits, or zero if none does. It is safe for concurrent use.
func (e *eraseJob) pauseEnd() time.Time {
	if end := time.Unix(0, e.pausedUntil.Load()); end.After(e.w.Clock.Now()) {
		return end.UTC()
	}
	return time.Time{}
}

// rollIfOverdue seals the open segment if its removals have waited long enough, since files are rewritten only after
// the segment is sealed. A deletion, such as the one that a derived topic makes of an erased stream, may be blocking an
// earlier erasure. The first roll for that is immediate, and further ones back off.
func (e *eraseJob) rollIfOverdue(ctx context.Context) error {
	waits, erases := e.w.Shard.PendingRemovals()
	if !waits {
		return nil
	}
	stats, err := e.w.Shard.SegmentStats()
	if err != nil || len(stats) == 0 {
		return err
	}
	now := e.w.Clock.Now()
	open := &stats[len(stats)-1]
	old := open.FirstTime > 0 && now.Sub(time.Unix(0, open.FirstTime)) >= maxDeletionDelay
	blocked := erases && e.w.Shard.LastRemoval() != e.sealing
	if open.Sealed || !old && (!blocked || e.mustWait(max(erasePause(e.w.fragmentation(stats)), e.rollPause))) {
		return nil
	}
	e.lastRewrite, e.rollPause = now, min(2*e.rollPause+time.Second, maxRollPause)
	if err := e.w.Shard.Remove(ctx, emptyRemoval); err != nil {
		return err
	}
	e.sealing = e.w.Shard.LastRemoval()
	return nil
}

// locateTombstones finds the tombstone of each pending erasure that was committed together with one and so does not
// know its revision yet.
func (e *eraseJob) locateTombstones(ctx context.Context) error {
	tracer := e.w.newTracer()
	for name, one := range e.pending {
		if one.End > 0 {
			continue
		}
		located, err := e.w.locateTombstone(ctx, tracer, *one)
		if err != nil {
			return err
		}
		e.pending[name] = &located
	}
	return nil
}

// locateTombstone returns a source's erasure with its range and deadline. The tombstone may have expired or been compacted
// meanwhile, and the events before it may still be in the files.
func (w *Worker) locateTombstone(ctx context.Context, tracer *tracer, e event.Erasure) (event.Erasure, error) {
	topic, key := []byte(e.Topic), []byte(e.Key)
	byID := shard.Span{Topic: topic, Key: key, First: 1, End: math.MaxUint64, ID: []byte(e.Tombstone)}
	tombstone, err := w.Shard.StoredExtent(byID)
	if err != nil {
		return e, err
	}
	if tombstone.Events > 0 {
		e.End = tombstone.To
		e.Offset = tombstone.LastOffset
		e.Requested = tombstone.Last.UTC()
	} else {
		// The earlier events were hidden no later than the tombstone, so all readable events follow it.
		oldest, err := w.readOne(ctx, event.ReadSpec{Topic: topic, Key: key})
		if err != nil {
			return e, err
		}
		e.End = w.Shard.RevisionFloor(topic) + 1
		if oldest != nil {
			e.End = oldest.Revision
			e.Offset = min(e.Offset, oldest.Offset-1)
		}
	}
	e.Cause = event.CauseCopy // a source of release 0.5 records none
	if err := tracer.inheritInCopy(ctx, w.Log, &e); err != nil {
		return e, err
	}
	extent, err := w.Shard.Extent(shard.Span{Topic: topic, Key: key, First: e.First, End: e.End})
	if err == nil {
		err = w.countEvents(ctx, &e, extent)
	}
	e.Due = earlierDeadline(e.Due, w.dueAfter(e.Requested, extent.Last))
	return e, err
}

// due returns the erasures whose events must be hidden, and those whose files must be rewritten now.
func (e *eraseJob) due() (hide, erase []*event.Erasure) {
	now := e.w.Clock.Now()
	isFull := e.w.EraseEvery > 0 && len(e.pending) >= maxScheduled
	for _, one := range e.pending {
		switch {
		case !one.Due.IsZero() && (isFull || !one.Due.After(now)):
			erase = append(erase, one)
		case !one.Removed:
			hide = append(hide, one)
		}
	}
	byName := func(a, b *event.Erasure) int { return cmp.Compare(a.Name(), b.Name()) }
	slices.SortFunc(hide, byName)
	slices.SortFunc(erase, byName)
	return hide, erase
}

// readRequests reads the erasure events written since the last round.
func (e *eraseJob) readRequests(ctx context.Context) error {
	if !e.started {
		if err := e.loadCheckpoint(ctx); err != nil {
			return err
		}
		e.started = true
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: e.readPos, ReportEnd: true}
	for batch, err := range logscan.Resume(ctx, e.w.Log.Read, spec) { // trimmed erasures were carried forward
		if err != nil {
			return err
		}
		for _, b := range batch.Events {
			if err := e.applyEvent(b); err != nil {
				return err
			}
		}
		e.readPos = event.Point{Kind: event.AtPosition, Position: batch.Position}
	}
	return nil
}

// applyEvent updates the pending erasures with one event of @erasures.
func (e *eraseJob) applyEvent(recorded []byte) error {
	var r eventwire.Recorded
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil || r.Key == "" {
		return err
	}
	one, err := event.ParseErasure(r.Key, r.Data)
	if err != nil {
		return err
	}
	if one.Offset == 0 { // Use the offset of the tombstone in the same commit.
		one.Offset = r.Offset - 1
	}
	if one.Requested.IsZero() {
		one.Requested = r.RecordedTime
	}
	if was := e.pending[one.Name()]; was != nil && one.Removal == 0 {
		one.Due = earlierDeadline(one.Due, was.Due)
	}
	e.newest = max(e.newest, r.Offset)
	e.firstOffsets[one.Name()] = cmp.Or(e.firstOffsets[one.Name()], r.Offset)
	if e.pending[one.Name()], e.revisions[one.Name()] = &one, r.Revision; one.Removed && (one.Due.IsZero() || one.Removal > 0) {
		e.drop(one.Name())
	}
	e.count.Store(int64(len(e.pending)))
	return nil
}

// drop removes the named erasure from the pending ones.
func (e *eraseJob) drop(name string) {
	delete(e.pending, name)
	delete(e.revisions, name)
	delete(e.firstOffsets, name)
	e.hasCompleted = true
	e.count.Store(int64(len(e.pending)))
}

// remove removes the events of the given erasures and records the progress. If erase is set, the files must be
// rewritten soon.
func (e *eraseJob) remove(ctx context.Context, all []*event.Erasure, erase bool) error {
	if len(all) == 0 {
		return nil
	}
	s := e.w.Shard
	x := shard.Selection{Hold: !erase}
	flush := func() error {
		if x.Len() == 0 {
			return nil
		}
		err := s.RemoveSelected(ctx, &x, erase)
		if err == nil && erase {
			e.sealing, e.rollPause = s.LastRemoval(), 0
		}
		x = shard.Selection{Hold: !erase}
		return err
	}
	claimsEnds := make([]uint64, len(all))
	for i, one := range all {
		spans, claimsEnd, err := e.w.spansOf(ctx, one)
		claimsEnds[i] = claimsEnd
		if err == nil {
			err = e.w.selectSpans(&x, spans, flush)
		}
		if err != nil {
			return err
		}
		e.w.advance()
	}
	if erase {
		s.SelectExpiredInFiles(&x) // they may include copies of the erased events
	}
	if err := flush(); err != nil {
		return err
	}
	if erase {
		e.lastRewrite = e.w.Clock.Now()
	}
	var progress []*event.Erasure
	for i, one := range all {
		next := *one // the pending erasure changes when this is read from the log, so a failed write is retried
		next.Removed = true
		if erase {
			next.Removal = max(s.LastRemoval(), 1)
			next.ClaimsEnd = claimsEnds[i]
		}
		progress = append(progress, &next)
	}
	return e.recordProgress(ctx, progress)
}

// recordProgress appends the progress of the erasures. If a newer request has extended one of them meanwhile, that
// request wins and is read in the next pass.
func (e *eraseJob) recordProgress(ctx context.Context, all []*event.Erasure) error {
	for some := range slices.Chunk(all, maxUpdatesPerCommit) {
		err := e.appendProgress(ctx, some)
		switch code := errs.CodeOf(err); {
		case len(some) > 1 && (code == errs.Conflict || code == errs.TooLarge): // names can be long
			half := len(some) / 2
			if err = e.recordProgress(ctx, some[:half]); err == nil {
				err = e.recordProgress(ctx, some[half:])
			}
		case code == errs.Conflict:
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// appendProgress writes the progress of the erasures in one commit. It fails with errs.Conflict if one of them has
// changed since it was read.
func (e *eraseJob) appendProgress(ctx context.Context, some []*event.Erasure) error {
	var c *event.Commit
	for _, one := range some {
		next := event.NewErasure(newID(), one)
		next.Streams[0].Expect = event.Expect{Kind: event.Exact, Revision: e.revisions[one.Name()]}
		if c == nil {
			c = next
		} else {
			c.With(next)
		}
	}
	_, err := e.w.Log.Append(ctx, c)
	return err
}

// newID returns a random event ID.
func newID() string { return rand.Text() }

// loadCheckpoint reads the offset up to which all erasures are complete.
func (e *eraseJob) loadCheckpoint(ctx context.Context) error {
	_, at, err := e.w.Log.Head(ctx, []byte(event.Erasures), nil)
	if err != nil {
		return err
	}
	newest, err := e.w.newest(ctx, event.Erasures, "")
	if err != nil || newest == nil {
		return err
	}
	if at.Offset, err = strconv.ParseUint(string(newest.Data), 10, 64); err != nil {
		return errs.New(errs.Corrupt, "cannot decode erasure checkpoint: %w", err)
	}
	e.checkpoint, e.newest = at.Offset, at.Offset
	e.readPos = event.Point{Kind: event.AtPosition, Position: at}
	return nil
}

// checkCapacity returns an error if the shard has too many pending erasures to accept another request. It is safe for
// concurrent use.
func (e *eraseJob) checkCapacity() error {
	if e.count.Load() < maxPending {
		return nil
	}
	return errs.New(errs.Busy, "%d erasures are pending on shard %d, which is the limit; nothing was deleted, retry later",
		maxPending, e.w.Number)
}

// saveCheckpoint records the offset up to which all erasures are complete, so that the next leader can skip them.
func (e *eraseJob) saveCheckpoint(ctx context.Context) error {
	if !e.hasCompleted {
		return nil
	}
	upTo := e.newest
	for _, offset := range e.firstOffsets {
		upTo = min(upTo, offset-1)
	}
	if upTo <= e.checkpoint {
		e.hasCompleted = false
		return nil
	}
	_, err := e.w.Log.Append(ctx, event.NewSystem(event.Erasures, "", event.Expect{},
		&event.Event{ID: newID(), Type: "erasures.done", Data: strconv.AppendUint(nil, upTo, 10)}, nil))
	if err == nil {
		e.checkpoint = upTo
		e.hasCompleted = false
	}
	return err
}

// notifyHidden wakes the callers of waitHidden.
func (e *eraseJob) notifyHidden() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.hiddenUpTo = e.newest
	close(e.changed)
	e.changed = make(chan struct{})
}

// waitHidden waits until the events of all erasures up to an offset are hidden from readers. It returns false if ctx or
// the term ends first.
func (e *eraseJob) waitHidden(ctx context.Context, offset uint64) bool {
	for {
		e.mu.Lock()
		removed, changed := e.hiddenUpTo, e.changed
		e.mu.Unlock()
		if removed >= offset {
			return true
		}
		e.w.wake()
		select {
		case <-changed:
		case <-e.w.ended:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// newest returns the newest event of a stream, or nil if it has none.
func (w *Worker) newest(ctx context.Context, topic, key string) (*eventwire.Recorded, error) {
	return w.readOne(ctx, event.ReadSpec{Topic: []byte(topic), Key: []byte(key), From: event.Point{Kind: event.End}, Backwards: true})
}

// readOne reads a single event of a stream.
func (w *Worker) readOne(ctx context.Context, spec event.ReadSpec) (*eventwire.Recorded, error) {
	spec.Scope = event.ScopeStream
	e, err := logscan.First(ctx, w.Log.Read, spec)
	if err != nil || e == nil {
		return nil, err
	}
	return e.Decode()
}
