package shard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// tagged returns a commit of one event, whose ID is also its key. terms is its type followed by its tags.
func tagged(topic, id, terms string, conditions ...event.Condition) *event.Commit {
	words := strings.Fields(terms)
	b := eventwire.AppendEvent(nil, &eventwire.Event{ID: id, Type: words[0], Tags: words[1:]})
	events := []event.Prepared{{ID: []byte(id), Type: []byte(words[0]), Bytes: b}}
	return &event.Commit{Streams: []event.Append{{Topic: []byte(topic), Key: []byte(id), Events: events}}, Bytes: len(b), Conditions: conditions}
}

// queryOf returns a query with the given items, in which capitalized words are types and the others are tags.
func queryOf(items ...string) (q event.Query) {
	for _, text := range items {
		var item event.QueryItem
		for _, word := range strings.Fields(text) {
			if word[0] <= 'Z' {
				item.Types = append(item.Types, []byte(word))
			} else {
				item.Tags = append(item.Tags, []byte(word))
			}
		}
		q = append(q, item)
	}
	return q
}

// never returns a condition on all events of a topic.
func never(topic string, items ...string) event.Condition {
	return event.Condition{Topic: []byte(topic), Query: queryOf(items...)}
}

// since returns a condition on the events of a topic after an offset.
func since(offset uint64, topic string, items ...string) event.Condition {
	c := never(topic, items...)
	c.After = &position.Position{Shard: 1, History: 7, Offset: offset}
	return c
}

// appendResuming appends a commit, continues its searches until they end, and returns the number of attempts.
func (r *fixture) appendResuming(c *event.Commit) (attempts int, err error) {
	for ; c != nil; c = c.Resumed(err) {
		_, err = r.append(c)
		attempts++
	}
	return attempts, err
}

func wantMatch(t fataler, err error, offset uint64) map[string]string {
	t.Helper()
	wantCode(t, err, errs.Conflict)
	details := errs.As(err).Details
	if details["offset"] != strconv.FormatUint(offset, 10) {
		t.Fatalf("got %v, want a conflict with offset %d", err, offset)
	}
	return details
}

// erase removes the event of a commit that tagged returned.
func (r *fixture) erase(t *testing.T, topic, id string) {
	t.Helper()
	p, ok, err := lockedPostingAt(r.s, []byte(topic), []byte(id), 1)
	if !ok || err != nil {
		t.Fatal(ok, err)
	}
	var x Selection
	x.Add(r.s, []byte(topic), p)
	if err := r.s.RemoveSelected(t.Context(), &x, true); err != nil {
		t.Fatal(err)
	}
}

// taggedEvent is the model of an event. Its offset is its index plus one.
type taggedEvent struct {
	topic, id string
	terms     []string
}

// firstItem returns the index of the first item that the event matches, or -1.
func (e *taggedEvent) firstItem(items []string) int {
	return slices.IndexFunc(items, func(item string) bool {
		typed, hasType := false, false
		for _, word := range strings.Fields(item) {
			if word[0] <= 'Z' {
				typed, hasType = true, hasType || word == e.terms[0]
			} else if !slices.Contains(e.terms[1:], word) {
				return false
			}
		}
		return hasType || !typed
	})
}

// randomTerms returns the given number of types, and up to maxTags tags.
func randomTerms(rng *rand.Rand, types, maxTags int) (terms []string) {
	for range types {
		terms = append(terms, fmt.Sprint("T", rng.IntN(6)))
	}
	for _, n := range rng.Perm(12)[:rng.IntN(maxTags+1)] {
		terms = append(terms, fmt.Sprint("g", n))
	}
	return terms
}

func randomItems(rng *rand.Rand) (items []string) {
	for range 1 + rng.IntN(3) {
		items = append(items, strings.Join(randomTerms(rng, rng.IntN(3), 3), " "))
	}
	return items
}

