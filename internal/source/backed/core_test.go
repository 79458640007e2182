package backed

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
)

var start = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

// coreFixture drives a Core step by step.
type coreFixture struct {
	t     *testing.T
	c     *Core
	now   time.Time
	epoch int16
	done  map[*event.Call]bool
}

func newCoreFixture(t *testing.T) *coreFixture {
	return &coreFixture{t: t, c: NewCore(1 << 20), now: start, done: map[*event.Call]bool{}}
}

func appendOf(key, id string, expect event.Expect) *event.Commit {
	b := eventwire.AppendEvent(nil, &eventwire.Event{ID: id, Type: "T"})
	return &event.Commit{Bytes: len(b), Streams: []event.Append{{
		Topic: []byte("t"), Key: []byte(key), Expect: expect, Events: []event.Prepared{{ID: []byte(id), Type: []byte("T"), Bytes: b}},
	}}}
}

func (r *coreFixture) add(key, id string, expect event.Expect) *event.Call {
	c := &event.Call{Commit: appendOf(key, id, expect), Deadline: r.now.Add(time.Minute)}
	r.c.Add(c)
	return c
}

func (r *coreFixture) next() Actions {
	do := r.c.Next(r.now)
	for _, c := range do.Done {
		if r.done[c] {
			r.t.Fatal("a call was completed twice")
		}
		r.done[c] = true
	}
	return do
}

// take lets the core acquire the writer and reports that the log has passed its mark.
func (r *coreFixture) take() Actions {
	r.t.Helper()
	r.now = r.now.Add(maxBackoff)
	do := r.next()
	if do.Acquire == 0 || len(do.Validate)+len(do.Write) > 0 {
		r.t.Fatalf("the core did not acquire the writer: %+v", do)
	}
	r.epoch++
	mark := source.Mark{ProducerID: 7, Epoch: r.epoch}
	r.c.Acquired(r.now, do.Acquire, []source.Mark{mark}, nil)
	if do := r.next(); len(do.Validate) > 0 {
		r.t.Fatal("the core validated appends before catching up")
	}
	r.c.MarksIngested([]source.Mark{mark})
	return r.next()
}

// accept accepts the appends that the core wants validated and returns the next actions.
func (r *coreFixture) accept(do Actions) Actions {
	for _, a := range do.Validate {
		r.c.Validated(do.Generation, a, event.Outcome{}, nil)
	}
	return r.next()
}

func (r *coreFixture) readBack(a *Append, revision uint64) {
	s := &a.Commit.Streams[0]
	r.c.ReadBack(s.Key, s.Events[0].Bytes, s.Events[0].ID, outcomeAt(revision))
	r.next()
}

func outcomeAt(revision uint64) event.Outcome {
	return event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: revision, LastRevision: revision}}}
}

func names(all []*Append) (names string) {
	for _, a := range all {
		names += string(a.Commit.Streams[0].Events[0].ID)
	}
	return names
}

var none = event.Expect{Kind: event.None}

// TestConditionalAppendsAreSerialized verifies that conditional appends to one stream are serialized, that others proceed together, and that
// a call completes when its event is in the log.
func TestConditionalAppendsAreSerialized(t *testing.T) {
	r := newCoreFixture(t)
	a, b, c := r.add("1", "a", none), r.add("1", "b", none), r.add("2", "c", none)
	x, y := r.add("3", "x", event.Expect{}), r.add("3", "y", event.Expect{})
	do := r.take()
	if got := names(do.Validate); got != "acxy" {
		t.Fatalf("validating %s", got)
	}
	do = r.accept(do)
	if got := names(do.Write); got != "acxy" {
		t.Fatalf("writing %s", got)
	}
	r.c.WriteDone(r.now, nil, false)
	if r.next(); r.done[a] {
		t.Error("the call completed before its event was in the log")
	}
	for i, one := range do.Write {
		r.readBack(one, uint64(max(i-1, 1)))
	}
	if !r.done[a] || !r.done[c] || !r.done[x] || !r.done[y] || r.done[b] || a.Outcome.Streams == nil || a.Outcome.Interleaved {
		t.Errorf("%+v", r.done)
	}
	do = r.next()
	if got := names(do.Validate); got != "" { // already returned when a was read back
		t.Errorf("validating %s again", got)
	}
}

