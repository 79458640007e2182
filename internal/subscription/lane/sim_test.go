package lane

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seedsFlag = flag.Int("seeds", 0, "number of seeds to run per simulation (default 400, fewer with -short)")
	seed      = flag.Uint64("seed", 0, "run only this seed and log every step")
)

func seeds() int { return cmp.Or(*seedsFlag, testkit.Seeds(400)) }

// simulation models a shard's log, a sink, and the workers of an old and a new leader, each of which believes that it
// is the only one. A seed decides the order of all events: responses are lost or late, workers crash, the sink goes
// down, and operators replay, skip and restart.
type simulation struct {
	t        *testing.T
	r        *rand.Rand
	settings Settings
	now      time.Time
	log      []subscription.Event
	steps    int

	poison   map[uint64]bool // offsets that the sink rejects
	rejected map[uint64]bool // offsets that it has ever rejected
	outage   bool
	workers  [2]*simWorker
	late     []func() // in-flight requests whose sender has given up

	// row is the checkpoint of a TxSink.
	row subscription.Row
	// logCheckpoint is the checkpoint of a Sink in the log, and version counts its writes.
	logCheckpoint subscription.Checkpoint
	version       int
	sinkVersions  map[string]streamVersion
	effects       map[uint64]int
	skipped       map[uint64]bool

	faultsDisabled, restarted bool
	// consumers, if not nil, handles deliveries as a consumer group.
	consumers func(*simWorker, *Delivery)
	// source, if not nil, writes the log like a CDC source, and the sink is a SQL sink.
	source *simSource
	// rewinds, if not nil, makes the sink run custom statements.
	rewinds *simRewinds
	// omits, if not nil, reports whether an event is hidden from the lane, although the filter selects it.
	omits func(*subscription.Event) bool
}

// streamVersion is the per-stream state of a sink that discards stale deliveries.
type streamVersion struct {
	restart  int64
	revision uint64
}

type simWorker struct {
	number  int
	core    *Core
	version int // the checkpoint version that this worker knows
	ops     []func()
	epoch   uint64
	wake    time.Time
	fed     uint64
	units   Assembler
}

const simHistory = 7

func newSimulation(t *testing.T, seed uint64, exact bool) *simulation {
	r := rand.New(rand.NewPCG(seed, 1))
	w := &simulation{t: t, r: r, now: time.Unix(1_700_000_000, 0), poison: map[uint64]bool{}, sinkVersions: map[string]streamVersion{}, effects: map[uint64]int{}, skipped: map[uint64]bool{}}
	w.settings = Settings{Concurrency: 1 + r.IntN(4), BatchEvents: 1 + r.IntN(5), BatchBytes: 1 << 20, Attempts: 4 + r.IntN(2), MinRetryDuration: time.Minute, WindowBytes: 1 << 20, WindowEvents: 4 + r.IntN(20)}
	w.settings.OnError = []ErrorPolicy{ParkStream, ParkStream, ParkEvent}[r.IntN(3)]
	if exact {
		w.settings.Mode = Transactions
	}
	if r.IntN(6) == 0 {
		w.settings.Mode, w.settings.OnError = w.settings.Mode.InStrictOrder(), RetryForever
	}
	w.grow(6 + r.IntN(30))
	for range r.IntN(4) {
		w.poison[1+r.Uint64N(uint64(len(w.log)))] = true
	}
	w.rejected = w.poison
	w.row, w.logCheckpoint = subscription.Row{}, subscription.Checkpoint{Holds: map[subscription.HoldKey]subscription.Hold{}}
	return w
}

func (w *simulation) grow(n int) {
	if w.source != nil {
		w.growTransactions(n)
		return
	}
	streams := 1 + w.r.IntN(5)
	revisions := map[string]uint64{}
	for _, e := range w.log {
		revisions[string(e.View.Key)] = e.View.Revision
	}
	for range n {
		key := string(rune('A' + w.r.IntN(streams)))
		revisions[key]++
		v := eventwire.View{Topic: []byte("t"), Key: []byte(key), Offset: uint64(len(w.log)) + 1, Revision: revisions[key]}
		w.log = append(w.log, subscription.Event{View: v, Recorded: make([]byte, 50)})
	}
}

