package mysql

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// feed follows the binlog, and reads tables beside it. The caller takes what both have found.
type feed struct {
	origin   *Origin
	sql      *sql.DB
	server   *server
	at       position          // with the tables as they are; these belong to beside.mu
	position gtids             // of which nothing is missing
	purged   gtids             // what the server has removed from its binlog
	began    map[string]uint64 // where the log was when the reading of a table began
	noted    patch             // what the cursor lacks
	accepted bool              // a person knows that nothing is missing
	again    bool              // all tables are to be read anew
	skipped  bool              // the feed starts at the server's position, not at a checkpoint
	ddlCount uint64            // counts the statements that changed a lineage; guarded by beside.mu
	cascades map[string]string // tables whose rows change without a word in the binlog, and why

	beside *beside
	wanted chan struct{} // another table is to be read
	queue  *cdc.Queue
	state  cdc.State

	draining atomic.Int32           // how many wait until the binlog has passed a place: the cursor is written at each sign of life then
	lasting  []string               // warnings that hold as long as the feed
	advice   atomic.Pointer[string] // a warning that holds as long as the feed
	drained  atomic.Pointer[gtids]  // what the cursor had at one

	cancel context.CancelCauseFunc
	ended  sync.WaitGroup
}

// moves is a batch that changes the cursor at once.
func moves(p patch) source.Batch { return source.Batch{Due: true, Moved: p.Bytes()} }

// begin starts the feed's work. It goes on until Close, or until one of its parts cannot.
func (f *feed) begin(ctx context.Context) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	f.cancel = cancel
	if len(f.noted) > 0 {
		_, _ = f.queue.Put(ctx, moves(f.noted), 0) // an empty queue has room
	}
	reader := &chunks{feed: f, translator: f.origin.translate()}
	rows, _ := reader.translator.(*cdc.Events) // those of an outbox have no streams of their own
	reader.streams = cdc.Streams{Events: rows, Written: f.origin.written, Queue: f.queue}
	if !f.origin.outbox {
		f.ended.Go(func() {
			defer errs.Contain(ctx)
			cancel(reader.run(ctx))
		})
	}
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
		f.queue.End(f.origin.stuck.check(f.position.String(), f.origin.failure(err), number(err)))
	})
}

// run follows the binlog, from an earlier place again where that is needed.
func (f *feed) run(ctx context.Context) error {
	to := f.origin.translate()
	rows, _ := to.(*cdc.Events)
	streams := cdc.Streams{Events: rows, Written: f.origin.written, Queue: f.queue}
	t := &transactions{
		Translator: &noting{to, f.beside}, bounds: f.origin.bounds, at: f.position, newest: f.at.Newest, part: f.at.Part, held: cloneHeld(f.at.Held),
		xa: xaStates{waiting: map[string]*undecided{}, decided: map[string]gtid{}}, dirty: map[string]bool{}, written: time.Now(),
		give: func(b source.Batch) error {
			_, err := f.queue.Put(ctx, b, 0)
			return err
		},
		passed:  f.beside.pass,
		decided: f.beside.decided,
		undone:  f.beside.forget,
		flag: func(name string, of *cdc.Relation) (*cdc.Relation, *lineage, error) {
			f.beside.mu.Lock()
			defer f.beside.mu.Unlock()
			return f.flagExcluded(name, of)
		},
		complete: func(c *cdc.Change, lacks lacks, at *place) error { return f.complete(ctx, c, lacks, at) },
		defined:  func(schema, text string) ([]*cdc.Relation, patch, error) { return f.defined(ctx, schema, text) },
		emptied: func(of *cdc.Relation, pending []source.Event, add func(*cdc.Change) error) error {
			return streams.Emptied(ctx, of, pending, add)
		},
		unseen:  f.unseen,
		holds:   f.beside.hold,
		hurry:   func() bool { return f.draining.Load() > 0 },
		drained: func(at gtids) { f.drained.Store(&at) },
	}
	if len(t.part.name()) == 0 {
		t.part = nil
	}
	if f.origin.outbox {
		if err := f.readOutbox(ctx, to); err != nil {
			return err
		}
		f.state.Phase("streaming")
	}
	for check := true; ; {
		f.position, f.at.Newest, f.at.Held = t.at, t.newest, t.held
		l := newListener(ctx, f, t)
		err := l.follow(ctx, f.known(check))
		if check && !l.heard && number(err) == errReading {
			check = false // the newest transaction was removed there, which alone is no loss
			continue
		}
		if !errors.Is(err, errAgain) {
			return err
		}
	}
}

func (p *part) name() string {
	if p == nil {
		return ""
	}
	return p.GTID
}

// noting is the translator of the stream: what it brings is known to the reading of tables.
type noting struct {
	cdc.Translator
	beside *beside
}

func (n *noting) Append(to []source.Event, c *cdc.Change, at cdc.Place) []source.Event {
	n.beside.change(c, at.(*place))
	return n.Translator.Append(to, c, at)
}

func (f *feed) Next(ctx context.Context) (source.Batch, error) { return f.queue.Take(ctx) }

func (f *feed) Confirm(number uint64) { f.queue.Confirm(number) }

func (f *feed) Status() source.FeedStatus { return f.state.Status() }

func (f *feed) Close() {
	f.cancel(nil)
	f.ended.Wait()
	f.leave()
}

func (f *feed) leave() {
	if f.sql != nil {
		_ = f.sql.Close() // nothing is under way
	}
}

// drainEvery is how often it is looked how far the binlog was given.
const drainEvery = 50 * time.Millisecond

// Drain implements source.Drainer: it finds out what the server has, and waits until the cursor has that too.
func (f *feed) Drain(ctx context.Context) (number uint64, err error) {
	end, err := f.server.executed(ctx, f.sql)
	if err != nil {
		return 0, f.origin.failure(err)
	}
	f.draining.Add(1)
	defer f.draining.Add(-1)
	for {
		at := f.drained.Load()
		passed := f.state.Status().Phase == "streaming" && at != nil && end.within(*at)
		if number, err = f.queue.Newest(); err != nil || passed { // asked after that, it counts all that came before the place
			return number, err
		}
		if err = pause(ctx, drainEvery); err != nil {
			return 0, err
		}
	}
}
