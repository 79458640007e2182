package retention

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// newSharedFixture returns a shard on which orders, a topic without a policy, alternates with beats, whose events
// expire after two days. Their events have the given sizes.
func newSharedFixture(t *testing.T, pairs, order, beat int) *fixture {
	return newMemoryFixture(t, smallLimits(), 1).share(pairs, order, beat)
}

// share writes the events of newSharedFixture and sets its policy.
func (x *fixture) share(pairs, order, beat int) *fixture {
	for i := range pairs {
		x.put("orders", "a", fmt.Sprint(i), order, nil)
		x.put("beats", "a", fmt.Sprint(i), beat, nil)
	}
	x.w.Rules["beats"] = Policy{Age: 2 * day}
	return x
}

// expire runs rounds until all events so far have exceeded their age, and the removal is sealed.
func (x *fixture) expire() {
	x.t.Helper()
	for range 3 {
		x.round(3 * day)
	}
}

// readAfter returns the offsets of the events that a read returns after an offset.
func (x *fixture) readAfter(spec event.ReadSpec, offset uint64) (all []uint64, err error) {
	err = retryOnTimeout(func() (err error) {
		_, spec.From.Position, err = x.s.Head(x.t.Context(), []byte("none"), nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	spec.From.Kind, spec.From.Position.Offset, spec.Stale = event.AtPosition, offset, true
	r, err := x.s.Read(x.t.Context(), spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(x.t.Context())
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				return all, err
			}
			all = append(all, v.Offset)
		}
	}
}

// fileBytes returns the size on disk of the segment files that precede an entry.
func (x *fixture) fileBytes(before uint64) (sum int64) {
	x.t.Helper()
	for _, s := range x.s.Segments() {
		if s.First >= before {
			break
		}
		content, err := readUnpacked(filepath.Join(x.o.Dir, s.Name))
		if err != nil {
			x.t.Fatal(err)
		}
		sum += int64(len(content))
	}
	return sum
}

// reopen restarts the shard with the same policies. If rebuild is set, it deletes the index first.
func (x *fixture) reopen(rebuild bool) {
	x.t.Helper()
	policies := x.w.Rules
	err := x.s.Close()
	if err == nil && rebuild {
		err = os.RemoveAll(x.o.IndexDir)
	}
	if err != nil {
		x.t.Fatal(err)
	}
	x.open()
	x.w.Rules = policies
}

// TestExpiryFreesSharedSegments measures the space that retention frees if every segment also has events that are kept
// forever.
func TestExpiryFreesSharedSegments(t *testing.T) {
	x := newFixture(t).share(60, 100, 3000)
	x.settle()
	all := x.s.Segments()
	open := all[len(all)-1].First
	before := x.fileBytes(open)
	x.expire()
	testkit.Eventually(t, "three quarters of the space are freed", func() bool { return x.fileBytes(open) < before/4 })
	for _, rebuild := range []bool{false, true} {
		x.reopen(rebuild)
		if orders, beats := x.revisions("orders", "a"), x.revisions("beats", "a"); len(orders) != 60 || len(beats) != 0 {
			t.Fatalf("%d orders and %d beats are left", len(orders), len(beats))
		}
	}
	t.Logf("the files shrank from %d to %d bytes", before, x.fileBytes(open))
	x.put("beats", "a", "next", 10, nil)
	if got := x.revisions("beats", "a"); !slices.Equal(got, []uint64{61}) {
		t.Errorf("the stream continues with revisions %v", got)
	}
}

// TestTombstoneDoesNotBlockExpiry leaves only the tombstone of a topic without a policy in the first segment.
func TestTombstoneDoesNotBlockExpiry(t *testing.T) {
	x := newSharedFixture(t, 1, 100, 100)
	x.remove(eraseRequest{Topic: "orders", Key: "a"})
	x.expire()
	if orders, beats := x.revisions("orders", "a"), x.revisions("beats", "a"); !slices.Equal(orders, []uint64{2}) || len(beats) != 0 {
		t.Errorf("revisions %v of orders and %v of beats are left", orders, beats)
	}
}

// TestSmallExpiryRewritesNothing expires half of the events, but few of the bytes. They stay in the files, where no
// reader may find them.
func TestSmallExpiryRewritesNothing(t *testing.T) {
	x := newSharedFixture(t, 20, 3000, 10)
	x.put("beats", "a", "snapshot", 10, &event.State{Version: 1, Payload: event.Payload{Type: "pump", Data: []byte("old")}})
	x.expire()
	// Segments are considered in order, so the rewrite of a later one shows that the first was skipped.
	for i := range 30 {
		x.put("beats", "b", fmt.Sprint(i), 3000, nil)
	}
	x.expire()
	testkit.Eventually(t, "a later segment is rewritten", func() bool {
		for _, s := range x.s.Segments()[1:] {
			if s.Generation > 0 {
				return true
			}
		}
		return false
	})
	if x.s.Segments()[0].Generation > 0 {
		t.Error("the first segment was rewritten")
	}
	streams, _, err := x.s.Streams([]byte("beats"), nil, nil, false, 10)
	if n, _ := x.s.TopicEvents([]byte("beats")); err != nil || n != 0 || len(streams) != 0 {
		t.Errorf("%d events in %d streams are listed: %v", n, len(streams), err)
	}
	x.put("beats", "a", "0", 10, nil) // the ID of an expired event
	l, err := x.s.Load(t.Context(), event.LoadSpec{Topic: []byte("beats"), Key: []byte("a"), Accept: event.SnapshotSelector{All: true}, MaxBytes: 1000})
	if err != nil || l.Snapshot != nil || len(l.Events) != 1 || l.Revision != 52 {
		t.Errorf("the stream loads as %+v, %v", l, err)
	}
}

// TestReadsAcrossExpiry resumes reads at a position before expired events.
func TestReadsAcrossExpiry(t *testing.T) {
	x := newSharedFixture(t, 5, 100, 100)
	x.expire()
	topic := func(name string) event.ReadSpec { return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(name)} }
	all := func(n event.ReadRequirements) event.ReadSpec {
		return event.ReadSpec{Scope: event.ScopeAll, Requirements: n}
	}
	const trimmed = -1
	for name, c := range map[string]struct {
		spec   event.ReadSpec
		after  uint64
		events int
	}{
		"topic":                {topic("beats"), 9, trimmed},
		"stream":               {event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("beats"), Key: []byte("a")}, 2, trimmed},
		"after the last":       {topic("beats"), 10, 0},
		"other topic":          {topic("orders"), 2, 4},
		"shard":                {all(event.ReadRequirements{}), 2, 4},
		"pattern":              {all(event.ReadRequirements{Topics: []string{"*"}}), 2, trimmed},
		"other pattern":        {all(event.ReadRequirements{Topics: []string{"o*"}}), 2, 4},
		"exception":            {all(event.ReadRequirements{Topics: []string{"*"}, Except: []string{"beats"}}), 2, 4},
		"started after expiry": {all(event.ReadRequirements{Topics: []string{"*"}, AcceptedExpiry: 1}), 2, 4},
	} {
		got, err := x.readAfter(c.spec, c.after)
		if c.events == trimmed && event.ExpiryOf(err) != 1 || c.events != trimmed && (err != nil || len(got) != c.events) {
			t.Errorf("%s: got %v, %v", name, got, err)
		}
	}
	x.put("beats", "a", "next", 10, nil)
	spec := topic("beats")
	overtaken, err := x.s.Read(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer overtaken.Close()
	x.expire()
	if _, err := overtaken.Next(t.Context()); errs.CodeOf(err) != errs.Trimmed {
		t.Errorf("an open read returned %v", err)
	}
	if _, err := x.readAfter(all(event.ReadRequirements{Topics: []string{"*"}, AcceptedExpiry: 1}), 2); event.ExpiryOf(err) != 2 {
		t.Errorf("a read that accepts only the first expiry returned %v", err)
	}
}

