package node

import (
	"context"
	"flag"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/test/testkit"
)

var pendingTimers = flag.Int("pending-timers", 10_000_000, "number of timers in BenchmarkPendingTimers")

// BenchmarkPendingTimers restarts a node with many pending timers, and reports the time until it is ready and the heap
// of the timer worker. Timers are paused and one in twenty is overdue, which fills the worker's queue. The others are
// due over the next year. Use -benchtime 1x.
func BenchmarkPendingTimers(b *testing.B) {
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	c := DefaultConfig()
	c.Data, c.GRPC, c.HTTP = b.TempDir(), "127.0.0.1:0", "127.0.0.1:0"
	open := func() (n *Node, stop func()) {
		n, err := Start(b.Context(), c)
		if err != nil {
			b.Fatal(err)
		}
		return n, func() {
			if err := n.Close(context.Background()); err != nil {
				b.Error(err)
			}
		}
	}
	n, stop := open()
	testkit.Eventually(b, "timers are paused", func() bool { return n.engine.host.Meta().PauseTimers(b.Context()) == nil })
	setPendingTimers(b, n)
	stop()

	runtime.MemProfileRate = 16 << 10
	began := time.Now()
	n, stop = open()
	defer stop()
	ready, heap := time.Since(began), 0.0
	for range 20 { // the worker loads the overdue timers
		<-time.After(250 * time.Millisecond)
		heap = max(heap, timerHeap())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(ready.Seconds()*1000, "ready-ms")
	b.ReportMetric(heap/(1<<20), "worker-MiB")
	b.ReportMetric(float64(n.timers.Stats().Queued), "queued")
}

// setPendingTimers writes the timers directly to the first shard, a hundred for each sender.
func setPendingTimers(b *testing.B, n *Node) {
	const perSender, writers, year = 100, 8, 365 * 24 * time.Hour
	log, err := n.engine.router.Shard(1)
	if err != nil {
		b.Fatal(err)
	}
	now := time.Now()
	var writing sync.WaitGroup
	for w := range writers {
		writing.Go(func() {
			for sender := w; sender < *pendingTimers/perSender; sender += writers {
				commit, from := &event.Commit{}, action.Entity{Kind: "orders", Key: fmt.Sprint(sender)}
				for i := range perSender {
					due := now.Add(-time.Duration(sender) * time.Microsecond)
					if i%20 > 0 {
						due = now.Add(time.Hour + year/time.Duration(*pendingTimers)*time.Duration(sender*perSender+i))
					}
					a := action.Action{ID: action.NewID(from, 1, "", i), From: from, To: from, Revision: 1, Name: fmt.Sprint(i), Due: due.UnixNano(), Command: "Expire"}
					commit.With(event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil))
				}
				_, err := log.Append(b.Context(), commit)
				for ; errs.CodeOf(err) == errs.Busy; _, err = log.Append(b.Context(), commit) {
					<-time.After(10 * time.Millisecond)
				}
				if err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	writing.Wait()
}

// timerHeap estimates the live bytes that package timers and its reads have allocated. It excludes the index, whose
// caches are shared and have their own limits.
func timerHeap() (bytes float64) {
	runtime.GC()
	count, _ := runtime.MemProfile(nil, false)
	records := make([]runtime.MemProfileRecord, 2*count)
	count, _ = runtime.MemProfile(records, false)
	for _, r := range records[:min(count, len(records))] {
		var stack strings.Builder
		for frames, more := runtime.CallersFrames(r.Stack()), true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			stack.WriteString(f.Function)
		}
		if s := stack.String(); strings.Contains(s, "/internal/action/timers.") && !strings.Contains(s, "/internal/index.") {
			bytes += float64(max(r.InUseBytes(), r.InUseObjects()*int64(runtime.MemProfileRate))) // small objects are sampled
		}
	}
	return bytes
}