// Conditions and reads agree with a scan of a list, for events in the same entry, in memory and in sealed segments.
func TestConditionsAndQueriesMatchModel(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	rng := rand.New(rand.NewPCG(1, 2))
	topics := []string{"a", "b"}
	var log []taggedEvent
	conflicts := 0
	for round := range 250 {
		until(t, "no sealing backlog", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) <= 1 })
		if round == 150 {
			r.close()
			r.open().mustServe()
		}
		applied := len(log)
		var calls []*event.Call
		var events []taggedEvent
		var queries [][]string
		done := make(chan *event.Call, 8)
		for i := range 1 + rng.IntN(cap(done)) {
			e := taggedEvent{topics[rng.IntN(2)], fmt.Sprint(round, "-", i), randomTerms(rng, 1, 3)}
			items, after := randomItems(rng), max(applied-rng.IntN(1+[]int{0, 5, 200}[rng.IntN(3)]), 0)
			c := since(uint64(after), topics[rng.IntN(2)], items...)
			calls = append(calls, &event.Call{Commit: tagged(e.topic, e.id, strings.Join(e.terms, " "), c), Done: func(c *event.Call) { done <- c }})
			events, queries = append(events, e), append(queries, items)
		}
		r.s.Submit(calls)
		for range calls {
			await(t, done)
		}
		for i, c := range calls {
			got := fmt.Sprint(c.Outcome.Position.Offset)
			if c.Err != nil {
				d := errs.As(c.Err).Details
				if d[event.CheckedToDetail] != "" { // the cost of a search depends on the tables that have been built so far
					continue
				}
				got = d["offset"] + " " + d["topic"] + "/" + d["key"] + " " + d["type"] + " " + d["item"]
			}
			condition, items := &c.Commit.Conditions[0], queries[i]
			after, want := int(condition.AfterOffset()), fmt.Sprint(len(log)+1)
			if at := slices.IndexFunc(log[after:], func(e taggedEvent) bool { return e.topic == string(condition.Topic) && e.firstItem(items) >= 0 }); at < 0 {
				log = append(log, events[i])
			} else {
				m := &log[after+at]
				conflicts, want = conflicts+1, fmt.Sprint(after+at+1, " ", m.topic, "/", m.id, " ", m.terms[0], " ", m.firstItem(items))
			}
			if got != want {
				t.Fatalf("round %d, call %d with %s: got %s (%v), want %s", round, i, condition.Query, got, c.Err, want)
			}
		}
		if round%5 == 0 {
			checkQueryRead(t, r, log, topics[rng.IntN(2)], randomItems(rng))
		}
	}
	if segments := r.s.Status().Segments; conflicts < 100 || len(log) < 300 || segments < 4 {
		t.Errorf("only %d conflicts, %d events and %d segments", conflicts, len(log), segments)
	}
}

// checkQueryRead compares the events and the end of reads in both directions with the model.
func checkQueryRead(t *testing.T, r *fixture, log []taggedEvent, topic string, items []string) {
	t.Helper()
	var want []string
	for _, e := range log {
		if e.topic == topic && e.firstItem(items) >= 0 {
			want = append(want, e.id)
		}
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Query: queryOf(items...), ReportEnd: true}
	for range 2 {
		if got, head := r.readWithHead(t, spec, nil); !slices.Equal(got, want) || head != uint64(len(log)) {
			t.Fatalf("%q, backwards %v: %v up to %d, want %v up to %d", items, spec.Backwards, got, head, want, len(log))
		}
		spec.Backwards, spec.From.Kind = true, event.End
		slices.Reverse(want)
	}
}

