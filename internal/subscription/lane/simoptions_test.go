package lane

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// simTimeout is how long a request hangs before it fails.
	simTimeout = 30 * time.Second
	// simCalm is the minimum time between outages. It lets the requests that hang in one outage time out before the next.
	simCalm = simTimeout + 5*time.Second
)

// optionSimulation draws all options of a subscription at random, and changes them while the sink goes down, hangs and
// rejects events, and while operators replay, skip and erase. Each method named check tests an invariant.
type optionSimulation struct {
	*flowSimulation
	lanes, lane int

	outage    *simResponse    // the sink's response to everything, or nil
	hanging   map[string]bool // streams for which the sink does not respond
	rejects   map[uint64]int  // how many more times the sink rejects an event
	erased    map[uint64]bool
	erasures  map[uint64]time.Time // by the offset of the tombstone
	lastErase time.Time

	blamed    map[uint64]bool // events that have failed through their own fault, or that of their commit
	accepted  map[uint64]bool
	dismissed map[uint64]bool   // dead letters that an operator has skipped
	rows      map[string]uint64 // the revision that each stream's row shows
	newest    uint64            // the offset that the sink has last accepted from the current worker
	wasParked map[string]bool   // streams that have been parked, and therefore follow the others
}

func TestSimulationOptions(t *testing.T) {
	forEachSeed(t, max(seeds()/4, 1), func(t *testing.T, seed uint64) {
		o := &optionSimulation{
			flowSimulation: newFlowSimulation(newSimulation(t, seed, false)),
			hanging:        map[string]bool{}, rejects: map[uint64]int{}, erased: map[uint64]bool{}, erasures: map[uint64]time.Time{},
		}
		o.consumers, o.onResponse, o.omits = o.receive, o.respond, o.isOmitted
		o.recreate()
		for range 10 + o.r.IntN(40) {
			o.act()
			o.pass(time.Duration(o.r.IntN(1<<o.r.IntN(15))) * time.Millisecond)
		}
		o.recover()
		o.checkNoStarvation()
	})
}

func oneOf[T any](o *optionSimulation, values ...T) T { return values[o.r.IntN(len(values))] }

// recreate starts a new subscription, as a change of the lanes or of the checkpoint's location does.
func (o *optionSimulation) recreate() {
	o.lanes = oneOf(o, 1, 1, 2, 3)
	o.lane, o.worker = o.r.IntN(o.lanes), nil
	o.row, o.logCheckpoint = subscription.Row{}, subscription.Checkpoint{}
	o.blamed, o.accepted, o.dismissed = map[uint64]bool{}, map[uint64]bool{}, map[uint64]bool{}
	o.rows, o.wasParked = map[string]uint64{}, map[string]bool{}
	o.configure(oneOf(o, Events, Events, Events, Consumers, Commands, Transactions, Rows, Upserts, Upserts))
}

// configure draws the options that are valid for a sink, and replaces the worker.
func (o *optionSimulation) configure(sink Mode) {
	if o.worker != nil && o.r.IntN(4) > 0 { // otherwise, the node crashes
		if k := o.worker.core.FinalWrite(o.now); k != nil {
			o.logCheckpoint = k.Checkpoint
		}
	}
	if o.worker != nil && !o.worker.core.Settled() {
		clear(o.dismissed) // the last command has not been confirmed
	}
	set := Settings{
		Mode: Mode{kind: sink.kind}, OnError: oneOf(o, ParkStream, ParkEvent, ParkEvent, SkipEvent, StopAll), Concurrency: oneOf(o, 1, 2, 3, 8),
		BatchEvents: oneOf(o, 1, 1, 4, 20), BatchBytes: 1 << 20, WindowEvents: oneOf(o, 8, 128), WindowBytes: 1 << 20,
		Attempts: oneOf(o, 1, 2, 5), MinRetryDuration: oneOf(o, time.Second, time.Minute),
	}
	if o.r.IntN(2) == 0 {
		set.RetryInterval, set.MinRetryDuration = oneOf(o, 300*time.Millisecond, time.Second, 5*time.Second), 0
	}
	if sink.Is(Commits) {
		set.Mode = Events
	}
	if o.r.IntN(3) == 0 {
		set.Mode, set.Concurrency, set.OnError = set.Mode.InStrictOrder(), 1, oneOf(o, RetryForever, ParkEvent, ParkEvent, SkipEvent, StopAll)
		if set.Mode.Is(Events) && o.r.IntN(2) == 0 {
			set.Mode = Commits
		}
	}
	if sink.Is(Consumers) || sink.Is(Commands) {
		set.BatchEvents = 1
	}
	o.logf("settings %+v, lane %d of %d", set, o.lane, o.lanes)
	o.settings, o.worker, o.responses, o.newest = set, nil, nil, 0
	o.run(0)
}

