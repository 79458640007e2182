package mysql

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// feed streams the binlog and takes snapshots concurrently. Both write to a queue, from which Next takes the batches.
type feed struct {
	connector      *Connector
	sql            *pool
	server         *server
	catalog        *catalog
	checkpoint     checkpoint        // the checkpoint; its current table states are guarded by merger.mu
	position       gtids             // transactions that have been captured
	purged         gtids             // transactions that the server has purged from its binlog
	snapshotStarts map[string]uint64 // log offset at which each table's snapshot began
	pending        patch             // checkpoint changes made while opening that are not written yet
	accepted       bool              // an operator has confirmed that nothing is missing
	skipsGaps      bool              // it is accepted, and the stream has not reached the server's position at that time
	resync         bool              // all tables need a new snapshot
	skipped        bool              // the feed starts at the server's position, not at a checkpoint

	// The following fields are guarded by merger.mu.
	tracked         map[string]trackedTable // has the same keys as at.Tables
	uncaptured      map[tableName]string    // why tables that match a pattern are not captured, by folded name
	cascadeWarnings []string
	deferred        deferrals
	delays          delays
	reading         *tableState    // the state of the table whose snapshot started last
	attempts        uint64         // counts the snapshots that have started
	completed       map[string]int // counts the completed snapshots of each table

	merger       *merger
	snapshotWake chan struct{} // signaled when a snapshot is scheduled
	watchWake    chan struct{} // signaled when the warnings have changed
	queue        *cdc.Queue
	state        cdc.State

	draining         atomic.Int32           // number of Drain calls; while positive, every heartbeat writes the checkpoint
	xaWarning        atomic.Pointer[string] // warning about an XA transaction that was not captured
	statementWarning atomic.Pointer[string] // warning about statements that may have inserted into an outbox
	drained          atomic.Pointer[gtids]  // the checkpoint's position at the latest heartbeat while draining

	cancel context.CancelCauseFunc
	ended  sync.WaitGroup
}

// checkpointBatch returns a batch that writes a checkpoint update immediately.
func checkpointBatch(p patch) source.Batch {
	return source.Batch{ForceCheckpoint: true, Patch: p.Bytes()}
}

// begin starts the feed's goroutines. They run until Close is called or one of them fails.
func (f *feed) begin(ctx context.Context, schema *schemaTracker) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	f.cancel = cancel
	if len(f.pending) > 0 {
		_, _ = f.queue.Put(ctx, checkpointBatch(f.pending), 0) // cannot block, because the queue is empty
	}
	reader := &snapshotter{feed: f, translator: f.connector.translate()}
	reader.streams = f.connector.streamsOf(reader.translator, f.queue)
	f.ended.Go(func() {
		defer errs.Contain(ctx)
		cancel(f.watch(ctx))
	})
	f.ended.Go(func() {
		defer errs.Contain(ctx)
		err := schema.verify(ctx, f.position) // defines the tables before any of their rows
		if err == nil && !f.connector.outbox {
			f.ended.Go(func() {
				defer errs.Contain(ctx)
				cancel(reader.run(ctx))
			})
		}
		if err == nil {
			err = f.run(ctx, schema)
		}
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(err)
		streamFailed := errorNumber(err) == errBinlogRead && !strings.Contains(err.Error(), "same server")
		f.queue.End(f.connector.failures.Check(f.position.String(), f.connector.classify(err), streamFailed))
	})
}

// maxDeletionBytes is an upper bound on the size of a generated deletion with a typical key.
const maxDeletionBytes = 2 << 10

// streamsOf returns the row streams that a translator writes to. The rows of an outbox have no streams of their own.
func (cn *Connector) streamsOf(to cdc.Translator, queue *cdc.Queue) cdc.Streams {
	rows, _ := to.(*cdc.Events)
	limit := max(1, min(cn.bounds.Events, cn.bounds.Bytes/maxDeletionBytes))
	return cdc.Streams{Events: rows, Written: cn.written, Queue: queue, MaxEvents: limit}
}