// selects omits some events, like a filter.
func selects(e *subscription.Event) bool { return e.View.Offset%7 != 3 || e.IsDefinition() }

// reads reports whether the lane reads an event. No filter applies to a tombstone.
func (w *simulation) reads(e *subscription.Event) bool {
	return (selects(e) || e.Removes()) && (w.omits == nil || !w.omits(e))
}

func (w *simulation) logf(format string, args ...any) {
	if *seed != 0 {
		w.t.Logf("%s "+format, append([]any{w.now.Format("04:05.000")}, args...)...)
	}
}

func (w *simulation) chance(n int) bool { return !w.faultsDisabled && w.r.IntN(n) == 0 }

// step performs one random action and checks the invariants.
func (w *simulation) step() {
	w.steps++
	s := w.workers[w.r.IntN(2)]
	switch {
	case w.chance(60) || s == nil:
		w.begin()
	case w.rewinds != nil && w.chance(25):
		w.rewind(s)
	case w.chance(80):
		w.outage = !w.outage
		w.logf("outage %v", w.outage)
	case w.chance(100):
		w.operate(s)
	case len(w.late) > 0 && w.r.IntN(10) == 0:
		i := w.r.IntN(len(w.late))
		op := w.late[i]
		w.late = append(w.late[:i], w.late[i+1:]...)
		op()
	case len(s.ops) > 0:
		i := w.r.IntN(len(s.ops))
		op := s.ops[i]
		s.ops = append(s.ops[:i], s.ops[i+1:]...)
		op()
		w.work(s)
	case !w.read(s):
		w.pass(s)
	}
	w.check()
}

// begin replaces a worker. The old worker's requests remain in flight.
func (w *simulation) begin() {
	i := w.r.IntN(2)
	s := &simWorker{number: i, core: NewCore(w.settings)}
	w.workers[i] = s
	w.logf("worker %d begins", i)
	w.work(s)
}

// pass advances the clock to the worker's next wakeup.
func (w *simulation) pass(s *simWorker) {
	if w.now = w.now.Add(time.Duration(w.r.IntN(1000)) * time.Millisecond); s.wake.After(w.now) {
		w.now = s.wake
	}
	w.work(s)
}

func (w *simulation) read(s *simWorker) bool {
	at, epoch, ok := s.core.ReadPosition()
	if !ok || !s.core.HasRoom() {
		return false
	}
	if s.epoch != epoch {
		s.epoch, s.fed = epoch, at.Offset
		s.units = Assembler{MaxEvents: simMaxJoined, MaxBytes: MaxJoinedBytes}
	}
	upTo := min(s.fed+1+w.r.Uint64N(6), uint64(len(w.log)))
	for w.source != nil && upTo < uint64(len(w.log)) && w.source.commit[upTo+1] == w.source.commit[upTo] {
		upTo++
	}
	for upTo < uint64(len(w.log)) && w.log[upTo].Commit != 0 && w.log[upTo].Commit == w.log[upTo-1].Commit && w.source == nil {
		upTo++
	}
	if upTo == s.fed {
		return false
	}
	var events []subscription.Event
	for _, e := range w.log[s.fed:upTo] {
		if w.reads(&e) {
			joins := w.source == nil && (w.settings.Mode.Is(Commits) || w.settings.Mode.HasUnits())
			e.Joined = joins && len(events) > 0 && e.Commit != 0 && e.Commit == events[len(events)-1].Commit
			events = append(events, e)
		}
	}
	if s.fed = upTo; w.source != nil {
		events, upTo = w.assemble(s, events)
	}
	s.core.Read(w.now, epoch, events, position.Position{Shard: 1, History: simHistory, Offset: upTo})
	w.work(s)
	return true
}