// readWithHead returns the IDs of a read's events and the offset of its head. It calls opened, if set, before it reads.
func (r *fixture) readWithHead(t *testing.T, spec event.ReadSpec, opened func()) (ids []string, head uint64) {
	t.Helper()
	reader, err := r.s.Read(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if opened != nil {
		opened()
	}
	b, err := reader.Next(t.Context())
	if err != nil || (b.Start != nil) != spec.Backwards {
		t.Fatalf("the first batch has the start %v: %v", b.Start, err)
	}
	ids = idsOf(t, b.Events)
	rest, end, err := drain(t.Context(), reader)
	if err != nil {
		t.Fatal(err)
	}
	if head = max(b.Position.Offset, end.Offset); spec.Backwards {
		head = b.Start.Offset
	}
	return append(ids, idsOf(t, rest)...), head
}

// An event that a read did not return fails a condition after the read's head.
func TestHeadHidesNoEvent(t *testing.T) {
	for name, spec := range map[string]event.ReadSpec{
		"forwards": {}, "limit": {Limit: 1}, "backwards": {Backwards: true, From: event.Point{Kind: event.End}, Limit: 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t).open().mustServe()
			defer r.close()
			r.mustAppend(tagged("a", "1", "T x"))
			r.mustAppend(tagged("a", "2", "T x"))
			spec.Scope, spec.Topic, spec.Query, spec.ReportEnd = event.ScopeTopic, []byte("a"), queryOf("x"), true
			ids, head := r.readWithHead(t, spec, func() { r.mustAppend(tagged("a", "3", "T x")) })
			newest, _ := strconv.ParseUint(slices.Max(ids), 10, 64)
			_, err := r.append(tagged("a", "4", "T x", since(head, "a", "x")))
			wantMatch(t, err, newest+1)
		})
	}
}

// Appends to different streams see each other before they are committed, by type as well as by tag. A conflict waits
// for the event that it names, and unrelated appends succeed.
func TestConditionsSeePendingEvents(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(tagged("a", "0", "Opened", never("a", "Opened")))
	g := r.holdSyncs()
	defer g.open()
	first := r.submit(tagged("a", "1", "Enrolled course:go", since(1, "a", "course:go")), time.Time{})
	<-g.held
	byTag := r.submit(tagged("a", "2", "Enrolled course:go", since(1, "a", "course:go")), time.Time{})
	byType := r.submit(tagged("a", "3", "Closed", never("b"), since(1, "a", "Closed", "Enrolled")), time.Time{})
	unrelated := r.submit(tagged("a", "4", "Enrolled course:c", since(1, "a", "course:c", "Closed course:go")), time.Time{})
	r.waitForLoop()
	wantNoResult(t, byTag, "a conflict with an uncommitted event")
	g.open()
	for _, got := range []<-chan *event.Call{first, unrelated} {
		if err := await(t, got).Err; err != nil {
			t.Fatal(err)
		}
	}
	wantMatch(t, await(t, byTag).Err, 2)
	d := wantMatch(t, await(t, byType).Err, 2)
	if got := fmt.Sprint(d); got != "map[condition:1 field:conditions[1] item:1 key:1 lasting:true offset:2 topic:a type:Enrolled]" {
		t.Error(got)
	}
}

// The resolver's range and the core's range meet, whatever happens between the search and the validation.
func TestChangesBetweenSearchAndValidation(t *testing.T) {
	for _, indexed := range []bool{false, true} {
		for name, c := range map[string]struct {
			before, between func(*testing.T, *fixture)
			condition       event.Condition
			want            errs.Code
		}{
			"applied": {nil, func(_ *testing.T, r *fixture) { r.mustAppend(tagged("a", "m", "T x")) }, never("a", "x"), errs.Conflict},
			"sealed": {nil, func(t *testing.T, r *fixture) {
				r.mustAppend(tagged("a", "m", "T x"))
				r.fill("f", 2)
				until(t, "the segments are sealed", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 })
			}, never("a", "x"), errs.Conflict},
			"match erased": {
				func(_ *testing.T, r *fixture) { r.mustAppend(tagged("a", "m", "T x")) },
				func(t *testing.T, r *fixture) { r.erase(t, "a", "m") }, never("a", "x"), "",
			},
			"written and erased":      {nil, writeAndErase, never("a", "x"), ""},
			"lost after the position": {nil, writeAndErase, since(1, "a", "y"), errs.Trimmed},
		} {
			t.Run(fmt.Sprint(name, indexed), func(t *testing.T) {
				r := newFixture(t).open().mustServe()
				defer r.close()
				first := tagged("a", "0", "T")
				if indexed {
					first.Conditions = []event.Condition{never("a")}
				}
				if r.mustAppend(first); c.before != nil {
					c.before(t, r)
				}
				got := make(chan *event.Call, 1)
				one := &task{call: &event.Call{Commit: tagged("a", "c", "T x", c.condition), Done: func(c *event.Call) { got <- c }}}
				if err := r.s.prefetch(one); err != nil {
					t.Fatal(err)
				}
				c.between(t, r)
				r.s.mail.post(func(in *inbox) { in.tasks = append(in.tasks, one) })
				if err := await(t, got).Err; errs.CodeOf(err) != c.want {
					t.Errorf("got %v, want %q", err, c.want)
				}
			})
		}
	}
}

