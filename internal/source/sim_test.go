package source

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seeds = flag.Int("seeds", 2000, "number of simulations to run")
	seed  = flag.Uint64("seed", 0, "run only the simulation with this seed, and log every step")
)

// simulation simulates an upstream system, a shard's log and the workers of successive leaders. A replaced leader may not
// know yet that it was replaced. The seed determines the order of all events: connections break, responses are lost,
// commits fail or have an unknown outcome, the upstream system discards unconfirmed changes, and operators resume and
// resync.
type simulation struct {
	t        *testing.T
	r        *rand.Rand
	now      time.Time
	settings Settings

	upstreamTxns   int // number of upstream transactions, which are numbered from 1
	purgedUpTo     int // transactions up to this one are no longer available
	lossy          bool
	faultsDisabled bool

	checkpoint document // the checkpoint in the log
	revision   uint64
	changes    int
	events     []loggedEvent
	inDoubt    []*Write // writes of replaced leaders; the next leader decides whether they are committed
	workers    []*simWorker
}

// loggedEvent is an event in the log. It represents transaction n, or a snapshot of all transactions up to n.
type loggedEvent struct {
	n    int
	read bool
}

// simWorker is a simulated worker with its operations in flight.
type simWorker struct {
	w             *simulation
	core          *Core
	ops           []func() // pending responses
	writes        []*Write // submitted writes without a result, in order
	wake          time.Time
	acceptBatches bool
	deposed       bool // a newer leader exists
	feed          bool
	next          int // the next transaction that the feed returns
	number        uint64
	batchEnds     map[uint64]int // the last transaction of each batch
	reading       bool
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	w := &simulation{t: t, r: rand.New(rand.NewPCG(seed, 1)), now: time.Unix(1_700_000_000, 0), checkpoint: document{}}
	w.lossy = w.r.IntN(3) == 0
	w.settings.Resync = w.lossy && w.r.IntN(2) == 0
	w.lead()
	return w
}

func (w *simulation) logf(format string, args ...any) {
	if *seed != 0 {
		w.t.Logf(format, args...)
	}
}

// lead elects a new leader. The previous leader's pending writes move to limbo.
func (w *simulation) lead() {
	if n := len(w.workers); n > 0 {
		old := w.workers[n-1]
		old.deposed = true
		w.inDoubt = append(w.inDoubt, old.writes...)
		for _, one := range old.writes {
			old.respond(one, errs.New(errs.UnknownOutcome, "the leader was replaced"))
		}
		old.writes = nil
		w.workers = w.workers[n-1:]
	}
	s := &simWorker{w: w, batchEnds: map[uint64]int{}}
	s.core = NewCore(w.settings, fmt.Sprint("worker", w.r.Uint32()))
	w.workers = append(w.workers, s)
	w.logf("a new leader")
}

func (s *simWorker) respond(one *Write, err error) {
	s.ops = append(s.ops, func() { s.core.WriteDone(s.w.now, one, err) })
}

// resolveInDoubt resolves the writes in limbo. A leader has all committed entries before it serves reads.
func (w *simulation) resolveInDoubt() {
	for _, one := range w.inDoubt {
		if w.r.IntN(2) == 0 || w.tryCommit(one) != nil {
			break
		}
	}
	w.inDoubt = nil
}

// tryCommit appends a write to the log or returns the reason why it is rejected.
func (w *simulation) tryCommit(one *Write) error {
	if one.Expect != w.revision {
		return errs.New(errs.Conflict, "the cursor has moved").With("topic", event.Cursors)
	}
	for i := range one.Events {
		switch e := &one.Events[i]; {
		case e.Revision > 0:
			return errs.New(errs.Conflict, "the stream has newer events").With("topic", e.Topic).With("key", e.Key)
		case e.ID != "" && !one.RegenerateIDs:
			return errs.New(errs.Invalid, "the id was used for something else")
		}
	}
	if err := w.checkpoint.apply(one.Patch); err != nil {
		w.t.Fatal(err)
	}
	w.revision++
	if w.changes++; one.Full != nil {
		if w.changes = 0; string(one.Full) != string(w.checkpoint.encode()) {
			w.t.Fatalf("the full checkpoint is %s, but the patches add up to %s", one.Full, w.checkpoint.encode())
		}
	}
	for i := range one.Events {
		var f loggedEvent
		if _, err := fmt.Sscan(one.Events[i].Key, &f.n); err != nil {
			w.t.Fatal(err)
		}
		f.read = one.Events[i].Type == "read"
		w.append(f)
	}
	return nil
}