// run streams the binlog, restarting from an earlier position when necessary.
func (f *feed) run(ctx context.Context, schema *schemaTracker) error {
	to := f.connector.translate()
	streams := f.connector.streamsOf(to, f.queue)
	t := &txnAssembler{
		Translator: &recordingTranslator{to, f.merger}, bounds: f.connector.bounds, at: f.position, newest: f.checkpoint.Newest, part: f.checkpoint.Part, preparedTxns: clonePrepared(f.checkpoint.Prepared),
		xa: xaStates{waiting: map[string]*bufferedXA{}, decided: map[string]gtid{}}, dirty: map[string]bool{}, written: time.Now(),
		emit: func(b source.Batch) error {
			_, err := f.queue.Put(ctx, b, 0)
			return err
		},
		onBegin:    func() error { return f.merger.enter(ctx) },
		onStale:    f.onStale,
		onXACommit: f.merger.commitXA,
		onRollback: f.merger.forget,
		skipsGaps:  func() bool { return f.skipsGaps },
		flagExcluded: func(name string, of *cdc.Relation) (*cdc.Relation, *lineage, error) {
			f.merger.mu.Lock()
			defer f.merger.mu.Unlock()
			return f.flagExcluded(name, of)
		},
		complete: func(c *cdc.Change, lacks omitted, at *changePos) error { return f.complete(ctx, c, lacks, at) },
		onStatement: func(g gtid, database, text string) (*outcome, error) {
			return schema.applyStatement(ctx, g, database, text)
		},
		truncated: func(of *cdc.Relation, pending []source.Event, add func(*cdc.Change) error) error {
			return streams.DeleteTruncated(ctx, of, pending, add)
		},
		onUnseenXA: f.onUnseenXA,
		onPrepared: f.merger.setPrepared,
		draining:   func() bool { return f.draining.Load() > 0 },
		drained:    func(at gtids) { f.drained.Store(&at) },
	}
	t.onEmitted = func(g gtid, at time.Time) error {
		skippedGaps := f.skipsGaps
		err := schema.verify(ctx, t.at)
		if skippedGaps && !f.skipsGaps {
			t.written = time.Time{} // makes the checkpoint due, so that a restart does not stop at an accepted gap
		}
		if err == nil {
			f.merger.markEmitted(g, at)
		}
		return err
	}
	if len(t.part.name()) == 0 {
		t.part = nil
	}
	if f.connector.outbox {
		if err := f.readOutbox(ctx, schema, to); err != nil {
			return err
		}
		f.state.SetPhase("streaming")
	}
	for {
		f.position, f.checkpoint.Newest, f.checkpoint.Prepared = t.at, t.newest, t.preparedTxns
		if err := schema.follow(ctx, t); !errors.Is(err, errRewind) {
			return err
		}
	}
}

// follow streams the binlog from the feed's position into t, until an error occurs.
func (s *schemaTracker) follow(ctx context.Context, t *txnAssembler) error {
	l := newListener(ctx, s, t)
	err := l.follow(ctx, s.skippable(true))
	if l.received || errorNumber(err) != errBinlogRead {
		return err
	}
	// The latest captured transaction was purged, which is not a gap by itself.
	return newListener(ctx, s, t).follow(ctx, s.skippable(false))
}

// name returns the GTID of the split transaction, or "" if p is nil.
func (p *part) name() string {
	if p == nil {
		return ""
	}
	return p.GTID
}

// recordingTranslator is the stream's translator. It also reports each change to the merger.
type recordingTranslator struct {
	cdc.Translator
	merger *merger
}

func (r *recordingTranslator) Append(to []source.Event, c *cdc.Change, at cdc.Position) []source.Event {
	r.merger.change(c, at.(*changePos))
	return r.Translator.Append(to, c, at)
}

// Next implements source.Feed.
func (f *feed) Next(ctx context.Context) (source.Batch, error) { return f.queue.Take(ctx) }

// Confirm implements source.Feed. The server is not notified, because it purges its binlog by age.
func (f *feed) Confirm(number uint64) { f.queue.Confirm(number) }

// Status implements source.Feed.
func (f *feed) Status() source.FeedStatus { return f.state.Status() }

// Close implements source.Feed.
func (f *feed) Close() {
	f.cancel(nil)
	f.ended.Wait()
	f.disconnect()
}

// disconnect closes the connection pool.
func (f *feed) disconnect() {
	if f.sql != nil {
		_ = f.sql.Close() // no queries are running
	}
}
