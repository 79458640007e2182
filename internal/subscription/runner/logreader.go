package runner

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// logReader reads the log for a worker during one epoch of its core. It keeps a reader open only while it is reading or
// waiting at the end of the log, because readers of segment files hold memory.
type logReader struct {
	w          *worker
	epoch      uint64
	at         position.Position
	accepted   uint64                             // see Cursor.Accepted
	room       chan struct{}                      // each signal permits reading more events
	cancelRead atomic.Pointer[context.CancelFunc] // cancels the current read
	units      *unitReader                        // nil unless the sink is a SQL sink
	withheld   int                                // the bytes charged to the lane for the unit that units withholds
	removal    removalMark                        // the log's mark from before the current batch was read
}

const (
	// A reader that is waiting for room in the window is closed after readerIdleTimeout, or after yieldAfter if other
	// lanes are waiting to read.
	readerIdleTimeout = time.Second
	yieldAfter        = 20 * time.Millisecond
	// turnBytes is how much a reader reads before it yields to waiting lanes.
	turnBytes = 8 << 20
)

// readingActivity describes the log reader's work in a problem.
const readingActivity = "reading the log"

// errReaderIdle closes the current reader. The next reader resumes at the same position.
var errReaderIdle = errors.New("the reader is idle")

// run reads the log until ctx is done. It reopens the reader after a failure and after requestProgress.
func (f *logReader) run(ctx context.Context) {
	defer func() { f.w.account.add(-f.withheld) }()
	for ; ctx.Err() == nil; f.requestRoom() {
		reading, cancel := context.WithCancel(ctx)
		f.cancelRead.Store(&cancel)
		err := f.read(reading, ctx)
		again := reading.Err() != nil || errors.Is(err, errReaderIdle)
		cancel()
		if errs.Escalate(ctx, err) {
			return
		}
		if again {
			continue
		}
		if code := errs.CodeOf(err); code == errs.Invalid || code == errs.Trimmed {
			reason := &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Message: err.Error() + lane.ResumeHint}
			if code == errs.Trimmed {
				reason = trimmedFailure(f.at.Offset, err, f.w.isRebuildable())
			}
			f.w.post(func() { f.w.core.StopUnreadable(reason) })
			continue // the read blocks until an operator resumes the lane
		}
		f.w.monitor.reading.Fail(err)
		f.w.logger.Warn("failed to read the log; retrying", "error", err)
		_ = retry.Sleep(ctx, time.Second)
	}
}

// requestRoom wakes the worker, which then signals whether it has room. A read that ended without a batch has used up
// the previous signal, and an idle worker would not send another.
func (f *logReader) requestRoom() { f.w.post(func() {}) }

// requestProgress makes the log reader report its position by reopening the reader. A reader reports when it opens and
// rarely afterwards, so that idle subscriptions cost almost nothing.
func (f *logReader) requestProgress() {
	if end := f.cancelRead.Load(); end != nil {
		(*end)()
	}
}

// read opens one reader at the log reader's position and forwards its batches to the worker. It returns errReaderIdle
// when the reader should be closed to free its memory. epoch is the context for reads that requestProgress must not
// interrupt.
func (f *logReader) read(ctx, epoch context.Context) error {
	if err := f.waitForRoom(ctx, false); err != nil {
		return err
	}
	releaseReader, err := f.w.account.budget.acquireReader(ctx)
	if err != nil {
		return err
	}
	defer releaseReader()
	spec := f.w.pipeline.readSpecFor(f.accepted)
	spec.Follow, spec.Stale, spec.Quiet = true, true, true
	spec.From = event.Point{Kind: event.AtPosition, Position: f.at}
	f.w.monitor.reading.Working(readingActivity)
	r, err := f.w.log.Read(ctx, spec)
	if err != nil {
		return err
	}
	defer r.Close()
	for read, live := 0, false; ; {
		b, err := f.next(ctx, r, live)
		if err != nil {
			return err
		}
		if live = live || b.Live; live {
			releaseReader()
		}
		for _, recorded := range b.Events {
			read += len(recorded)
		}
		if err := f.forwardBatch(ctx, epoch, &b, live); err != nil {
			return err
		}
		if b.Live && read > 0 || !live && read > turnBytes && f.w.account.budget.hasWaiters() {
			return errReaderIdle // at the end of the log, a new reader releases the earlier buffers
		}
		if err := f.waitForRoom(ctx, true); err != nil {
			return err
		}
	}
}