// append checks that each transaction arrives once and in order. A snapshot may repeat earlier transactions but must
// not skip any.
func (w *simulation) append(f loggedEvent) {
	last := 0
	if n := len(w.events); n > 0 {
		last = w.events[n-1].n
	}
	if f.read && (!w.lossy || f.n < last) || !f.read && f.n != last+1 {
		w.t.Fatalf("transaction %d (read: %t) follows transaction %d", f.n, f.read, last)
	}
	w.events = append(w.events, f)
}

func (w *simulation) storedPosition() (at int, resume string) {
	var c struct {
		At     int
		Resume string
	}
	if err := json.Unmarshal(w.checkpoint.encode(), &c); err != nil {
		w.t.Fatal(err)
	}
	return c.At, c.Resume
}

// step performs the core's next actions.
func (s *simWorker) step() {
	do, w := s.core.Next(s.w.now), s.w
	s.acceptBatches, s.wake = do.AcceptBatches, do.Wake
	if do.Load {
		s.ops = append(s.ops, s.load)
	}
	if do.Open != nil {
		s.ops = append(s.ops, func() { s.open(do.Open) })
	}
	if do.Close {
		s.feed = false
		s.ops = append(s.ops, s.core.Closed)
	}
	for _, one := range do.Write {
		if s.deposed {
			s.respond(one, errs.New(errs.NoLeader, "another leads"))
		} else {
			s.writes = append(s.writes, one)
		}
	}
	if do.Confirm > 0 {
		upTo := s.batchEnds[do.Confirm]
		if at, _ := w.storedPosition(); upTo > at {
			w.t.Fatalf("transaction %d was confirmed, but the log is at %d", upTo, at)
		}
		w.purgedUpTo = max(w.purgedUpTo, upTo)
	}
}

func (s *simWorker) load() {
	w := s.w
	if s.deposed || !w.faultsDisabled && w.r.IntN(5) == 0 {
		s.core.Loaded(w.now, storedCheckpoint{}, errs.New(errs.NoLeader, "no leader"))
		return
	}
	w.resolveInDoubt()
	s.core.Loaded(w.now, storedCheckpoint{at: w.checkpoint.clone(), revision: w.revision, changes: w.changes}, nil)
}

func (s *simWorker) open(at Checkpoint) {
	w := s.w
	var c struct {
		At     int
		Resume string
	}
	if err := json.Unmarshal(at, &c); err != nil && len(at) > 0 {
		w.t.Fatal(err)
	}
	switch {
	case !w.faultsDisabled && w.r.IntN(4) == 0:
		s.core.Opened(w.now, fmt.Errorf("no answer"))
		return
	case c.Resume == "" && c.At < w.purgedUpTo:
		if !w.lossy && !s.deposed {
			w.t.Fatalf("a feed starts at %d, but transactions up to %d were confirmed", c.At, w.purgedUpTo)
		}
		s.core.Opened(w.now, &GapError{Message: "they are gone", Resyncable: true})
		return
	}
	s.feed, s.next, s.number, s.reading = true, c.At+1, 0, c.Resume != ""
	clear(s.batchEnds)
	s.core.Opened(w.now, nil)
	w.logf("a feed begins at %s", at)
}

