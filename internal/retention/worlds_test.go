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

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs/crashfs"
)

var (
	seeds = flag.Int("seeds", 30, "how many worlds TestWorlds plays")
	first = flag.Uint64("seed", 1, "the first of them")
	trace = flag.Bool("trace", false, "say each step of them")
)

// TestWorlds plays shards with topics, rules, readers and clocks of all kinds, and holds after each round of the worker what it promises: see judge and end.
// One that fails is played again, with all its steps, by
//
//	go test ./internal/retention -run TestWorlds -seeds 1 -trace -seed N
func TestWorlds(t *testing.T) {
	for i := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed=", *first+i), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, *first+i)
			for range 10 + w.IntN(20) {
				w.step()
			}
			w.end()
		})
	}
}

// world is a shard with a worker, and what must hold of it.
type world struct {
	*lone
	*rand.Rand
	topics  []string
	readers []*subscriber
	kept    []fact // after the last round, and what was appended since
	heads   map[stream]fact
	last    uint64 // the newest of them
	// portions are what the log had before the last round.
	portions []shard.Portion
	ids      int
	jumps    []clockJump
	jumped   time.Time
	latest   time.Time // it has been for sure: what was found then may go later
	ruled    bool      // the worker has looked at the clock in the last round
	warned   map[string]bool
}

type stream struct{ topic, key string }

// fact is an event as a reader gets it.
type fact struct {
	stream
	offset, revision uint64
	recorded         time.Time
	bytes            int64
}

func (f fact) String() string {
	return fmt.Sprintf("%s/%s %d (offset %d, %s, %d bytes)", f.topic, f.key, f.revision, f.offset, f.recorded.UTC().Format(time.DateTime), f.bytes)
}

func newWorld(t *testing.T, seed uint64) *world {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 16<<10, 4<<10, 4<<10, 16
	l.HeadsCacheBytes, l.BlockCacheBytes = 1<<20, 1<<20
	l.IDWindow, l.IDWindowEvents = 3*time.Hour, 50
	w := &world{lone: closedLone(t, l), Rand: rand.New(rand.NewPCG(seed, 1)), heads: map[stream]fact{}, warned: map[string]bool{}}
	w.o.FS, w.o.IndexFS, w.o.Dir, w.o.IndexDir = crashfs.New(seed), memory.NewMem(), "log", "index" // far quicker than files
	if err := w.o.IndexFS.MkdirAll(w.o.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	w.open()
	w.topics = []string{"a", "b", "c"}[:1+w.IntN(3)]
	w.rig()
	for _, topic := range w.topics {
		w.declare(topic)
	}
	w.look()
	return w
}

// rig gives a worker what the server gives it.
func (w *world) rig() {
	rules := w.w.Rules
	w.w.Readers = func(_ context.Context, _ uint32, _ Log, upTo uint64) (all []Waiting, err error) {
		for _, s := range w.readers {
			if r := s.waiting(upTo); r.Position < upTo || len(r.Held) > 0 {
				all = append(all, r)
			}
		}
		return all, nil
	}
	w.w.Forgets = func(key string) bool { return key == "gone/1" }
	w.w.Carry = func(_ context.Context, _ Log, key string) error {
		w.cursor(key)
		return nil
	}
	w.w.Logger = slog.New(listener{slog.DiscardHandler, w.warned})
	w.w.Rules = rules
}

func (w *world) say(format string, a ...any) {
	if *trace {
		w.t.Logf("%s: %s", w.clock.Now().Format(time.DateTime), fmt.Sprintf(format, a...))
	}
}

// listener notes which readers are said to have lost events.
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

// step does one thing that people, clocks and nodes do, and then has the worker look, mostly.
func (w *world) step() {
	switch w.IntN(16) {
	case 0, 1, 2, 3, 4:
		w.fill(w.topics[w.IntN(len(w.topics))], 1+w.IntN(60))
	case 5:
		for range 1 + w.IntN(60) {
			w.cursor([]string{"x/1", "x/2", "gone/1"}[w.IntN(3)])
		}
	case 6, 7:
		w.cut(1 + w.IntN(3))
	case 8:
		w.subscribe()
	case 9, 10, 11:
		w.advance()
	case 12:
		w.declare(w.topics[w.IntN(len(w.topics))])
	case 13:
		w.jump()
	case 14:
		w.say("the worker begins anew")
		rules := w.w.Rules
		if err := w.s.Close(); err != nil {
			w.t.Fatal(err)
		}
		w.open()
		w.w.Rules = rules
		w.rig()
	case 15:
		return
	}
	for range w.IntN(4) {
		w.pass([]time.Duration{0, time.Second, 2 * time.Minute, time.Hour, 5 * time.Hour, 30 * time.Hour}[w.IntN(6)])
	}
}

// fill appends events to a topic, some without a key.
func (w *world) fill(topic string, events int) {
	w.say("%d events of %s", events, topic)
	for range events {
		key := []string{"", "1", "2", "3", "4"}[w.IntN(5)]
		w.ids++
		w.put(topic, key, fmt.Sprint(w.ids), 100+w.IntN(900), nil)
	}
	w.look()
}

// cursor writes one of the server's own.
func (w *world) cursor(key string) {
	w.ids++
	whole := &event.State{Version: 1, Payload: event.Payload{Type: "cursor", Data: []byte("{}")}}
	w.put(event.Cursors, key, fmt.Sprint(w.ids), 200, whole)
}

// cut ends segments, of which those behind the first have no events.
func (w *world) cut(segments int) {
	w.say("%d segments end", segments)
	for range segments {
		if err := w.s.Remove(w.t.Context(), emptyRemoval); err != nil {
			w.t.Fatal(err)
		}
	}
}

// declare has a topic keep something else from now on, or an hour later.
func (w *world) declare(topic string) {
	before, ruled := w.w.Rules[topic]
	r := Rule{Spares: 1}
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
		r.Said = now
	default:
		r.From = now.Add(time.Hour)
		if before.Before = nil; ruled && w.IntN(2) == 0 {
			r.Before = &before
		}
	}
	if delete(w.w.Rules, topic); r.limited() || r.compacts() {
		w.w.Rules[topic] = r
	}
	w.say("%s keeps %+v", topic, w.w.Rules[topic])
}

// jump sets the clock otherwise.
func (w *world) jump() {
	off := []time.Duration{-time.Hour, -48 * time.Hour, 2 * time.Hour, 10 * 24 * time.Hour, 365 * 24 * time.Hour}[w.IntN(5)]
	w.say("the clock jumps by %s", off)
	w.pass(0)
	w.clock.Advance(off)
	if w.ruled {
		w.jumps, w.jumped = append(w.jumps, clockJump{off.Abs(), min(off.Abs(), maxDistrust)}), w.clock.Now()
	}
	w.pass(0)
}

// pass lets time go by, and the worker do a round.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	w.say("%s later", d)
	var left []clockJump
	for _, j := range w.jumps {
		if j.Left -= d; j.Left > 0 {
			left = append(left, j)
		}
	}
	w.jumps, w.ruled = left, len(w.w.Rules) > 0
	was := w.kept
	w.chart()
	w.round(d)
	w.look()
	w.judge(was)
}
