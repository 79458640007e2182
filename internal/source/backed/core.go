package backed

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

// Core is the deterministic state machine that writes one Kafka-backed topic during one leader term. Next returns the
// actions to perform, and the other methods report their results.
type Core struct {
	lanes    map[string]*lane   // streams with pending appends, by key
	inFlight map[string]*Append // appends being validated, written or awaited, by event identity
	callers  int                // number of appends whose caller is still waiting
	bytes    int64              // total size of all appends
	limit    int64

	toValidate []*Append
	toAttach   []*Append
	ready      []*Append // validated appends, in the order in which they will be written
	batch      []*Append // appends in the current transaction
	batchStart time.Time // start time of the current transaction
	// Callers usually append again as soon as they get a response. The next transaction therefore lingers briefly until
	// it has as many appends as the last one.
	lastBatchSize int
	lingerUntil   time.Time

	phase      phase
	generation uint64 // incremented on each attempt to acquire the writer
	awaited    []source.Mark
	passed     map[source.Mark]int16 // latest epoch read back per partition and producer since the attempt began
	retryAt    time.Time
	backoff    retry.Backoff
	writeErr   error // latest error that blocks writing, or nil
	stopped    error // why appends are rejected, or nil
	turn       turn
	stall      stall

	expiry time.Time // earliest caller deadline, or zero if there is none
	done   []*event.Call
}

type phase uint8

const (
	idle       phase = iota // this node does not hold the writer
	acquiring               // the writer is being acquired
	catchingUp              // the log does not yet have all records of earlier writers
	active                  // appends are being validated and written
)

// state is the stage that an append has reached.
type state uint8

const (
	queued state = iota
	validating
	storingAttachments // the append's reply and snapshots are being stored in the log
	accepted
	written // sent to Kafka, or being sent, and not yet read back
)

// Append is an append in progress.
type Append struct {
	// Call is the caller's request. It is nil once the caller's deadline has passed.
	Call *event.Call
	// Commit contains exactly one event.
	Commit *event.Commit

	lane          *lane
	identity      string // identity of the event; see eventIdentity
	unconditional bool   // has no precondition, so it may be pipelined with others of its stream
	isolated      bool   // must be written in a transaction of its own
	maybeWritten  bool   // may have been written by an earlier writer
	readBack      bool   // has been read back into the log
	state         state
}

// lane is the ordered queue of appends to one stream. The first busy entries are in flight.
type lane struct {
	key           string
	appends       []*Append
	busy          int
	unconditional bool // all appends in flight are unconditional
}

// Actions lists the operations that the caller of Next must perform.
type Actions struct {
	// Acquire, if not 0, asks for the writer to be acquired. Report the result to Acquired with the same number.
	Acquire uint64
	// Validate lists appends for the log to validate in order, without writing them. Report each result to Validated
	// with Generation.
	Validate   []*Append
	Generation uint64
	// StoreAttachments lists validated appends that carry a reply or snapshots, which must be stored in the log before
	// the event is written to Kafka. Report each result to AttachmentStored with Generation.
	StoreAttachments []*Append
	// Write lists the appends to write in one transaction. Report the result to WriteDone.
	Write []*Append
	// Done lists the calls that have an outcome.
	Done []*event.Call
	// Wake is the time at which to call Next again even if nothing happens. It is zero if no timer is needed.
	Wake time.Time
}

const (
	initialBackoff, maxBackoff = 50 * time.Millisecond, 10 * time.Second
	// maxRecords and maxBytes limit the size of a transaction, because other appends wait for it.
	maxRecords, maxBytes = 4096, 4 << 20
	// maxLinger limits how long a transaction waits for more appends.
	maxLinger = 10 * time.Millisecond
)

// ErrOutcomeUnknown indicates that a transaction may or may not have been committed.
var ErrOutcomeUnknown = errors.New("transaction outcome is unknown")

// NewCore returns an idle Core that queues at most limit bytes of appends.
func NewCore(limit int64) *Core {
	return &Core{lanes: map[string]*lane{}, inFlight: map[string]*Append{}, passed: map[source.Mark]int16{}, limit: limit,
		backoff: retry.Backoff{Min: initialBackoff, Max: maxBackoff}}
}