func writeAndErase(t *testing.T, r *fixture) {
	r.mustAppend(tagged("a", "m", "T x"))
	r.erase(t, "a", "m")
}

// A leader that loses its entry must not have reported a conflict with it. The next leader accepts the append.
func TestNoConflictWithLostEntry(t *testing.T) {
	g := newGroup(t, 3)
	submit := func(m *member, id string) *event.Call {
		call := &event.Call{Commit: tagged("a", id, "T x", never("a", "x")), Done: func(c *event.Call) { c.User = true }}
		if err := m.s.Submit(call); err != nil {
			t.Fatal(err)
		}
		return call
	}
	old := g.mustLead()
	old.isolated = true
	lost, rejected := submit(old, "1"), submit(old, "2")
	for range 3 {
		g.step(old)
	}
	if g.net = nil; len(old.s.core.confirms.replies) != 1 {
		t.Fatal("the second append was not validated against the first")
	}
	g.stopSending(old)
	accepted := submit(g.mustLead(), "2")
	g.until("the new leader answers", func() bool { return accepted.User != nil })
	old.isolated = false
	g.until("the old leader answers", func() bool { return lost.User != nil && rejected.User != nil })
	wantCode(t, lost.Err, errs.NoLeader)
	wantCode(t, rejected.Err, errs.NoLeader)
	late := submit(g.mustLead(), "1")
	g.until("an answer", func() bool { return late.User != nil })
	if wantMatch(t, late.Err, 1); accepted.Err != nil {
		t.Fatal(accepted.Err)
	}
}

// stopSending runs the group without a member until another one leads.
func (g *group) stopSending(m *member) {
	s := m.s
	m.s = nil
	defer func() { m.s = s }()
	g.mustLead()
}

// IDs are checked before conditions. A conflict is lasting only if it proves that no earlier attempt was written.
func TestConditionsAndRetries(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	unique, dependent := tagged("a", "1", "Named name:ann", never("a", "name:ann")), tagged("a", "2", "Paid", since(1, "a", "Closed"))
	for _, c := range []*event.Commit{unique, dependent} {
		first := r.mustAppend(c)
		plain := *c
		plain.Conditions = nil
		for _, retry := range []*event.Commit{c, &plain} {
			if again := r.mustAppend(retry); !again.Duplicate || again.Position != first.Position {
				t.Fatalf("%+v, first %+v", again, first)
			}
		}
	}
	r.mustAppend(tagged("a", "3", "Closed"))
	check := func(what string, c *event.Commit, offset uint64, lasting bool) {
		t.Helper()
		if _, err := r.append(c); (wantMatch(t, err, offset)["lasting"] != "") != lasting {
			t.Errorf("%s: lasting is not %v", what, lasting)
		}
	}
	second, late := tagged("a", "4", "Named name:ann", never("a", "name:ann")), tagged("a", "5", "Paid", since(1, "a", "Closed"))
	check("within the window", late, 3, true)
	r.clock.Advance(2 * r.o.Limits.IDWindow)
	check("another event is the first match", second, 1, true)
	check("its own event is the first match", unique, 1, false)
	check("written before the window", dependent, 3, false)
	check("possibly written before the window", late, 3, false)
	r.erase(t, "a", "2")
	check("possibly written and erased", second, 1, false)
}