// isOmitted reports whether the lane does not read an event.
func (o *optionSimulation) isOmitted(e *subscription.Event) bool {
	return o.erased[e.View.Offset] || subscription.LaneOf(e.View.Key, o.lanes) != o.lane
}

// act performs a random action.
func (o *optionSimulation) act() {
	switch n := o.r.IntN(40); {
	case n < 8:
		o.commitEvents(1 + o.r.IntN(3))
	case n < 18:
		o.reject()
	case n < 20:
		o.append("slow", 40)
		for range 20 {
			o.commitEvents(2)
		}
	case n < 23:
		o.haveOutage()
	case n < 25:
		key := o.randomKey()
		o.hanging[key] = !o.hanging[key]
	case n < 27:
		o.erase(o.randomKey())
	case n < 29:
		clear(o.rejects)
		o.operate(o.replayAndResume)
	case n < 31:
		o.operate(o.replayAndResume)
	case n < 33:
		o.operate(o.resolveDeadLetter)
	case n < 39 || o.r.IntN(2) == 0:
		o.configure(o.settings.Mode)
	default:
		o.recreate()
	}
}

// reject appends a commit with an event that the sink rejects, for a while or permanently. Steady traffic may follow, and
// then the erasure of that event.
func (o *optionSimulation) reject() {
	n := 1 + o.r.IntN(3)
	o.commitEvents(n)
	bad := o.log[len(o.log)-1-o.r.IntN(n)].View
	o.rejects[bad.Offset] = oneOf(o, 1, 2, 3, 1000, 1000)
	for range oneOf(o, 0, 8) {
		o.pass(time.Duration(o.r.IntN(800)) * time.Millisecond)
		o.commitEvents(1)
	}
	if o.r.IntN(4) == 0 {
		o.pass(2 * time.Minute)
		o.erase(string(bad.Key))
	}
}

func (o *optionSimulation) randomKey() string { return string(rune('A' + o.r.IntN(5))) }

// commitEvents appends a commit of n events.
func (o *optionSimulation) commitEvents(n int) {
	commit := uint64(len(o.log)) + 1
	for range n {
		o.append(o.randomKey(), 1)
		o.log[len(o.log)-1].Commit = commit
	}
}

// haveOutage fails all requests for a while.
func (o *optionSimulation) haveOutage() {
	o.outage = oneOf(o,
		&simResponse{err: &subscription.Failure{Fault: subscription.FaultSink}},
		&simResponse{err: &subscription.Failure{Fault: []subscription.Fault{subscription.FaultUnknown, subscription.FaultSize}[len(o.log)%2], Code: "500", MayBeOutage: true}},
		&simResponse{err: &subscription.Failure{Code: subscription.CodeNoResponse}, after: simTimeout})
	o.logf("outage: %v", o.outage.err)
	for range 1 + o.r.IntN(3) {
		o.commitEvents(oneOf(o, 0, 1, 1, 3))
		o.pass(oneOf(o, 50*time.Millisecond, 2*time.Second, 20*time.Second, 2*time.Minute))
	}
	o.logf("the outage ends")
	o.outage = nil
	o.commitEvents(o.r.IntN(3))
	o.pass(simCalm)
}

// erase deletes a stream's events and appends its tombstone, which the sink may reject.
func (o *optionSimulation) erase(key string) {
	for _, e := range o.log {
		if string(e.View.Key) == key && !e.Removes() {
			o.erased[e.View.Offset] = true
		}
	}
	o.append(key, 1)
	v := &o.log[len(o.log)-1].View
	v.Type, v.Event = []byte(event.Tombstone), event.NewErasureTombstone("t", key, "id", event.Expect{}, o.now).Streams[0].Events[0].Bytes
	o.erasures[v.Offset], o.lastErase, o.rejects[v.Offset] = o.now, o.now, oneOf(o, 0, 1000)
	o.logf("erases %s at %d", key, v.Offset)
}

// operate runs a command, if the core can accept one.
func (o *optionSimulation) operate(command func(*Core)) {
	if o.worker.core.Ready() {
		command(o.worker.core)
		o.work(o.worker)
	}
}

func (o *optionSimulation) replayAndResume(*Core) {
	o.logf("replays all")
	o.replayAll(o.worker)
}

