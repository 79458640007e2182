package runner

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

var testSettings = lane.Settings{Concurrency: 4, BatchEvents: 50, BatchBytes: 1 << 20, Attempts: 5, MinRetryDuration: time.Minute, WindowBytes: 1 << 20, WindowEvents: 1000}

func ordersPipeline(s Pipeline) Pipeline {
	s.Lane = subscription.Lane{Subscription: "table_1", Shard: 1}
	s.Spec = event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}
	return s
}

// start runs a worker. The returned function stops it, as a leadership transfer does.
func start(t *testing.T, pipeline Pipeline, log Log) (*worker, func()) {
	return startWithSettings(t, pipeline, testSettings, log)
}

func startWithSettings(t *testing.T, pipeline Pipeline, set lane.Settings, log Log) (*worker, func()) {
	if pipeline.TxSink != nil && set.Mode == lane.Events {
		if set.Mode = lane.Transactions; pipeline.Spec.Commits {
			set.Mode = lane.Rows
		}
	}
	pipeline.memory, pipeline.totals = cmp.Or(pipeline.memory, newMemoryBudget(0)), cmp.Or(pipeline.totals, new(totals))
	if pipeline.busy = func() bool { return false }; pipeline.topics == nil {
		pipeline.topics = func() topicShards { return nil }
	}
	w := newWorker(pipeline, set, log, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		s := errs.NewSupervisor(w.logger)
		s.Run(ctx, w.run)
		done <- s.Err()
	}()
	return w, func() {
		if cancel(); <-done != nil {
			t.Error("the worker failed")
		}
	}
}

// TestTxSinkExactlyOnce checks the runtime end to end: despite worker restarts and lost responses, the table has each event
// once.
func TestTxSinkExactlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, table, n := subscriptiontest.NewMemLog(), &subscriptiontest.MemTable{Counts: map[string]int{}}, 0
		table.DropResponse = func() bool { n++; return n%3 == 0 }
		for i := range 10 {
			_, stop := start(t, ordersPipeline(Pipeline{TxSink: table}), log)
			log.Add("orders", fmt.Sprint("k", i%3), "Paid", 100)
			log.Add("others", "x", "Paid", 10)
			if i%2 == 0 {
				<-time.After(time.Duration(i) * time.Second)
				synctest.Wait()
			}
			stop()
		}
		_, stop := start(t, ordersPipeline(Pipeline{TxSink: table}), log)
		defer stop()
		synctest.Wait()
		if table.Len() != 1000 {
			t.Fatalf("%d of 1000 events are in the table", table.Len())
		}
		for e, n := range table.Counts {
			if n != 1 {
				t.Errorf("%s was applied %d times", e, n)
			}
		}
	})
}

// TestSinkResumes checks that a graceful stop redelivers nothing, that an idle lane writes nothing, and that a restart
// marks events as repeated.
func TestSinkResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hook := subscriptiontest.NewMemLog(), &subscriptiontest.MemSink{}
		log.Add("orders", "a", "Paid", 10)
		_, stop := start(t, ordersPipeline(Pipeline{Sink: hook}), log)
		<-time.After(time.Minute)
		synctest.Wait()
		if log.Writes != 1 || len(hook.Got) != 10 {
			t.Fatalf("%d writes, %d events", log.Writes, len(hook.Got))
		}
		log.Add("orders", "a", "Paid", 5)
		synctest.Wait()
		stop()
		w, stop := start(t, ordersPipeline(Pipeline{Sink: hook}), log)
		defer stop()
		<-time.After(time.Hour)
		synctest.Wait()
		if log.Writes != 2 || len(hook.Got) != 15 {
			t.Fatalf("%d writes, %d events", log.Writes, len(hook.Got))
		}
		err := w.execute(t.Context(), func(c *lane.Core) error { return c.Move(time.Now(), lane.Move{}) })
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		synctest.Wait()
		if last := hook.Got[len(hook.Got)-1]; len(hook.Got) != 30 || last.Restart == 0 || !last.Repeated {
			t.Fatalf("%d events, the last with restart %d, repeated: %v", len(hook.Got), last.Restart, last.Repeated)
		}
	})
}

// stuckSink never responds for the key "stuck".
type stuckSink struct{ subscriptiontest.RejectingSink }

func (s *stuckSink) Deliver(ctx context.Context, events []subscription.Event) error {
	if string(events[0].View.Key) == "stuck" {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.RejectingSink.Deliver(ctx, events)
}

// TestStopWithDeliveryInFlight checks that a graceful stop redelivers only the events that were in flight.
func TestStopWithDeliveryInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := subscriptiontest.NewMemLog(), &stuckSink{}
		log.Add("orders", "a", "Paid", 10)
		_, stop := start(t, ordersPipeline(Pipeline{Sink: sink}), log)
		synctest.Wait()
		log.Add("orders", "stuck", "Paid", 1)
		synctest.Wait()
		stop()
		_, stop = start(t, ordersPipeline(Pipeline{Sink: sink}), log)
		defer stop()
		synctest.Wait()
		if n := sink.Count("a"); n != 10 {
			t.Errorf("%d deliveries for 10 events", n)
		}
	})
}

// failingReads is a Log whose first reads at the end of the log fail.
type failingReads struct {
	*subscriptiontest.MemLog
	left atomic.Int32
}

func (l *failingReads) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Follow && l.left.Add(-1) >= 0 {
		return nil, errs.New(errs.Unavailable, "the shard is not ready")
	}
	return l.MemLog.Read(ctx, spec)
}

// TestIdleLaneReopensItsReader covers reads that end without a batch while nothing else wakes the worker.
func TestIdleLaneReopensItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, table := &failingReads{MemLog: subscriptiontest.NewMemLog()}, subscriptiontest.NewMemTable()
		log.left.Store(5)
		log.Add("orders", "a", "Paid", 3)
		_, stop := start(t, ordersPipeline(Pipeline{TxSink: table}), log)
		defer stop()
		<-time.After(10 * time.Second)
		if table.Len() != 3 {
			t.Errorf("%d of 3 events were delivered", table.Len())
		}
	})
}