// TestHoldsApplyByTopic checks that a lagging reader delays the deletion of only the topics that it reads.
func TestHoldsApplyByTopic(t *testing.T) {
	x := newSharedFixture(t, 5, 100, 100)
	x.w.Rules["orders"] = x.w.Rules["beats"]
	x.readers = []LaggingReader{{Kind: "subscription", Name: "slow", Hold: 30 * day, Reads: func(topic string) bool { return topic == "orders" }}}
	x.expire()
	s := x.w.parent.Status()[0]
	if len(x.revisions("orders", "a")) != 5 || len(x.revisions("beats", "a")) != 0 || len(s.Blockers) != 1 || s.Blockers[0].Topic != "orders" {
		t.Errorf("%d orders and %d beats are left: %+v", len(x.revisions("orders", "a")), len(x.revisions("beats", "a")), s)
	}
}

// TestExpiryWaits checks that nothing expires if the policy has just been withdrawn.
func TestExpiryWaits(t *testing.T) {
	x := newSharedFixture(t, 5, 100, 100)
	x.round(3 * day) // seals the segment
	x.clock.Advance(3 * day)
	x.w.tracker.observedAt = x.w.tracker.observedAt.Add(-3 * day)
	changed := make(chan struct{})
	close(changed)
	x.w.changed = changed
	if x.expire(); len(x.revisions("beats", "a")) != 5 {
		t.Errorf("revisions %v are left", x.revisions("beats", "a"))
	}
}

// TestSettledSegmentsAreSkipped checks that a round does not examine the segments that have nothing left to delete,
// until one of their topics gets a limit.
func TestSettledSegmentsAreSkipped(t *testing.T) {
	x := newSharedFixture(t, 60, 3000, 10)
	x.expire()
	x.settle()
	f := &trimmer{Worker: x.w, usages: map[string]map[uint64]*cachedUsage{}}
	examined := func() (segments, all int) {
		p, err := f.inspect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return len(p.segments), len(p.allSegments)
	}
	examined()
	if n, all := examined(); n != 2 || all < 5 {
		t.Errorf("%d of %d segments are examined", n, all)
	}
	x.w.Rules["orders"] = Policy{Age: day}
	if n, all := examined(); n != all {
		t.Errorf("%d of %d segments are examined for a new limit", n, all)
	}
}

// TestExpiriesShareSegments checks that a short age limit does not add a segment every minute to a log that cannot be
// trimmed.
func TestExpiriesShareSegments(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	l := smallLimits()
	l.SegmentBytes, l.IDWindow = 128<<10, time.Second
	x := newMemoryFixture(t, l, 1)
	x.put("orders", "a", "1", 10, nil)
	x.w.Rules["beats"] = Policy{Age: time.Minute}
	for i := range 100 {
		x.put("beats", "a", fmt.Sprint(i), 10, nil)
		x.round(time.Minute)
	}
	if segments, left := len(x.s.Segments()), len(x.revisions("beats", "a")); segments > 60 || left > 20 {
		t.Errorf("the log has %d segments and %d events", segments, left)
	}
}
