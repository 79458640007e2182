package shard

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// follower reads in the background and records the IDs that it receives and when it becomes live.
type follower struct {
	reader    event.Reader
	ids       []string
	liveCount int
	live      chan struct{} // closed when it becomes live
	err       error
	done      chan struct{}
}

// follow starts a reader that stops after n events or on an error.
func (r *fixture) follow(ctx context.Context, spec event.ReadSpec, n int) *follower {
	r.t.Helper()
	spec.Follow = true
	reader, err := r.s.Read(ctx, spec)
	if err != nil {
		r.t.Fatal(err)
	}
	f := &follower{reader: reader, live: make(chan struct{}), done: make(chan struct{})}
	go func() {
		defer close(f.done)
		defer reader.Close()
		for n == 0 || len(f.ids) < n || f.liveCount == 0 {
			b, err := reader.Next(ctx)
			if f.err = err; err != nil {
				return
			}
			if f.ids = append(f.ids, idsOf(r.t, b.Events)...); b.Live {
				if f.liveCount++; f.liveCount == 1 {
					close(f.live)
				}
			}
		}
	}()
	return f
}

// wait waits for the follower to finish.
func (f *follower) wait(t fataler) {
	t.Helper()
	select {
	case <-f.done:
	case <-time.After(time.Minute):
		t.Fatalf("the follower hangs after %d events", len(f.ids))
	}
}

// If a type gains an alias during a following read, events with that alias match from then on.
func TestFollowPicksUpTypeAliases(t *testing.T) {
	r := newFixture(t)
	var declared atomic.Bool
	r.o.TypeAliases = func(_ []byte, types [][]byte) [][]byte {
		if !declared.Load() {
			return types
		}
		return append(slices.Clip(types), []byte("Happened"))
	}
	r.open().mustServe()
	defer r.close()
	r.mustAppend(one("orders", "1", event.Expect{}, "before"))
	var all []*follower
	for _, spec := range []event.ReadSpec{{Scope: event.ScopeTopic, Topic: []byte("orders")}, {Scope: event.ScopeAll}} {
		spec.Types = [][]byte{[]byte("Occurred")}
		f := r.follow(t.Context(), spec, 1)
		<-f.live
		all = append(all, f)
	}
	declared.Store(true)
	r.mustAppend(one("orders", "1", event.Expect{}, "after"))
	for _, f := range all {
		if f.wait(t); f.err != nil || !slices.Equal(f.ids, []string{"after"}) {
			t.Errorf("it got %v, %v", f.ids, f.err)
		}
	}
}

// TestFollowWithoutGapsOrDuplicates has many readers of every scope catch up and follow, while appends roll and seal
// segments.
func TestFollowWithoutGapsOrDuplicates(t *testing.T) {
	r := newFixture(t).open()
	defer r.close()
	const before, during, writers = 60, 60, 3
	for i := range before {
		r.mustAppend(one("orders", fmt.Sprint(i%writers), event.Expect{}, fmt.Sprintf("b%d", i)))
	}
	var followers []*follower
	for n := range 8 {
		spec, want := event.ReadSpec{Scope: event.ScopeAll}, before+writers*during
		switch n % 4 {
		case 1:
			spec = event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}
		case 2:
			spec, want = event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("orders"), Key: []byte("1")}, before/writers+during
		case 3:
			spec, want = event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders"), From: event.Point{Kind: event.Ago}, KeyPrefix: []byte("2")}, before/writers+during
		}
		followers = append(followers, r.follow(t.Context(), spec, want))
	}
	var group sync.WaitGroup
	for w := range writers {
		group.Go(func() {
			for i := range during {
				if _, err := r.append(one("orders", fmt.Sprint(w), event.Expect{}, fmt.Sprintf("d%d-%d", w, i))); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
	all := r.ids()
	stream := func(key string) []string {
		events, err := r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("orders"), Key: []byte(key)})
		if err != nil {
			t.Fatal(err)
		}
		return idsOf(t, events)
	}
	for n, f := range followers {
		f.wait(t)
		want := [][]string{all, all, stream("1"), stream("2")}[n%4]
		if f.err != nil || f.liveCount != 1 || !slices.Equal(f.ids, want) {
			t.Errorf("follower %d: %v, became live %d times\ngot  %v\nwant %v", n, f.err, f.liveCount, f.ids, want)
		}
	}
}

// TestFollowFromTheEnd checks that a reader becomes live before any append, and receives only later events.
func TestFollowFromTheEnd(t *testing.T) {
	r := newFixture(t).open()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "old"))
	f := r.follow(t.Context(), event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.End}}, 2)
	<-f.live
	r.mustAppend(one("a", "1", event.Expect{}, "new1", "new2"))
	if f.wait(t); f.err != nil || !slices.Equal(f.ids, []string{"new1", "new2"}) {
		t.Fatalf("%v, %v", f.ids, f.err)
	}
}