// resolveDeadLetter replays or skips one dead letter.
func (o *optionSimulation) resolveDeadLetter(c *Core) {
	parked := slices.DeleteFunc(c.Status(o.now).Held, func(h Held) bool { return !h.Parked() })
	if len(parked) == 0 {
		return
	}
	h, skip := oneOf(o, parked...), o.r.IntN(2) == 0
	o.logf("resolves %s, skip: %v", h.HoldKey, skip)
	delete(o.rejects, h.Offset)
	var err error
	if skip {
		o.dismissed[h.Offset], err = true, c.Skip(o.now, h.HoldKey, h.Revision)
	} else {
		err = c.Replay(o.now, h.HoldKey)
	}
	if err != nil {
		o.t.Fatal(err)
	}
}

// pass advances the clock and checks the status.
func (o *optionSimulation) pass(d time.Duration) {
	o.work(o.worker)
	o.run(d)
	o.checkStatus()
}

// receive decides the sink's response. Like a worker, it first drops the events that have been erased.
func (o *optionSimulation) receive(_ *simWorker, d *Delivery) {
	r := simResponse{after: time.Duration(10+o.r.IntN(200)) * time.Millisecond, delivery: d}
	d.Events = slices.DeleteFunc(d.Events, func(e subscription.Event) bool { return o.erased[e.View.Offset] })
	whole := o.settings.Mode.Is(Commits) || d.isLate()
	for _, e := range d.Events {
		switch key, offset := string(e.View.Key), e.View.Offset; {
		case o.outage != nil:
			r.err, r.after = o.outage.err, max(r.after, o.outage.after)
			continue
		case o.hanging[key] && len(d.Events) > 1:
			r.err, r.after = &subscription.Failure{Fault: subscription.FaultSize, Code: subscription.CodeNoResponse}, simTimeout
		case o.hanging[key]:
			r.err, r.after = &subscription.Failure{Code: subscription.CodeNoResponse}, simTimeout
		case o.rejects[offset] > 0:
			o.rejects[offset]--
			fault := []subscription.Fault{subscription.FaultUnknown, subscription.FaultEvent}[offset%2]
			r.err = &subscription.Failure{Fault: fault, Code: "422", Message: dataOf(offset)}
		case key == "slow":
			r.after = 500 * time.Millisecond
			continue
		default:
			continue
		}
		for _, other := range d.Events {
			o.blamed[other.View.Offset] = o.blamed[other.View.Offset] || whole || other.View.Offset == e.View.Offset
		}
	}
	if len(d.Events) == 0 && len(d.items) > 0 && o.outage != nil {
		r.err = &subscription.Failure{Fault: subscription.FaultSink}
	}
	o.schedule(r)
}

// dataOf returns the text by which a message quotes an event.
func dataOf(offset uint64) string { return fmt.Sprintf("<data of %d>", offset) }

// respond applies a delivery that the sink accepts.
func (o *optionSimulation) respond(r simResponse) error {
	d := r.delivery
	if o.logf("responds to%s: %v", (*offsetsOf)(d), r.err); r.err != nil {
		return r.err
	}
	if d.skipped {
		o.t.Fatalf("the sink has accepted%s, which was parked or skipped meanwhile", offsets(d))
	}
	o.checkOrder(d)
	o.checkRows(d)
	for _, e := range d.Events {
		if o.settings.Mode.IsTransactional() && (o.dismissed[e.View.Offset] || o.accepted[e.View.Offset] && !o.settings.Mode.Is(Upserts)) {
			o.t.Fatalf("event %d was applied after it had been applied or skipped", e.View.Offset)
		}
		o.accepted[e.View.Offset] = true
		delete(o.appended, e.View.Offset)
	}
	if o.settings.Mode.IsTransactional() {
		o.row = subscription.Row{Counter: o.row.Counter + 1, Cursor: d.Next}
	}
	return nil
}

// checkOrder checks that strict order is log order, except for dead letters.
func (o *optionSimulation) checkOrder(d *Delivery) {
	for _, e := range d.Events {
		if !o.settings.Mode.IsStrict() || d.isLate() || o.wasParked[string(e.View.Key)] {
			continue
		}
		if e.View.Offset < o.newest {
			o.t.Fatalf("in strict order, event %d arrived after event %d", e.View.Offset, o.newest)
		}
		o.newest = e.View.Offset
	}
}

// checkRows checks that no transaction leaves an upserted row with an older event than before.
func (o *optionSimulation) checkRows(d *Delivery) {
	before := maps.Clone(o.rows)
	for _, e := range d.Events {
		o.rows[string(e.View.Key)] = e.View.Revision
	}
	for _, e := range d.Events {
		key := string(e.View.Key)
		if o.settings.Mode.Is(Upserts) && o.rows[key] < before[key] && !o.erased[o.offsetOf(key, before[key])] {
			o.t.Fatalf("revision %d of %s has overwritten revision %d", o.rows[key], key, before[key])
		}
	}
}

