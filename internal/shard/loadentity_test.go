package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// command returns an entity's commit, with events after the given revision and the request's digest.
func command(key, id string, after uint64, events ...string) *event.Commit {
	c := one("bank", key, event.Expect{Kind: event.Exact, Revision: after}, events...)
	digest := event.RequestDigest("do", &event.Payload{Data: []byte(id)})
	c.CommandID, c.Request = []byte(id), &digest
	return c
}

func withReply(c *event.Commit, data string) *event.Commit {
	c.Reply = &event.Payload{ContentType: "application/json", Type: "R", Data: []byte(data)}
	return c
}

func withState(c *event.Commit, version uint32, data string) *event.Commit {
	c.Streams[0].State = &event.State{Version: version, Payload: event.Payload{Type: "S", Data: []byte(data)}}
	return c
}

// TestDuplicateCommandGetsFirstReply retries commands while they are in memory, after sealing and after restarts. Each
// must get its first reply, whatever the retry decided.
func TestDuplicateCommandGetsFirstReply(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	first := r.mustAppend(withReply(command("a", "c1", 0, "e1", "e2"), `{"n":1}`))
	r.mustAppend(command("a", "c2", 2, "e3"))
	check := func(when string) {
		t.Helper()
		again := r.mustAppend(withReply(command("a", "c1", 3, "other"), `{"n":2}`))
		if !again.Duplicate || again.Reply == nil || string(again.Reply.Data) != `{"n":1}` || again.Reply.Type != "R" || !cmp.Equal(again.Streams, first.Streams) || again.Position != first.Position {
			t.Fatalf("%s: %+v", when, again)
		}
		if again := r.mustAppend(command("a", "c2", 7, "other")); !again.Duplicate || again.Reply != nil || again.Streams[0].LastRevision != 3 {
			t.Fatalf("%s: %+v", when, again)
		}
		other := command("a", "c1", 3, "other")
		other.Request = &[32]byte{1}
		_, err := r.append(other)
		wantCode(t, err, errs.Invalid)
		o, digest, ok, err := r.s.Command([]byte("bank"), []byte("a"), []byte("c1"))
		if err != nil || !ok || !o.Duplicate || string(o.Reply.Data) != `{"n":1}` || o.Position != first.Position || digest != event.RequestDigest("do", &event.Payload{Data: []byte("c1")}) {
			t.Fatalf("%s: %+v %v %v", when, o, ok, err)
		}
		if _, _, ok, err := r.s.Command([]byte("bank"), []byte("b"), []byte("c1")); ok || err != nil {
			t.Fatalf("%s: another entity's command is known: %v", when, err)
		}
	}
	check("new")
	r.close()
	r.open().mustServe()
	check("reopened")
	r.fill("filler", 3)
	check("sealed")
	r.close()
	r.open().mustServe()
	check("sealed and reopened")
	r.clock.Advance(2 * time.Hour)
	if _, _, ok, err := r.s.Command([]byte("bank"), []byte("a"), []byte("c1")); ok || err != nil {
		t.Fatalf("known after the id window: %v", err)
	}
}

