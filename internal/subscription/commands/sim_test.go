package commands

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// TestSimulation runs the real lane core and sink against a model of the target's shard, whose deduplication window is
// one command. Leaders crash or keep running after they were deposed, writes time out and arrive later, the handler
// decides at random, the source shard changes its history, and an operator replays parked events.
//
// A command must not take effect twice, after the sink has reported it as complete, while the stored checkpoint has it
// skipped or parked, or after a later event of its stream unless it was parked on its own.
func TestSimulation(t *testing.T) {
	seeds := uint64(600)
	if testing.Short() {
		seeds = 150
	}
	counts := map[string]int{}
	sink := open(t, "s", resource.Entity{Kind: "account", Key: "data.to", Command: "Pay", Data: "data.offset"}, nil)
	for seed := range seeds {
		newSimulation(t, seed, sink, counts).run()
	}
	for _, what := range []string{"commit", "late commit", "delayed write", "conflict", "deposed", "restore", "replay"} {
		if counts[what] == 0 {
			t.Errorf("no seed had a %s", what)
		}
	}
}

// simulation is the state of one simulation. It implements Receipts.
type simulation struct {
	t              *testing.T
	seed           uint64
	rand           *rand.Rand
	now            time.Time
	faultsDisabled bool // no more faults occur, and the handler accepts
	trace          []string
	counts         map[string]int

	// The source shard. The offset of an event is its index plus 1.
	sink          *Sink // copied for each worker
	settings      lane.Settings
	events        []subscription.Event
	checkpoint    subscription.Checkpoint
	history, term uint64
	workers       []*worker // the last one leads

	// The target shard.
	receipts map[string]storedReceipt
	lastID   string

	steps   []*step        // pending I/O
	pause   func()         // suspends the delivery that is running
	late    bool           // that delivery is late
	effects map[uint64]int // commits with events, by offset
	decided map[uint64]bool
	done    map[uint64]bool // the sink of a leader has reported success
}

type storedReceipt struct {
	revision uint64
	data     []byte
}

type worker struct {
	core  *lane.Core
	sink  *Sink
	epoch uint64 // the last epoch for which the log was read
	ended bool
}

// step is an action that the scheduler runs at a random later time. of is nil for a write that has outlived its caller.
type step struct {
	worker *worker
	run    func()
	stop   func()
}

func newSimulation(t *testing.T, seed uint64, sink *Sink, counts map[string]int) *simulation {
	w := &simulation{
		t: t, seed: seed, rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1_700_000_000, 0), counts: counts,
		sink: sink, history: 1, term: 10,
		receipts: map[string]storedReceipt{}, effects: map[uint64]int{}, decided: map[uint64]bool{}, done: map[uint64]bool{},
	}
	w.settings = lane.Settings{
		Mode: lane.Commands, Concurrency: 2, BatchEvents: 1, BatchBytes: 1 << 20, WindowEvents: 100, WindowBytes: 1 << 20,
		Attempts: 1 + w.rand.IntN(2), RetryInterval: 100 * time.Millisecond,
		OnError: []lane.ErrorPolicy{lane.ParkStream, lane.ParkEvent, lane.SkipEvent}[w.rand.IntN(3)],
	}
	if w.settings.OnError != lane.ParkStream && w.chance(30) {
		w.settings.Mode = lane.Commands.InStrictOrder()
	}
	revisions := map[string]uint64{}
	for offset := uint64(1); offset <= 6; offset++ {
		key := strconv.Itoa(w.rand.IntN(2))
		revisions[key]++
		data := fmt.Sprintf(`{"to":%d,"offset":%d}`, w.rand.IntN(2), offset)
		w.events = append(w.events, recordedEvent(t, fmt.Sprint(offset), data, key, offset, revisions[key], int64(offset/2)))
	}
	return w
}

func (w *simulation) chance(percent int) bool { return !w.faultsDisabled && w.rand.IntN(100) < percent }

func (w *simulation) logf(what string, args ...any) {
	w.counts[what]++
	w.trace = append(w.trace, fmt.Sprint(what, " ", args))
}

func (w *simulation) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("seed %d: %s\n%+v\n%s", w.seed, fmt.Sprintf(format, args...), w.settings, strings.Join(w.trace, "\n"))
}

func (w *simulation) leader() *worker { return w.workers[len(w.workers)-1] }

