package shard

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// begin returns an append that starts a stream at the given revision.
func begin(key string, at uint64, ids ...string) *event.Commit {
	c := one("bank", key, event.Expect{Kind: event.None}, ids...)
	c.Streams[0].FirstRevision = at
	return c
}

// revisions reads a stream and returns the revisions in the order read.
func (r *fixture) revisions(spec event.ReadSpec) (all []uint64) {
	r.t.Helper()
	spec.Scope, spec.Topic = event.ScopeStream, []byte("bank")
	events, err := r.read(spec)
	if err != nil {
		r.t.Fatal(err)
	}
	for i, b := range events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(b, &v); err != nil {
			r.t.Fatal(err)
		}
		if first := !spec.Backwards && i == 0 && v.Revision == 57; v.Begins != first && !spec.Backwards {
			r.t.Fatalf("revision %d begins its stream: %v", v.Revision, v.Begins)
		}
		all = append(all, v.Revision)
	}
	return all
}

// inEveryState runs a check with the log in memory, reopened, sealed, and sealed and reopened.
func (r *fixture) inEveryState(check func(when string)) {
	r.t.Helper()
	check("new")
	r.close()
	r.open().mustServe()
	check("reopened")
	r.fill("filler", 3)
	check("sealed")
	r.close()
	r.open().mustServe()
	check("sealed and reopened")
}

// TestFirstRevision reads a stream that starts at revision 57, from every kind of starting point.
func TestFirstRevision(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	r.mustAppend(one("bank", "b", event.Expect{}, "before"))
	if o := r.mustAppend(begin("a", 57, "e57", "e58")); o.Streams[0].FirstRevision != 57 || o.Streams[0].LastRevision != 58 {
		t.Fatalf("%+v", o)
	}
	r.mustAppend(one("bank", "a", event.Expect{Kind: event.Exact, Revision: 58}, "e59"))
	number := func(n uint64) event.Point { return event.Point{Kind: event.Number, Number: n} }
	r.inEveryState(func(when string) {
		t.Helper()
		if h, _, err := r.s.Head(t.Context(), []byte("bank"), []byte("a")); err != nil || h.Revision != 59 {
			t.Fatalf("%s: head %+v, %v", when, h, err)
		}
		for name, q := range map[string]struct {
			spec event.ReadSpec
			want []uint64
		}{
			"all":                       {event.ReadSpec{}, []uint64{57, 58, 59}},
			"backwards":                 {event.ReadSpec{Backwards: true, From: event.Point{Kind: event.End}}, []uint64{59, 58, 57}},
			"from below":                {event.ReadSpec{From: number(3)}, []uint64{57, 58, 59}},
			"from within":               {event.ReadSpec{From: number(58)}, []uint64{58, 59}},
			"from behind":               {event.ReadSpec{From: number(60)}, nil},
			"backwards from below":      {event.ReadSpec{Backwards: true, From: number(56)}, nil},
			"backwards from the first":  {event.ReadSpec{Backwards: true, From: number(57)}, []uint64{57}},
			"backwards with a filter":   {event.ReadSpec{Backwards: true, From: number(56), Types: [][]byte{[]byte("Happened")}}, nil},
			"from its id":               {event.ReadSpec{From: event.Point{Kind: event.AtID, ID: []byte("e58")}}, []uint64{58, 59}},
			"from a time before":        {event.ReadSpec{From: event.Point{Kind: event.AtTime, Time: fixtureStart.Add(-time.Hour)}}, []uint64{57, 58, 59}},
			"from a position before":    {event.ReadSpec{From: event.Point{Kind: event.AtPosition, Position: r.s.position(1)}}, []uint64{57, 58, 59}},
			"from a position within":    {event.ReadSpec{From: event.Point{Kind: event.AtPosition, Position: r.s.position(3)}}, []uint64{59}},
			"backwards from a position": {event.ReadSpec{Backwards: true, From: event.Point{Kind: event.AtPosition, Position: r.s.position(2)}}, []uint64{57}},
		} {
			if q.spec.Key = []byte("a"); !cmp.Equal(r.revisions(q.spec), q.want) {
				t.Errorf("%s, %s: %d, want %d", when, name, r.revisions(q.spec), q.want)
			}
		}
	})
}

