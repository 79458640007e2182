package retention

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// fixture is a single-replica shard with a worker whose rounds the test runs manually.
type fixture struct {
	t       testing.TB
	o       shard.Options
	s       *shard.Shard
	w       *Worker
	clock   *clock.Manual
	readers []LaggingReader
	jobs    []*job
}

func newFixture(t testing.TB) *fixture { return newFixtureWith(t, smallLimits()) }

func smallLimits() limits.Limits {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 32<<10, 4<<10, 4<<10, 16
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	return l
}

func newFixtureWith(t testing.TB, l limits.Limits) *fixture {
	x := newClosedFixture(t, l)
	x.open()
	return x
}

// newClosedFixture returns a fixture whose shard is not open yet.
func newClosedFixture(t testing.TB, l limits.Limits) *fixture {
	x := &fixture{t: t, clock: clock.NewManual(time.Date(2026, 5, 6, 7, 8, 9, 0, time.UTC))}
	dir := t.TempDir()
	x.o = shard.Options{
		Config: shard.Config{
			Number: 1, Cluster: "test", Replica: 1, Limits: l, NewHistory: func() uint64 { return 7 }, Logger: slog.New(slog.DiscardHandler), Listener: &shard.Listener{},
		},
		FS: vfs.OS(), Dir: filepath.Join(dir, "log"), IndexDir: filepath.Join(dir, "index"), Voters: []uint64{1}, Clock: x.clock,
		ReadTimeout: testkit.Timeout, Compression: testCompression(),
	}
	t.Cleanup(func() {
		if x.s != nil {
			_ = x.s.Close()
		}
	})
	return x
}

// open opens the shard and creates a worker for a new term.
func (x *fixture) open() {
	x.t.Helper()
	s, err := shard.Open(x.o)
	if err != nil {
		x.t.Fatal(err)
	}
	x.s = s
	if err := s.Barrier(x.t.Context()); err != nil {
		x.t.Fatal(err)
	}
	o := Options{
		Clock: x.clock, Logger: slog.New(slog.DiscardHandler),
		Readers: func(context.Context, uint32, Log, uint64) ([]LaggingReader, error) { return x.readers, nil },
	}
	x.w = &Worker{Options: o, Number: 1, Log: retryingLog{s}, Shard: s, Logger: o.Logger, parent: New(o), Rules: map[string]Policy{}}
	x.jobs = newJobs(x.w)
}

// round advances the clock and runs every job once.
func (x *fixture) round(after time.Duration) {
	x.t.Helper()
	x.settle()
	x.clock.Advance(after)
	if k := &x.w.tracker; !k.observedAt.IsZero() {
		k.observedAt = k.observedAt.Add(-after) // the monotonic clock advances equally
	}
	for _, j := range x.jobs {
		if err := retryOnTimeout(func() error { return j.run(x.t.Context()) }); err != nil {
			x.t.Fatalf("%s: %v", j.name, err)
		}
	}
}

// retryOnTimeout retries an operation whose deadline passed because the clock jumped.
func retryOnTimeout(do func() error) error {
	for {
		if err := do(); errs.CodeOf(err) != errs.NoLeader {
			return err
		}
	}
}

// settle waits until all full segments are sealed.
func (x *fixture) settle() {
	x.t.Helper()
	for startedAt := time.Now(); ; runtime.Gosched() {
		all, err := x.s.SegmentStats()
		if err != nil {
			x.t.Fatal(err)
		}
		if len(all) == len(x.s.Segments()) {
			return
		}
		if time.Since(startedAt) > time.Minute {
			x.t.Fatal("segments are not sealed")
		}
	}
}

// retryingLog retries the appends that a shard throttles while full segments wait to be sealed. Throttling can outlast
// settle, because the shard lifts it only after the last seal is visible.
type retryingLog struct{ Log }

func (l retryingLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	for {
		o, err := l.Log.Append(ctx, c)
		if err == nil || errs.As(err).Details["reason"] != "sealing" {
			return o, err
		}
		runtime.Gosched()
	}
}