// work queues the core's next actions as pending operations.
func (w *simulation) work(s *simWorker) {
	for {
		k := s.core.Next(w.now)
		s.wake = k.Wake
		if !k.Load && len(k.Deliver)+len(k.Streams) == 0 && k.Write == nil {
			return
		}
		if k.Load {
			s.ops = append(s.ops, func() { w.load(s) })
		}
		for _, d := range k.Deliver {
			w.logf("%d sends%s", s.number, (*offsetsOf)(d))
			s.ops = append(s.ops, func() { w.deliver(s, d) })
		}
		for _, req := range k.Streams {
			s.ops = append(s.ops, func() { w.stream(s, req) })
		}
		if k.Write != nil {
			s.ops = append(s.ops, func() { w.write(s, k.Write) })
		}
	}
}

// offsetsOf formats a delivery only if it is logged.
type offsetsOf Delivery

func (d *offsetsOf) String() string { return offsets((*Delivery)(d)) }

func offsets(d *Delivery) (s string) {
	for _, e := range d.Events {
		s += fmt.Sprintf(" %d=%s%d", e.View.Offset, e.View.Key, e.View.Revision)
	}
	return s
}

func (w *simulation) load(s *simWorker) {
	if w.outage && w.settings.Mode.IsTransactional() || w.chance(20) {
		s.core.LoadFailed(w.now, &subscription.Failure{Fault: subscription.FaultSink})
		return
	}
	if w.rewinds != nil {
		w.loadRewound(s.core)
		return
	}
	at := w.checkpoint()
	s.version = w.version
	s.core.Loaded(w.now, at.Clone(), w.row)
}

// checkpoint returns the stored checkpoint.
func (w *simulation) checkpoint() subscription.Checkpoint {
	if !w.settings.Mode.IsTransactional() {
		return w.logCheckpoint.Clone()
	}
	var c subscription.Checkpoint
	if len(w.row.Cursor) > 0 {
		if err := c.Apply(w.row.Cursor); err != nil {
			w.t.Fatal(err)
		}
	}
	return c
}

func (w *simulation) stream(s *simWorker, req StreamRead) {
	if w.chance(20) {
		s.core.ReplayFailed(w.now, req)
		return
	}
	var events []subscription.Event
	more := false
	for _, e := range w.log[:req.UpTo] {
		wanted := string(e.View.Key) == req.HoldKey.Key && e.View.Revision >= req.Revision
		if req.Commit {
			wanted = e.View.Offset > req.After.Offset
		}
		if !wanted || !w.reads(&e) {
			continue
		}
		if more = len(events) == 3 && req.HoldKey.EventRevision == 0; more {
			break
		}
		events = append(events, e)
	}
	s.core.Replayed(w.now, req, events, more)
}

func (w *simulation) write(s *simWorker, k *Write) {
	switch {
	case w.chance(10):
		s.core.Written(w.now, k, fmt.Errorf("not written"))
	case s.version != w.version:
		s.core.Written(w.now, k, subscription.ErrCheckpointConflict)
	default:
		w.version++
		s.version = w.version
		w.logCheckpoint = k.Checkpoint
		w.logf("%d writes %s", s.number, k.Checkpoint.Encode())
		s.core.Written(w.now, k, nil)
	}
}

// deliver simulates the sink's response, or its loss.
func (w *simulation) deliver(s *simWorker, d *Delivery) {
	if w.consumers != nil {
		w.consumers(s, d)
		return
	}
	if w.settings.Mode.IsTransactional() {
		s.core.Delivered(w.now, d.ID, w.commit(d))
		return
	}
	if err := w.refusal(d); err != nil {
		w.logf("%d is refused%s: %v", s.number, offsets(d), err)
		s.core.Delivered(w.now, d.ID, err)
		return
	}
	if w.chance(15) {
		w.late = append(w.late, func() { w.arrive(d) })
		s.core.Delivered(w.now, d.ID, fmt.Errorf("no answer"))
		return
	}
	w.arrive(d)
	s.core.Delivered(w.now, d.ID, nil)
}