// TestFirstRevisionRequiresEmptyStream checks the expectations for a stream that is about to start above revision 1, and for one that has.
func TestFirstRevisionRequiresEmptyStream(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.IDWindowEvents = 10
	r.open().mustServe()
	defer func() { r.close() }()
	first := r.mustAppend(begin("a", 57, "e57"))
	first.Duplicate = true
	r.mustAppend(one("bank", "a", event.Expect{}, "e58"))
	r.inEveryState(func(when string) {
		t.Helper()
		for _, again := range []*event.Commit{begin("a", 57, "e57"), one("bank", "a", event.Expect{Kind: event.None}, "e57"),
			one("bank", "a", event.Expect{Kind: event.Exact, Revision: 56}, "e57")} {
			if got := r.mustAppend(again); !cmp.Equal(got, first) {
				t.Fatalf("%s: %+v, want %+v", when, got, first)
			}
		}
		for _, wrong := range []*event.Commit{begin("a", 57, "other"), begin("a", 59, "e59"), one("bank", "a", event.Expect{Kind: event.None}, "e1"),
			one("bank", "a", event.Expect{Kind: event.Exact, Revision: 56}, "other")} {
			_, err := r.append(wrong)
			wantCode(t, err, errs.Conflict)
		}
		if _, err := r.append(begin("a", 60, "e57")); errs.CodeOf(err) != errs.Invalid && errs.CodeOf(err) != errs.Conflict {
			t.Fatalf("%s: the same event at another revision: %v", when, err)
		}
	})
	// Outside the window, a duplicate is recognized only by its revision, which differs here.
	_, err := r.append(one("bank", "a", event.Expect{Kind: event.Exact, Revision: 5}, "e57"))
	wantCode(t, err, errs.Conflict)
}

// TestFirstRevisionInFlight appends after a first event that is not durable yet.
func TestFirstRevisionInFlight(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	g := r.holdSyncs()
	defer g.open()
	first := r.submit(begin("a", 57, "e57"), time.Time{})
	<-g.held
	next := r.submit(one("bank", "a", event.Expect{Kind: event.Exact, Revision: 57}, "e58"), time.Time{})
	twice := r.submit(begin("a", 57, "other"), time.Time{})
	r.waitForLoop()
	g.open()
	if c := await(t, first); c.Err != nil || c.Outcome.Streams[0].FirstRevision != 57 {
		t.Fatalf("%+v, %v", c.Outcome, c.Err)
	}
	if c := await(t, next); c.Err != nil || c.Outcome.Streams[0].FirstRevision != 58 {
		t.Fatalf("%+v, %v", c.Outcome, c.Err)
	}
	wantCode(t, await(t, twice).Err, errs.Conflict)
}