func (w *simulation) run() {
	defer func() { w.end(w.workers...) }()
	w.elect()
	for range 150 {
		switch {
		case w.chance(2):
			w.logf("crash")
			w.end(w.leader())
			w.elect()
		case w.chance(2):
			w.logf("deposed")
			w.elect()
		case w.chance(1) && w.checkpoint.Position.History != 0:
			w.logf("restore")
			w.end(w.workers...)
			w.history, w.term = w.history+1, 0
			w.elect()
		case w.chance(3):
			w.replay()
		}
		w.step()
	}
	w.faultsDisabled = true
	w.end(w.workers[:len(w.workers)-1]...)
	for i := 0; len(w.steps) > 0 || len(w.checkpoint.Holds) > 0 || w.checkpoint.Position.Offset < uint64(len(w.events)); i++ {
		if i == 2000 {
			w.fail("the lane does not finish: %+v", w.checkpoint)
		}
		if i%100 == 0 {
			w.replay()
		}
		w.step()
	}
	for i := range w.events {
		offset := uint64(i + 1)
		if !w.decided[offset] || w.settings.OnError != lane.SkipEvent && !w.done[offset] {
			w.fail("event %d was lost", offset)
		}
	}
}

func (w *simulation) replay() {
	if c := w.leader().core; c.Ready() && c.Replay(w.now, subscription.HoldKey{}) == nil {
		w.logf("replay")
	}
}

// elect starts the worker of a new term. Earlier workers can no longer write the checkpoint.
func (w *simulation) elect() {
	w.term++
	sink := *w.sink
	sink.parks = w.settings.OnError == lane.ParkEvent
	sink.options = Options{Execute: w.execute, Receipts: w, Term: w.term}
	w.workers = append(w.workers, &worker{core: lane.NewCore(w.settings), sink: &sink})
}

// end stops workers. The writes that they have sent may still arrive.
func (w *simulation) end(workers ...*worker) {
	for _, k := range workers {
		k.ended = true
	}
	var stops []func()
	w.steps = slices.DeleteFunc(w.steps, func(s *step) bool {
		ended := s.worker != nil && s.worker.ended
		if ended && s.stop != nil {
			stops = append(stops, s.stop)
		}
		return ended
	})
	for _, stop := range stops {
		stop()
	}
}

// step starts the work that the cores request, and then completes one pending step or advances the time.
func (w *simulation) step() {
	for _, k := range w.workers {
		if !k.ended {
			w.start(k)
		}
	}
	if len(w.steps) == 0 || w.chance(10) {
		w.now = w.now.Add(time.Duration(w.rand.IntN(2000)) * time.Millisecond)
		return
	}
	i := w.rand.IntN(len(w.steps))
	if s := w.steps[i]; s.worker != nil || !w.chance(80) {
		w.steps = slices.Delete(w.steps, i, i+1)
		s.run()
	}
}

// start schedules the I/O that a worker's core requests.
func (w *simulation) start(k *worker) {
	later := func(run func()) { w.steps = append(w.steps, &step{worker: k, run: run}) }
	if at, epoch, ok := k.core.ReadPosition(); ok && epoch != k.epoch {
		k.epoch = epoch
		end := position.Position{Shard: 1, History: w.history, Offset: uint64(len(w.events))}
		k.core.Read(w.now, epoch, slices.Clone(w.events[at.Offset:]), end)
	}
	work := k.core.Next(w.now)
	if work.Load {
		later(func() {
			k.core.Loaded(w.now, w.stored(&w.checkpoint), subscription.Row{})
			k.core.Forked(w.now, lane.Fork{History: w.history, Offset: uint64(len(w.events)), Known: true})
		})
	}
	if write := work.Write; write != nil {
		later(func() {
			if k != w.leader() {
				k.core.Written(w.now, write, errs.New(errs.NoLeader, "deposed"))
				return
			}
			w.checkpoint = w.stored(&write.Checkpoint)
			w.logf("checkpoint", w.checkpoint.Position.Offset, w.checkpoint.Holds)
			k.core.Written(w.now, write, nil)
		})
	}
	for _, read := range work.Streams {
		later(func() {
			k.core.Replayed(w.now, read, slices.DeleteFunc(slices.Clone(w.events), func(e subscription.Event) bool {
				v := &e.View
				return string(v.Key) != read.HoldKey.Key || v.Revision < read.Revision || v.Offset > read.UpTo ||
					read.HoldKey.EventRevision != 0 && v.Revision != read.HoldKey.EventRevision
			}), false)
		})
	}
	for _, d := range work.Deliver {
		w.deliver(k, d)
	}
}

// stored returns a checkpoint as it is read back from the log.
func (w *simulation) stored(c *subscription.Checkpoint) (back subscription.Checkpoint) {
	if c.Position.History == 0 {
		return back
	}
	if err := back.Apply(c.Encode()); err != nil {
		w.fail("%v", err)
	}
	return back
}