// TestInterleavedWrite covers another producer writing to the stream at the same moment.
func TestInterleavedWrite(t *testing.T) {
	r := newCoreFixture(t)
	a := r.add("1", "a", none)
	do := r.accept(r.take())
	r.readBack(do.Write[0], 2)
	if r.c.WriteDone(r.now, nil, false); !a.Outcome.Interleaved || a.Outcome.Streams[0].FirstRevision != 2 || a.Err != nil {
		t.Errorf("%+v, %v", a.Outcome, a.Err)
	}
}

// TestUnknownOutcome verifies that the next writer finds out what was written and validates the rest again. An append
// whose caller is gone is not written.
func TestUnknownOutcome(t *testing.T) {
	r := newCoreFixture(t)
	var all []*event.Call
	for i := range 3 {
		all = append(all, r.add(fmt.Sprint(i), fmt.Sprint(i), none))
	}
	all[2].Deadline = r.now.Add(2 * maxBackoff)
	r.c.expiry = all[2].Deadline
	do := r.accept(r.take())
	stale := do
	r.now = r.now.Add(maxBackoff)
	if r.next(); errs.CodeOf(all[2].Err) != errs.UnknownOutcome {
		t.Fatalf("%v", all[2].Err)
	}
	r.c.WriteDone(r.now, ErrOutcomeUnknown, true)
	r.readBack(do.Write[0], 1)
	if !r.done[all[0]] || r.done[all[1]] {
		t.Fatal("the append read back before the mark was not completed")
	}
	do = r.take()
	if got := names(do.Validate); got != "1" {
		t.Fatalf("validating %s", got)
	}
	r.c.Validated(stale.Generation, do.Validate[0], event.Outcome{}, nil)
	if do := r.next(); len(do.Write) > 0 {
		t.Error("the core wrote an append that was validated for the previous writer")
	}
	if do = r.accept(do); names(do.Write) != "1" {
		t.Errorf("writing %s", names(do.Write))
	}
}

// TestRejectedAppendIsIsolated verifies that an append which Kafka rejects fails alone.
func TestRejectedAppendIsIsolated(t *testing.T) {
	r := newCoreFixture(t)
	large, small := r.add("1", "a", none), r.add("2", "b", none)
	if do := r.accept(r.take()); names(do.Write) != "ab" {
		t.Fatal(names(do.Write))
	}
	refused := errs.New(errs.TooLarge, "too large")
	r.c.WriteDone(r.now, refused, false)
	if do := r.next(); names(do.Write) != "a" {
		t.Fatal(names(do.Write))
	}
	r.c.WriteDone(r.now, refused, false)
	do := r.next()
	if names(do.Write) != "b" || !errors.Is(large.Err, refused) || r.done[small] {
		t.Fatalf("%s, %v", names(do.Write), large.Err)
	}
	r.c.WriteDone(r.now, nil, false)
	if r.readBack(do.Write[0], 1); !r.done[small] || small.Err != nil {
		t.Error(small.Err)
	}
}

// TestDeadlines verifies that a caller whose deadline passes learns whether its append may have been written, and if
// not, why.
func TestDeadlines(t *testing.T) {
	r := newCoreFixture(t)
	a := r.add("1", "a", none)
	do := r.next()
	r.c.Acquired(r.now, do.Acquire, nil, errors.New("no broker"))
	r.now = a.Deadline
	if r.next(); errs.CodeOf(a.Err) != errs.Unavailable || !errors.Is(a.Err, r.c.writeErr) {
		t.Errorf("%v", a.Err)
	}
	late := r.add("1", "late", none)
	r.now = r.now.Add(maxBackoff)
	r.c.Acquired(r.now, r.next().Acquire, []source.Mark{{ProducerID: 7, Epoch: 1}}, nil)
	r.now = late.Deadline
	if r.next(); errs.CodeOf(late.Err) != errs.Unavailable || !strings.Contains(late.Err.Error(), "still catching up") {
		t.Errorf("%v", late.Err)
	}
	r.c.abandonWriter(r.now, nil)
	b, c := r.add("1", "b", none), r.add("1", "b", none)
	b.Deadline, c.Deadline = r.now.Add(time.Hour), r.now.Add(time.Hour)
	do = r.accept(r.take())
	r.now = r.now.Add(time.Hour)
	if r.next(); errs.CodeOf(b.Err) != errs.UnknownOutcome || errs.CodeOf(c.Err) != errs.Busy {
		t.Errorf("%v, %v", b.Err, c.Err)
	}
	again := r.add("1", "b", none)
	if do := r.next(); len(do.Validate) > 0 {
		t.Error("a retry did not wait for the append in flight")
	}
	r.c.WriteDone(r.now, nil, false)
	s := do.Write[0].Commit.Streams[0]
	r.c.ReadBack(s.Key, s.Events[0].Bytes, s.Events[0].ID, outcomeAt(1))
	do = r.next()
	r.c.Validated(do.Generation, do.Validate[0], outcomeAt(1), nil)
	if r.next(); again.Err != nil || !again.Outcome.Duplicate || again.Outcome.Interleaved {
		t.Errorf("%+v, %v", again.Outcome, again.Err)
	}
}

