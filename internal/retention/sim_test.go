package retention

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	memory "github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

var (
	seeds = flag.Int("seeds", 30, "number of seeds that TestSimulation runs")
	first = flag.Uint64("seed", 1, "first seed")
	trace = flag.Bool("trace", false, "log every step")
)

// TestSimulation simulates shards with random topics, policies, readers and clocks, and checks the worker's guarantees
// after every round; see checkRemovals and end. To replay a failing seed with all its steps, run:
//
//	go test ./internal/retention -run TestSimulation -seeds 1 -trace -seed N
func TestSimulation(t *testing.T) {
	for i := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed=", *first+i), func(t *testing.T) {
			t.Parallel()
			w := newSimulation(t, *first+i)
			for range 10 + w.IntN(20) {
				w.step()
			}
			w.end()
		})
	}
}

// simulation is a shard with a worker, and the model to check it against.
type simulation struct {
	*fixture
	*rand.Rand
	topics   []string
	readers  []*subscriber
	retained []simEvent // retained after the last round, plus later appends
	heads    map[stream]simEvent
	last     uint64 // the newest offset seen
	// segmentStats is the log as it was before the last round.
	segmentStats  []shard.SegmentStats
	ids           int
	jumps         []clockJump
	jumped        time.Time
	latest        time.Time // the latest safe time so far; events selected then may be removed later
	clockObserved bool      // the worker observed the clock in the last round
	warned        map[string]bool
	// compacted holds the topics that have had a compaction policy.
	compacted map[string]bool
}

type stream struct{ topic, key string }

// simEvent is an event as a reader sees it.
type simEvent struct {
	stream
	offset, revision uint64
	recorded         time.Time
	bytes            int64
}

func (f simEvent) String() string {
	return fmt.Sprintf("%s/%s %d (offset %d, %s, %d bytes)", f.topic, f.key, f.revision, f.offset, f.recorded.UTC().Format(time.DateTime), f.bytes)
}

// newMemoryFixture returns a fixture whose files are in memory, which is much faster.
func newMemoryFixture(t *testing.T, l limits.Limits, seed uint64) *fixture {
	x := newClosedFixture(t, l)
	x.o.FS, x.o.IndexFS, x.o.Dir, x.o.IndexDir = crashfs.New(seed), memory.NewMem(), "log", "index"
	if err := x.o.IndexFS.MkdirAll(x.o.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	x.open()
	return x
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 16<<10, 4<<10, 4<<10, 16
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	l.IDWindow, l.IDWindowEvents = 3*time.Hour, 50
	w := &simulation{fixture: newMemoryFixture(t, l, seed), Rand: rand.New(rand.NewPCG(seed, 1)), heads: map[stream]simEvent{}, warned: map[string]bool{}}
	w.compacted = map[string]bool{}
	w.topics = []string{"a", "b", "c"}[:1+w.IntN(3)]
	w.connectWorker()
	for _, topic := range w.topics {
		w.setPolicy(topic)
	}
	if seed%2 == 0 { // no segment can be trimmed
		w.topics = append(w.topics, forever)
		w.fill(forever, 1)
	}
	w.reload()
	return w
}

// forever is a topic that never has a policy.
const forever = "forever"

// connectWorker connects a worker as the server would.
func (w *simulation) connectWorker() {
	policies := w.w.Rules
	w.w.Readers = func(_ context.Context, _ uint32, _ Log, upTo uint64) (all []LaggingReader, err error) {
		for _, s := range w.readers {
			if r := s.waiting(upTo); r.Position < upTo || len(r.Parked) > 0 {
				all = append(all, r)
			}
		}
		return all, nil
	}
	w.w.IsOrphanedCursor = func(key string) bool { return key == "gone/1" }
	w.w.CarryCursor = func(_ context.Context, _ Log, key string) error {
		w.cursor(key)
		return nil
	}
	w.w.Logger = slog.New(listener{slog.DiscardHandler, w.warned})
	w.w.Rules = policies
}

func (w *simulation) logf(format string, a ...any) {
	if *trace {
		w.t.Logf("%s: %s", w.clock.Now().Format(time.DateTime), fmt.Sprintf(format, a...))
	}
}

// listener records the readers that are warned about lost events.
type listener struct {
	slog.Handler
	warned map[string]bool
}

func (l listener) Enabled(context.Context, slog.Level) bool { return true }

func (l listener) Handle(_ context.Context, r slog.Record) error {
	who, hold := "", false
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "reader" {
			who = a.Value.String()
		}
		hold = hold || a.Key == "hold"
		return true
	})
	if hold {
		l.warned[who] = true
	}
	return nil
}

