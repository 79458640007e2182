package backed

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

// Core is the deterministic state machine that writes one Kafka-backed topic during one leader term. Next returns the
// actions to perform, and the other methods report their results.
type Core struct {
	lanes map[string]*lane   // streams with pending appends, by key
	under map[string]*Append // appends being validated, written or awaited, by event identity
	all   int                // number of appends whose caller is still waiting
	bytes int64              // total size of all appends
	most  int64

	judge []*Append
	note  []*Append
	ready []*Append // validated appends, in the order in which they will be written
	batch []*Append // appends in the current transaction
	began time.Time // start time of the current transaction
	// Callers usually append again as soon as they get a response. The next transaction therefore lingers briefly until
	// it has as many appends as the last one.
	last   int
	gather time.Time

	phase   phase
	ticket  uint64 // incremented on each attempt to acquire the writer
	awaited []source.Mark
	passed  map[source.Mark]int16 // latest epoch read back per partition and producer since the attempt began
	again   time.Time
	wait    time.Duration
	trouble error // latest error that blocks writing, or nil
	stopped error // why appends are rejected, or nil

	expiry time.Time // earliest caller deadline, or zero if there is none
	done   []*event.Call
}

type phase uint8

const (
	idle    phase = iota // this node does not hold the writer
	taking               // the writer is being acquired
	marked               // the log does not yet have all records of earlier writers
	working              // appends are being validated and written
)

// state is the stage that an append has reached.
type state uint8

const (
	queued state = iota
	judging
	noting // the append's reply and snapshots are being stored in the log
	accepted
	written // sent to Kafka, or being sent, and not yet read back
)

// Append is an append in progress.
type Append struct {
	// Call is the caller's request. It is nil once the caller's deadline has passed.
	Call *event.Call
	// Commit contains exactly one event.
	Commit *event.Commit

	lane   *lane
	name   string // identity of the event; see eventIdentity
	free   bool   // has no precondition, so it may be pipelined with others of its stream
	alone  bool   // must be written in a transaction of its own
	unsure bool   // may have been written by an earlier writer
	came   bool   // has been read back into the log
	state  state
}

// lane is the ordered queue of appends to one stream. The first busy entries are in flight.
type lane struct {
	key  string
	all  []*Append
	busy int
	free bool // all appends in flight are unconditional
}

// Actions lists the operations that the caller of Next must perform.
type Do struct {
	// Acquire, if not 0, asks for the writer to be acquired. Report the result to Acquired with the same number.
	Take uint64
	// Validate lists appends for the log to validate in order, without writing them. Report each result to Validated
	// with Ticket.
	Judge  []*Append
	Ticket uint64
	// Note lists validated appends that carry a reply or snapshots, which must be stored in the log before the event is
	// written to Kafka. Report each result to Noted with Ticket.
	Note []*Append
	// Write lists the appends to write in one transaction. Report the result to Wrote.
	Write []*Append
	// Done lists the calls that have an outcome.
	Done []*event.Call
	// Wake is the time at which to call Next again even if nothing happens. It is zero if no timer is needed.
	Wake time.Time
}

const (
	firstWait, maxWait = 50 * time.Millisecond, 10 * time.Second
	// maxRecords and maxBytes limit the size of a transaction, because other appends wait for it.
	mostRecords, mostBytes = 4096, 4 << 20
	// maxLinger limits how long a transaction waits for more appends.
	mostGather = 10 * time.Millisecond
)

// ErrUnknown indicates that a transaction may or may not have been committed.
var ErrUnknown = errors.New("transaction outcome is unknown")

// NewCore returns an idle Core that queues at most limit bytes of appends.
func NewCore(most int64) *Core {
	return &Core{lanes: map[string]*lane{}, under: map[string]*Append{}, passed: map[source.Mark]int16{}, most: most}
}

// Add queues an append. If the topic cannot accept it, the call completes immediately with an error.
func (c *Core) Add(call *event.Call) {
	err := Check(call.Commit)
	if c.bytes+int64(call.Commit.Bytes) > c.most && err == nil {
		err = errs.New(errs.Busy, "%d MiB of appends are queued for topic %s; nothing was written: retry later", c.most>>20, call.Commit.Streams[0].Topic)
	}
	if err == nil && c.stopped != nil {
		err = c.refusal()
	}
	if err != nil {
		c.answer(call, err)
		return
	}
	s := &call.Commit.Streams[0]
	e := &s.Events[0]
	a := &Append{Call: call, Commit: call.Commit, name: nameOf(s.Key, e.Bytes, e.ID), free: s.Expect.Kind == event.Any && string(e.Type) != event.Tombstone && !call.Commit.LeavesBeside()}
	l := c.lanes[string(s.Key)]
	if l == nil {
		l = &lane{key: string(s.Key), free: true}
		c.lanes[l.key] = l
	}
	a.lane, l.all = l, append(l.all, a)
	c.all++
	c.bytes += int64(call.Commit.Bytes)
	if d := call.Deadline; !d.IsZero() && (c.expiry.IsZero() || d.Before(c.expiry)) {
		c.expiry = d
	}
	if c.phase == working {
		c.advance(l)
	}
}

