package shard

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// BenchmarkManyStreams appends commits as sources do, with thousands of events that each go to a different stream.
func BenchmarkManyStreams(b *testing.B) {
	s := open(b, options(b.TempDir()))
	const events, keys = 4000, 100_000
	got, n := make(chan *event.Call, 2), 0
	b.ReportAllocs()
	for b.Loop() {
		c := &event.Commit{AlreadyStored: true, Streams: make([]event.Append, events)}
		for i := range c.Streams {
			n++
			id := fmt.Sprintf("%016x", n)
			e := event.Prepared{ID: []byte(id), Type: []byte("Happened"), Bytes: eventwire.AppendEvent(nil, &eventwire.Event{ID: id, Type: "Happened", Data: make([]byte, 256)})}
			c.Streams[i] = event.Append{Topic: []byte("clicks"), Key: fmt.Append(nil, "customer-", n*7919%keys), Events: []event.Prepared{e}}
			c.Bytes += len(e.Bytes)
		}
		s.Submit([]*event.Call{{Commit: c, Done: func(c *event.Call) { got <- c }}})
		if c := <-got; c.Err != nil {
			b.Fatal(c.Err)
		}
	}
}
