package maintain

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view/dbfile"
)

const (
	// batchTime is how long a batch begins new steps, unless a runner waits. Its commit may take as long again.
	batchTime = 10 * time.Millisecond
	// stepsPerBatch limits a batch regardless of its duration.
	stepsPerBatch = 32
	// stepPages limits the pages that one step deletes, unless they are those of one row.
	stepPages = 32
	// busyCheckpointBytes replaces CheckpointBytes between batches while queries are waiting for runners, because a
	// checkpoint occupies the writer too.
	busyCheckpointBytes = 1 << 20
	// maxPinnedWait limits the pause for Batching.PinnedBytes.
	maxPinnedWait = time.Minute
)

// Batching divides the work whose size depends on the stored data. Only tests set it; a zero field has its default.
type Batching struct {
	// LargePages is the size from which a b-tree is indexed or dropped in batches.
	LargePages int
	// StepRows limits the rows that one statement indexes or deletes.
	StepRows int
	// Pause is the least time between two batches.
	Pause time.Duration
	// Batches pause while readers keep PinnedBytes of the write-ahead log from being copied, because a growing log would
	// have those readers ended.
	PinnedBytes int64
}

func (b Batching) withDefaults() Batching {
	return Batching{
		LargePages:  cmp.Or(b.LargePages, 64),
		StepRows:    cmp.Or(b.StepRows, 256),
		Pause:       cmp.Or(b.Pause, time.Millisecond),
		PinnedBytes: cmp.Or(b.PinnedBytes, 64<<20),
	}
}

// batchStep does a small part of a job in the writer's transaction, and reports whether there is more.
type batchStep func() (more bool, err error)

// batcher runs the jobs of one background goroutine in short transactions, between those of the runners.
type batcher struct {
	o            *Options
	file         *dbfile.File
	erasureWaits *atomic.Bool  // see wiper.erasureWaits
	wake         chan struct{} // signaled when there may be a new job

	pinnedSince time.Time // zero while readers pin less than Batching.PinnedBytes
}

// serve calls work at once and after each signal, and retries it after an error, until ctx is done.
func (b *batcher) serve(ctx context.Context, failure string, work func(context.Context) error) {
	backoff := retry.Backoff{Min: time.Second, Max: 30 * time.Second}
	for ctx.Err() == nil {
		err := errs.Guard(func() error { return work(ctx) })
		b.file.NoteError(err)
		if err != nil && ctx.Err() == nil {
			b.o.Logger.Error(failure, "file", b.file.Path, "error", err)
			_ = backoff.Wait(ctx)
			continue
		}
		backoff.Reset()
		select {
		case <-b.wake:
		case <-ctx.Done():
		}
	}
}

// repeat runs batches until a step reports that there is no more. Each calls begin for its step, because the schema may
// have changed since the last.
func (b *batcher) repeat(ctx context.Context, begin func(*dbfile.Conn) (batchStep, error)) error {
	for {
		if err := b.awaitReaders(ctx); err != nil {
			return err
		}
		began := time.Now()
		more, err := b.runBatch(begin)
		if err != nil {
			return err
		}
		pause := b.o.Batching.Pause
		if b.o.Waiters.WaitedRecently() {
			pause += min(time.Since(began), batchTime)
		}
		if err := retry.Sleep(ctx, pause); err != nil || !more {
			return err
		}
		if b.o.Waiters.WaitedRecently() {
			b.file.CheckpointAbove(busyCheckpointBytes)
		}
	}
}

func (b *batcher) runBatch(begin func(*dbfile.Conn) (batchStep, error)) (more bool, err error) {
	err = b.file.Transact(func(db *dbfile.Conn) error {
		step, err := begin(db)
		if err != nil {
			return err
		}
		deadline := time.Now().Add(batchTime)
		for range stepsPerBatch {
			more, err = step()
			if err != nil || !more || b.file.HasWaitingRunners() || time.Now().After(deadline) {
				break
			}
		}
		return err
	})
	return more, err
}

// awaitReaders waits while readers pin too much of the write-ahead log, unless an erasure is waiting.
//
// During a long report, the batches of an index could otherwise grow the log to maxLogBytes, and the wiper would end
// the report. An erasure cannot wait, because no wipe completes until a dropped table is empty.
func (b *batcher) awaitReaders(ctx context.Context) error {
	for b.file.PinnedLogBytes() >= b.o.Batching.PinnedBytes {
		if b.pinnedSince.IsZero() {
			b.pinnedSince = time.Now()
		}
		if b.erasureWaits.Load() || time.Since(b.pinnedSince) >= maxPinnedWait {
			return nil
		}
		if err := retry.Sleep(ctx, wipeInterval); err != nil {
			return err
		}
	}
	b.pinnedSince = time.Time{}
	return nil
}