// Add queues an append. If the topic cannot accept it, the call completes immediately with an error.
func (c *Core) Add(call *event.Call) {
	err := Check(call.Commit)
	if c.bytes+int64(call.Commit.Bytes) > c.limit && err == nil {
		err = errs.New(errs.Busy, "append queue for topic %s is full (%d MiB); nothing was written; retry later", call.Commit.Streams[0].Topic, c.limit>>20)
	}
	if err == nil && c.stopped != nil {
		err = c.refusal()
	}
	if err != nil {
		c.respond(call, err)
		return
	}
	s := &call.Commit.Streams[0]
	e := &s.Events[0]
	a := &Append{Call: call, Commit: call.Commit, identity: eventIdentity(s.Key, e.Bytes, e.ID), unconditional: s.Expect.Kind == event.Any && string(e.Type) != event.Tombstone && !call.Commit.HasDecisionData()}
	l := c.lanes[string(s.Key)]
	if l == nil {
		l = &lane{key: string(s.Key), unconditional: true}
		c.lanes[l.key] = l
	}
	a.lane, l.appends = l, append(l.appends, a)
	c.callers++
	c.bytes += int64(call.Commit.Bytes)
	if d := call.Deadline; !d.IsZero() && (c.expiry.IsZero() || d.Before(c.expiry)) {
		c.expiry = d
	}
	if c.phase == active {
		c.advance(l)
	}
}