// Stop rejects all new appends and those not yet written, because the log lacks records needed to validate them.
// Stop(nil) accepts appends again.
func (c *Core) Stop(why error) {
	if c.stopped = why; why == nil {
		return
	}
	for _, l := range c.ordered() {
		for _, a := range slices.Clone(l.all) {
			if a.Call != nil && a.state != written && !a.unsure && !a.came {
				c.drop(a)
				c.finish(a, event.Outcome{}, c.refusal())
			}
		}
	}
}

func (c *Core) refusal() error {
	return errs.New(errs.Unavailable, "appends are rejected until an operator resumes the topic; nothing was written: %w", c.stopped)
}

// Check returns an error if a commit is not supported on a Kafka-backed topic, which accepts only one event per append.
func Check(c *event.Commit) error {
	one := len(c.Streams) == 1 && len(c.Streams[0].Events) == 1
	topic := c.Streams[0].Topic
	switch {
	case len(c.Streams) > 1:
		return errs.New(errs.Invalid, "multi-stream appends are not supported on Kafka-backed topics; nothing was written: append one event at a time").With("field", "streams")
	case !one:
		return errs.New(errs.Invalid, "multi-event appends are not supported on Kafka-backed topic %s; nothing was written: append one event at a time", topic).With("topic", string(topic)).With("field", "events")
	case c.BringsHistory():
		return errs.New(errs.Invalid, "first_revision and states are not supported on Kafka-backed topic %s; nothing was written", topic).With("topic", string(topic))
	}
	return nil
}

// eventIdentity returns a string that identifies an event by its stream key, source and ID.
func nameOf(key, e, id []byte) string {
	return string(key) + "\x00" + string(event.SourceOf(e)) + "\x00" + string(id)
}

// advance queues for validation the appends of a stream that do not have to wait for an earlier one.
func (c *Core) advance(l *lane) {
	for l.busy < len(l.all) {
		a := l.all[l.busy]
		if l.busy > 0 && !(l.free && a.free) || c.under[a.name] != nil {
			return
		}
		a.state = judging
		c.under[a.name] = a
		c.judge = append(c.judge, a)
		l.busy++
		l.free = a.free
	}
}

// Next returns the actions to perform now.
func (c *Core) Next(now time.Time) (do Do) {
	c.expire(now)
	switch {
	case c.phase == idle && c.all > 0 && !now.Before(c.again):
		c.ticket++
		c.phase, do.Take = taking, c.ticket
		clear(c.passed)
	case c.phase == idle && c.all > 0:
		do.Wake = c.again
	case c.phase == working:
		do.Judge, do.Ticket, c.judge = c.judge, c.ticket, nil
		do.Note, c.note = c.note, nil
		if do.Write = c.next(now); do.Write == nil && len(c.batch) == 0 && len(c.ready) > 0 {
			do.Wake = c.gather
		}
	}
	if !c.expiry.IsZero() && (do.Wake.IsZero() || c.expiry.Before(do.Wake)) {
		do.Wake = c.expiry
	}
	do.Done, c.done = c.done, nil
	return do
}

// nextTransaction returns the appends of the next transaction, or nil if one is in flight or more appends are expected.
func (c *Core) next(now time.Time) []*Append {
	if len(c.batch) > 0 || len(c.ready) == 0 || len(c.ready) < c.last && now.Before(c.gather) {
		return nil
	}
	n, size := 0, 0
	for n < len(c.ready) && n < mostRecords && size < mostBytes && (n == 0 || !c.ready[n].alone) {
		a := c.ready[n]
		size += a.Commit.Bytes
		a.state = written
		if n++; a.alone {
			break
		}
	}
	c.batch, c.ready, c.began, c.last = c.ready[:n:n], c.ready[n:], now, n
	return c.batch
}

// Acquired reports the result of acquiring the writer: one mark per partition, or an error.
func (c *Core) Took(now time.Time, ticket uint64, marks []source.Mark, err error) {
	if ticket != c.ticket || c.phase != taking {
		return
	}
	if err != nil {
		c.phase = idle
		c.rest(now, err)
		return
	}
	c.phase, c.awaited = marked, marks
	c.begin()
}

