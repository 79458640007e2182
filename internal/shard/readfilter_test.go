package shard

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// sparse appends events to 1,000 topics in turn. One event in 1,000 has a rare type, and another a rare tag.
func (r *fixture) sparse(rounds int) {
	const topics, together = 1000, 50
	for n := 0; n < rounds*topics; n += together {
		c := &event.Commit{}
		for i := n; i < n+together; i++ {
			e := eventwire.Event{ID: fmt.Sprint(i), Type: "Common", Tags: []string{"common", fmt.Sprintf("own:%d", i)}, Data: make([]byte, 40)}
			switch i % topics {
			case 500:
				e.Type = "Rare"
			case 501:
				e.Tags = append(e.Tags, "rare")
			}
			b := eventwire.AppendEvent(nil, &e)
			c.Streams = append(c.Streams, event.Append{Topic: fmt.Appendf(nil, "topic-%d", i%topics), Key: fmt.Appendf(nil, "%d", i/topics%5), Events: []event.Prepared{{ID: []byte(e.ID), Type: []byte(e.Type), Bytes: b}}})
			c.Bytes += len(b)
		}
		r.mustAppend(c)
	}
}

// TestSparseReadsUseTheIndex counts the events examined and the disk reads when one event in 1,000 matches. Both must
// be close to the number of matches, for sealed and unsealed segments.
func TestSparseReadsUseTheIndex(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.SegmentBytes, r.o.Limits.EntryBytes = 256<<10, 64<<10
	r.open().mustServe()
	defer r.close()
	r.s.tail.limit = 0
	const rounds = 12
	r.sparse(rounds)
	r.mustAppend(event.NewErasureTombstone("topic-7", "1", "gone", event.Expect{}, fixtureStart))
	if n := r.s.Status().Segments; n < 5 {
		t.Fatalf("only %d segments", n)
	}
	// Sealing reads the disk too.
	until(t, "the full segments are sealed", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
	for _, c := range []struct {
		name string
		spec event.ReadSpec
		want uint64
	}{
		{"topic", event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("topic-7")}, rounds + 1},
		{"prefix", event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("topic-7"), KeyPrefix: []byte("3")}, 2},
		{"type", event.ReadSpec{Scope: event.ScopeAll, Types: [][]byte{[]byte("Rare")}}, rounds},
		{"types", event.ReadSpec{Scope: event.ScopeAll, Types: [][]byte{[]byte("Rare"), []byte("None")}}, rounds},
		{"tag", event.ReadSpec{Scope: event.ScopeAll, Tags: [][]byte{[]byte("rare")}}, rounds},
		{"tags", event.ReadSpec{Scope: event.ScopeAll, Tags: [][]byte{[]byte("common"), []byte("rare")}}, rounds},
		{"tag of one", event.ReadSpec{Scope: event.ScopeAll, Tags: [][]byte{[]byte("own:4711")}}, 1},
		{"type and topic", event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("topic-7"), Types: [][]byte{[]byte("Common")}}, rounds},
		{"type and stream", event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("topic-7"), Key: []byte("1"), Types: [][]byte{[]byte("Common")}}, 3},
		{"neither together", event.ReadSpec{Scope: event.ScopeAll, Types: [][]byte{[]byte("Rare")}, Tags: [][]byte{[]byte("rare")}}, 0},
		{"tag, and removals", event.ReadSpec{Scope: event.ScopeAll, Tags: [][]byte{[]byte("rare")}, Removals: true}, rounds + 1},
		{"tag of a topic, and removals", event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("topic-7"), Tags: [][]byte{[]byte("none")}, Removals: true}, 1},
		{"where of a topic", event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("topic-7"), Where: everyThird{}}, 0},
	} {
		for _, backwards := range []bool{false, true} {
			if c.spec.Backwards = backwards; backwards {
				c.spec.From.Kind = event.End
			}
			reads := r.disk.Counts().Reads
			got, err := r.s.Read(t.Context(), c.spec)
			if err != nil {
				t.Fatal(err)
			}
			events, _, err := drain(t.Context(), got)
			if err != nil {
				t.Fatal(err)
			}
			reads = r.disk.Counts().Reads - reads
			examined := got.(*reader).examined
			got.Close()
			if c.spec.Where == nil && uint64(len(events)) != c.want || examined > rounds+2 || uint64(reads) > 4*examined+4 {
				t.Errorf("%s, backwards %v: found %d, want %d; examined %d events, with %d disk reads", c.name, backwards, len(events), c.want, examined, reads)
			}
		}
	}
}

