package subscription

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// memTable is an in-memory TxSink with one checkpoint row and a count per event.
type memTable struct {
	mu     sync.Mutex
	row    Row
	counts map[string]int
	refuse func(*Event) error
	// lose reports whether to drop the response to a committed transaction.
	lose func() bool
	// replaced simulates a checkpoint whose table has been replaced.
	replaced bool
}

func (m *memTable) Load(context.Context, Lane) (Row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.replaced && !m.row.Paused {
		return m.row, &Failure{Fault: FaultStop, Message: "another table"}
	}
	return m.row, nil
}

// Peek returns the row, like the SQLite sink.
func (m *memTable) Peek(context.Context, Lane) (Row, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.row, nil
}

func (m *memTable) Pause(_ context.Context, _ Lane, paused bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if paused || m.row.Paused {
		m.row.Counter, m.row.Paused = m.row.Counter+1, paused
	}
	return nil
}

func (m *memTable) Commit(_ context.Context, _ Lane, known Row, next []byte, events []Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if known.Counter != m.row.Counter || m.row.Paused && len(events) > 0 || m.replaced && !known.Lost {
		return ErrMoved
	}
	m.replaced = false
	for i := range events {
		if m.refuse != nil {
			if err := m.refuse(&events[i]); err != nil {
				return err
			}
		}
	}
	for _, e := range events {
		m.counts[fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)]++
	}
	if m.row = (Row{Counter: m.row.Counter + 1, Cursor: next, Paused: m.row.Paused}); m.lose != nil && m.lose() {
		return ErrUnknown
	}
	return nil
}

func (m *memTable) Close() {}

// times returns how often an event has been applied.
func (m *memTable) times(event string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts[event]
}

func (m *memTable) len() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.counts)
}

type noThrottle struct{}

func (noThrottle) Acquire(context.Context, uint32) error { return nil }
func (noThrottle) Busy(uint32) bool                      { return false }

var testSettings = Settings{Concurrency: 4, Batch: 50, BatchBytes: 1 << 20, Attempts: 5, AtLeast: time.Minute, WindowBytes: 1 << 20, Window: 1000}

func ordersOf(s Source) Source {
	s.Lane = Lane{Subscription: "table_1", Shard: 1}
	s.Spec = event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("orders")}
	return s
}

// start runs a worker. The returned function stops it, as a leadership transfer does.
func start(t *testing.T, src Source, log Log) (*worker, func()) {
	return startBy(t, src, testSettings, log)
}

func startBy(t *testing.T, src Source, set Settings, log Log) (*worker, func()) {
	w := newWorker(src, set, log, noThrottle{}, slog.New(slog.DiscardHandler))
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

// TestTableFollows checks the runtime end to end: despite worker restarts and lost responses, the table has each event
// once.
func TestTableFollows(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, table, n := newMemLog(), &memTable{counts: map[string]int{}}, 0
		table.lose = func() bool { n++; return n%3 == 0 }
		for i := range 10 {
			_, stop := start(t, ordersOf(Source{TxSink: table}), log)
			log.append("orders", fmt.Sprint("k", i%3), "Paid", 100)
			log.append("others", "x", "Paid", 10)
			if i%2 == 0 {
				<-time.After(time.Duration(i) * time.Second)
				synctest.Wait()
			}
			stop()
		}
		_, stop := start(t, ordersOf(Source{TxSink: table}), log)
		defer stop()
		synctest.Wait()
		if table.len() != 1000 {
			t.Fatalf("%d of 1000 events are in the table", table.len())
		}
		for e, n := range table.counts {
			if n != 1 {
				t.Errorf("%s was applied %d times", e, n)
			}
		}
	})
}

// memHook is an in-memory Sink.
type memHook struct {
	mu  sync.Mutex
	got []Event
}

func (m *memHook) Deliver(_ context.Context, events []Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.got = append(m.got, events...)
	return nil
}

func (m *memHook) Close() {}

// TestSinkResumes checks that a graceful stop redelivers nothing, that an idle lane writes nothing, and that a restart
// marks events as repeated.
func TestSinkResumes(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, hook := newMemLog(), &memHook{}
		log.append("orders", "a", "Paid", 10)
		_, stop := start(t, ordersOf(Source{Sink: hook}), log)
		<-time.After(time.Minute)
		synctest.Wait()
		if log.writes != 1 || len(hook.got) != 10 {
			t.Fatalf("%d writes, %d events", log.writes, len(hook.got))
		}
		log.append("orders", "a", "Paid", 5)
		synctest.Wait()
		stop()
		w, stop := start(t, ordersOf(Source{Sink: hook}), log)
		defer stop()
		<-time.After(time.Hour)
		synctest.Wait()
		if log.writes != 2 || len(hook.got) != 15 {
			t.Fatalf("%d writes, %d events", log.writes, len(hook.got))
		}
		err := w.execute(t.Context(), func(c *Core) error { c.Restart(time.Now(), position.Position{}); return nil })
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		synctest.Wait()
		if last := hook.got[len(hook.got)-1]; len(hook.got) != 30 || last.Restart == 0 || !last.Repeated {
			t.Fatalf("%d events, the last with restart %d, repeated: %v", len(hook.got), last.Restart, last.Repeated)
		}
	})
}

// stuckSink never responds for the key "stuck".
type stuckSink struct{ pickySink }

func (s *stuckSink) Deliver(ctx context.Context, events []Event) error {
	if string(events[0].View.Key) == "stuck" {
		<-ctx.Done()
		return ctx.Err()
	}
	return s.pickySink.Deliver(ctx, events)
}

// TestStopWithDeliveryInFlight checks that a graceful stop redelivers only the events that were in flight.
func TestStopWithDeliveryInFlight(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, sink := newMemLog(), &stuckSink{}
		log.append("orders", "a", "Paid", 10)
		_, stop := start(t, ordersOf(Source{Sink: sink}), log)
		synctest.Wait()
		log.append("orders", "stuck", "Paid", 1)
		synctest.Wait()
		stop()
		_, stop = start(t, ordersOf(Source{Sink: sink}), log)
		defer stop()
		synctest.Wait()
		if n := sink.count("a"); n != 10 {
			t.Errorf("%d deliveries for 10 events", n)
		}
	})
}

// failingReads is a Log whose first reads at the end of the log fail.
type failingReads struct {
	*memLog
	left atomic.Int32
}

func (l *failingReads) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Follow && l.left.Add(-1) >= 0 {
		return nil, errs.New(errs.Unavailable, "the shard is not ready")
	}
	return l.memLog.Read(ctx, spec)
}

// TestIdleLaneReopensItsReader covers reads that end without a batch while nothing else wakes the worker.
func TestIdleLaneReopensItsReader(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, table := &failingReads{memLog: newMemLog()}, newMemTable()
		log.left.Store(5)
		log.append("orders", "a", "Paid", 3)
		_, stop := start(t, ordersOf(Source{TxSink: table}), log)
		defer stop()
		<-time.After(10 * time.Second)
		if table.len() != 3 {
			t.Errorf("%d of 3 events were delivered", table.len())
		}
	})
}
