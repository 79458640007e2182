package shard

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
)

// syncGate blocks syncs until it is opened.
type syncGate struct {
	held   chan struct{} // receives one value for each blocked sync
	opened chan struct{}
	once   sync.Once
}

// holdSyncs blocks all later syncs. It first lets background work finish, so that a blocked sync belongs to an append.
func (r *fixture) holdSyncs() *syncGate {
	r.t.Helper()
	if err := errors.Join(r.s.disk.Log.Preallocate(), r.s.disk.Mark(r.s.disk.Log.Last())); err != nil {
		r.t.Fatal(err)
	}
	return r.blockSyncs()
}

// blockSyncs blocks all syncs that start from now on.
func (r *fixture) blockSyncs() *syncGate {
	g := &syncGate{held: make(chan struct{}, 100), opened: make(chan struct{})}
	r.faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Block: func() {
		select {
		case g.held <- struct{}{}:
		default:
		}
		<-g.opened
	}})
	return g
}

func (g *syncGate) open() { g.once.Do(func() { close(g.opened) }) }

func wantNoResult(t *testing.T, got <-chan *event.Call, what string) {
	t.Helper()
	select {
	case c := <-got:
		t.Fatalf("%s was answered: %+v, %v", what, c.Outcome, c.Err)
	default:
	}
}

func await(t *testing.T, got <-chan *event.Call) *event.Call {
	t.Helper()
	select {
	case c := <-got:
		return c
	case <-time.After(time.Minute):
		t.Fatal("no answer")
		return nil
	}
}

// TestDuplicateWaitsForInFlightOriginal retries a commit while the original is being stored. All attempts get the original outcome,
// and none before it is durable.
func TestDuplicateWaitsForInFlightOriginal(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	g := r.holdSyncs()
	defer g.open()
	first := r.submit(one("a", "1", event.Expect{}, "x", "y"), time.Time{})
	<-g.held
	again := r.submit(one("a", "1", event.Expect{Kind: event.None}, "x", "y"), time.Time{})
	other := r.submit(one("a", "1", event.Expect{}, "x", "z"), time.Time{})
	conflict := r.submit(one("a", "1", event.Expect{Kind: event.None}, "new"), time.Time{})
	after := r.submit(one("a", "2", event.Expect{}, "behind"), time.Time{})
	r.waitForLoop()
	for name, got := range map[string]<-chan *event.Call{"first": first, "again": again, "other": other, "conflict": conflict, "after": after} {
		wantNoResult(t, got, name)
	}
	g.open()
	f, a := await(t, first), await(t, again)
	if f.Err != nil || a.Err != nil || f.Outcome.Duplicate || !a.Outcome.Duplicate || !cmp.Equal(f.Outcome.Streams, a.Outcome.Streams) || f.Outcome.Position != a.Outcome.Position {
		t.Fatalf("first %+v, %v; again %+v, %v", f.Outcome, f.Err, a.Outcome, a.Err)
	}
	wantCode(t, await(t, other).Err, errs.Invalid)
	c := await(t, conflict)
	wantCode(t, c.Err, errs.Conflict)
	if got := errs.As(c.Err).Details["actual_revision"]; got != "2" {
		t.Fatalf("the conflict reports revision %q, want 2", got)
	}
	if err := await(t, after).Err; err != nil {
		t.Fatal(err)
	}
}

// TestConflictWaitsForConflictingCommit checks that a conflict is not returned while the append that caused it may still be
// lost.
func TestConflictWaitsForConflictingCommit(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	g := r.holdSyncs()
	defer g.open()
	first := r.submit(one("a", "1", event.Expect{}, "x"), time.Time{})
	<-g.held
	conflict := r.submit(one("a", "1", event.Expect{Kind: event.None}, "y"), time.Time{})
	r.waitForLoop()
	wantNoResult(t, conflict, "a conflict with an uncommitted append")
	r.faults.Heal()
	defer r.blockSyncs().open()
	g.open() // the blocked sync succeeds, and no later one does
	if err := await(t, first).Err; err != nil {
		t.Fatal(err)
	}
	wantCode(t, await(t, conflict).Err, errs.Conflict)
}

