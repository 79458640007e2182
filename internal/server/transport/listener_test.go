package transport

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// recorder counts Listener callbacks.
type recorder struct {
	mu     sync.Mutex
	counts map[string]int
}

func (e *recorder) record(what string, n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.counts[what] += n
}

func (e *recorder) of(what string) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.counts[what]
}

func (e *recorder) listener() *Listener {
	end := func(err error) string {
		if err != nil {
			return " " + string(errs.CodeOf(err))
		}
		return ""
	}
	return &Listener{
		Connected:    func(_ uint64, c Class) { e.record("connected "+c.String(), 1) },
		Disconnected: func(_ uint64, c Class, _ error) { e.record("lost "+c.String(), 1) },
		Sent:         func(_ uint64, c Class, n, bytes int) { e.record("sent "+c.String(), n); e.record("sent bytes", bytes) },
		Received: func(_ uint64, c Class, n, bytes int) {
			e.record("received "+c.String(), n)
			e.record("received bytes", bytes)
		},
		Dropped:   func(_ uint64, c Class, n int) { e.record("dropped "+c.String(), n) },
		RoundTrip: func(_ uint64, elapsed time.Duration) { e.record("round trip", int(min(1, elapsed))) },
		Forwarded: func(_ uint64, bytes int, err error) { e.record("forwarded"+end(err), bytes) },
		Fetched:   func(n int) { e.record("fetched", n) },
		Served:    func(n int) { e.record("served", n) },
	}
}

func TestListenerCallbacks(t *testing.T) {
	t.Parallel()
	at, found := &recorder{counts: map[string]int{}}, &recorder{counts: map[string]int{}}
	known := newAddressBook()
	a := start(t, known, 1, "", func(o *Options) { o.Listener = at.listener() })
	b := start(t, known, 2, "", func(o *Options) { o.Listener = found.listener() })
	a.connectTo(t, 2)
	a.Send(1, []*raftpb.Message{heartbeatMsg(1, 2, 1), heartbeatMsg(1, 2, 2), appendMsg(1, 2, 1, 10), heartbeatMsg(1, 99, 1)})
	list, done := calls(commitOf("1", event.Expect{}, 1), commitOf("2", exactly(7), 1))
	a.Submit(2, 1, list)
	for range list {
		receive(t, done)
	}
	b.file("4/x", 1000)
	f, err := a.Fetch(testContext(t), 2, 4, "x", Resume{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Next(); err != nil {
		t.Fatal(err)
	}
	f.Close()
	size := list[0].Commit.Bytes
	for what, n := range map[string]int{"connected control": 1, "connected log": 1, "sent control": 2, "sent log": 1, "dropped control": 1,
		"forwarded": size, "forwarded conflict": size, "fetched": 1000, "round trip": 1} {
		testkit.Eventually(t, what, func() bool { return at.of(what) >= n })
		if at.of(what) != n && what != "round trip" {
			t.Errorf("%s: %d, want %d", what, at.of(what), n)
		}
	}
	for what, n := range map[string]int{"received control": 2, "received log": 1, "served": 1000} {
		testkit.Eventually(t, what, func() bool { return found.of(what) == n })
	}
	if at.of("sent bytes") == 0 || found.of("received bytes") == 0 {
		t.Error("no bytes")
	}
	b.kill(t)
	testkit.Eventually(t, "lost", func() bool { return at.of("lost control") == 1 && at.of("lost log") == 1 })
	if t.Failed() {
		t.Log(slices.Sorted(maps.Keys(at.counts)))
	}
}
