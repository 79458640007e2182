package source

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// countingReader counts the loads from an empty log.
type countingReader struct {
	streamReader
	loads int
}

func (r *countingReader) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	r.loads++
	return event.LoadResult{}, nil
}

func TestOnlyChangedDefinitionsAreLoaded(t *testing.T) {
	log, cache := &countingReader{}, &definitionCache{}
	for _, step := range []struct {
		key    string
		offset uint64
		loads  int
	}{{"a/", 1, 1}, {"b/", 1, 2}, {"a/", 1, 2}, {"a/", 5, 3}, {"b/", 1, 3}, {"a/", 5, 3}} {
		head := event.StreamHead{Key: []byte(step.key), Head: event.Head{Revision: step.offset, Offset: step.offset}}
		if _, err := cache.get(t.Context(), log, head); err != nil || log.loads != step.loads {
			t.Fatalf("step %v: got %d loads and error %v", step, log.loads, err)
		}
	}
}
