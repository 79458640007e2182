package shard

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// hideBefore removes a stream's events before a revision, and leaves them in the files.
func (r *fixture) hideBefore(t *testing.T, topic, key string, revision uint64) {
	t.Helper()
	x := Selection{Hold: true}
	if _, err := r.s.SelectSpan(&x, Span{Topic: []byte(topic), Key: []byte(key), First: 1, End: revision}, 100); err != nil {
		t.Fatal(err)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
		t.Fatal(err)
	}
}

// Ended timers are usually too few for a rewrite of their segments, so they accumulate there.
func TestHiddenEventsAreNotRead(t *testing.T) {
	testkit.PlainSegments(t, "it counts the reads of each file")
	const hidden = 5
	r := newFixture(t).open().mustServe()
	defer r.close()
	for i := range hidden + 1 {
		r.fill(fmt.Sprint("other", i), 1)
		c := tagged("a", fmt.Sprint(i), "Set")
		c.Streams[0].Key = []byte("1")
		r.mustAppend(c)
	}
	segments := r.s.Segments()[:hidden+1]
	r.hideBefore(t, "a", "1", hidden+1)
	r.close()
	r.open().mustServe() // empties the tail cache
	var reads atomic.Int64
	for _, s := range segments {
		r.faults.Fail(faultfs.Rule{Op: faultfs.Read, Path: s.Name, Block: func() { reads.Add(1) }})
	}
	for _, types := range [][][]byte{nil, {[]byte("Set")}} {
		until(t, "a read touches no segment of the hidden events", func() bool { // the count includes background reads
			reads.Store(0)
			events, err := r.read(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte("a"), Types: types})
			if err != nil || len(events) != 1 {
				t.Fatalf("types %q: got %d events, %v; want 1", types, len(events), err)
			}
			return reads.Load() == 0
		})
	}
}
