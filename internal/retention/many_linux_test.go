package retention

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

var (
	manySegments = flag.Int("segments", 200, "number of segments that BenchmarkManySegments creates")
	manyDir      = flag.String("folder", "", "directory in which to keep the segments for the next run (default: temporary)")
)

// BenchmarkManySegments measures the CPU cost of a shard with many segments, most of them almost empty after
// compaction. Each keeps one key that never changes, except for every fourth, which keeps none.
func BenchmarkManySegments(b *testing.B) {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes, l.CommitBytes, l.CommitEvents = 256<<10, 128<<10, 64<<10, 16
	x := newFixtureWith(b, l)
	if *manyDir != "" {
		if err := x.s.Close(); err != nil {
			b.Fatal(err)
		}
		x.o.Dir, x.o.IndexDir = filepath.Join(*manyDir, "log"), filepath.Join(*manyDir, "index")
		x.open()
	}
	x.w.Rules["keys"] = Policy{Newest: true}
	for n := x.s.Status().Segments; n < *manySegments; n = x.s.Status().Segments {
		x.beat(n, min(*manySegments, n+500))
		x.round(2 * time.Minute)
	}
	x.round(2 * time.Minute)
	x.round(2 * time.Minute)
	x.shrink()
	for b.Loop() {
		x.measure(b)
	}
}

// beat appends events for ten keys until the log has the given number of segments. Most segments also get a key that
// never changes.
func (x *fixture) beat(from, to int) {
	for n := from; n < to; n = x.s.Status().Segments {
		if n%4 > 0 {
			x.write("keys", fmt.Sprint("rests-", n), 100)
		}
		for i := 0; x.s.Status().Segments == n; i++ {
			x.write("keys", fmt.Sprint("beats-", i%10), 30<<10)
		}
	}
}

// write appends an event, waiting for full segments to be sealed if necessary.
func (x *fixture) write(topic, key string, size int) {
	x.t.Helper()
	c := event.NewSystem(topic, key, event.Expect{}, &event.Event{ID: fmt.Sprint(time.Now().UnixNano()), Type: "put", Data: make([]byte, size)}, nil)
	for {
		_, err := x.s.Append(x.t.Context(), c)
		if err == nil {
			return
		}
		if errs.CodeOf(err) != errs.Busy {
			x.t.Fatal(err)
		}
		runtime.Gosched()
	}
}

// shrink waits until the log has stopped shrinking for a few seconds.
func (x *fixture) shrink() {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	since := time.Now()
	for was := int64(0); time.Since(since) < 5*time.Second; <-ticker.C {
		if now := x.s.Status().LogBytes; now != was {
			was, since = now, time.Now()
		}
	}
}

func (x *fixture) measure(b *testing.B) {
	took := func(what string, n int, do func()) {
		startedAt := cpuTime()
		for range n {
			do()
		}
		b.ReportMetric((cpuTime()-startedAt).Seconds()*1000/float64(n), what+"-ms")
	}
	if err := x.s.Close(); err != nil {
		b.Fatal(err)
	}
	took("open", 1, x.open)
	x.w.Rules["keys"] = Policy{Newest: true}
	took("first-round", 1, func() { x.round(time.Minute) })
	took("read", 1, func() { x.readAll("keys") })
	took("other-topic", 1, func() { x.readAll("nowhere") })
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(m.HeapAlloc)/(1<<20), "heap-MiB")
	b.ReportMetric(float64(len(files)), "files")
	took("round", 10, func() { x.round(time.Second) })
	took("append", 1000, func() { x.write("small", "a", 100) })
	took("removal", 10, func() {
		if err := x.s.Remove(b.Context(), emptyRemoval); err != nil {
			b.Fatal(err)
		}
		x.settle()
	})
	took("status", 100, func() { x.s.Status() })
	took("metrics", 10, func() { x.s.Index() })
}

func (x *fixture) readAll(topic string) {
	r, err := x.s.Read(x.t.Context(), event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)})
	if err != nil {
		x.t.Fatal(err)
	}
	defer r.Close()
	for err == nil {
		_, err = r.Next(x.t.Context())
	}
	if !errors.Is(err, io.EOF) {
		x.t.Fatal(err)
	}
}

// cpuTime returns the CPU time that this process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