// deliver makes the feed return a batch.
func (s *simWorker) deliver() {
	w, b := s.w, Batch{}
	switch {
	case s.reading:
		s.reading, s.next = false, w.upstreamTxns+1
		b.Events = []Event{{Topic: "t", Key: fmt.Sprint(w.upstreamTxns), Type: "read"}}
		b.Patch = fmt.Appendf(nil, `{"at":%d,"resume":null}`, w.upstreamTxns)
	case s.next <= w.upstreamTxns:
		e := Event{Topic: "t", Key: fmt.Sprint(s.next), Type: "changed"}
		if w.r.IntN(20) == 0 {
			e.ID = "used"
		}
		b.Events = []Event{e}
		if w.r.IntN(20) == 0 {
			b.Events = append(b.Events, Event{Topic: "gone", Key: fmt.Sprint(s.next), Type: event.Tombstone, Revision: 7})
		}
		b.Patch = fmt.Appendf(nil, `{"at":%d,"part":{"of":%d}}`, s.next, s.next%3)
		s.next++
	default: // the upstream position advances without events
		b.Patch, b.ForceCheckpoint = fmt.Appendf(nil, `{"idle":%d}`, w.r.IntN(100)), w.r.IntN(2) == 0
	}
	s.number++
	b.Number = s.number
	s.batchEnds[b.Number] = s.next - 1
	s.core.Received(w.now, b)
}

// write resolves some of a leader's pending writes. A failed commit is either absent from the log or has an unknown
// outcome.
func (s *simWorker) write() {
	w, one := s.w, s.writes[0]
	s.writes = s.writes[1:]
	switch chance := w.r.IntN(12); {
	case !w.faultsDisabled && chance == 0:
		s.respond(one, errs.New(errs.Busy, "the queue is full"))
	case !w.faultsDisabled && chance == 1:
		_ = w.tryCommit(one)
		s.respond(one, errs.New(errs.UnknownOutcome, "the answer is lost"))
	default:
		s.respond(one, w.tryCommit(one))
	}
}

// step performs one randomly chosen action.
func (w *simulation) step() {
	s := w.workers[w.r.IntN(len(w.workers))]
	switch chance := w.r.IntN(100); {
	case chance < 30 && len(s.ops) > 0:
		i := w.r.IntN(len(s.ops))
		op := s.ops[i]
		s.ops = slices.Delete(s.ops, i, i+1)
		op()
	case chance < 55 && len(s.writes) > 0:
		s.write()
	case chance < 75 && s.feed && s.acceptBatches:
		s.deliver()
	case chance < 80:
		w.now = w.now.Add(time.Duration(w.r.IntN(5000)) * time.Millisecond)
	case w.faultsDisabled:
	case chance < 88:
		w.upstreamTxns++
	case chance < 90 && s.feed:
		s.core.FeedFailed(w.now, fmt.Errorf("the connection broke"))
	case chance < 91:
		w.lead()
	case chance < 92 && w.lossy:
		w.purgedUpTo = min(w.purgedUpTo+w.r.IntN(3), w.upstreamTxns)
	case chance < 93 && w.lossy && !s.deposed:
		s.core.Resume(Resync)
	}
	s.step()
}

// run continues until everything is committed and confirmed.
func (w *simulation) run() {
	for range 300 + w.r.IntN(700) {
		w.step()
	}
	w.faultsDisabled = true
	last := func() *simWorker { return w.workers[len(w.workers)-1] }
	for range 100_000 {
		at, resume := w.storedPosition()
		if at == w.upstreamTxns && resume == "" && w.purgedUpTo == w.upstreamTxns {
			return
		}
		if w.lossy && !w.settings.Resync && w.r.IntN(2000) == 0 { // an operator intervenes
			last().core.Resume(Resync)
		}
		if w.settings.Resync && last().core.status().resyncs >= maxResyncs {
			w.now = w.now.Add(resyncWindow)
		}
		w.step()
	}
	s := last()
	w.t.Fatalf("no progress: the log is at %s with %d upstream transactions: %+v, feed %t", w.checkpoint.encode(), w.upstreamTxns, s.core.status(), s.feed)
}

// TestSimulation runs the core against random faults. Every transaction must reach the log once and in order, and nothing
// may be confirmed before it is committed.
func TestSimulation(t *testing.T) {
	first, count := uint64(1), testkit.Seeds(*seeds)
	if *seed != 0 {
		first, count = *seed, 1
	}
	for i := range uint64(count) {
		t.Run(fmt.Sprint(first+i), func(t *testing.T) { newSimulation(t, first+i).run() })
	}
}