// deliver runs a delivery as a coroutine, which pauses before and after each access to the target shard.
func (w *simulation) deliver(k *worker, d *lane.Delivery) {
	var pause func()
	e := &d.Events[0]
	resume, stop := iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if p := recover(); p != nil && p != context.Canceled {
				panic(p)
			}
		}()
		pause = func() {
			if !yield(struct{}{}) {
				panic(context.Canceled)
			}
			w.pause, w.late = pause, e.Late
		}
		w.pause, w.late = pause, e.Late
		err := k.sink.Deliver(w.t.Context(), d.Events)
		w.logf("delivered", k.sink.options.Term, e.View.Offset, err)
		w.done[e.View.Offset] = w.done[e.View.Offset] || err == nil && k == w.leader()
		k.core.Delivered(w.now, d.ID, err)
	})
	s := &step{worker: k, stop: stop}
	s.run = func() {
		if _, more := resume(); more {
			w.steps = append(w.steps, s)
		}
	}
	w.steps = append(w.steps, s)
}

func (w *simulation) Supports(context.Context, string) (bool, error) { return true, nil }

func (w *simulation) Newest(_ context.Context, _ inbox.Target, key string) (uint64, []byte, error) {
	if w.chance(5) {
		return 0, nil, errs.New(errs.Internal, "cannot read")
	}
	r := w.receipts[key]
	w.pause()
	return r.revision, r.data, nil
}

func (w *simulation) Append(_ context.Context, _ inbox.Target, c *event.Commit) error {
	r := c.Receipt()
	_, err := w.write(func() (entity.Outcome, error) { return entity.Outcome{}, w.store(r) })
	return err
}

// write performs a write on the target shard. If it times out, it takes effect later or never.
func (w *simulation) write(do func() (entity.Outcome, error)) (entity.Outcome, error) {
	if w.chance(20) {
		if w.chance(80) {
			w.steps = append(w.steps, &step{run: func() {
				w.logf("delayed write")
				_, _ = do()
			}})
		}
		return entity.Outcome{}, errs.New(errs.UnknownOutcome, "timed out")
	}
	o, err := do()
	w.pause()
	return o, err
}

func (w *simulation) store(r *event.Receipt) error {
	if w.receipts[r.Key].revision != r.Expected {
		w.logf("conflict")
		return errs.New(errs.Conflict, "conflict").With("topic", event.Inbox)
	}
	w.receipts[r.Key] = storedReceipt{r.Expected + 1, r.Data}
	return nil
}

// execute models the entity runtime and a handler.
func (w *simulation) execute(_ context.Context, c *entity.Call) (entity.Outcome, error) {
	offset, _ := strconv.ParseUint(string(c.Payload.Data), 10, 64)
	late := w.late
	return w.write(func() (entity.Outcome, error) {
		w.decided[offset] = true
		switch {
		case c.ID == w.lastID:
			return entity.Outcome{Events: 1, Repeated: true}, nil
		case w.chance(35):
			return entity.Outcome{}, errs.New(errs.Rejected, "rejected")
		case w.chance(10):
			return entity.Outcome{}, errs.New(errs.Internal, "the handler failed")
		case w.chance(20):
			return entity.Outcome{}, nil
		}
		if err := w.store(c.Receipt); err != nil {
			return entity.Outcome{}, err
		}
		w.lastID = c.ID
		w.committed(offset, late)
		return entity.Outcome{Events: 1}, nil
	})
}

// committed checks the properties when the command for an event has written events.
func (w *simulation) committed(offset uint64, late bool) {
	if w.logf("commit", offset); late {
		w.logf("late commit")
	}
	v := &w.events[offset-1].View
	if w.effects[offset]++; w.effects[offset] > 1 || w.done[offset] {
		w.fail("event %d has a second outcome", offset)
	}
	if !w.isDue(offset) {
		w.fail("event %d took effect although it was skipped or parked", offset)
	}
	for _, e := range w.events[offset:] {
		if !late && string(e.View.Key) == string(v.Key) && w.effects[e.View.Offset] > 0 {
			w.fail("event %d took effect after event %d", offset, e.View.Offset)
		}
	}
}

// isDue reports whether the stored checkpoint still requires an event to be delivered.
func (w *simulation) isDue(offset uint64) bool {
	v := &w.events[offset-1].View
	key := subscription.HoldKey{Topic: string(v.Topic), Key: string(v.Key), EventRevision: v.Revision}
	if h, held := w.checkpoint.Holds[key]; held {
		return !h.Parked()
	}
	if h, held := w.checkpoint.Holds[key.Stream()]; held {
		return !h.Parked() && v.Revision >= h.Revision
	}
	return offset > w.checkpoint.Position.Offset
}
