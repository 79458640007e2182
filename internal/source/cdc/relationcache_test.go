package cdc

import (
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

func TestRelationCacheIsBoundedPerTable(t *testing.T) {
	f, streamed, other := newTestFeed(t), relation("a", "id"), relation("b", "id")
	kept := f.events.Table(other)
	for range 100 {
		f.put(source.Batch{Events: f.insert(f.insert(nil, streamed), relation("a", "id"))})
	}
	if n := len(f.events.tables); n > maxRelationsPerTable+1 || f.events.Table(other) != kept {
		t.Errorf("the cache has %d relations, or has evicted another table", n)
	}
	if n := len(f.written()); n != 1 {
		t.Errorf("got %d definitions, want 1", n)
	}
}
