package subscription

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Source is what a lane reads, and to whom it brings it.
type Source struct {
	Lane Lane
	// Spec chooses the events: scope, topic and filters. Keep, if not nil, looks at those that are left.
	Spec event.ReadSpec
	Keep func(*eventwire.View) bool
	// Start is where a lane begins that has no cursor; an offset of 0 is before the first event that is left then.
	Start position.Position
	// Sink or Ledger is the receiver; the worker does not close it.
	Sink   Sink
	Ledger Ledger
	// Copied: the log has a copy of a Ledger's cursor.
	Copied bool
	// Refill begins a Ledger that has lost its cursor where the lane began; otherwise somebody has to say how to go on.
	Refill bool
	// State gives states, for a subscription that wants them with its events; else nil.
	State StateOf
	// Cluster is Event.Cluster.
	Cluster string

	json   func(*eventwire.View) []byte // Options.JSON, or that of the reading
	latest *latest                      // nil: events go out as they are stored
	totals *totals                      // of the subscription; nil: nobody counts
	memory *memory                      // of the node; nil: the worker has some of its own
}

// worker runs the core of one lane, for one term of the shard's leader.
type worker struct {
	src   Source
	log   Log
	core  *Core
	kept  logCursor
	turns Turns
	say   *slog.Logger

	supervised context.Context // set by run; identifies the lane to errs.Contain

	in     chan func()
	done   chan struct{}
	group  sync.WaitGroup
	orders []*order
	// follower reads the log for the epoch, until reading is called.
	epoch    uint64
	follower *follower
	reading  context.CancelFunc
	sharing  context.Context // of what consumers have, for the epoch
	takeBack context.CancelFunc
	looking  []chan<- Status // those who want to know how far it is
	copies   copies
	counted  counted // what the subscription's totals have of it
	held     holding
	hands    hands
	looked   time.Time // for what is not delivered, whether the log still has it
	looks    bool
}

// Turns lets appends go first.
type Turns interface {
	// Take waits a little while appends wait in a shard. It fails when ctx has ended.
	Take(ctx context.Context, shard uint32) error
}

// order is what a person wants of a lane.
type order struct {
	do    func(*Core) error
	got   chan error
	began bool
	loads int
}

const (
	// lastWait bounds how long a worker that ends waits for what is out, so that it comes but once.
	lastWait = 500 * time.Millisecond
	// statusWait bounds how long a question waits for the reader of the log.
	statusWait = time.Second
	// replayBytes and replayEvents bound what is read of a held stream at once; among many lanes it is less.
	replayBytes, replayEvents = 1 << 20, 1000
)

func newWorker(src Source, set Settings, log Log, turns Turns, say *slog.Logger) *worker {
	set.Exact = src.Ledger != nil
	if src.memory == nil {
		src.memory = newMemory(0)
	}
	if s, shared := src.Sink.(*share); shared {
		s.log = log
	}
	return &worker{
		src: src, log: log, core: NewCore(set), kept: logCursor{log: log, key: cursorKey(src.Lane)}, turns: turns, say: say,
		in: make(chan func()), done: make(chan struct{}), reading: func() {}, takeBack: func() {},
	}
}

// run works until ctx ends, which is before the leadership does where that was planned. Then it waits a little for
// what is out, and writes the cursor. A panic in any of the worker's goroutines cancels ctx.
func (w *worker) run(ctx context.Context) {
	w.supervised = ctx
	hard, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.held.begin(w.src.memory, w.core.set.WindowBytes)
	defer func() {
		cancel()
		w.count()
		close(w.done)
		w.hands.rest()
		w.turnAway()
		w.group.Wait()
		w.held.end()
	}()
	defer errs.Contain(ctx)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		if at := w.step(hard); at.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(at))
		}
		select {
		case f := <-w.in:
			f()
		case <-timer.C:
		case <-ctx.Done():
		}
	}
	w.finish(hard)
}

// step does what the core says, and gives the time at which it wants to be asked again.
func (w *worker) step(ctx context.Context) time.Time {
	w.takeOrders()
	w.count()
	for {
		k := w.core.Next(time.Now())
		w.read(ctx)
		if k.Load {
			w.spawn(func() { w.load(ctx) })
		}
		for _, d := range k.Deliver {
			life, end := context.WithCancel(w.lifeOf(ctx))
			d.end = end
			w.hands.give(w, errand{life, d})
		}
		for _, d := range k.End {
			d.end()
		}
		for _, ask := range k.Streams {
			w.spawn(func() { w.replay(ctx, ask) })
		}
		if k.Write != nil {
			w.spawn(func() { w.write(ctx, k.Write) })
		}
		if !k.Load && len(k.Deliver)+len(k.Streams) == 0 && k.Write == nil {
			w.takeOrders()
			return sooner(sooner(k.Wake, w.copyCursor(ctx)), w.lookBehind(ctx))
		}
	}
}