// TestLoad loads an entity at every revision, with snapshots in memory and in sealed segments, and in pages of every
// size.
func TestLoad(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	const last = 40
	for i := uint64(0); i < last; i++ {
		c := command("a", fmt.Sprint("c", i), i, fmt.Sprint("e", i))
		switch revision := i + 1; {
		case revision%10 == 0:
			withState(c, 2, fmt.Sprint("two ", revision))
		case revision%5 == 0:
			withState(c, 1, fmt.Sprint("one ", revision))
		}
		r.mustAppend(c)
		if i%7 == 0 {
			r.fill(fmt.Sprint("filler", i), 1)
		}
	}
	for range 2 {
		for at := uint64(1); at <= last; at++ {
			for version, every := range map[uint32]uint64{1: 10, 2: 10, 3: 100} {
				base := uint64(0)
				if n := at / every * every; version == 2 {
					base = n
				} else if n = (at + 5) / every * every; version == 1 && n > 5 {
					base = n - 5
				}
				l := r.mustLoad(event.LoadSpec{Key: []byte("a"), MaxRevision: at, Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{version}}, MaxBytes: 1 << 20})
				if l.Base != base || (l.Snapshot != nil) != (base > 0) || l.Revision != at || len(l.Events) != int(at-base) || l.More || l.Head.Revision != last {
					t.Fatalf("version %d at %d: base %d, %d events to %d; want base %d", version, at, l.Base, len(l.Events), l.Revision, base)
				}
			}
		}
		r.close()
		r.open().mustServe()
	}
	n, after := 0, uint64(0)
	for {
		l := r.mustLoad(event.LoadSpec{Key: []byte("a"), After: after, MaxBytes: 200})
		n += len(l.Events)
		if after = l.Revision; !l.More {
			break
		}
	}
	if n != last || after != last {
		t.Fatalf("%d events in pieces, to %d", n, after)
	}
	if l := r.mustLoad(event.LoadSpec{Key: []byte("never")}); l.Revision != 0 || l.Head.Revision != 0 || l.Deleted || len(l.Events) != 0 {
		t.Fatalf("nonexistent entity: %+v", l)
	}
}

// TestSnapshotAfterEachEvent stores a snapshot after each event of a commit, and checks them in memory, after reopening and after
// sealing.
func TestSnapshotAfterEachEvent(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	state := func(of int) event.State {
		return event.State{Version: 1, Payload: event.Payload{Type: "S", Data: fmt.Append(nil, "after ", of)}}
	}
	add := func(key string, after, n int) {
		var ids []string
		for i := range n {
			ids = append(ids, fmt.Sprint(key, after+i+1))
		}
		c := withState(command(key, fmt.Sprint("c", after), uint64(after), ids...), 1, fmt.Sprint("after ", after+n))
		for i := range n - 1 {
			c.Streams[0].EarlierStates = append(c.Streams[0].EarlierStates, state(after+i+1))
		}
		c.Streams = append(c.Streams, one("bank", key+" other", event.Expect{}, ids[0]).Streams...)
		c.Bytes += c.Streams[0].EarlierStatesBytes()
		r.mustAppend(c)
	}
	check := func(when string) {
		t.Helper()
		for _, key := range []string{"a", "b"} {
			for at := uint64(1); at <= 9; at++ {
				l := r.mustLoad(event.LoadSpec{Key: []byte(key), MaxRevision: at, Accept: event.SnapshotSelector{All: true}})
				if l.Base != at || l.Snapshot == nil || string(l.Snapshot.Data) != fmt.Sprint("after ", at) || len(l.Events) > 0 {
					t.Fatalf("%s: %s at %d: %+v", when, key, at, l)
				}
			}
		}
	}
	for _, key := range []string{"a", "b"} {
		add(key, 0, 5)
		add(key, 5, 1)
		add(key, 6, 3)
	}
	check("new")
	r.close()
	r.open().mustServe()
	check("reopened")
	r.fill("filler", 3)
	check("sealed")
}

func (r *fixture) mustLoad(spec event.LoadSpec) event.LoadResult {
	r.t.Helper()
	spec.Topic = []byte("bank")
	l, err := r.s.Load(context.Background(), spec)
	if err != nil {
		r.t.Fatal(err)
	}
	return l
}

