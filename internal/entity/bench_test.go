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
	now := time.Unix(1_700_000_000, 0)
	c := New(Config{Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler), IDPrefix: "x"})
	c.At(now)
	kind := KindConfig{Name: testKind, Commands: map[string]CommandType{"do": {}}, Events: map[string]EventType{"did": {Versions: []uint32{0}}},
		State: "s", Timeout: time.Hour, Idle: time.Hour, Concurrency: 1000, Queue: 1000, EntityQueue: 1000}
	a, err := c.Attach(&Hello{Service: "s", Credit: 1000, Kinds: []KindConfig{kind}})
	if err != nil {
		b.Fatal(err)
	}
	events := [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "did", Data: []byte(`{"n":1}`)})}
	keys := make([]string, 64)
	for i := range keys {
		keys[i] = strconv.Itoa(i)
	}
	n := uint64(0)
	round := func() {
		for _, key := range keys {
			c.Execute(&Call{Request: Request{Kind: testKind, Key: key, Command: "do"}, Received: now})
		}
		s := c.Take()
		for _, l := range s.Loads {
			c.Loaded(l)
		}
		s.Send = append(s.Send, c.Take().Send...)
		for _, a := range s.Send {
			for _, t := range a.take().Tasks {
				c.Result(a, &Result{TaskID: t.ID, Kept: true, Revision: t.Revision + 1, Decisions: []Decision{{Verdict: Accepted, Events: events}}})
			}
		}
		c.Grant(a, len(keys))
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
