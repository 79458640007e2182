package entity

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// When a handler detaches, its concurrency slots go to the entities that are waiting at other handlers, even if its own
// commands have expired.
func TestDetachFreesConcurrencySlots(t *testing.T) {
	c := New(Config{Limits: limits.Default(), Logger: slog.New(slog.DiscardHandler), IDPrefix: "x"})
	now := time.Unix(1_700_000_000, 0)
	c.At(now)
	kind := KindConfig{Name: testKind, State: "s", Timeout: time.Hour, Idle: time.Hour, Concurrency: 1, Queue: 100, EntityQueue: 100}
	for i := range 2 {
		_, err := c.Attach(&Hello{Service: "things", Process: fmt.Sprint("p", i), Credit: 10, Kinds: []KindConfig{kind}})
		if err != nil {
			t.Fatal(err)
		}
	}
	for i := range 16 {
		deadline := now.Add(time.Hour)
		if i == 0 {
			deadline = now.Add(time.Second)
		}
		c.Execute(&Call{
			Request:  Request{Kind: testKind, Key: fmt.Sprint("k", i), Command: "do"},
			Received: now, Deadline: deadline, Done: func(*Call) {},
		})
	}
	s := c.Take()
	if len(s.Loads) != 1 {
		t.Fatalf("%d loads at once", len(s.Loads))
	}
	first := s.Loads[0]
	first.Result = event.LoadResult{}
	c.Loaded(first)
	s = c.Take()
	if len(s.Send) != 1 || len(s.Loads) != 0 {
		t.Fatalf("%d sent, %d loads", len(s.Send), len(s.Loads))
	}
	c.At(now.Add(2 * time.Second))
	c.Tick() // the first call expires
	c.Detach(s.Send[0], "left")
	if s = c.Take(); len(s.Loads) != 1 {
		t.Fatalf("got %d loads, want 1", len(s.Loads))
	}
}