// TestLoadAfterATombstone checks that events before a tombstone do not affect the state, with and without a tombstone
// snapshot.
func TestLoadAfterATombstone(t *testing.T) {
	for _, marked := range []bool{true, false} {
		r := newFixture(t).open().mustServe()
		r.mustAppend(withState(command("a", "c1", 0, "e1"), 1, "one"))
		end := tombstone("a", 1)
		if marked {
			end.Streams[0].State = &event.State{Payload: event.Payload{Type: event.Tombstone}}
		}
		o := r.mustAppend(end)
		all := event.LoadSpec{Key: []byte("a"), Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{1}}, MaxBytes: 1 << 20}
		if l := r.mustLoad(all); !l.Deleted || l.Base != 2 || l.Revision != 2 || l.Snapshot != nil || len(l.Events) != 1 || l.Position != o.Position {
			t.Fatalf("marked %v: %+v", marked, l)
		}
		r.mustAppend(command("a", "c2", 2, "e3"))
		lives := 1
		if !marked {
			lives++ // the tombstone is among the loaded events
		}
		if l := r.mustLoad(all); l.Deleted || l.Base != 2 || l.Revision != 3 || l.Snapshot != nil || len(l.Events) != lives {
			t.Fatalf("marked %v, recreated: %+v", marked, l)
		}
		if l := r.mustLoad(event.LoadSpec{Key: []byte("a"), MaxRevision: 1, Accept: all.Accept}); l.Deleted || string(l.Snapshot.Data) != "one" {
			t.Fatalf("marked %v, before its end: %+v", marked, l)
		}
		r.close()
	}
}

func tombstone(key string, after uint64) *event.Commit {
	c := one("bank", key, event.Expect{Kind: event.Exact, Revision: after})
	b := eventwire.AppendEvent(nil, &eventwire.Event{ID: "end", Type: event.Tombstone})
	c.Streams[0].Events = []event.Prepared{{ID: []byte("end"), Type: []byte(event.Tombstone), Bytes: b}}
	return c
}

// TestExpectedID checks that a commit is rejected if the event that it depends on was replaced, even though the revision
// matches. The replacement may be proposed, in memory or sealed.
func TestExpectedID(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	next := func(key, id, on string) *event.Commit {
		c := one("bank", key, event.Expect{Kind: event.Exact, Revision: 1}, id)
		c.Streams[0].ExpectedID = []byte(on)
		return c
	}
	both := func(key string) {
		t.Helper()
		_, err := r.append(next(key, key+" lost", key+" mine"))
		wantCode(t, err, errs.Conflict)
		if errs.As(err).Details["lasting"] == "" {
			t.Fatalf("the conflict is not marked as lasting: %v", err)
		}
		r.mustAppend(next(key, key+" next", key+" foreign"))
	}
	g := r.holdSyncs()
	foreign := r.submit(one("bank", "p", event.Expect{}, "p foreign"), time.Time{})
	r.waitForLoop()
	lost, kept := r.submit(next("p", "p lost", "p mine"), time.Time{}), r.submit(next("p", "p next", "p foreign"), time.Time{})
	g.open()
	wantCode(t, await(t, lost).Err, errs.Conflict)
	for _, c := range []<-chan *event.Call{foreign, kept} {
		if err := await(t, c).Err; err != nil {
			t.Fatal(err)
		}
	}
	r.mustAppend(one("bank", "a", event.Expect{}, "a foreign"))
	both("a")
	r.mustAppend(one("bank", "s", event.Expect{}, "s foreign"))
	r.fill("filler", 2)
	eventually(t, func() bool { _, ok := r.s.ix.ActiveHead([]byte("bank"), []byte("s")); return !ok })
	both("s")
}

// TestTopicsAreMarked checks that a topic is marked once, before its first event is accepted, and that nothing is
// written if marking fails.
func TestTopicsAreMarked(t *testing.T) {
	r := newFixture(t)
	var marked sync.Map
	var requested atomic.Int32
	gone := errs.New(errs.Unavailable, "gone")
	r.o.TopicUsed = func(topic []byte) bool { _, ok := marked.Load(string(topic)); return ok }
	r.o.MarkTopicsUsed = func(topics []string) error {
		requested.Add(1)
		for _, topic := range topics {
			if topic == "gone" {
				return gone
			}
			marked.Store(topic, true)
		}
		return nil
	}
	r.open().mustServe()
	defer r.close()
	_, err := r.append(one("a", "1", event.Expect{Kind: event.Exists}, "refused"))
	wantCode(t, err, errs.Conflict)
	if requested.Load() != 0 {
		t.Fatal("a topic was marked for a rejected commit")
	}
	two := one("a", "1", event.Expect{}, "e1")
	two.Streams = append(two.Streams, one("b", "1", event.Expect{}, "e2").Streams...)
	r.mustAppend(two)
	r.mustAppend(one("a", "2", event.Expect{}, "e3"))
	if _, err := r.append(one("gone", "1", event.Expect{}, "lost")); !errors.Is(err, gone) || requested.Load() != 2 {
		t.Fatalf("%v, asked %d times", err, requested.Load())
	}
	if got := r.ids(); !slices.Equal(got, []string{"e1", "e2", "e3"}) {
		t.Fatal(got)
	}
}