// TestRejectedAppends verifies that unsupported appends and appends beyond the queue limit are rejected before anything is
// written.
func TestRejectedAppends(t *testing.T) {
	r := newCoreFixture(t)
	two := appendOf("1", "a", none)
	two.Streams[0].Events = append(two.Streams[0].Events, two.Streams[0].Events[0])
	history := appendOf("1", "a", none)
	history.Streams[0].FirstRevision = 7
	large := appendOf("1", "a", none)
	large.Bytes = 2 << 20
	for want, commits := range map[errs.Code][]*event.Commit{errs.Invalid: {two, history}, errs.Busy: {large}} {
		for _, commit := range commits {
			c := &event.Call{Commit: commit}
			if r.c.Add(c); errs.CodeOf(c.Err) != want {
				t.Errorf("%v, want %s", c.Err, want)
			}
		}
	}
	if do := r.next(); do.Acquire != 0 || len(do.Done) != 3 {
		t.Errorf("%+v", do)
	}
}

// TestLinger verifies that a transaction waits briefly for as many appends as the previous one had.
func TestLinger(t *testing.T) {
	r := newCoreFixture(t)
	r.add("1", "a", none)
	r.add("2", "b", none)
	do := r.accept(r.take())
	r.now = r.now.Add(time.Second)
	r.c.WriteDone(r.now, nil, false)
	for _, a := range do.Write {
		r.readBack(a, 1)
	}
	r.add("3", "c", none)
	if do = r.accept(r.next()); len(do.Write) > 0 || !do.Wake.Equal(r.now.Add(maxLinger)) {
		t.Fatalf("the core did not linger: %+v", do)
	}
	r.add("4", "d", none)
	if do = r.accept(r.next()); names(do.Write) != "cd" {
		t.Fatalf("writing %q", names(do.Write))
	}
	r.now = r.now.Add(time.Second)
	r.c.WriteDone(r.now, nil, false)
	r.add("5", "e", none)
	r.accept(r.next())
	r.now = r.now.Add(maxLinger)
	if do = r.next(); names(do.Write) != "e" {
		t.Errorf("the core lingered too long: %+v", do)
	}
}

// TestStopped verifies that appends are rejected immediately while the topic has a gap, and that written appends stay
// in flight.
func TestStopped(t *testing.T) {
	r := newCoreFixture(t)
	a := r.add("1", "a", none)
	do := r.accept(r.take())
	b, c := r.add("1", "b", none), r.add("2", "c", none)
	r.c.Stop(errors.New("records are missing"))
	d := r.add("3", "d", none)
	if r.next(); r.done[a] || errs.CodeOf(b.Err) != errs.Unavailable || errs.CodeOf(c.Err) != errs.Unavailable || errs.CodeOf(d.Err) != errs.Unavailable {
		t.Fatalf("%v, %v, %v", b.Err, c.Err, d.Err)
	}
	r.c.Stop(nil)
	r.c.WriteDone(r.now, nil, false)
	if r.readBack(do.Write[0], 1); !r.done[a] || a.Err != nil {
		t.Errorf("%v", a.Err)
	}
	r.add("3", "d", none)
	if do := r.accept(r.next()); names(do.Write) != "d" {
		t.Errorf("writing %q", names(do.Write))
	}
}