// TestLoadWithFirstRevision loads an entity whose stream starts with a snapshot. That snapshot represents the missing
// history, so it is returned even if the caller accepts no snapshot or another type.
func TestLoadWithFirstRevision(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	c := withState(begin("a", 57, "e57", "e58", "e59"), 1, "after 59")
	for _, at := range []int{57, 58} {
		c.Streams[0].EarlierStates = append(c.Streams[0].EarlierStates, event.State{Version: 1, Payload: event.Payload{Type: "S", Data: fmt.Append(nil, "after ", at)}})
	}
	c.Bytes += c.Streams[0].EarlierStatesBytes()
	r.mustAppend(c)
	r.mustAppend(one("bank", "a", event.Expect{}, "e60"))
	r.mustAppend(begin("bare", 57, "e57", "e58"))
	r.inEveryState(func(when string) {
		t.Helper()
		for at := uint64(57); at <= 60; at++ {
			l := r.mustLoad(event.LoadSpec{Key: []byte("a"), MaxRevision: at, Accept: event.SnapshotSelector{All: true}})
			if base := min(at, 59); l.Base != base || string(l.Snapshot.Data) != fmt.Sprint("after ", base) || l.Revision != at || len(l.Events) != int(at-base) {
				t.Fatalf("%s: at %d: %+v", when, at, l)
			}
			for _, spec := range []event.LoadSpec{{}, {Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{2}}}, {Accept: event.SnapshotSelector{All: true}, Below: 57}} {
				spec.Key, spec.MaxRevision, spec.MaxBytes = []byte("a"), at, 1<<20
				if l := r.mustLoad(spec); l.Base != 57 || string(l.Snapshot.Data) != "after 57" || l.Revision != at || len(l.Events) != int(at-57) {
					t.Fatalf("%s: at %d with %+v: %+v", when, at, spec, l)
				}
			}
		}
		for at := uint64(56); at <= 61; at++ {
			l := r.mustLoad(event.LoadSpec{Key: []byte("a"), MaxRevision: at, SnapshotOnly: true})
			if has := at >= 57 && at <= 59; has != (l.Snapshot != nil) || has && string(l.Snapshot.Data) != fmt.Sprint("after ", at) || len(l.Events) > 0 {
				t.Fatalf("%s: the state alone at %d: %+v", when, at, l)
			}
		}
		for _, key := range []string{"a", "bare"} {
			_, err := r.s.Load(t.Context(), event.LoadSpec{Topic: []byte("bank"), Key: []byte(key), MaxRevision: 56, Accept: event.SnapshotSelector{All: true}})
			wantCode(t, err, errs.NotFound)
			if got := errs.As(err).Details["first_revision"]; got != "57" {
				t.Fatalf("%s: the error reports first revision %q", when, got)
			}
		}
		if l := r.mustLoad(event.LoadSpec{Key: []byte("bare"), MaxBytes: 1 << 20}); l.Base != 0 || l.Snapshot != nil || l.Revision != 58 || len(l.Events) != 2 {
			t.Fatalf("%s: without a state: %+v", when, l)
		}
		if l := r.mustLoad(event.LoadSpec{Key: []byte("bare"), MaxBytes: 1}); l.Revision != 57 || !l.More {
			t.Fatalf("%s: in pieces: %+v", when, l)
		}
	})
}

// TestDeleteStreamWithFirstRevision deletes a stream that starts above revision 1, with its first event and with a later one, and then
// recreates it.
func TestDeleteStreamWithFirstRevision(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	for key, after := range map[string]uint64{"at once": 0, "later": 57} {
		if after > 0 {
			r.mustAppend(begin(key, 57, "e57"))
		}
		end := tombstone(key, after)
		end.Streams[0].State = &event.State{Payload: event.Payload{Type: event.Tombstone}}
		if after == 0 {
			end.Streams[0].FirstRevision = 57
		}
		r.mustAppend(end)
		_, err := r.append(one("bank", key, event.Expect{}, "refused"))
		wantCode(t, err, errs.Gone)
		if l := r.mustLoad(event.LoadSpec{Key: []byte(key)}); !l.Deleted || l.Revision != max(57, after+1) {
			t.Fatalf("%s: %+v", key, l)
		}
		recreated := one("bank", key, event.Expect{}, "anew")
		recreated.RecreateTopics = [][]byte{[]byte("bank")}
		if o := r.mustAppend(recreated); o.Streams[0].FirstRevision != max(57, after+1)+1 {
			t.Fatalf("%s: revisions do not continue after recreation: %+v", key, o)
		}
		if l := r.mustLoad(event.LoadSpec{Key: []byte(key), MaxBytes: 1 << 20}); l.Deleted || l.Snapshot != nil || len(l.Events) != 1 {
			t.Fatalf("%s: %+v", key, l)
		}
	}
}