func (x *fixture) append(c *event.Commit) {
	x.t.Helper()
	if _, err := (retryingLog{x.s}).Append(x.t.Context(), c); err != nil {
		x.t.Fatal(err)
	}
}

// put appends an event of the given size, with an optional snapshot.
func (x *fixture) put(topic, key, id string, size int, state *event.State) {
	x.t.Helper()
	e := event.Event{ID: id, Type: "put", Data: make([]byte, size)}
	x.append(event.NewSystem(topic, key, event.Expect{}, &e, state))
}

// revisions returns the retained revisions of a stream.
func (x *fixture) revisions(topic, key string) (all []uint64) {
	x.t.Helper()
	r, err := x.s.Read(x.t.Context(), event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(topic), Key: []byte(key)})
	if err != nil {
		x.t.Fatal(err)
	}
	defer r.Close()
	for {
		b, err := r.Next(x.t.Context())
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			x.t.Fatal(err)
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				x.t.Fatal(err)
			}
			all = append(all, v.Revision)
		}
	}
}

// TestKeepNewest checks compaction to the newest event of each key. It waits until the superseding events are old
// enough and delivered. It then runs immediately, even in the open segment, because an operator has requested that.
func TestKeepNewest(t *testing.T) {
	x := newFixture(t)
	const keys, each = 5, 50
	for i := range keys * each {
		x.put("beats", fmt.Sprint(i%keys), fmt.Sprint(i), 800, nil)
		if i%each == 0 {
			x.put("beats", "", fmt.Sprint(i), 10, nil)
		}
	}
	x.put("other", "a", "1", 10, nil)
	x.put("other", "a", "2", 10, nil)
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	x.readers = []LaggingReader{{
		// created after the events were older than the hold
		Kind: "subscription", Name: "slow", Hold: time.Hour, Since: x.clock.Now().Add(5 * time.Hour),
		Reads: func(topic string) bool { return topic == "beats" }, Position: 7,
	}}
	all := func(want int, when string) {
		t.Helper()
		for key := range keys {
			if got := x.revisions("beats", fmt.Sprint(key)); len(got) != want || got[len(got)-1] != each {
				t.Fatalf("%s: %d events are left of key %d, want %d", when, len(got), key, want)
			}
		}
	}
	x.round(time.Minute)
	x.round(time.Minute)
	all(each, "too new")
	for range 4 {
		x.round(time.Hour)
	}
	all(each, "a subscription waits")
	x.readers[0].Position = 1 << 40
	for range 3 {
		x.round(time.Hour)
	}
	all(1, "all events were delivered")
	if got := x.revisions("beats", ""); len(got) != keys {
		t.Errorf("%d events without a key are left", len(got))
	}
	if got := x.revisions("other", "a"); len(got) != 2 {
		t.Errorf("%d events are left of a topic without a policy", len(got))
	}
	segments := len(x.s.Segments())
	for range 5 {
		x.round(48 * time.Hour)
	}
	if more := len(x.s.Segments()) - segments; more > 1 {
		t.Errorf("%d segments were created while idle", more)
	}
}