var errPredicate = errors.New("no such field")

// failingPredicate is a predicate that matches every event until it fails at one.
type failingPredicate struct{ at uint64 }

func (f failingPredicate) Match(_ []byte, v *eventwire.View) (bool, error) {
	if v.Offset == f.at {
		return false, errPredicate
	}
	return true, nil
}

// TestPredicateFails checks that a read returns the events and the position before the failing event, and then the
// predicate's error.
func TestPredicateFails(t *testing.T) {
	r := newFixture(t).open()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "1", "2", "3", "4"))
	got, err := r.s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll, Where: failingPredicate{3}})
	if err != nil {
		t.Fatal(err)
	}
	defer got.Close()
	events, at, err := drain(t.Context(), got)
	if len(events) != 2 || at.Offset != 2 || !errors.Is(err, errPredicate) {
		t.Fatalf("%d events up to %d, %v", len(events), at.Offset, err)
	}
	if _, err := got.Next(t.Context()); !errors.Is(err, errPredicate) {
		t.Fatalf("then %v", err)
	}
}

// The first search of a user topic by tag rebuilds the tables that exceeded a smaller term budget, and builds tag tables.
// A search then needs few lookups, also after a restart.
func TestTagTablesAreBuiltOnDemand(t *testing.T) {
	r := newFixture(t)
	tune := r.o.tune
	r.o.tune = func(o *index.Options) { tune(o); o.TermBytes = 1 << 10 }
	r.open().mustServe()
	defer r.close()
	for i := 0; r.s.Status().Segments < 34; {
		commit := &event.Commit{}
		for range 16 {
			commit.With(tagged("a", fmt.Sprint(i), fmt.Sprint("T own:", i)))
			i++
		}
		r.mustAppend(commit)
	}
	until(t, "the segments are sealed with the small budget", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
	r.erase(t, "a", "5")
	eventually(t, func() bool { return r.s.RemovalStatus().Events == 0 })
	r.close()
	r.o.tune = tune
	r.open().mustServe()
	byTag := func(topic string) []string {
		events, err := r.read(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Query: queryOf("own:5", "own:30", "own:1000")})
		if err != nil {
			t.Fatal(err)
		}
		return idsOf(t, events)
	}
	byTag(event.Timers)
	if _, ok := r.s.ix.NextOverflowed(); ok || r.s.Index().OverflowedSegments < 32 {
		t.Fatalf("before a search of a user topic, a rebuild is due: %v; %d segments overflow", ok, r.s.Index().OverflowedSegments)
	}
	for restart := range 2 {
		if ids := byTag("a"); fmt.Sprint(ids) != "[30 1000]" {
			t.Errorf("found %v", ids)
		}
		eventually(t, func() bool { return r.s.Index().OverflowedSegments == 0 && r.lookupsFor("absent") < 16 })
		if r.mustAppend(tagged("a", fmt.Sprint("new", restart), "T", never("a", "x", "y", "z"))); restart == 0 {
			r.close()
			r.open().mustServe()
		}
	}
}

// lookupsFor returns the number of index lookups that a search for a tag takes.
func (r *fixture) lookupsFor(tag string) (n int) {
	err := r.s.withReadLock(context.Background(), func() (err error) {
		f := r.s.ix.Find(index.Query{Tags: [][]byte{[]byte(tag)}}, 1, false)
		for more := true; more; n = f.Lookups() {
			_, more, err = f.Next(make([]index.Posting, 64))
		}
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}