// next returns the reader's next batch. At the end of the log, a lane that withholds a unit reopens the reader
// periodically, because the commit that completes the unit may have no event that wakes it.
func (f *logReader) next(ctx context.Context, r event.Reader, live bool) (event.Batch, error) {
	if live && f.withheld > 0 {
		poll := time.AfterFunc(partPollInterval, func() {
			defer errs.Contain(f.w.supervised)
			f.w.post(f.requestProgress)
		})
		defer poll.Stop()
	}
	if !live {
		f.w.monitor.reading.Working(readingActivity)
	}
	f.removal = lastRemoval(f.w.log)
	return r.Next(ctx)
}

// forwardBatch passes a batch to the worker, split as necessary to stay within the memory budget. live is set if the
// reader has reached the end of the log.
func (f *logReader) forwardBatch(ctx, epoch context.Context, b *event.Batch, live bool) error {
	for left := b.Events; ; {
		n, size := f.w.account.take(left)
		var err error
		if left, err = f.forward(epoch, b, left, n, size, live); err != nil || len(left) == 0 {
			return err
		}
		if err := f.waitForRoom(ctx, true); err != nil {
			return err
		}
	}
}

// forward passes on the first n of a batch's remaining events, for which size bytes have been reserved, and returns the
// others. If the read reports commits, it exceeds the reservation to complete the last commit.
func (f *logReader) forward(ctx context.Context, b *event.Batch, left [][]byte, n, size int, live bool) (_ [][]byte, err error) {
	if f.w.pipeline.Spec.Commits {
		more, bytes, err := restOfCommit(b, left, n)
		if err != nil {
			f.w.account.add(-size)
			return nil, err
		}
		f.w.account.add(bytes)
		n, size = n+more, size+bytes
	}
	events, err := f.w.pipeline.copyEvents(left[:n], f.removal, nil)
	upTo := b.Position
	if err == nil && n < len(left) {
		var last eventwire.View
		err = eventwire.ViewRecorded(left[n-1], &last)
		upTo.Offset = last.Offset
	}
	left = left[n:]
	if err == nil && f.units != nil {
		events, err = f.units.assemble(ctx, b, events, f.at, upTo, live && len(left) == 0)
	} else if f.w.pipeline.Spec.Commits {
		markCommits(b, events, f.w.set.Mode)
	}
	if err != nil {
		f.w.account.add(-size)
		return nil, err
	}
	f.at = upTo
	f.postEvents(events, size, b.Live && len(left) == 0)
	return left, nil
}

// postEvents passes the worker the events up to the reader's position, and releases the size bytes of memory that were
// reserved for reading them.
func (f *logReader) postEvents(events []subscription.Event, size int, live bool) {
	f.w.monitor.reading.Idle()
	upTo := f.at
	var awaited *lane.AwaitedTransaction
	if u := f.units; u != nil {
		awaited, upTo.Offset = u.awaited(upTo.Offset), u.CompleteUpTo(upTo.Offset)
		size, f.withheld = size+f.withheld-u.Bytes, u.Bytes
	}
	taken := f.w.post(func() {
		f.w.core.Await(f.epoch, awaited)
		if f.w.core.Read(time.Now(), f.epoch, events, upTo); live { // the lane's position is current
			f.w.respondStatus()
		}
		f.w.account.count(f.w.core.Buffered())
		f.w.account.add(-size)
	})
	if !taken {
		f.w.account.add(-size)
	}
}

// overdraw obtains permission to exceed the memory budget. If that requires waiting and a reader is open, it returns
// errReaderIdle instead.
func (f *logReader) overdraw(ctx context.Context, readerOpen bool) error {
	if f.w.account.tryOverdraft() {
		return nil
	}
	err := errReaderIdle
	if !readerOpen {
		err = f.w.account.awaitOverdraft(ctx)
	}
	if err != nil {
		signal(f.room) // for the next attempt, since the worker may be idle
	}
	return err
}

// waitForRoom blocks until the worker can accept more events. If a reader is open, it returns errReaderIdle once it has
// waited too long, or other lanes are waiting to read.
func (f *logReader) waitForRoom(ctx context.Context, readerOpen bool) error {
	var ticks <-chan time.Time
	began := time.Now()
	if readerOpen {
		ticker := time.NewTicker(yieldAfter)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for {
		select {
		case <-f.room:
			if f.w.account.free() > 0 {
				return nil
			}
			if f.w.account.bytes.Load() <= int64(f.withheld) { // an incomplete unit, so no delivery will free memory
				return f.overdraw(ctx, readerOpen)
			}
		case <-ctx.Done():
			return ctx.Err()
		case <-ticks:
			if f.w.account.budget.hasWaiters() || time.Since(began) > readerIdleTimeout {
				return errReaderIdle
			}
		}
	}
}
