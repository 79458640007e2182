package entity

import (
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// BenchmarkCore measures the core's cost per command for hot entities, without a log or a handler.
func BenchmarkCore(b *testing.B) {
	benchmarkCore(b, nil, &KindConfig{
		Name: "k", Commands: map[string]CommandType{"C": {}}, Events: map[string]EventType{"E": {Versions: []uint32{0}}},
		State: "s", Timeout: time.Hour, Idle: time.Hour, Concurrency: 1000, Queue: 1000, EntityQueue: 1000,
	})
}

// BenchmarkDeclaredTypes is like BenchmarkCore, for two processes with equal or with different types.
func BenchmarkDeclaredTypes(b *testing.B) {
	narrow, wide := readTypedKind(b, narrowSchema, true), readTypedKind(b, wideSchema, true)
	narrow.SnapshotInterval, wide.SnapshotInterval = 0, 0
	b.Run("equal", func(b *testing.B) { benchmarkCore(b, []byte(oldValue), narrow, narrow) })
	b.Run("different", func(b *testing.B) { benchmarkCore(b, []byte(oldValue), narrow, wide) })
}

func benchmarkCore(b *testing.B, data []byte, builds ...*KindConfig) {
	now := time.Unix(1_700_000_000, 0)
	c := New(Config{Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler), IDPrefix: "x"})
	c.At(now)
	for _, kind := range builds {
		if _, err := c.Attach(&Hello{Service: "s", Credit: 1000, Kinds: []KindConfig{*kind}}); err != nil {
			b.Fatal(err)
		}
	}
	events := [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "E", Data: []byte(`{"n":1}`)})}
	keys := make([]string, 64)
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	n := uint64(0)
	round := func() {
		for _, key := range keys {
			c.Execute(&Call{Request: Request{Kind: "k", Key: key, Command: "C", Payload: event.Payload{Data: data}}, Received: now})
		}
		s := c.Take()
		for _, l := range s.Loads {
			c.Loaded(l)
		}
		s.Send = append(s.Send, c.Take().Send...)
		for _, a := range s.Send {
			for _, t := range a.take().Tasks {
				c.Result(a, &Result{TaskID: t.ID, Kept: true, Revision: t.Revision + 1, Decisions: []Decision{{Verdict: Accepted, Events: events}}})
				c.Grant(a, 1)
			}
		}
		n++
		for _, w := range c.Take().Commits {
			w.Outcome.Streams = []event.StreamOutcome{{FirstRevision: n, LastRevision: n}}
			c.Committed(w)
		}
		if done := len(c.Take().Done); done != len(keys) {
			b.Fatalf("%d of %d commands were answered", done, len(keys))
		}
	}
	round()
	b.ReportAllocs()
	for b.Loop() {
		round()
	}
	b.ReportMetric(float64(b.N)*float64(len(keys))/b.Elapsed().Seconds(), "commands/s")
}
