package retention

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// trimFixture is a shard with small segments and a trim job.
type trimFixture struct {
	t        *testing.T
	o        shard.Options
	clock    *clock.Manual
	s        *shard.Shard
	f        *trimmer
	policies map[string]Policy
	// readers are the readers that block deletion.
	readers []LaggingReader
	n       int
}

func newTrimFixture(t *testing.T) *trimFixture {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 64<<10, 16<<10, 16<<10, 64
	l.IDWindowEvents, l.IDWindow = 1000, time.Hour
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	r := &trimFixture{t: t, clock: clock.NewManual(noon), policies: map[string]Policy{}}
	r.o = shard.Options{
		Config: shard.Config{Number: 1, Cluster: "test", Replica: 1, Limits: l, NewHistory: func() uint64 { return 7 }, Logger: slog.New(slog.DiscardHandler),
			Listener: &shard.Listener{}},
		FS: vfs.OS(), Dir: t.TempDir(), IndexDir: t.TempDir(), Voters: []uint64{1}, Clock: r.clock, ReadTimeout: testkit.Timeout,
		Compression: testCompression(),
	}
	t.Cleanup(func() { r.close() })
	return r.open()
}

func (r *trimFixture) open() *trimFixture {
	var err error
	if r.s, err = shard.Open(r.o); err != nil {
		r.t.Fatal(err)
	}
	if err := r.s.Barrier(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	of := New(Options{
		Clock: r.clock, Logger: slog.New(slog.DiscardHandler),
		Readers:     func(context.Context, uint32, Log, uint64) ([]LaggingReader, error) { return r.readers, nil },
		CarryCursor: func(context.Context, Log, string) error { return nil }, IsOrphanedCursor: func(string) bool { return false },
	})
	w := &Worker{Options: of.o, Number: 1, Log: retryingLog{r.s}, Shard: r.s, Logger: of.o.Logger, parent: of}
	r.f = &trimmer{Worker: w, usages: map[string]map[uint64]*cachedUsage{}}
	return r
}

func (r *trimFixture) close() {
	if r.s != nil {
		_ = r.s.Close()
		r.s = nil
	}
}

func (r *trimFixture) round() Status {
	r.t.Helper()
	r.f.Rules = r.policies
	if err := r.f.round(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
	for _, s := range r.f.parent.Status() {
		return s
	}
	return Status{}
}

// append writes events of about 200 bytes.
func (r *trimFixture) append(topic string, events int) {
	r.t.Helper()
	for ; events > 0; events -= 50 {
		s := event.AppendSpec{Topic: topic, Key: fmt.Sprint(r.n % 7)}
		for range min(50, events) {
			r.n++
			s.Events = append(s.Events, event.Event{ID: fmt.Sprint(r.n), Type: "beat", Data: make([]byte, 150)})
		}
		c, err := event.New(&event.CommitSpec{Streams: []event.AppendSpec{s}}, &r.o.Limits, func() string { return "" })
		if err != nil {
			r.t.Fatal(err)
		}
		if _, err := r.f.Log.Append(r.t.Context(), c); err != nil {
			r.t.Fatal(err)
		}
	}
}

// settle waits until all segments but the newest are sealed and the trimmed ones are deleted from disk.
func (r *trimFixture) settle() {
	r.t.Helper()
	for startedAt := time.Now(); ; runtime.Gosched() {
		all, err := r.s.SegmentStats()
		if err != nil {
			r.t.Fatal(err)
		}
		st := r.s.Status()
		if open := &all[len(all)-1]; (open.Sealed || st.UnsealedSegments <= 1) && st.Segments == len(all) {
			return
		}
		if time.Since(startedAt) > time.Minute {
			r.t.Fatalf("segments are not sealed: %+v", st)
		}
	}
}

func (r *trimFixture) events(topic string) uint64 {
	n, err := r.s.TopicEvents([]byte(topic))
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

// TestLogStaysUnderItsLimit writes many times the size limit, with restarts in between.
func TestLogStaysUnderItsLimit(t *testing.T) {
	testkit.Slow(t, "writes and rewrites many segments")
	r := newTrimFixture(t)
	r.policies["beats"] = Policy{Bytes: 1 << 20}
	for i := range 40 {
		r.append("beats", 1000)
		r.settle()
		r.clock.Advance(2 * time.Minute)
		r.round()
		r.settle()
		if bytes := r.s.Status().LogBytes; i > 10 && (bytes < 1<<20 || bytes > 3<<19) {
			t.Fatalf("after %d events the log has %d bytes", r.n, bytes)
		}
		if i%10 == 9 {
			r.close()
			r.open()
		}
	}
	if n := r.events("beats"); n < 4000 || n > 8000 {
		t.Errorf("%d events are left", n)
	}
}

// TestReadersBlockTrimming checks that a lagging reader's events stay until its hold expires, regardless of the limits.
// A parked event blocks trimming on its own.
func TestReadersBlockTrimming(t *testing.T) {
	r := newTrimFixture(t)
	r.append("beats", 2000)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100, ForcedAt: noon.Add(365 * 24 * time.Hour)}
	all := func(topic string) bool { return topic == "beats" }
	r.readers = []LaggingReader{{Kind: "subscription", Name: "slow", Hold: time.Hour, Reads: all}}
	if s := r.round(); r.events("beats") != 2000 || len(s.Blockers) != 1 || s.Blockers[0].Bytes == 0 {
		t.Fatalf("%d events are left: %+v", r.events("beats"), s)
	}
	r.readers[0].Reads = func(string) bool { return false }
	r.readers[0].Position, r.readers[0].Parked = 2000, []ParkedEvent{{Offset: 1, Recorded: r.clock.Now().UnixNano(), Topic: "beats", Key: "0"}}
	if r.round(); r.events("beats") != 2000 {
		t.Fatalf("%d events are left with one parked event", r.events("beats"))
	}
	r.clock.Advance(2 * time.Hour)
	if r.round(); r.events("beats") > 1000 {
		t.Errorf("%d events are left after the hold expired", r.events("beats"))
	}
}

// TestReadersBlockTrimmingWithEmptySegments checks that readers are queried up to the last event to be deleted, even if
// an empty segment follows it.
func TestReadersBlockTrimmingWithEmptySegments(t *testing.T) {
	r := newTrimFixture(t)
	r.append("beats", 2000)
	for range 2 {
		if err := r.s.Remove(t.Context(), emptyRemoval); err != nil {
			t.Fatal(err)
		}
	}
	r.append("beats", 200)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100, ForcedAt: noon.Add(365 * 24 * time.Hour)}
	r.f.Readers = func(_ context.Context, _ uint32, _ Log, upTo uint64) (all []LaggingReader, err error) {
		if upTo > 7 {
			all = []LaggingReader{{Kind: "subscription", Name: "slow", Hold: time.Hour, Reads: func(string) bool { return true }, Position: 7}}
		}
		return all, nil
	}
	if s := r.round(); r.events("beats") != 2200 || len(s.Blockers) != 1 {
		t.Errorf("%d events are left: %+v", r.events("beats"), s)
	}
}

// TestReadersAreNotQueriedWhenNothingIsDue checks that readers are left alone once the expired events are deleted, even
// though their segments remain.
func TestReadersAreNotQueriedWhenNothingIsDue(t *testing.T) {
	r := newTrimFixture(t)
	r.append("orders", 50)
	r.append("beats", 2000)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100}
	r.round()
	r.settle()
	r.f.Readers = func(context.Context, uint32, Log, uint64) ([]LaggingReader, error) {
		t.Error("readers were queried")
		return nil, nil
	}
	if s := r.round(); len(s.Blockers) != 0 || r.events("beats") > 1000 || r.events("orders") != 50 {
		t.Errorf("%d events are left: %+v", r.events("beats"), s)
	}
}

