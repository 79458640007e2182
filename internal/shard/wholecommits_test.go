package shard

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// TestBatchesHoldWholeCommits reads a topic through the index with batches that fill up in the middle of a commit. The
// commit must still arrive whole, so that a consumer that copies commits never waits for the rest of one.
func TestBatchesHoldWholeCommits(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	const each = 13
	if batchEvents%each == 0 {
		t.Fatal("batches end with a commit by themselves")
	}
	ids := make([]string, each)
	for n := range batchEvents/each + 2 {
		for i := range ids {
			ids[i] = fmt.Sprintf("%d-%d", n, i)
		}
		r.mustAppend(one("orders", "1", event.Expect{}, ids...))
	}
	for _, spec := range []event.ReadSpec{
		{Scope: event.ScopeTopic, Topic: []byte("orders")},
		{Scope: event.ScopeStream, Topic: []byte("orders"), Key: []byte("1")},
		{Scope: event.ScopeAll},
	} {
		reader, err := r.s.Read(t.Context(), spec)
		if err != nil {
			t.Fatal(err)
		}
		for batches := 0; ; batches++ {
			b, err := reader.Next(t.Context())
			if errors.Is(err, io.EOF) && batches > 1 {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			if len(b.Events)%each != 0 {
				t.Errorf("scope %d: a batch has %d events of commits of %d", spec.Scope, len(b.Events), each)
			}
		}
		reader.Close()
	}
}