// step performs one random action of an operator, a clock or a node, and then usually runs a round.
func (w *simulation) step() {
	switch w.IntN(16) {
	case 0, 1, 2, 3, 4:
		w.fill(w.topics[w.IntN(len(w.topics))], 1+w.IntN(60))
	case 5:
		for range 1 + w.IntN(60) {
			w.cursor([]string{"x/1", "x/2", "gone/1"}[w.IntN(3)])
		}
	case 6, 7:
		w.sealSegments(1 + w.IntN(3))
	case 8:
		w.subscribe()
	case 9, 10, 11:
		w.advance()
	case 12:
		w.setPolicy(w.topics[w.IntN(len(w.topics))])
	case 13:
		w.jump()
	case 14:
		w.logf("the worker restarts")
		policies := w.w.Rules
		if err := w.s.Close(); err != nil {
			w.t.Fatal(err)
		}
		w.open()
		w.w.Rules = policies
		w.connectWorker()
	case 15:
		return
	}
	for range w.IntN(4) {
		w.advanceTime([]time.Duration{0, time.Second, 2 * time.Minute, time.Hour, 5 * time.Hour, 30 * time.Hour}[w.IntN(6)])
	}
}

// fill appends events to a topic, some without a key.
func (w *simulation) fill(topic string, events int) {
	w.logf("%d events of %s", events, topic)
	for range events {
		key := []string{"", "1", "2", "3", "4"}[w.IntN(5)]
		w.ids++
		w.put(topic, key, fmt.Sprint(w.ids), 100+w.IntN(900), nil)
	}
	w.reload()
}

// cursor writes a system cursor.
func (w *simulation) cursor(key string) {
	w.ids++
	whole := &event.State{Version: 1, Payload: event.Payload{Type: "cursor", Data: []byte("{}")}}
	w.put(event.Cursors, key, fmt.Sprint(w.ids), 200, whole)
}

// sealSegments seals segments, all but the first without events.
func (w *simulation) sealSegments(segments int) {
	w.logf("%d segments are sealed", segments)
	for range segments {
		if err := w.s.Remove(w.t.Context(), emptyRemoval); err != nil {
			w.t.Fatal(err)
		}
	}
}

// setPolicy changes a topic's policy, effective now or in an hour.
func (w *simulation) setPolicy(topic string) {
	if topic == forever {
		return
	}
	before, hasPolicy := w.w.Rules[topic]
	r := Policy{Spares: 1}
	if w.IntN(2) == 0 {
		r.Age = []time.Duration{time.Minute, time.Hour, 24 * time.Hour}[w.IntN(3)]
	}
	if w.IntN(3) == 0 {
		r.Events = uint64(1 + w.IntN(100))
	}
	if w.IntN(3) == 0 {
		r.Bytes = int64(1 + w.IntN(60_000))
	}
	if w.IntN(3) == 0 {
		r.Newest, r.After = true, []time.Duration{0, time.Hour, 24 * time.Hour}[w.IntN(3)]
	}
	switch now := w.clock.Now(); {
	case w.IntN(2) == 0:
		r.ForcedAt = now
	default:
		r.EffectiveFrom = now.Add(time.Hour)
		if before.Previous = nil; hasPolicy && w.IntN(2) == 0 {
			r.Previous = &before
		}
	}
	if delete(w.w.Rules, topic); r.limited() || r.compacts() {
		w.w.Rules[topic] = r
	}
	w.logf("%s keeps %+v", topic, w.w.Rules[topic])
}

// jump changes the wall clock.
func (w *simulation) jump() {
	off := []time.Duration{-time.Hour, -48 * time.Hour, 2 * time.Hour, 10 * 24 * time.Hour, 365 * 24 * time.Hour}[w.IntN(5)]
	w.logf("the clock jumps by %s", off)
	w.advanceTime(0)
	w.clock.Advance(off)
	if w.clockObserved {
		w.jumps, w.jumped = append(w.jumps, clockJump{off.Abs(), min(off.Abs(), maxUntrustedPeriod)}), w.clock.Now()
	}
	w.advanceTime(0)
}

// advanceTime advances time and runs a round.
func (w *simulation) advanceTime(d time.Duration) {
	w.t.Helper()
	w.logf("%s later", d)
	var left []clockJump
	for _, j := range w.jumps {
		if j.Remaining -= d; j.Remaining > 0 {
			left = append(left, j)
		}
	}
	w.jumps, w.clockObserved = left, len(w.w.Rules) > 0
	was := w.retained
	w.recordSegments()
	w.round(d)
	w.reload()
	w.checkRemovals(was)
	w.checkResume(was)
}