// A long search ends with busy, lets later appends proceed, and continues where it stopped.
func TestSearchBudget(t *testing.T) {
	for name, c := range map[string]struct {
		segmentBytes int64
		items        []string
	}{
		"lookups": {8 << 10, []string{"p q"}},
		"records": {8 << 20, []string{"p q", "r s"}}, // too many candidates for the index
	} {
		t.Run(name, func(t *testing.T) {
			r := newFixture(t)
			r.o.Limits.SegmentBytes, r.o.Limits.IDWindowEvents = c.segmentBytes, 10_000
			r.open().mustServe()
			defer r.close()
			const events = 4000
			for i := 0; i < events; {
				commit := &event.Commit{}
				for range 16 {
					commit.With(tagged("a", fmt.Sprint(i), []string{"T p r", "T q s"}[i%2]))
					i++
				}
				r.mustAppend(commit)
			}
			until(t, "the segments are sealed", func() bool { // a search that overlaps an ingestion gets a new budget
				return len(unsealed(r.s.disk.Log, r.s.ix)) == 1 && r.s.Index().Tables == 1 && r.s.Status().Rejection == nil
			})
			slow := tagged("a", "slow", "T p q", never("a", c.items...))
			incomplete, other := r.submit(slow, time.Time{}), r.submit(tagged("b", "other", "T"), time.Time{})
			busy := await(t, incomplete).Err
			if wantCode(t, busy, errs.Busy); await(t, other).Err != nil {
				t.Fatal("the append after a long search failed")
			}
			if attempts, err := r.appendResuming(slow); err != nil || attempts < 2 || attempts > 10 {
				t.Fatalf("%d attempts: %v", attempts, err)
			}
			if o := r.mustAppend(slow); !o.Duplicate {
				t.Error("a retry searched again")
			}
			_, err := r.appendResuming(tagged("a", "second", "T", never("a", c.items...)))
			wantMatch(t, err, events+2)

			// The progress of one search must not shorten another.
			_, err = r.appendResuming(tagged("a", "misplaced", "T", never("a", "p")).Resumed(busy))
			wantMatch(t, err, 1)

			// Nor can a search have examined offsets that the log does not have.
			ahead := tagged("a", "ahead", "T", never("a", c.items...)).Resumed(busy)
			ahead.Conditions[0].CheckedTo.Offset = 2 * events
			_, err = r.appendResuming(ahead)
			wantMatch(t, err, events+2)
		})
	}
}

// A condition is refused if events in its range were deleted. Without a position, it sees the retained events.
func TestConditionsAfterRemovals(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(tagged("filler", "old", "T name:old"))
	r.fill("f", 3)
	gone := r.trim(2)
	_, err := r.append(tagged("a", "1", "T", since(1, "filler", "unused")))
	wantCode(t, err, errs.Trimmed)
	r.mustAppend(tagged("a", "1", "T", since(gone.Offset-1, "filler", "unused"), since(0, "a"), never("filler", "name:old")))

	at := r.mustAppend(tagged("users", "ann", "T name:ann")).Position.Offset
	r.mustAppend(tagged("users", "bob", "T name:bob"))
	r.erase(t, "users", "ann")
	_, err = r.append(tagged("users", "ann2", "T name:ann", since(at-1, "users", "name:ann")))
	wantCode(t, err, errs.Trimmed)
	r.mustAppend(tagged("users", "ann2", "T name:ann", never("users", "name:ann")))
	_, err = r.append(tagged("users", "bob2", "T name:bob", never("users", "name:bob")))
	wantMatch(t, err, at+1)

	if _, err := r.s.closeUpTo(t.Context(), []byte("users")); err != nil {
		t.Fatal(err)
	}
	r.mustAppend(tagged("users", "bob2", "T name:bob", never("users")))
}