// lifeOf is the context of a delivery. What consumers have must not go on beside the events of a later epoch.
func (w *worker) lifeOf(ctx context.Context) context.Context {
	if _, shared := w.src.Sink.(*share); shared {
		return w.sharing
	}
	return ctx
}

// spawn runs f in a goroutine that run waits for. A panic in f stops the lane.
func (w *worker) spawn(f func()) {
	w.group.Go(func() {
		defer errs.Contain(w.supervised)
		f()
	})
}

// post has the loop do something; after the worker's end nothing is done, which it reports.
func (w *worker) post(f func()) bool {
	select {
	case w.in <- f:
		return true
	case <-w.done:
		return false
	}
}

func (w *worker) load(ctx context.Context) {
	at, row, err := w.loadCursor(ctx)
	if errs.Escalate(ctx, err) {
		return
	}
	_, end, headErr := w.log.Head(ctx, []byte(event.Cursors), []byte(w.kept.key))
	if headErr != nil || err != nil && !row.Lost {
		err = errors.Join(err, headErr)
		w.post(func() { w.core.LoadFailed(time.Now(), err) })
		return
	}
	at.Reached = min(at.Reached, end.Offset) // a log that was recovered by force may end before
	if at.Position.Offset == 0 {
		at.Position = position.Position{Shard: w.src.Lane.Shard, History: end.History}
	}
	w.post(func() {
		w.core.Loaded(time.Now(), at, row, end.History)
		if row.Lost {
			w.core.Stop(failure(err))
		}
	})
}

// loadCursor reads the cursor where it is kept; a lane without one begins where its declaration says.
func (w *worker) loadCursor(ctx context.Context) (at Cursor, row Row, err error) {
	if w.src.Ledger == nil {
		at, found, err := w.kept.load(ctx)
		if err == nil && !found {
			at.Position, err = beginning(ctx, w.log, &w.src)
		}
		return at, row, err
	}
	row, err = w.src.Ledger.Load(ctx, w.src.Lane)
	if len(row.Cursor) > 0 {
		if broken := at.Fold(row.Cursor); broken != nil {
			return at, row, broken
		}
	} else if err == nil {
		at, err = w.withoutRow(ctx)
	}
	var f *Failure
	row.Lost = errors.As(err, &f) && f.Fault == FaultStop
	return at, row, err
}

// deliver passes events to the sink and returns the result.
func (w *worker) deliver(ctx context.Context, d *Delivery) error {
	defer d.end()
	if err := w.turns.Take(ctx, w.src.Lane.Shard); err != nil {
		return err
	}
	events, err := left(ctx, w.log, d.Events, w.src.Ledger != nil)
	if err != nil {
		return err
	}
	if err := readable(events); err != nil {
		return err
	}
	if err := w.addStates(ctx, events); err != nil {
		return err
	}
	for i := range events {
		events[i].Subscription, events[i].Cluster = w.src.Lane.Subscription, w.src.Cluster
		events[i].View.JSON = w.src.json
	}
	switch {
	case w.src.Ledger != nil:
		return w.src.Ledger.Commit(ctx, w.src.Lane, d.Known, d.Next, events)
	case len(events) > 0:
		return w.src.Sink.Deliver(ctx, events)
	}
	return nil
}

func (w *worker) write(ctx context.Context, k *Write) {
	err := w.kept.write(ctx, k.Cursor)
	w.post(func() { w.core.Written(time.Now(), k, err) })
}

// read keeps a reader at the place where the core wants to go on.
func (w *worker) read(ctx context.Context) {
	w.held.count(w.core.bytes)
	at, epoch, ok := w.core.From()
	if ok && epoch != w.epoch {
		w.reading()
		w.takeBack()
		w.sharing, w.takeBack = context.WithCancel(ctx)
		ctx, cancel := context.WithCancel(ctx)
		f := &follower{w: w, epoch: epoch, at: at, room: make(chan struct{}, 1)}
		w.epoch, w.reading, w.follower = epoch, cancel, f
		w.spawn(func() { f.run(ctx) })
	}
	if ok && w.core.Wants() {
		select {
		case w.follower.room <- struct{}{}: // it looks itself how much there is for all
		default:
		}
	}
}

// took takes what the follower has read.
func (w *worker) took(epoch uint64, events []Event, upTo position.Position, live bool) {
	if w.core.Read(time.Now(), epoch, events, upTo); live {
		w.answerStatus()
	}
}

// status says how the lane is at the time of asking, when the shard ends at head: whoever follows the log says first how
// far that is.
func (w *worker) status(ctx context.Context, head uint64) Status {
	got := make(chan Status, 1)
	w.post(func() {
		w.looking = append(w.looking, got)
		if at, _, ok := w.core.From(); ok && at.Offset < head && w.core.Wants() && w.held.free() > 0 && w.follower != nil {
			w.follower.look()
		} else {
			w.answerStatus()
		}
	})
	select {
	case s := <-got:
		return s
	case <-w.done:
		return Status{State: Starting}
	case <-time.After(statusWait):
	case <-ctx.Done():
	}
	w.post(w.answerStatus)
	select {
	case s := <-got:
		return s
	case <-w.done:
		return Status{State: Starting}
	}
}