// backOff records an error and delays the next attempt to acquire the writer.
func (c *Core) rest(now time.Time, why error) {
	c.trouble = why
	c.wait = min(max(2*c.wait, firstWait), maxWait)
	c.again = now.Add(c.wait)
}

// Passed reports that the log has all records before the given marks, which may also come from other producers.
func (c *Core) Passed(marks []source.Mark) {
	if c.phase != taking && c.phase != marked {
		return
	}
	for _, m := range marks {
		by := source.Mark{Part: m.Part, Writer: m.Writer}
		c.passed[by] = max(c.passed[by], m.Epoch)
	}
	c.begin()
}

// startIfCaughtUp starts validating the queued appends once the log has all records of earlier writers.
func (c *Core) begin() {
	if c.phase != marked {
		return
	}
	for _, m := range c.awaited {
		if epoch, ok := c.passed[source.Mark{Part: m.Part, Writer: m.Writer}]; !ok || epoch < m.Epoch {
			return
		}
	}
	c.phase, c.trouble, c.awaited = working, nil, nil
	for _, l := range c.ordered() {
		for _, a := range slices.Clone(l.all) {
			if a.unsure = false; a.Call == nil { // it was not written, and its caller is gone
				c.remove(a)
			}
		}
		c.advance(l)
	}
}

// abandonWriter discards the current writer. Appends in flight may or may not have been written; the next writer finds
// out by catching up.
func (c *Core) giveUp(now time.Time, why error) {
	c.phase, c.judge, c.note, c.ready, c.batch = idle, nil, nil, nil, nil
	c.rest(now, why)
	clear(c.under)
	for _, l := range c.lanes {
		l.busy, l.free = 0, true
		for _, a := range l.all {
			a.unsure = a.unsure || a.state == written
			a.state = queued
		}
	}
}

// Validated reports the log's verdict on an append: an outcome if the log already has it, an error if the log rejects
// it, or neither if the log would accept it. Verdicts from before the writer was last acquired are ignored.
func (c *Core) Judged(ticket uint64, a *Append, o event.Outcome, err error) {
	if a.state != judging || ticket != c.ticket || c.phase != working {
		return
	}
	switch {
	case err != nil && a.came, o.Streams == nil && a.came:
		a.state = written // validated again on the next relevant event
	case err != nil:
		c.finish(a, event.Outcome{}, err)
	case o.Streams != nil:
		o.Repeated = !a.came
		c.finish(a, o, nil)
	case a.Call == nil:
		c.remove(a)
	case a.Commit.LeavesBeside():
		a.state = noting
		c.note = append(c.note, a)
	default:
		a.state = accepted
		c.ready = append(c.ready, a)
	}
}

// Noted reports the result of storing an append's reply and snapshots in the log.
func (c *Core) Noted(ticket uint64, a *Append, err error) {
	switch {
	case a.state != noting || ticket != c.ticket || c.phase != working:
	case err != nil:
		c.finish(a, event.Outcome{}, errs.New(errs.Unavailable, "failed to store the command's reply and snapshots; the event was not written: %w", err))
	case a.Call == nil:
		c.remove(a)
	default:
		a.state = accepted
		c.ready = append(c.ready, a)
	}
}

// Wrote reports the result of the current transaction. over means that the writer is no longer usable.
func (c *Core) Wrote(now time.Time, err error, over bool) {
	batch := c.batch
	c.batch = nil
	switch {
	case err == nil && !over:
		c.wait = 0
		c.gather = now.Add(min(now.Sub(c.began), mostGather))
	case over || errors.Is(err, ErrUnknown):
		c.giveUp(now, err)
	case len(batch) == 1:
		c.finish(batch[0], event.Outcome{}, err)
	default: // retry each append separately to find the one that failed
		batch = slices.DeleteFunc(batch, func(a *Append) bool { return a.state != written })
		for _, a := range batch {
			a.alone, a.state = true, accepted
		}
		c.ready = append(batch, c.ready...)
	}
}

// ReadBack reports that an event is in the log. If the outcome is empty, the append is validated again to find its
// revision.
func (c *Core) Came(key, e, id []byte, o event.Outcome) {
	a := c.awaits(key, e, id)
	switch {
	case a == nil:
	case o.Streams != nil:
		c.finish(a, o, nil)
	case a.state == written:
		a.state, a.came = judging, true
		c.judge = append(c.judge, a)
	default: // it is validated again once the writer has been reacquired
		a.came = true
	}
}