// TestExactRevisionRetryAfterWindow retries an append with an exact expected revision long after the deduplication window, also
// after sealing and a restart. Without an expectation, the retry is a new append.
func TestExactRevisionRetryAfterWindow(t *testing.T) {
	for _, mode := range []string{"events", "time"} {
		r := newFixture(t)
		r.o.Limits.IDWindowEvents = 10
		if mode == "time" {
			r.o.Limits.IDWindowEvents = 1e6
		}
		r.open().mustServe()
		born := r.mustAppend(one("a", "1", event.Expect{Kind: event.None}, "x"))
		grown := r.mustAppend(one("a", "1", event.Expect{Kind: event.Exact, Revision: 1}, "y", "z"))
		for range 2 {
			if mode == "events" {
				r.fill(fmt.Sprint(r.s.Status().LastOffset), 2)
			}
			r.clock.Advance(2 * time.Hour)
			for _, retry := range []struct {
				commit *event.Commit
				want   event.Outcome
			}{
				{one("a", "1", event.Expect{Kind: event.None}, "x"), born},
				{one("a", "1", event.Expect{Kind: event.Exact}, "x"), born},
				{one("a", "1", event.Expect{Kind: event.Exact, Revision: 1}, "y", "z"), grown},
			} {
				retry.want.Duplicate = true
				if got := r.mustAppend(retry.commit); !cmp.Equal(got, retry.want) {
					t.Fatalf("%s: %+v, want %+v", mode, got, retry.want)
				}
			}
			_, err := r.append(one("a", "1", event.Expect{Kind: event.Exact, Revision: 1}, "z"))
			wantCode(t, err, errs.Conflict)
			r.close()
			r.use(r.disk)
			r.open().mustServe()
		}
		if o := r.mustAppend(one("a", "1", event.Expect{}, "x")); o.Duplicate || o.Streams[0].FirstRevision != 4 {
			t.Fatalf("%s: beyond the window an id is free again: %+v", mode, o)
		}
		r.close()
	}
}

// TestRetryAtWindowBoundary retries a commit half of which has left the window. It must still count as a duplicate.
func TestRetryAtWindowBoundary(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.IDWindowEvents = 10
	r.open().mustServe()
	defer r.close()
	var ids []string
	for i := range 8 {
		ids = append(ids, fmt.Sprint("x", i))
	}
	first := r.mustAppend(one("a", "1", event.Expect{}, ids...))
	for i := range 5 {
		r.mustAppend(one("a", "2", event.Expect{}, fmt.Sprint("y", i)))
	}
	first.Duplicate = true
	if got := r.mustAppend(one("a", "1", event.Expect{}, ids...)); !cmp.Equal(got, first) {
		t.Fatalf("%+v, want %+v", got, first)
	}
}

func withCommand(id string, c *event.Commit) *event.Commit {
	c.CommandID = []byte(id)
	return c
}

// TestDuplicateCommand checks that a retried command gets its first outcome, also after a power failure, sealing and a
// restart. Different content under the same ID is invalid.
func TestDuplicateCommand(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	two := func() *event.Commit {
		c := withCommand("cmd", one("a", "1", event.Expect{}, "x", "y"))
		c.Streams = append(c.Streams, one("b", "", event.Expect{}, "z").Streams...)
		return c
	}
	r.mustAppend(one("b", "", event.Expect{}, "before"))
	first := r.mustAppend(two())
	first.Duplicate = true
	if got := r.mustAppend(two()); !cmp.Equal(got, first) {
		t.Fatalf("%+v, want %+v", got, first)
	}
	_, err := r.append(withCommand("cmd", one("a", "1", event.Expect{}, "other")))
	wantCode(t, err, errs.Invalid)
	if o := r.mustAppend(withCommand("cmd", one("a", "2", event.Expect{}, "scope"))); o.Duplicate {
		t.Fatalf("a command's id holds in the scope of its first stream: %+v", o)
	}
	r.close()
	r.use(r.disk.CrashKeepSynced())
	r.open().mustServe()
	if got := r.mustAppend(two()); !cmp.Equal(got, first) {
		t.Fatalf("after a power failure: %+v, want %+v", got, first)
	}
	r.fill("filler", 2)
	r.close()
	r.use(r.disk)
	r.open().mustServe()
	if got := r.mustAppend(two()); !cmp.Equal(got, first) {
		t.Fatalf("after sealing and a restart: %+v, want %+v", got, first)
	}
	for range 3 { // past the window
		r.fill(fmt.Sprint(r.s.Status().LastOffset), 2)
		r.clock.Advance(time.Hour)
	}
	if o := r.mustAppend(withCommand("cmd", one("a", "1", event.Expect{}, "new"))); o.Duplicate {
		t.Fatalf("beyond the window a command's id is free again: %+v", o)
	}
	_, err = r.append(withCommand("cmd", one("a", "1", event.Expect{}, "newer")))
	wantCode(t, err, errs.Invalid)
}