func (w *worker) answerStatus() {
	w.count()
	for _, got := range w.looking {
		got <- w.core.Status(time.Now())
	}
	w.looking = nil
}

// replay reads what a held stream has up to an offset.
func (w *worker) replay(ctx context.Context, ask StreamRead) {
	events, more, err := w.readStream(ctx, ask)
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if err != nil {
			w.core.ReplayFailed(time.Now(), ask)
			return
		}
		w.core.Replayed(time.Now(), ask, events, more)
	})
}

func (w *worker) readStream(ctx context.Context, ask StreamRead) (events []Event, more bool, err error) {
	spec := w.src.Spec
	spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(ask.Place.Topic), []byte(ask.Place.Key)
	spec.KeyPrefix, spec.Stale = nil, true
	spec.From = event.Point{Kind: event.Number, Number: ask.Revision}
	endTurn, err := w.held.all.turn(ctx)
	if err != nil {
		return nil, false, err
	}
	defer endTurn()
	r, err := w.log.Read(ctx, spec)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	most := min(replayBytes, w.held.all.share()/maxReplays)
	beyond := func(v *eventwire.View) bool {
		return v.Offset > ask.UpTo || ask.Place.Alone != 0 && v.Revision > ask.Revision
	}
	for size, over := 0, false; !over; {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, false, nil
		}
		if err != nil {
			return nil, false, err
		}
		some, _, err := w.src.take(b.Events, func(v *eventwire.View) bool {
			over = over || beyond(v)
			return !over && (w.src.Keep == nil || w.src.Keep(v))
		})
		if err != nil {
			return nil, false, err
		}
		for _, e := range some {
			size += len(e.Recorded)
		}
		if events = append(events, some...); !over && (size >= most || len(events) >= replayEvents) {
			return events, true, nil
		}
	}
	return events, false, nil
}

// finish waits a little for what is out, and writes the cursor while that is still possible.
func (w *worker) finish(ctx context.Context) {
	w.reading()
	if s, shared := w.src.Sink.(*share); shared {
		s.End()
	}
	w.awaitAnswers()
	w.lastCopy(ctx)
	if k := w.core.Last(time.Now()); k != nil {
		ctx, cancel := context.WithTimeout(ctx, lastWait)
		defer cancel()
		if err := w.kept.write(ctx, k.Cursor); err != nil {
			w.say.Info("failed to write the checkpoint at shutdown; some events will be redelivered", "error", err)
		}
	}
}

// awaitAnswers waits a little for what is out.
func (w *worker) awaitAnswers() {
	timer := time.NewTimer(lastWait)
	defer timer.Stop()
	for w.core.Busy() || w.copies.writing {
		select {
		case f := <-w.in:
			f()
		case <-timer.C:
			return
		}
	}
}

// order does something that a person wants, and waits until it stands where the cursor is kept.
func (w *worker) order(ctx context.Context, do func(*Core) error) error {
	o := &order{do: do, got: make(chan error, 1)}
	w.post(func() { w.orders = append(w.orders, o) })
	select {
	case err := <-o.got:
		return err
	case <-w.done:
		return errEnded
	case <-ctx.Done():
		w.post(func() { w.withdraw(o, ctx.Err()) })
	}
	select {
	case err := <-o.got:
		return err
	case <-w.done:
		return errEnded
	}
}

// withdraw answers an order for which nobody waits any more. What has not begun is not done later, when nobody expects it.
func (w *worker) withdraw(o *order, why error) {
	i := slices.Index(w.orders, o)
	if i < 0 {
		return // it has its answer
	}
	w.orders = slices.Delete(w.orders, i, i+1)
	if o.began {
		o.got <- errs.New(errs.UnknownOutcome, "the request was canceled (%w) but may have taken effect; check `gesta subscriptions describe`", why)
		return
	}
	o.got <- errs.New(errs.Unavailable, "nothing was changed: timed out loading the subscription's checkpoint (%w); check "+
		"`gesta subscriptions describe` and retry", why)
}

var errEnded = errs.New(errs.Unavailable, "the shard's leader changed; retry")

var errMeanwhile = errs.New(errs.Unavailable, "another worker moved the checkpoint concurrently; check the status and retry")

// takeOrders begins what was ordered, and answers what is settled.
func (w *worker) takeOrders() {
	left := w.orders[:0]
	for _, o := range w.orders {
		if !o.began && w.core.Ready() {
			o.began, o.loads = true, w.core.Loads()
			if err := o.do(w.core); err != nil {
				o.got <- err
				continue
			}
		}
		switch {
		case o.began && o.loads != w.core.Loads():
			o.got <- errMeanwhile
		case o.began && w.core.Settled():
			o.got <- nil
		default:
			left = append(left, o)
		}
	}
	w.orders = left
}

func (w *worker) turnAway() {
	for _, o := range w.orders {
		o.got <- errEnded
	}
	w.orders = nil
}