// Awaits reports whether a stream has pending appends.
func (c *Core) Awaits(key []byte) bool { return c.lanes[string(key)] != nil }

// findWritten returns the append of an event if it was or may have been written, and nil otherwise.
func (c *Core) awaits(key, e, id []byte) *Append {
	l := c.lanes[string(key)]
	if l == nil {
		return nil // the usual case for records of other producers
	}
	name := nameOf(key, e, id)
	if a := c.under[name]; a != nil && (a.state == written || a.came) {
		return a
	}
	for _, a := range l.all {
		if a.unsure && a.name == name {
			return a
		}
	}
	return nil
}

// finish completes an append and lets the next appends of its stream proceed.
func (c *Core) finish(a *Append, o event.Outcome, err error) {
	if call := a.Call; call != nil {
		if o.Streams != nil {
			o.Overtaken = !a.Commit.Streams[0].Expect.Met(o.Streams[0].FirstRevision - 1)
			call.Outcome = o
		}
		c.answer(call, err)
		c.all--
	}
	a.Call = nil
	c.remove(a)
	if c.phase == working {
		c.advance(a.lane)
	}
}

func (c *Core) answer(call *event.Call, err error) {
	call.Err = err
	c.done = append(c.done, call)
}

// ordered returns the lanes sorted by key, which keeps the core deterministic.
func (c *Core) ordered() []*lane {
	return slices.SortedFunc(maps.Values(c.lanes), func(a, b *lane) int { return cmp.Compare(a.key, b.key) })
}

// remove deletes an append from its lane.
func (c *Core) remove(a *Append) {
	l := a.lane
	i := slices.Index(l.all, a)
	if i < 0 {
		return
	}
	if i < l.busy {
		l.busy--
	}
	l.all = slices.Delete(l.all, i, i+1)
	c.bytes -= int64(a.Commit.Bytes)
	a.state = queued
	if c.under[a.name] == a {
		delete(c.under, a.name)
	}
	if l.busy == 0 {
		l.free = true
	}
	if len(l.all) == 0 {
		delete(c.lanes, l.key)
	}
}

// expire completes the calls whose deadline has passed.
func (c *Core) expire(now time.Time) {
	if c.expiry.IsZero() || now.Before(c.expiry) {
		return
	}
	c.expiry = time.Time{}
	for _, l := range c.ordered() {
		for _, a := range slices.Clone(l.all) {
			if a.Call == nil || a.Call.Deadline.IsZero() {
				continue
			}
			if d := a.Call.Deadline; now.Before(d) {
				if c.expiry.IsZero() || d.Before(c.expiry) {
					c.expiry = d
				}
				continue
			}
			c.late(a)
		}
	}
}

// timeOut fails the call of an append. An append that may have been written stays in flight.
func (c *Core) late(a *Append) {
	if a.state != written && !a.unsure && !a.came {
		c.drop(a)
		c.finish(a, event.Outcome{}, c.notYet())
		return
	}
	c.answer(a.Call, errs.New(errs.UnknownOutcome, "deadline exceeded before the append was read back from Kafka; it may have been written: retry with the same id"))
	a.Call = nil
	c.all--
}

// drop removes a validated append from the ready queue.
func (c *Core) drop(a *Append) {
	if i := slices.Index(c.ready, a); i >= 0 {
		c.ready = slices.Delete(slices.Clone(c.ready), i, i+1) // the current transaction may share the backing array
	}
}

func (c *Core) notYet() error {
	if c.phase == marked {
		return errs.New(errs.Unavailable, "the topic is still catching up with Kafka and does not accept appends yet; nothing was written: see the progress with `gesta topics describe`")
	}
	if c.trouble != nil {
		return errs.New(errs.Unavailable, "deadline exceeded before the append was sent to Kafka; nothing was written: %w", c.trouble)
	}
	return errs.New(errs.Busy, "deadline exceeded before the append was sent to Kafka; nothing was written: retry later")
}

// End fails all pending calls and resets the core. It is called when the node loses leadership or shuts down.
func (c *Core) End() []*event.Call {
	for _, l := range c.ordered() {
		for _, a := range l.all {
			switch {
			case a.Call == nil:
			case a.state == written || a.unsure || a.came:
				c.answer(a.Call, errs.New(errs.UnknownOutcome, "the leader changed before the append was read back from Kafka; it may have been written: retry with the same id"))
			default:
				c.answer(a.Call, errs.New(errs.NoLeader, "the leader changed during the append; nothing was written: retry"))
			}
		}
	}
	done := c.done
	*c = *NewCore(c.most)
	return done
}