// TestSlowFollower pauses a reader while more is appended than the tail holds, and checks that it resumes correctly. It
// starts on an empty shard, at a revision that does not exist yet.
func TestSlowFollower(t *testing.T) {
	for _, scope := range []event.Scope{event.ScopeStream, event.ScopeTopic, event.ScopeAll} {
		r := newFixture(t).open()
		r.s.tail.limit = 2 << 10
		reader, err := r.s.Read(t.Context(), event.ReadSpec{Scope: scope, Topic: []byte("a"), Key: []byte("1"), Follow: true})
		if err != nil {
			t.Fatal(err)
		}
		var got, want []string
		onChunk := func(until string) {
			t.Helper()
			for len(got) == 0 || got[len(got)-1] != until {
				b, err := reader.Next(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if got = append(got, idsOf(t, b.Events)...); until == "live" && b.Live {
					return
				}
			}
		}
		onChunk("live")
		for round := range 3 {
			last := ""
			for i := range 1 + 60*(round%2) { // one event at the tail, then more than the tail holds
				last = fmt.Sprintf("%d-%d", round, i)
				r.mustAppend(one("a", "1", event.Expect{}, last))
				want = append(want, last)
			}
			onChunk(last)
		}
		if !slices.Equal(got, want) {
			t.Errorf("scope %d:\ngot  %v\nwant %v", scope, got, want)
		}
		reader.Close()
		r.close()
	}
}

// TestCloseEndsFollowers checks that Close fails both waiting and new reads with an explanatory error.
func TestCloseEndsFollowers(t *testing.T) {
	r := newFixture(t).open()
	r.mustAppend(one("a", "1", event.Expect{}, "1"))
	var followers []*follower
	for range 20 {
		f := r.follow(t.Context(), event.ReadSpec{Scope: event.ScopeAll}, 0)
		<-f.live
		followers = append(followers, f)
	}
	s := r.s
	r.close()
	for _, f := range followers {
		f.wait(t)
		wantCode(t, f.err, errs.NoLeader)
	}
	_, err := s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll})
	wantCode(t, err, errs.NoLeader)
	_, err = s.Append(t.Context(), one("a", "1", event.Expect{}, "2"))
	wantCode(t, err, errs.NoLeader)
	_, _, err = s.Head(t.Context(), []byte("a"), []byte("1"))
	wantCode(t, err, errs.NoLeader)
	_, _, err = s.Streams([]byte("a"), nil, nil, false, 1)
	wantCode(t, err, errs.NoLeader)
	if ready, reason := s.Ready(); ready || len(reason) == 0 {
		t.Fatal("a closed shard reports that it is ready")
	}
}