// Stop rejects all new appends and those not yet written, because the log lacks records needed to validate them.
// Stop(nil) accepts appends again.
func (c *Core) Stop(reason error) {
	if c.stopped = reason; reason == nil {
		return
	}
	for _, l := range c.ordered() {
		for _, a := range slices.Clone(l.appends) {
			if a.Call != nil && a.state != written && !a.maybeWritten && !a.readBack {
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
	case c.ImportsHistory():
		return errs.New(errs.Invalid, "first_revision and states are not supported on Kafka-backed topic %s; nothing was written", topic).With("topic", string(topic))
	}
	return nil
}

// eventIdentity returns a string that identifies an event by its stream key, source and ID.
func eventIdentity(key, e, id []byte) string {
	return string(key) + "\x00" + string(event.SourceOf(e)) + "\x00" + string(id)
}

// advance queues for validation the appends of a stream that do not have to wait for an earlier one.
func (c *Core) advance(l *lane) {
	for l.busy < len(l.appends) {
		a := l.appends[l.busy]
		if l.busy > 0 && !(l.unconditional && a.unconditional) || c.inFlight[a.identity] != nil {
			return
		}
		a.state = validating
		c.inFlight[a.identity] = a
		c.toValidate = append(c.toValidate, a)
		l.busy++
		l.unconditional = a.unconditional
	}
}

// Next returns the actions to perform now.
func (c *Core) Next(now time.Time) (do Actions) {
	c.expire(now)
	if c.turn.isOver() {
		c.retryAt = now
	}
	c.abandonIfStalled(now)
	switch {
	case c.phase == idle && c.needsWriter() && !now.Before(c.retryAt):
		c.generation++
		c.phase, do.Acquire = acquiring, c.generation
		clear(c.passed)
		c.turn = turn{}
	case c.phase == idle && c.needsWriter():
		do.Wake = c.retryAt
	case c.phase == catchingUp && c.needsWriter():
		do.Wake = c.stall.marksDue
	case c.phase == active:
		do.Validate, do.Generation, c.toValidate = c.toValidate, c.generation, nil
		do.StoreAttachments, c.toAttach = c.toAttach, nil
		if do.Write = c.nextTransaction(now); do.Write == nil && len(c.batch) == 0 && len(c.ready) > 0 {
			do.Wake = c.lingerUntil
		}
	}
	if !c.expiry.IsZero() && (do.Wake.IsZero() || c.expiry.Before(do.Wake)) {
		do.Wake = c.expiry
	}
	do.Done, c.done = c.done, nil
	return do
}

// nextTransaction returns the appends of the next transaction, or nil if one is in flight or more appends are expected.
func (c *Core) nextTransaction(now time.Time) []*Append {
	if len(c.batch) > 0 || len(c.ready) == 0 || len(c.ready) < c.lastBatchSize && now.Before(c.lingerUntil) {
		return nil
	}
	n, size := 0, 0
	for n < len(c.ready) && n < maxRecords && size < maxBytes && (n == 0 || !c.ready[n].isolated) {
		a := c.ready[n]
		size += a.Commit.Bytes
		a.state = written
		if n++; a.isolated {
			break
		}
	}
	c.batch, c.ready, c.batchStart, c.lastBatchSize = c.ready[:n:n], c.ready[n:], now, n
	return c.batch
}

// Acquired reports the result of acquiring the writer: one mark per partition, or an error.
func (c *Core) Acquired(now time.Time, generation uint64, marks []source.Mark, err error) {
	if generation != c.generation || c.phase != acquiring {
		return
	}
	if err != nil {
		c.phase = idle
		c.backOff(now, err)
		return
	}
	c.phase, c.awaited = catchingUp, marks
	c.stall.awaitMarks(now)
	if len(marks) > 0 {
		c.turn = turn{own: marks[0]}
	}
	c.startIfCaughtUp()
}

// backOff records an error and delays the next attempt to acquire the writer.
func (c *Core) backOff(now time.Time, reason error) {
	c.writeErr = reason
	c.retryAt = now.Add(c.backoff.Next())
}

// MarksIngested reports that the log has all records before the given marks, which may also come from other producers.
func (c *Core) MarksIngested(marks []source.Mark) {
	for _, m := range marks {
		c.turn.observe(m)
		if !m.Committed && (c.phase == acquiring || c.phase == catchingUp) {
			by := source.Mark{Partition: m.Partition, ProducerID: m.ProducerID}
			c.passed[by] = max(c.passed[by], m.Epoch)
		}
	}
	c.startIfCaughtUp()
}

// startIfCaughtUp starts validating the queued appends once the log has all records of earlier writers.
func (c *Core) startIfCaughtUp() {
	if c.phase != catchingUp {
		return
	}
	for _, m := range c.awaited {
		if epoch, ok := c.passed[source.Mark{Partition: m.Partition, ProducerID: m.ProducerID}]; !ok || epoch < m.Epoch {
			return
		}
	}
	c.phase, c.writeErr, c.awaited = active, nil, nil
	c.stall = stall{}
	for _, l := range c.ordered() {
		for _, a := range slices.Clone(l.appends) {
			if a.maybeWritten = false; a.Call == nil { // it was not written, and its caller is gone
				c.remove(a)
			}
		}
		c.advance(l)
	}
}

// abandonWriter discards the current writer. Appends in flight may or may not have been written; the next writer finds
// out by catching up.
func (c *Core) abandonWriter(now time.Time, reason error) {
	c.phase, c.toValidate, c.toAttach, c.ready, c.batch = idle, nil, nil, nil, nil
	c.backOff(now, reason)
	clear(c.inFlight)
	for _, l := range c.lanes {
		l.busy, l.unconditional = 0, true
		for _, a := range l.appends {
			a.maybeWritten = a.maybeWritten || a.state == written
			a.state = queued
		}
	}
}

// Validated reports the log's verdict on an append: an outcome if the log already has it, an error if the log rejects
// it, or neither if the log would accept it. Verdicts from before the writer was last acquired are ignored.
func (c *Core) Validated(generation uint64, a *Append, o event.Outcome, err error) {
	if a.state != validating || generation != c.generation || c.phase != active {
		return
	}
	switch {
	case err != nil && a.readBack, o.Streams == nil && a.readBack:
		a.state = written // validated again on the next relevant event
	case err != nil:
		c.finish(a, event.Outcome{}, err)
	case o.Streams != nil:
		o.Duplicate = !a.readBack
		c.finish(a, o, nil)
	case a.Call == nil:
		c.remove(a)
	case a.Commit.HasDecisionData():
		a.state = storingAttachments
		c.toAttach = append(c.toAttach, a)
	default:
		a.state = accepted
		c.ready = append(c.ready, a)
	}
}

// AttachmentStored reports the result of storing an append's reply and snapshots in the log.
func (c *Core) AttachmentStored(generation uint64, a *Append, err error) {
	switch {
	case a.state != storingAttachments || generation != c.generation || c.phase != active:
	case err != nil:
		c.finish(a, event.Outcome{}, errs.New(errs.Unavailable, "failed to store the command's reply and snapshots; the event was not written: %w", err))
	case a.Call == nil:
		c.remove(a)
	default:
		a.state = accepted
		c.ready = append(c.ready, a)
	}
}

// WriteDone reports the result of the current transaction. over means that the writer is no longer usable.
func (c *Core) WriteDone(now time.Time, err error, over bool) {
	batch := c.batch
	c.batch = nil
	switch {
	case err == nil && !over:
		c.backoff.Reset()
		c.lingerUntil = now.Add(min(now.Sub(c.batchStart), maxLinger))
	case over || errors.Is(err, ErrOutcomeUnknown):
		c.abandonWriter(now, err)
		if c.turn.yielding = errors.Is(err, ErrFenced); c.turn.yielding {
			c.retryAt = now.Add(maxTurn)
		}
	case len(batch) == 1:
		c.finish(batch[0], event.Outcome{}, err)
	default: // retry each append separately to find the one that failed
		batch = slices.DeleteFunc(batch, func(a *Append) bool { return a.state != written })
		for _, a := range batch {
			a.isolated, a.state = true, accepted
		}
		c.ready = append(batch, c.ready...)
	}
}

// ReadBack reports that an event is in the log. If the outcome is empty, the append is validated again to find its
// revision.
func (c *Core) ReadBack(key, e, id []byte, o event.Outcome) {
	a := c.findWritten(key, e, id)
	switch {
	case a == nil:
	case o.Streams != nil:
		c.finish(a, o, nil)
	case a.state == written:
		a.state, a.readBack = validating, true
		c.toValidate = append(c.toValidate, a)
	default: // it is validated again once the writer has been reacquired
		a.readBack = true
	}
}

// HasPending reports whether a stream has pending appends.
func (c *Core) HasPending(key []byte) bool { return c.lanes[string(key)] != nil }

// findWritten returns the append of an event if it was or may have been written, and nil otherwise.
func (c *Core) findWritten(key, e, id []byte) *Append {
	l := c.lanes[string(key)]
	if l == nil {
		return nil // the usual case for records of other producers
	}
	name := eventIdentity(key, e, id)
	if a := c.inFlight[name]; a != nil && (a.state == written || a.readBack) {
		return a
	}
	for _, a := range l.appends {
		if a.maybeWritten && a.identity == name {
			return a
		}
	}
	return nil
}

// finish completes an append and lets the next appends of its stream proceed.
func (c *Core) finish(a *Append, o event.Outcome, err error) {
	if call := a.Call; call != nil {
		if o.Streams != nil {
			o.Interleaved = !a.Commit.Streams[0].Expect.Met(o.Streams[0].FirstRevision - 1)
			call.Outcome = o
		}
		c.respond(call, err)
		c.callers--
	}
	a.Call = nil
	c.remove(a)
	if c.phase == active {
		c.advance(a.lane)
	}
}

func (c *Core) respond(call *event.Call, err error) {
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
	i := slices.Index(l.appends, a)
	if i < 0 {
		return
	}
	if i < l.busy {
		l.busy--
	}
	l.appends = slices.Delete(l.appends, i, i+1)
	c.bytes -= int64(a.Commit.Bytes)
	a.state = queued
	if c.inFlight[a.identity] == a {
		delete(c.inFlight, a.identity)
	}
	if l.busy == 0 {
		l.unconditional = true
	}
	if len(l.appends) == 0 {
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
		for _, a := range slices.Clone(l.appends) {
			if a.Call == nil || a.Call.Deadline.IsZero() {
				continue
			}
			if d := a.Call.Deadline; now.Before(d) {
				if c.expiry.IsZero() || d.Before(c.expiry) {
					c.expiry = d
				}
				continue
			}
			c.timeOut(a)
		}
	}
}

// timeOut fails the call of an append. An append that may have been written stays in flight.
func (c *Core) timeOut(a *Append) {
	if a.state != written && !a.maybeWritten && !a.readBack {
		c.drop(a)
		c.finish(a, event.Outcome{}, c.timeoutError())
		return
	}
	c.respond(a.Call, errs.New(errs.UnknownOutcome, "deadline exceeded before the append was read back from Kafka; it may have been written: retry with the same id"))
	a.Call = nil
	c.callers--
}

// drop removes a validated append from the ready queue.
func (c *Core) drop(a *Append) {
	if i := slices.Index(c.ready, a); i >= 0 {
		c.ready = slices.Delete(slices.Clone(c.ready), i, i+1) // the current transaction may share the backing array
	}
}

func (c *Core) timeoutError() error {
	if c.phase == catchingUp {
		return errs.New(errs.Unavailable, "the topic is still catching up with Kafka and does not accept appends yet; nothing was written: see the progress with `gesta topics describe`")
	}
	if c.writeErr != nil {
		return errs.New(errs.Unavailable, "deadline exceeded before the append was sent to Kafka; nothing was written: %w", c.writeErr)
	}
	return errs.New(errs.Busy, "deadline exceeded before the append was sent to Kafka; nothing was written: retry later")
}

// End fails all pending calls and resets the core. It is called when the node loses leadership or shuts down.
func (c *Core) End() []*event.Call {
	for _, l := range c.ordered() {
		for _, a := range l.appends {
			switch {
			case a.Call == nil:
			case a.state == written || a.maybeWritten || a.readBack:
				c.respond(a.Call, errs.New(errs.UnknownOutcome, "the leader changed before the append was read back from Kafka; it may have been written: retry with the same id"))
			default:
				c.respond(a.Call, errs.New(errs.NoLeader, "the leader changed during the append; nothing was written: retry"))
			}
		}
	}
	done := c.done
	*c = *NewCore(c.limit)
	return done
}