func (w *simulation) refusal(d *Delivery) error {
	if w.outage && w.source != nil && w.source.healthy {
		return &subscription.Failure{Fault: subscription.FaultSink}
	}
	if w.outage {
		return []error{fmt.Errorf("away"), &subscription.Failure{Fault: subscription.FaultSink, Code: "503"}}[w.r.IntN(2)]
	}
	for _, e := range d.Events {
		if w.poison[e.View.Offset] {
			return &subscription.Failure{Fault: []subscription.Fault{subscription.FaultUnknown, subscription.FaultEvent}[e.View.Offset%2], Code: "500"}
		}
	}
	return nil
}

func (w *simulation) commit(d *Delivery) error {
	if d.Known.Counter != w.row.Counter {
		return subscription.ErrCheckpointConflict
	}
	if w.chance(20) && w.source.mayLose(d) {
		return subscription.ErrOutcomeUnknown
	}
	if err := w.refusal(d); err != nil {
		return err
	}
	w.row = subscription.Row{Counter: w.row.Counter + 1, Cursor: d.Next}
	w.logf("row%s %s", offsets(d), d.Next)
	for _, e := range d.Events {
		w.effect(&e)
	}
	if w.source != nil {
		w.checkBatch(d.Events)
	}
	if w.chance(20) {
		return subscription.ErrOutcomeUnknown
	}
	return nil
}

func (w *simulation) arrive(d *Delivery) {
	for _, e := range d.Events {
		n := w.sinkVersions[string(e.View.Key)]
		if e.Restart > n.restart {
			n = streamVersion{restart: e.Restart}
			for o := range w.effects {
				if string(w.log[o-1].View.Key) == string(e.View.Key) {
					delete(w.effects, o)
				}
			}
		}
		if e.Restart == n.restart && (e.Late || e.View.Revision > n.revision) {
			w.effect(&e)
			n.revision = max(n.revision, e.View.Revision)
		}
		w.sinkVersions[string(e.View.Key)] = n
	}
}

// effect records the delivery of an event and checks the order of its stream.
func (w *simulation) effect(e *subscription.Event) {
	w.effects[e.View.Offset]++
	if e.Late {
		return
	}
	for _, b := range w.log[:e.View.Offset-1] {
		if string(b.View.Key) == string(e.View.Key) && selects(&b) && w.effects[b.View.Offset] == 0 && !w.skipped[b.View.Offset] && !w.parkedSingly(&b) {
			w.t.Fatalf("step %d: %s%d was applied before revision %d", w.steps, e.View.Key, e.View.Revision, b.View.Revision)
		}
	}
}

// parkedSingly reports whether the error policy may have parked the event individually.
func (w *simulation) parkedSingly(e *subscription.Event) bool {
	return w.settings.OnError == ParkEvent && w.rejected[e.View.Offset]
}

// check compares the stored checkpoint with the sink's contents.
func (w *simulation) check() {
	if w.rewinds != nil && !w.checkRewinds() {
		return
	}
	c := w.checkpoint()
	for _, e := range w.log {
		o := e.View.Offset
		if !selects(&e) || w.skipped[o] {
			continue
		}
		finished := isComplete(&c, &e)
		if w.settings.Mode.IsTransactional() && w.effects[o] != map[bool]int{true: 1}[finished] {
			w.t.Fatalf("step %d: event %d (%s%d) was applied %d times; checkpoint: %s", w.steps, o, e.View.Key, e.View.Revision, w.effects[o], c.Encode())
		}
		if !w.settings.Mode.IsTransactional() && finished && w.effects[o] == 0 && w.sinkVersions[string(e.View.Key)].restart <= c.Restart {
			w.t.Fatalf("step %d: the cursor has passed event %d, which has not arrived: %s", w.steps, o, c.Encode())
		}
	}
	for p, h := range c.Holds {
		if h.Parked() && !h.Refused && !w.poison[h.Offset] && !w.faultsDisabled {
			w.t.Fatalf("step %d: %s is parked at revision %d, which the sink accepts", w.steps, p, h.Revision)
		}
	}
}