func (o *optionSimulation) offsetOf(key string, revision uint64) uint64 {
	return 1 + uint64(slices.IndexFunc(o.log, func(e subscription.Event) bool { return string(e.View.Key) == key && e.View.Revision == revision }))
}

// checkStatus checks that only bad events are parked or skipped, that erased data is not quoted, and that an erasure
// receipt would name the subscription unless its sink has confirmed the deletion.
func (o *optionSimulation) checkStatus() {
	s := o.worker.core.Status(o.now)
	texts, held := []string{s.Reason, s.LastError, o.worker.core.Blockage(o.now).Cause}, map[string]bool{}
	for _, h := range s.Held {
		texts, held[h.Key] = append(texts, h.Reason, h.Detail), true
		if h.Parked() && !o.blamed[h.Offset] && !o.erased[h.Offset] {
			o.t.Fatalf("%s is parked at revision %d, which is valid", h.HoldKey, h.Revision)
		}
		o.wasParked[h.Key] = o.wasParked[h.Key] || h.Parked() && h.EventRevision == 0
	}
	for _, e := range o.log[:s.Position.Offset] {
		offset := e.View.Offset
		if !o.reads(&e) || o.accepted[offset] {
			continue
		}
		if !o.blamed[offset] && !slices.ContainsFunc(s.Held, func(h Held) bool { return h.covers(&e) }) {
			o.t.Fatalf("event %d was skipped, although it is valid", offset)
		}
		if at, is := o.erasures[offset]; is && !held[string(e.View.Key)] && s.MissedDeletions < at.UnixMilli() {
			o.t.Fatalf("a receipt would not show that the deletion at offset %d has not been applied", offset)
		}
	}
	text := sensitive.Resolve(strings.Join(texts, "\n"), o.isDisclosed)
	for offset := range o.erased {
		if strings.Contains(text, dataOf(offset)) {
			o.t.Fatalf("the status quotes the erased event %d: %s", offset, text)
		}
	}
}

// covers reports whether a replay of the hold delivers an event.
func (h Held) covers(e *subscription.Event) bool {
	if h.EventRevision == 0 {
		return h.Key == string(e.View.Key) && h.Revision <= e.View.Revision
	}
	return h.Offset == e.View.Offset || h.FirstOffset != 0 && h.FirstOffset <= e.View.Offset && e.View.Offset < h.Offset
}

// isDisclosed reports whether the gateway shows a message about the subject.
func (o *optionSimulation) isDisclosed(s sensitive.Subject) bool {
	if s.Revision > 0 {
		return !o.erased[o.offsetOf(s.Key, s.Revision)]
	}
	return s.Read.IsZero() || s.Read.After(o.lastErase)
}

// recover ends all faults, and checks that replays then complete all events.
func (o *optionSimulation) recover() {
	clear(o.hanging)
	clear(o.rejects)
	for range 30 {
		o.operate(o.replayAndResume)
		o.pass(time.Minute)
		if c := o.worker.core; len(c.progress.Holds) == 0 && c.progress.Position.Offset == uint64(len(o.log)) {
			return
		}
	}
	o.t.Fatalf("delivery did not finish: checkpoint %s, health %+v", o.worker.core.progress.Encode(), o.worker.core.health)
}

// checkNoStarvation checks that healthy streams behind many hanging ones flow once the first requests have timed out,
// and batches have been split. That requires a lane with several requests in flight.
func (o *optionSimulation) checkNoStarvation() {
	set, last := &o.settings, uint64(len(o.log))
	if set.Mode.IsTransactional() || set.Mode.Is(Consumers) || set.Concurrency == 1 || set.OnError == StopAll || set.WindowEvents < 128 {
		return
	}
	o.omits = func(e *subscription.Event) bool { return e.View.Offset <= last && o.isOmitted(e) }
	for i := range 3*set.Concurrency + o.r.IntN(20) {
		key := fmt.Sprint("hanging", i)
		o.append(key, 1)
		o.hanging[key] = true
	}
	o.appendStreams("good", 40, 1)
	limit := simTimeout*time.Duration(bits.Len(uint(set.BatchEvents))) + 45*time.Second
	if o.pass(limit); len(o.appended) > 0 {
		o.t.Fatalf("%d healthy streams have waited for %v behind hanging ones", len(o.appended), limit)
	}
}