// TestDuplicateCommandWithReorderedStreams retries a commit with its streams in every order, while the original is in flight, in
// memory and sealed. The order must not affect how different content or different streams are treated.
func TestDuplicateCommandWithReorderedStreams(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	of := func(last string, keys ...string) *event.Commit {
		c := withCommand("transfer", &event.Commit{})
		for _, key := range keys {
			c.Streams = append(c.Streams, one("account", key, event.Expect{}, last+"-"+key, last+key).Streams...)
		}
		return c
	}
	g := r.holdSyncs()
	defer g.open()
	pending := r.submit(of("x", "ann", "bob", "eve"), time.Time{})
	<-g.held
	inFlight := r.submit(of("x", "eve", "bob", "ann"), time.Time{})
	g.open()
	r.faults.Heal()
	first := await(t, pending).Outcome.Streams
	if again := await(t, inFlight); again.Err != nil || !again.Outcome.Duplicate || again.Outcome.Streams[0] != first[2] {
		t.Fatalf("%+v, %v", again.Outcome, again.Err)
	}
	for range 2 {
		got := r.mustAppend(of("x", "bob", "eve", "ann"))
		if want := []event.StreamOutcome{first[1], first[2], first[0]}; !got.Duplicate || !cmp.Equal(got.Streams, want) || got.Position.Offset != first[2].LastOffset {
			t.Fatalf("%+v, want %+v", got, want)
		}
		_, err := r.append(of("other", "bob", "ann", "eve"))
		wantCode(t, err, errs.Invalid)
		r.fill(fmt.Sprint(r.s.Status().LastOffset), 2)
		r.close()
		r.use(r.disk)
		r.open().mustServe()
	}
	if o := r.mustAppend(of("new", "bob", "zoe")); o.Duplicate {
		t.Fatalf("a commit of other streams, in the scope of another first one, is another command: %+v", o)
	}
}

// TestDuplicateCommandWithDifferentEncoding retries a commit whose payload is now normalized differently than by the release that
// stored it.
func TestDuplicateCommandWithDifferentEncoding(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	of := func(data ...string) *event.Commit {
		c := withCommand("cmd", one("a", "1", event.Expect{}, "1", "2"))
		for i, text := range data {
			e := eventwire.Event{ID: string(c.Streams[0].Events[i].ID), Type: "T", Data: []byte(text)}
			c.Streams[0].Events[i].Bytes = eventwire.AppendEvent(nil, &e)
		}
		return c
	}
	first := r.mustAppend(of("\ufeff{}", "1"))
	first.Duplicate = true
	if got := r.mustAppend(of("{}", "1")); !cmp.Equal(got, first) {
		t.Fatalf("%+v, want %+v", got, first)
	}
	_, err := r.append(of("{}", "2"))
	wantCode(t, err, errs.Invalid)
}

// TestSourceAndIDIdentifyEvent appends events from two producers that use the same IDs.
func TestSourceAndIDIdentifyEvent(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	from := func(source, data string) *event.Commit {
		c := one("a", "1", event.Expect{}, "1")
		e := eventwire.Event{ID: "1", Type: "T", Source: source, Data: []byte(data)}
		c.Streams[0].Events[0].Bytes = eventwire.AppendEvent(nil, &e)
		return c
	}
	for i, source := range []string{"/shop-a", "/shop-b", ""} {
		if o := r.mustAppend(from(source, "1")); o.Duplicate || o.Streams[0].FirstRevision != uint64(i)+1 {
			t.Fatalf("%q: %+v", source, o)
		}
	}
	for i, source := range []string{"/shop-a", "/shop-b", ""} {
		if o := r.mustAppend(from(source, " 1\n")); !o.Duplicate || o.Streams[0].FirstRevision != uint64(i)+1 {
			t.Fatalf("%q again: %+v", source, o)
		}
		_, err := r.append(from(source, "2"))
		wantCode(t, err, errs.Invalid)
	}
}

// TestSealingDuringValidation appends to a few streams with exact expectations while segments are sealed concurrently.
// Every revision must be assigned once, and every retry recognized.
func TestSealingDuringValidation(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.SegmentBytes = 4 << 10
	r.open().mustServe()
	defer r.close()
	var group sync.WaitGroup
	for w := range 4 {
		group.Go(func() {
			for i := range 150 {
				id := fmt.Sprintf("%d-%d", w, i)
				c := one("a", fmt.Sprint(w), event.Expect{Kind: event.Exact, Revision: uint64(i)}, id)
				o, err := r.append(c)
				if err != nil || o.Duplicate || o.Streams[0].FirstRevision != uint64(i)+1 {
					t.Errorf("%s: %+v, %v", id, o, err)
					return
				}
				if o, err := r.append(one("a", fmt.Sprint(w), event.Expect{}, id)); err == nil && !o.Duplicate {
					t.Errorf("%s was written twice", id)
				}
			}
		})
	}
	group.Wait()
	if n := len(r.ids()); n != 600 {
		t.Fatalf("%d events, want 600", n)
	}
}