// TestExpiredCall checks that a call whose deadline has passed is not validated.
func TestExpiredCall(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	c := await(t, r.submit(one("bank", "a", event.Expect{}, "late"), fixtureStart.Add(-time.Nanosecond)))
	if wantCode(t, c.Err, errs.Busy); len(r.ids()) > 0 {
		t.Fatal("it was written")
	}
}

// TestSnapshotWithoutItsEvent checks that an entry is rejected if a snapshot has no matching event in its commit.
func TestSnapshotWithoutItsEvent(t *testing.T) {
	of := func(key string, revision uint64) event.SnapshotRecord {
		return event.SnapshotRecord{Topic: []byte("bank"), Key: []byte(key), Revision: revision}
	}
	for name, snapshots := range map[string][]event.SnapshotRecord{
		"another revision":       {of("a", 3)},
		"another entity":         {of("b", 1)},
		"one that is not there":  {of("a", 3), of("a", 2)},
		"one of another entity":  {of("b", 1), of("a", 2)},
		"out of order":           {of("a", 2), of("a", 1)},
		"the same twice":         {of("a", 2), of("a", 2)},
		"its own":                {of("a", 2)},
		"its own, of each event": {of("a", 1), of("a", 2)},
	} {
		f := EntryDecoder{Shard: 1}
		err := f.Decode(replica.Entry{Index: 1, Term: 1, Type: seglog.TypeRecords, Data: entryOfTwo(snapshots)})
		if !strings.HasPrefix(name, "its own") {
			if errs.CodeOf(err) != errs.Corrupt {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		var want []State
		for i, c := range snapshots {
			loc := index.Loc{Entry: 1, Off: f.States[i].Loc.Off, Size: f.States[i].Loc.Size}
			want = append(want, State{Topic: c.Topic, Key: c.Key, Revision: c.Revision, Loc: loc})
		}
		if err != nil || cmp.Diff(want, f.States) != "" {
			t.Errorf("%s: %v %s", name, err, cmp.Diff(want, f.States))
		}
	}
}

// entryOfTwo returns the data of an entry with one commit of two events and the given snapshots.
func entryOfTwo(snapshots []event.SnapshotRecord) (data []byte) {
	add := func(kind event.Kind, write func(data []byte) []byte) {
		at := len(data)
		data = write(seglog.BeginRecord(data, byte(kind)))
		seglog.EndRecord(data, at, 1, 1)
	}
	add(event.KindPrelude, func(data []byte) []byte {
		return event.AppendPrelude(data, &event.Prelude{Term: 1, FirstOffset: 1, Events: 2})
	})
	for i := range snapshots {
		add(event.KindState, func(data []byte) []byte { return event.AppendSnapshot(data, &snapshots[i]) })
	}
	e := one("bank", "a", event.Expect{}, "x", "y").Streams[0]
	for i, kind := range []event.Kind{event.KindEvent, event.KindEvent | event.EndOfCommit} {
		add(kind, func(data []byte) []byte {
			n := uint64(i) + 1
			return eventwire.AppendRecorded(data, e.Events[i].Bytes, n, n, e.Topic, e.Key, 0)
		})
	}
	return data
}