// TestKeepState checks that each entity keeps its second newest snapshot of the configured version and everything after
// it. System streams are compacted too, and an entity with snapshots of another version keeps all events.
func TestKeepState(t *testing.T) {
	x := newFixture(t)
	state := func(version uint32) *event.State {
		return &event.State{Version: version, Payload: event.Payload{Type: "order", Data: []byte("{}")}}
	}
	for i := 1; i <= 60; i++ {
		var carried, whole *event.State
		if i%10 == 0 {
			carried, whole = state(3), &event.State{Version: 1, Payload: event.Payload{Type: "cursor", Data: []byte("{}")}}
		}
		x.put("orders", "a", fmt.Sprint("a", i), 700, carried)
		if i%25 == 0 {
			x.put("orders", "b", fmt.Sprint("b", i), 700, state(2))
		}
		x.put(event.Cursors, "s/0", fmt.Sprint("c", i), 100, whole)
		x.put(event.Cursors, "schemas", fmt.Sprint(i), 100, nil)
		x.put(event.Decisions, "", fmt.Sprint(i), 100, nil)
	}
	x.w.Rules["orders"] = Policy{State: State{Type: "order", Version: 3}, Spares: 1, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	x.w.Rules["misspelt"] = Policy{State: State{Type: "ordre", Version: 3}, Spares: 1, ForcedAt: x.clock.Now().Add(time.Second)}
	x.put("misspelt", "a", "1", 100, state(3))
	for range 5 {
		x.round(time.Hour)
	}
	for _, want := range []struct {
		topic, key   string
		first, count int
	}{{"orders", "a", 50, 11}, {"orders", "b", 1, 2}, {"misspelt", "a", 1, 1}} {
		if got := x.revisions(want.topic, want.key); len(got) != want.count || got[0] != uint64(want.first) {
			t.Errorf("revisions of %s/%s = %v", want.topic, want.key, got)
		}
	}
	for _, key := range []string{"s/0", "schemas"} { // the latest superseded events wait for a larger batch
		if got := x.revisions(event.Cursors, key); got[0] < 40 || got[len(got)-1] != 60 {
			t.Errorf("revisions of cursor %s = %v", key, got)
		}
	}
	if got := x.revisions(event.Decisions, ""); got[0] < 40 || got[len(got)-1] != 60 {
		t.Errorf("revisions of a keyless system stream = %v", got)
	}
	for _, s := range x.w.parent.Status() {
		if s.Topics["misspelt"] != "no state ordre/3 is written" || s.Topics["orders"] == "no state order/3 is written" {
			t.Errorf("status = %v", s.Topics)
		}
	}
	if len(x.w.parent.Status()) == 0 {
		t.Error("there is no status")
	}
}

// TestKeepStateOfBusyEntity checks that old snapshots still supersede events when the entity has many snapshots that
// are too new, and a large number of spares.
func TestKeepStateOfBusyEntity(t *testing.T) {
	x := newFixture(t)
	put := func(from, to int) {
		for i := from; i < to; i++ {
			x.put("orders", "a", fmt.Sprint(i), 300, &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: []byte("{}")}})
		}
	}
	x.w.Rules["orders"] = Policy{State: State{Type: "order", Version: 3}, Spares: 300, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	put(0, 300)
	x.settle()
	x.clock.Advance(2 * time.Hour)
	put(300, 700)
	x.round(time.Minute)
	if got := x.revisions("orders", "a"); got[0] < 150 || got[0] > 300 || len(got) != 701-int(got[0]) {
		t.Errorf("%d events are left, from revision %d on", len(got), got[0])
	}
}

// TestKeepStateAfterErasure erases an event that had a snapshot. Compaction must no longer rely on that snapshot.
func TestKeepStateAfterErasure(t *testing.T) {
	x := newFixture(t)
	reads := event.SnapshotSelector{Type: "order", Versions: []uint32{3}}
	for i := 1; i <= 90; i++ {
		var carried *event.State
		if i%30 == 0 {
			carried = &event.State{Version: 3, Payload: event.Payload{Type: "order", Data: []byte("{}")}}
		}
		x.put("orders", "a", fmt.Sprint(i), 700, carried)
	}
	x.put("orders", "a", "last", 10, nil)
	x.mustErase(eraseRequest{Topic: "orders", Key: "a", Event: "60", Reads: &reads})
	x.w.Rules["orders"] = Policy{State: State{Type: "order", Version: 3}, Spares: 1, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	for range 5 {
		x.round(time.Hour)
	}
	if got := x.revisions("orders", "a"); len(got) != 61 || got[0] != 30 || slices.Contains(got, 60) {
		t.Errorf("%v are left", got)
	}
}

// supersededBeats returns a fixture in which a policy has selected all but the newest event of one key. The selection
// is too small to be removed immediately.
func supersededBeats(t *testing.T) *fixture {
	x := newFixture(t)
	for i := range 100 {
		x.put("beats", "a", fmt.Sprint(i), 800, nil)
	}
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour}
	x.round(2 * time.Hour)
	x.round(time.Minute)
	return x
}

