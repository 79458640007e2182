package source

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// TestLargeCommits builds several large commits in a row. Each must contain only its own events, grouped by stream and
// in order, even after the buffer has been reused.
func TestLargeCommits(t *testing.T) {
	lim := limits.Default()
	b := newCommitBuilder("clicks", "source/clicks", "clicks", &lim, "me")
	var built []*event.Commit
	sizes := []int{3 * minPooledEvents, minPooledEvents, 2, 2*minPooledEvents + 1, 1}
	for n, size := range sizes {
		w := &Write{Patch: []byte("{}")}
		for i := range size {
			w.Events = append(w.Events, Event{Topic: "clicks", Key: fmt.Sprint(i % (100 + n)), ID: fmt.Sprintf("%d/%d", n, i), Type: "Clicked", ExtraMetadata: []Pair{{Name: "at", Value: fmt.Sprintf("%d/%d", n, i)}}})
		}
		c, err := b.build(w)
		if err != nil {
			t.Fatal(err)
		}
		built = append(built, c)
	}
	for n, c := range built {
		streams := min(100+n, sizes[n])
		if len(c.Streams) != 1+streams { // plus the checkpoint stream
			t.Fatalf("commit %d has %d streams, want %d", n, len(c.Streams), 1+streams)
		}
		events := 0
		for at, s := range c.Streams[1:] {
			for i, e := range s.Events {
				if want := fmt.Sprintf("%d/%d", n, at+i*streams); string(e.ID) != want || string(s.Key) != fmt.Sprint(at) || bytes.Count(e.Bytes, []byte(want)) != 2 {
					t.Fatalf("commit %d has event %s in stream %s, want %s in %d, and that as its metadata: %q", n, e.ID, s.Key, want, at, e.Bytes)
				}
			}
			events += len(s.Events)
		}
		if events != sizes[n] {
			t.Errorf("commit %d has %d events, want %d", n, events, sizes[n])
		}
	}
}