// TestCloseDuringRequests closes the shard during appends, reads and lookups. Each must complete, and nothing may be
// used after it is closed.
func TestCloseDuringRequests(t *testing.T) {
	for range 5 {
		r := newFixture(t).open()
		r.fill("old", 2)
		var group sync.WaitGroup
		for n := range 6 {
			group.Go(func() {
				for i := 0; ; i++ {
					var err error
					switch n {
					case 0, 1, 2:
						_, err = r.appendWithin(t.Context(), one("a", fmt.Sprint(n), event.Expect{Kind: event.Exact, Revision: uint64(i)}, fmt.Sprintf("%d-%d", n, i)))
					case 3:
						_, _, err = r.s.Head(t.Context(), []byte("filler"), []byte("old"))
					case 4:
						_, err = r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("filler"), Key: []byte("old")})
					case 5:
						_, err = r.read(event.ReadSpec{Scope: event.ScopeAll})
					}
					if err != nil {
						if c := errs.CodeOf(err); c != errs.NoLeader && c != errs.UnknownOutcome {
							t.Errorf("caller %d: %v", n, err)
						}
						return
					}
				}
			})
		}
		r.mustAppend(one("b", "", event.Expect{}, "go"))
		if err := r.s.Close(); err != nil {
			t.Error(err)
		}
		group.Wait()
	}
}

// TestTailReadsNoDisk checks that a reader at the tail never reads the disk.
func TestTailReadsNoDisk(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.SegmentBytes = 1 << 20 // avoid sealing, whose reads would be counted
	r.open()
	defer r.close()
	f := r.follow(t.Context(), event.ReadSpec{Scope: event.ScopeAll}, 100)
	stream := r.follow(t.Context(), event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("1")}, 50)
	topic := r.follow(t.Context(), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("a")}, 100)
	for _, f := range []*follower{f, stream, topic} {
		<-f.live
	}
	before := r.disk.Counts().Reads
	for i := range 100 {
		r.mustAppend(one("a", fmt.Sprint(i%2), event.Expect{}, fmt.Sprint(i)))
	}
	for _, f := range []*follower{f, stream, topic} {
		if f.wait(t); f.err != nil {
			t.Fatal(f.err)
		}
	}
	if got, err := r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("1")}); err != nil || len(got) != 50 {
		t.Fatalf("%d events, %v", len(got), err)
	}
	if n := r.disk.Counts().Reads - before; n != 0 {
		t.Fatalf("%d disk reads for readers at the tail", n)
	}
}

// TestFollowAfterAFullBatch fills a batch exactly with the last event that existed when the read started, while the
// index already lists later ones. It then appends more than the tail holds.
func TestFollowAfterAFullBatch(t *testing.T) {
	for name, spec := range map[string]event.ReadSpec{
		"stream": {Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("1")},
		"topic":  {Scope: event.ScopeTopic, Topic: []byte("a")},
		"filter": {Scope: event.ScopeAll, Types: [][]byte{[]byte("Happened")}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t)
			r.o.Limits.SegmentBytes = 1 << 20
			r.open()
			defer r.close()
			r.s.tail.limit = 2 << 10
			large := eventwire.AppendEvent(nil, &eventwire.Event{ID: "large", Type: "Happened", Data: make([]byte, batchBytes)})
			r.mustAppend(&event.Commit{Bytes: len(large), Streams: []event.Append{{Topic: []byte("a"), Key: []byte("1"), Events: []event.Prepared{{ID: []byte("large"), Type: []byte("Happened"), Bytes: large}}}}})
			spec.Follow = true
			reader, err := r.s.Read(t.Context(), spec)
			if err != nil {
				t.Fatal(err)
			}
			defer reader.Close()
			want := []string{"large"}
			more := func(n int) {
				for range n {
					want = append(want, fmt.Sprint(len(want)))
					r.mustAppend(one("a", "1", event.Expect{}, want[len(want)-1]))
				}
			}
			more(5)
			ctx, done := context.WithTimeout(t.Context(), testkit.Timeout)
			defer done()
			var got []string
			for len(got) < 100 {
				b, err := reader.Next(ctx)
				if err != nil {
					t.Fatal(err)
				}
				if got = append(got, idsOf(t, b.Events)...); b.Live && len(want) < 100 {
					more(100 - len(want))
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("got  %v\nwant %v", got, want)
			}
		})
	}
}