// A position must be in this shard's log. After a restore, those up to the fork remain valid.
func TestConditionPositions(t *testing.T) {
	r := newFixture(t)
	r.o.Lineage = &Lineage{}
	r.open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "1", "2", "3", "4"))
	r.o.Lineage.Set(9, []Fork{{History: 7, Offset: 2}})
	for at, want := range map[position.Position]errs.Code{
		{Shard: 1, History: 7, Offset: 2}: errs.Conflict,
		{Shard: 1}:                        errs.Conflict,
		{Shard: 1, History: 9, Offset: 4}: "",
		{Shard: 1, History: 7, Offset: 4}: errs.Invalid,
		{Shard: 1, History: 8, Offset: 4}: errs.Invalid,
		{Shard: 2, History: 9, Offset: 4}: errs.Invalid,
		{Shard: 1, History: 9, Offset: 9}: errs.Invalid,
	} {
		if _, err := r.append(tagged("b", at.String(), "T", event.Condition{Topic: []byte("a"), After: &at})); errs.CodeOf(err) != want {
			t.Errorf("%+v: got %v, want %q", at, err, want)
		}
	}
}

// Conditions and reads expand renamed types alike. A rename restarts a search.
func TestConditionsUseTypeAliases(t *testing.T) {
	var renamed atomic.Bool
	r := newFixture(t)
	r.o.CheckSchemas = new(fakeSchemas).check
	r.o.TypeAliases = func(topic []byte, types [][]byte) [][]byte {
		if renamed.Load() && string(topic) != "b" && containsBytes(types, []byte("New")) {
			return append(types, []byte("Old"))
		}
		return types
	}
	r.open().mustServe()
	defer r.close()
	r.mustAppend(tagged("a", "1", "Old x"))
	r.mustAppend(tagged("b", "2", "Old x", never("a", "New x")))
	got := make(chan *event.Call, 1)
	one := &task{call: &event.Call{Commit: tagged("a", "3", "T", never("a", "New x")), Done: func(c *event.Call) { got <- c }}}
	if err := r.s.prefetch(one); err != nil {
		t.Fatal(err)
	}
	renamed.Store(true)
	r.mustAppend(event.NewSchemaChange(1))
	r.s.mail.post(func(in *inbox) { in.tasks = append(in.tasks, one) })
	wantMatch(t, await(t, got).Err, 1)
	r.mustAppend(tagged("a", "4", "T", never("b", "New x")))
	if ids, _ := r.readWithHead(t, event.ReadSpec{Scope: event.ScopeAll, Query: queryOf("y", "New x")}, nil); !slices.Equal(ids, []string{"1"}) {
		t.Errorf("read %v", ids)
	}
}

// The index of recent events exists only while conditions are in use.
func TestRecentEventsAreDroppedWhenIdle(t *testing.T) {
	g := newGroup(t, 1)
	g.append()
	m := g.mustLead()
	if m.s.core.proposed.recent != nil {
		t.Fatal("an append without conditions created it")
	}
	done := false
	if err := m.s.Submit(&event.Call{Commit: tagged("a", "1", "T", never("a")), Done: func(*event.Call) { done = true }}); err != nil {
		t.Fatal(err)
	}
	if g.until("an answer", func() bool { return done }); m.s.core.proposed.recent == nil {
		t.Fatal("a condition did not create it")
	}
	g.now = g.now.Add(recentIdleTimeout)
	g.until("it is dropped", func() bool { return m.s.core.proposed.recent == nil })
}

