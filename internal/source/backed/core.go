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

// Core decides what the writer of one topic does in one term of its shard's leader. Next says what to do; the other methods say what
// happened.
type Core struct {
	lanes map[string]*lane   // streams with appends, by key
	under map[string]*Append // those that are being judged, written or awaited, by stream and event
	all   int                // appends that have a caller
	bytes int64              // of all appends
	most  int64

	judge []*Append
	note  []*Append
	ready []*Append // they were accepted, and are to be written, in this order
	batch []*Append // they are being written
	began time.Time // when that began
	// Callers that have their answer mostly ask again. So the next transaction waits a little for as many as the last one had.
	last   int
	gather time.Time

	phase   phase
	ticket  uint64 // counts how often the writing was taken over
	awaited []source.Mark
	passed  map[source.Mark]int16 // the newest epoch of each writer, in each part, that the log has come past since it was taken over
	again   time.Time
	wait    time.Duration
	trouble error // why nothing can be written; nil: it can, or that was not tried
	stopped error // why nothing may be judged; nil: it may

	expiry time.Time // when the next caller has waited long enough; zero: none does
	done   []*event.Call
}

type phase uint8

const (
	idle    phase = iota // nobody here has the right to write
	taking               // it is being taken over
	marked               // the log does not have everything yet that was written before
	working              // appends are judged and written
)

// state is where an append is.
type state uint8

const (
	queued state = iota
	judging
	noting // what the append leaves beside its event is being written to the log
	accepted
	written // it is being written, or was, and is awaited in the log
)

// Append is one on its way.
type Append struct {
	// Call is what was asked for; nil when its caller has waited long enough.
	Call *event.Call
	// Commit has one event of one stream.
	Commit *event.Commit

	lane   *lane
	name   string // of its stream and event
	free   bool   // it expects nothing, so others of its stream may be under way
	alone  bool   // it is written in a transaction of its own
	unsure bool   // it may have been written by an earlier writer
	came   bool   // the log has it
	state  state
}

// lane is the appends to one stream, in their order; the first ones are under way.
type lane struct {
	key  string
	all  []*Append
	busy int
	free bool // so are all that are under way
}

// Do is what is to be done now.
type Do struct {
	// Take, if it is not 0, has the writing taken over. Took answers, with the same number.
	Take uint64
	// Judge are appends that the log is to judge, in their order, without writing them. Judged answers each, with Ticket.
	Judge  []*Append
	Ticket uint64
	// Note are appends that were accepted and leave more than an event. The log is to have that before the event is written. Noted answers
	// each, with Ticket.
	Note []*Append
	// Write are appends to write in one transaction. Wrote answers.
	Write []*Append
	// Done are calls that have their outcome.
	Done []*event.Call
	// Wake is when to ask again though nothing happens; the zero time: never.
	Wake time.Time
}

const (
	firstWait, maxWait = 50 * time.Millisecond, 10 * time.Second
	// mostRecords and mostBytes bound a transaction: others wait behind it.
	mostRecords, mostBytes = 4096, 4 << 20
	// mostGather bounds how long a transaction waits for more.
	mostGather = 10 * time.Millisecond
)

// ErrUnknown says that a transaction may have been committed.
var ErrUnknown = errors.New("transaction outcome is unknown")

// NewCore makes one that has nothing to do yet. At most so many bytes of appends wait in it.
func NewCore(most int64) *Core {
	return &Core{lanes: map[string]*lane{}, under: map[string]*Append{}, passed: map[source.Mark]int16{}, most: most}
}

// Add takes an append. One that the topic cannot take is done at once.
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

// Stop has all appends refused that are not written yet, for something is missing of what they would be judged on; nil ends that.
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

// Check refuses what a topic cannot take whose truth is elsewhere: there is no place there for more than an event at a time.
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

// nameOf names an event in its stream.
func nameOf(key, e, id []byte) string {
	return string(key) + "\x00" + string(event.SourceOf(e)) + "\x00" + string(id)
}

// advance has those appends of a stream judged that need not wait for another.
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

// Next says what to do now.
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

// next begins a transaction, if none is under way.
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

// Took says what became of taking over the writing: it left marks, one in each part, or failed.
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

// rest leaves the other system alone for a while.
func (c *Core) rest(now time.Time, why error) {
	c.trouble = why
	c.wait = min(max(2*c.wait, firstWait), maxWait)
	c.again = now.Add(c.wait)
}

// Passed says that the log has everything in front of marks. Others leave some too.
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

// begin judges what waits, once the log has all that earlier writers have written.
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
			if a.unsure = false; a.Call == nil { // it was not written, and nobody waits for it
				c.remove(a)
			}
		}
		c.advance(l)
	}
}

// giveUp ends the use of a writer. What is under way may have been written or not: the next one finds out.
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

// Judged says what the log says of an append: an outcome when it has it, an error when it refuses it, or neither when it would accept it.
// What was judged before the writing was taken over anew does not count.
func (c *Core) Judged(ticket uint64, a *Append, o event.Outcome, err error) {
	if a.state != judging || ticket != c.ticket || c.phase != working {
		return
	}
	switch {
	case err != nil && a.came, o.Streams == nil && a.came:
		a.state = written // it is asked again when there is a reason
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

// Noted says whether the log has what an append leaves beside its event.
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

// Wrote says what became of the transaction. Over: the writer can write nothing more.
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
	default: // one of them is to blame
		batch = slices.DeleteFunc(batch, func(a *Append) bool { return a.state != written })
		for _, a := range batch {
			a.alone, a.state = true, accepted
		}
		c.ready = append(batch, c.ready...)
	}
}

// Came says that the log has an event, and where. Without an outcome, the log is asked.
func (c *Core) Came(key, e, id []byte, o event.Outcome) {
	a := c.awaits(key, e, id)
	switch {
	case a == nil:
	case o.Streams != nil:
		c.finish(a, o, nil)
	case a.state == written:
		a.state, a.came = judging, true
		c.judge = append(c.judge, a)
	default: // it is judged anew when the writing was taken over
		a.came = true
	}
}

// Awaits reports whether there are appends to a stream.
func (c *Core) Awaits(key []byte) bool { return c.lanes[string(key)] != nil }

// awaits finds the append whose event it is, if that was written or may have been.
func (c *Core) awaits(key, e, id []byte) *Append {
	l := c.lanes[string(key)]
	if l == nil {
		return nil // as for nearly all that others write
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

// finish answers an append, and lets the next ones of its stream go on.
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

// ordered gives the lanes so that equal steps follow from equal states.
func (c *Core) ordered() []*lane {
	return slices.SortedFunc(maps.Values(c.lanes), func(a, b *lane) int { return cmp.Compare(a.key, b.key) })
}

// remove forgets an append.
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

// expire answers those who have waited long enough.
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

// late ends the waiting for an append. What may be written stays under way.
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

// drop takes an append that was accepted out of those that are to be written.
func (c *Core) drop(a *Append) {
	if i := slices.Index(c.ready, a); i >= 0 {
		c.ready = slices.Delete(slices.Clone(c.ready), i, i+1) // a transaction may have the rest of the list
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

// End answers all who wait: this node does not lead any more, or ends.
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