// TestBlockersReportHoldExpiry checks the reported time at which events are deleted without a reader: when the hold on the
// newest event of their segment expires.
func TestBlockersReportHoldExpiry(t *testing.T) {
	r := newTrimFixture(t)
	r.append("beats", 100)
	r.clock.Advance(30 * time.Minute)
	r.append("beats", 1900)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100, ForcedAt: noon.Add(365 * 24 * time.Hour)}
	r.readers = []LaggingReader{{Kind: "subscription", Name: "slow", Hold: time.Hour, Reads: func(string) bool { return true }}}
	s := r.round()
	if len(s.Blockers) != 1 || !s.Blockers[0].Since.Equal(noon) {
		t.Fatalf("%+v", s)
	}
	r.clock.Advance(s.Blockers[0].Until.Sub(r.clock.Now()) - time.Second)
	if r.round(); r.events("beats") != 2000 {
		t.Errorf("%d events are left before the hold expires", r.events("beats"))
	}
	r.clock.Advance(time.Second)
	if r.round(); r.events("beats") == 2000 {
		t.Error("no events were deleted when the hold expired")
	}
}

// TestRemovalsNeedNoSpace trims the log while appends are rejected because the disk is nearly full.
func TestRemovalsNeedNoSpace(t *testing.T) {
	r := newTrimFixture(t)
	r.append("beats", 2000)
	r.settle()
	r.clock.Advance(2 * time.Minute)
	r.s.RejectAppends("disk", errs.New(errs.NoSpace, "nearly full"))
	r.policies["beats"] = Policy{Events: 100}
	if r.round(); r.events("beats") > 1000 {
		t.Errorf("%d events are left", r.events("beats"))
	}
}

// TestStalePoliciesRemoveNothing simulates a leader that was down and still has a stricter policy than the current one.
func TestStalePoliciesRemoveNothing(t *testing.T) {
	r := newTrimFixture(t)
	r.policies["beats"] = Policy{Events: 100}
	r.append("beats", 5000)
	r.settle()
	r.clock.Advance(time.Hour)
	changed := make(chan struct{})
	r.f.changed = changed
	refreshed := 0
	r.f.Refresh = func(context.Context) error {
		if refreshed++; refreshed == 1 {
			close(changed)
		}
		return nil
	}
	r.round()
	if n := r.events("beats"); n != 5000 || refreshed == 0 {
		t.Fatalf("%d events are left, after %d refreshes", n, refreshed)
	}
	r.f.changed = make(chan struct{})
	r.round()
	if n := r.events("beats"); n == 5000 {
		t.Error("the current policy deleted nothing")
	}
}

// TestRoundInterval checks that rounds are frequent while a log grows toward a limit, and rare while it is idle.
func TestRoundInterval(t *testing.T) {
	r := newTrimFixture(t)
	r.policies["beats"] = Policy{Events: 1 << 20}
	for i, want := range []time.Duration{fastRoundInterval, roundInterval, fastRoundInterval, roundInterval} {
		if i%2 == 0 {
			r.append("beats", 10)
		}
		r.f.nextRoundIn = roundInterval
		if r.round(); r.f.nextRoundIn != want {
			t.Errorf("round %d: the next one comes after %s, want %s", i, r.f.nextRoundIn, want)
		}
	}
}