// recentEvents agrees with a list while rows are added, rolled back and evicted, and stays within its limits.
func TestRecentEventsMatchModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	log := make([]taggedEvent, 10)
	recent := newRecentEvents(10)
	recent.truncate(8) // the entry before its creation was rolled back
	log = log[:8]
	for step := range 3 * maxRecentEvents {
		e := taggedEvent{[]string{"a", "b", event.Timers}[rng.IntN(3)], fmt.Sprint(step), randomTerms(rng, 1, 3)}
		recent.add(&tagged(e.topic, e.id, strings.Join(e.terms, " ")).Streams[0], []uint64{1})
		if log = append(log, e); step%50 == 49 {
			log = log[:len(log)-rng.IntN(5)]
			recent.truncate(uint64(len(log)))
			recent.trim(uint64(len(log) - 5))
		}
		if step%200 != 199 {
			continue
		}
		items, after, want := randomItems(rng), max(len(log)-rng.IntN(30), int(recent.from)), 0
		if step%2000 == 1999 {
			after = int(recent.from)
		}
		if i := slices.IndexFunc(log[after:], func(e taggedEvent) bool { return e.topic == "a" && e.firstItem(items) >= 0 }); i >= 0 {
			want = after + i + 1
		}
		if m := recent.firstMatch([]byte("a"), queryOf(items...), uint64(after)); m.offset != uint64(want) {
			t.Fatalf("step %d: %q after %d matches %d, want %d", step, items, after, m.offset, want)
		}
	}
	recent.trim(recent.last())
	if n := recent.last() - recent.from; n != maxRecentEvents {
		t.Errorf("%d rows", n)
	}
	held := rowBytes*len(recent.rows.items) + len(recent.data.items) + linkBytes*len(recent.links.items)
	if uint64(held) > 2*recent.size() {
		t.Errorf("%d bytes are held for rows of %d bytes", held, recent.size())
	}
	recent.truncate(recent.from)
	if newest := slices.Max(recent.newest[:]); recent.size() != 0 || newest > recent.from {
		t.Errorf("%d bytes and a chain at offset %d without rows after %d", recent.size(), newest, recent.from)
	}
}

// Tags that share a chain are distinguished, also within one event and after a rollback.
func TestRecentEventsWithSharedChains(t *testing.T) {
	const events = 2 * recentChains
	recent := newRecentEvents(0)
	tag := func(n uint64) string { return fmt.Sprint("tag:", n) }
	for range 2 {
		recent.truncate(recent.last() / 2)
		for n := recent.last() + 1; n <= events; n++ {
			terms := strings.Join([]string{"A", tag(n), tag(n - 1), tag(n / 2), tag(n / 3)}, " ")
			recent.add(&tagged("a", "id", terms).Streams[0], []uint64{n})
		}
	}
	for n := uint64(1); n <= events; n++ {
		if m := recent.firstMatch([]byte("a"), queryOf(tag(n)), 0); m.offset != n || m.id != n || m.typ != "A" {
			t.Fatalf("%s matches %+v", tag(n), m)
		}
	}
}

// The resolver leaves a short range to the core if the index of recent events covers it. If that index is gone at
// validation, the range is searched after all, even if the resolver still believes that it is covered.
func TestSkippedSearch(t *testing.T) {
	for _, dropped := range []bool{false, true} {
		t.Run(fmt.Sprint(dropped), func(t *testing.T) {
			g := newGroup(t, 1)
			m := g.mustLead()
			core := m.s.core
			submit := func(id string) *event.Call {
				call := &event.Call{Commit: tagged("a", id, "T x", never("a", "x")), Done: func(c *event.Call) { c.User = true }}
				if err := m.s.Submit(call); err != nil {
					t.Fatal(err)
				}
				return call
			}
			first := submit("1")
			g.until("an answer", func() bool { return first.User != nil })
			second := submit("2")
			if s := core.queue[0].searches[0]; s.checkedTo != 0 || s.match.offset != 0 {
				t.Fatalf("the resolver searched the index: %+v", s)
			}
			if dropped {
				core.proposed.recent, m.s.resolver.recentFrom = nil, new(atomic.Uint64)
			}
			g.until("an answer", func() bool { return second.User != nil })
			wantMatch(t, second.Err, 1)
		})
	}
}