// TestRemovedPolicyKeepsSelectedEvents withdraws a policy after it has selected events but before they are removed. The events must stay.
func TestRemovedPolicyKeepsSelectedEvents(t *testing.T) {
	x := supersededBeats(t)
	if got := x.revisions("beats", "a"); len(got) != 100 {
		t.Fatalf("%d events are left", len(got))
	}
	delete(x.w.Rules, "beats")
	for range 3 {
		x.round(48 * time.Hour)
	}
	if got := x.revisions("beats", "a"); len(got) != 100 {
		t.Errorf("%d events are left without a policy", len(got))
	}
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour}
	for range 3 {
		x.round(48 * time.Hour)
	}
	if got := x.revisions("beats", "a"); len(got) > 50 {
		t.Errorf("%d events are left with a policy", len(got))
	}
}

// TestNextLeaderResumesScan checks that the next term's worker resumes the previous scan, unless the policy has
// changed.
func TestNextLeaderResumesScan(t *testing.T) {
	x := newFixture(t)
	put := func(from int) {
		for i := range 200 {
			x.put("beats", fmt.Sprint(i%5), fmt.Sprint(from+i), 800, nil)
		}
	}
	put(0)
	policy := Policy{Newest: true, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	x.w.Rules["beats"] = policy
	for range 3 {
		x.round(2 * time.Hour)
	}
	if got := x.revisions("beats", "0"); len(got) > 10 {
		t.Fatalf("%d events are left", len(got))
	}
	next := func(policy Policy) uint64 {
		t.Helper()
		if err := x.s.Close(); err != nil {
			t.Fatal(err)
		}
		x.open()
		x.w.Rules["beats"] = policy
		c := &compactor{Worker: x.w, scanned: map[string]scanState{}, system: newSystemStreams(), open: map[string]*openUsage{}}
		policies, err := c.policies(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := c.restoreProgress(t.Context(), policies); err != nil {
			t.Fatal(err)
		}
		return c.scanned["beats"].segment
	}
	if at := next(policy); at == 0 {
		t.Error("the next leader rescans from the start")
	}
	other := policy
	other.After = 2 * time.Hour
	if at := next(other); at != 0 {
		t.Errorf("with another policy, the scan resumes after segment %d", at)
	}
	next(policy)
	put(1000)
	for range 4 {
		x.round(48 * time.Hour)
	}
	for key := range 5 {
		if got := x.revisions("beats", fmt.Sprint(key)); got[len(got)-1] != 80 || len(got) > 10 {
			t.Errorf("revisions of key %d = %v", key, got)
		}
	}
}

// TestReadersAreQueriedOnlyWhenNeeded checks that readers are queried only while there is something to delete, and not
// because other topics grow.
func TestReadersAreQueriedOnlyWhenNeeded(t *testing.T) {
	x := newFixture(t)
	asked := 0
	x.w.Readers = func(context.Context, uint32, Log, uint64) ([]LaggingReader, error) {
		asked++
		return nil, nil
	}
	x.w.Rules["beats"] = Policy{Newest: true, After: time.Hour, ForcedAt: x.clock.Now().Add(time.Second)}
	for i := range 100 {
		x.put("beats", "a", fmt.Sprint(i), 800, nil)
	}
	for i := range 100 {
		x.put("other", "a", fmt.Sprint(i), 800, nil)
	}
	for range 4 {
		x.round(2 * time.Hour)
	}
	if asked == 0 {
		t.Fatal("readers were never queried")
	}
	for startedAt := time.Now(); x.s.Segments()[0].Generation == 0; x.round(0) { // until the first segment is empty
		if time.Since(startedAt) > time.Minute {
			t.Fatal("files were not rewritten")
		}
	}
	asked = 0
	for range 3 {
		x.round(time.Minute)
	}
	if asked > 0 {
		t.Errorf("readers were queried %d times unnecessarily", asked)
	}
}