func isComplete(c *subscription.Checkpoint, e *subscription.Event) bool {
	return e.View.Offset <= c.Position.Offset && !isHeld(c, e) || slices.Contains(c.Ahead, e.View.Offset)
}

func isHeld(c *subscription.Checkpoint, e *subscription.Event) bool {
	p := subscription.HoldKey{Topic: string(e.View.Topic), Key: string(e.View.Key)}
	h, ok := c.Holds[p]
	p.EventRevision = e.View.Revision
	single, alone := c.Holds[p]
	return alone && !single.Refused || ok && e.View.Revision >= h.Revision
}

// operate performs a random operator command, or appends events.
func (w *simulation) operate(s *simWorker) {
	if !s.core.Ready() {
		return
	}
	switch w.r.IntN(3) {
	case 0:
		w.logf("replays all")
		w.replayAll(s)
	case 1:
		if w.settings.Mode.Is(Mirror) {
			w.skipInMirror(s)
		}
		if !w.settings.Mode.IsTransactional() && !w.restarted {
			w.restarted = true
			w.logf("restarts")
			s.core.now = w.now
			s.core.restart(simStart)
		}
	case 2:
		w.grow(w.r.IntN(5))
	}
	w.work(s)
}

func (w *simulation) replayAll(s *simWorker) {
	if err := s.core.Replay(w.now, subscription.HoldKey{}); err != nil && !errors.Is(err, errReplayRefused) && !errors.Is(err, errNeedsResume) {
		w.t.Fatal(err)
	}
}

// settle ends all faults and runs a new worker until it has caught up.
func (w *simulation) settle() {
	w.faultsDisabled, w.outage = true, false
	if w.rewinds != nil && len(w.row.Cursor) == 0 {
		w.restartPaused(false)
	}
	w.poison = map[uint64]bool{}
	for _, op := range w.late {
		op()
	}
	s := &simWorker{core: NewCore(w.settings)}
	w.workers = [2]*simWorker{s, s}
	w.work(s)
	for n := 0; ; n++ {
		w.step()
		c := w.checkpoint()
		if n%50 == 49 && s.core.Ready() {
			w.replayAll(s)
			w.work(s)
		}
		if !slices.ContainsFunc(w.log, func(e subscription.Event) bool { return selects(&e) && !isComplete(&c, &e) }) {
			break
		}
		if n > 20_000 {
			w.t.Fatalf("delivery did not finish: checkpoint %s, health %+v", c.Encode(), s.core.health)
		}
	}
	for _, e := range w.log {
		if selects(&e) && w.effects[e.View.Offset] == 0 && !w.skipped[e.View.Offset] {
			w.t.Fatalf("event %d was lost", e.View.Offset)
		}
	}
}

// forEachSeed runs a test for the seeds from 1 to n, or for the one that the flag -seed selects.
func forEachSeed(t *testing.T, n int, test func(t *testing.T, seed uint64)) {
	for i := cmp.Or(*seed, 1); i <= cmp.Or(*seed, uint64(cmp.Or(*seedsFlag, n))); i++ {
		if !t.Run(fmt.Sprint(i), func(t *testing.T) { test(t, i) }) {
			t.Errorf("reproduce with: go test -run '%s' -seed %d", t.Name(), i)
		}
	}
}

func simulate(t *testing.T, exact bool, prepare ...func(*simulation)) {
	n := seeds()
	if len(prepare) > 0 {
		n = max(n/4, 1) // these logs are longer, and their checks are slower
	}
	forEachSeed(t, n, func(t *testing.T, seed uint64) {
		w := newSimulation(t, seed, exact)
		for _, f := range prepare {
			f(w)
		}
		for range cmp.Or(w.r.IntN(600), 1) {
			w.step()
		}
		w.settle()
	})
}

func TestSimulationTxSink(t *testing.T) { simulate(t, true) }

func TestSimulationSink(t *testing.T) { simulate(t, false) }
