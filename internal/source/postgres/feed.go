package postgres

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// feed reads the tables, then the stream. One goroutine of its own does so; the caller takes what it has read.
type feed struct {
	origin      *Origin
	sql         session
	replication session
	server      server
	at          position
	tables      []*table
	absent      []string // declared tables that are not there

	excluded exclusions
	layouts  map[string]*layout     // by table OID; used only by the stream
	lost     atomic.Pointer[string] // a selected table whose changes arrived under another name and were skipped

	kinds  kinds
	noted  patch    // what the cursor lacks since a person or a standby has changed the history
	advice []string // warnings that hold as long as the feed

	queue  *cdc.Queue
	stream atomic.Pointer[stream]
	state  cdc.State

	draining atomic.Int32  // how many wait until the stream has passed a place: the cursor is written at each sign of life then
	passed   atomic.Uint64 // up to where the server has sent everything

	cancel context.CancelCauseFunc
	ended  sync.WaitGroup
}

// begin starts the feed's work. It goes on until Close, or until one of its two halves cannot.
func (f *feed) begin(ctx context.Context) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	f.cancel = cancel
	f.ended.Go(func() {
		defer errs.Contain(ctx)
		cancel(f.watch(ctx))
	})
	f.ended.Go(func() {
		defer errs.Contain(ctx)
		err := f.run(ctx)
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(err)
		if stopping(err) {
			f.origin.stopped.Store(time.Now().UnixNano())
		}
		f.queue.End(f.origin.stuck.check(f.at.At, f.origin.failure(err), code(err)))
	})
}

func (f *feed) run(ctx context.Context) (err error) {
	snapshot := ""
	if f.at.At == 0 {
		snapshot, err = f.makeSlot(ctx)
	} else if len(f.noted) > 0 {
		_, err = f.queue.Put(ctx, source.Batch{Due: true, Moved: f.noted.Bytes()}, uint64(f.at.At))
	}
	if err != nil {
		return err
	}
	if err = f.read(ctx, snapshot); err != nil {
		return err
	}
	return f.follow(ctx)
}

// makeSlot makes the slot when the log has its name: so a slot of that name is known to be ours after any crash.
func (f *feed) makeSlot(ctx context.Context) (snapshot string, err error) {
	if err = f.queue.Settle(ctx, source.Batch{Due: true, Moved: f.noted.Bytes()}); err != nil {
		return "", err
	}
	if err = dropSlot(ctx, f.sql, f.at.Slot, f.server.version); err != nil {
		return "", err
	}
	f.at.At, snapshot, err = makeSlot(ctx, f.sql, f.replication, f.at.Slot, f.server.version, f.origin.slotTimeout)
	if err != nil {
		return "", err
	}
	_, err = f.queue.Put(ctx, source.Batch{Due: true, Moved: moved(f.at.At)}, uint64(f.at.At))
	return snapshot, err
}

// follow reads the stream.
func (f *feed) follow(ctx context.Context) error {
	f.state.Phase("streaming")
	beside := newChunks(f, f.origin.translate())
	if err := beside.begin(ctx); err != nil {
		return err
	}
	st, err := startStream(f.replication, f.at.Slot, f.at.At, f.origin.publications.names())
	f.replication = session{}
	if err != nil {
		return err
	}
	f.stream.Store(st)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		defer errs.Contain(ctx)
		cancel(st.report(ctx))
		st.close() // ends run
	})
	reporting.Go(func() {
		defer errs.Contain(ctx)
		if err := beside.run(ctx); err != nil {
			cancel(err)
			st.close()
		}
	})
	defer reporting.Wait()
	defer cancel(nil)
	selected := &selection{feed: f, decided: map[uint32]decision{}}
	err = st.run(&listening{st, f, &transactions{
		translator: beside, bounds: f.origin.bounds, at: f.at.At, written: f.at.At, part: f.at.Part,
		give: func(b source.Batch, upTo LSN) error {
			_, err := f.queue.Put(ctx, b, uint64(upTo))
			return err
		},
		describe: func(of *Relation) error {
			if !f.origin.selects(of) {
				return nil
			}
			return f.kinds.complete(ctx, f.sql, of)
		},
		filter:   func(of *Relation, at place) (*Relation, string, error) { return selected.filter(ctx, of, at) },
		complete: func(c *Change, at place) error { return f.complete(ctx, c, at) },
		emptied: func(of *Relation, pending []source.Event, add func(*Change) error) error {
			return beside.streams.Emptied(ctx, of, pending, add)
		},
		marked: func(prefix, text []byte) error { return beside.came(ctx, prefix, text) },
	}})
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}

// listening takes what a stream brings to its transactions.
type listening struct {
	stream *stream
	feed   *feed
	into   *transactions
}

func (l *listening) message(b []byte) error { return l.into.take(b) }

func (l *listening) idle(end LSN, asked bool) error {
	if asked && l.into.open { // there is nothing new that could be confirmed
		return l.stream.status(false)
	}
	if asked {
		l.stream.await(end)
	}
	drained := l.feed.draining.Load() > 0 && !l.into.open
	err := l.into.idle(end, asked || drained)
	if drained {
		l.feed.passed.Store(uint64(end))
	}
	return err
}

// notice is about a publication that was missing at some place, from version 18 on; before, that ended the stream.
func (l *listening) notice(e *pgconn.PgError) error {
	if e.Code == "55000" {
		return gap("changes are missing: %s", e.Message)
	}
	return nil
}

func (f *feed) Next(ctx context.Context) (source.Batch, error) { return f.queue.Take(ctx) }

func (f *feed) Confirm(number uint64) {
	upTo := f.queue.Confirm(number)
	if st := f.stream.Load(); st != nil {
		st.confirm(LSN(upTo))
	}
}

func (f *feed) Status() source.FeedStatus { return f.state.Status() }

func (f *feed) Close() {
	f.cancel(nil)
	f.ended.Wait()
	f.replication.leave()
	f.sql.leave()
}
