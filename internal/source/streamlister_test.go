package source

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// fakeShard is a shard with some streams of one topic, sorted by key. Stream n has n+1 events, and its latest is at
// offset n.
type fakeShard struct {
	keys   []string
	broken string // key of the stream that fails to load
}

func (e *fakeShard) Head(context.Context, []byte, []byte) (event.Head, position.Position, error) {
	return event.Head{}, position.Position{Offset: uint64(len(e.keys) - 1)}, nil
}

func (e *fakeShard) Streams(_, prefix, after []byte, hasAfter bool, limit int) (all []event.StreamHead, more bool, err error) {
	for i, key := range e.keys {
		if !strings.HasPrefix(key, string(prefix)) || hasAfter && key <= string(after) {
			continue
		}
		if len(all) == limit {
			return all, true, nil
		}
		all = append(all, event.StreamHead{Key: []byte(key), Head: event.Head{Revision: uint64(i + 1), Offset: uint64(i)}})
	}
	return all, false, nil
}

func (e *fakeShard) Load(_ context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	i := slices.Index(e.keys, string(spec.Key))
	if e.keys[i] == e.broken || spec.After != uint64(i) {
		return event.LoadResult{}, errors.New("it cannot be read")
	}
	of := eventwire.Event{ID: "e", Type: fmt.Sprint("T", i%2), Source: []string{"shop", "other"}[min(i%10, 1)]}
	b := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of), uint64(i), uint64(i+1), spec.Topic, spec.Key, 0)
	return event.LoadResult{Events: [][]byte{b}}, nil
}

// A source finds every stream whose latest event it wrote, across pages, and errors are reported.
func TestStreamLister(t *testing.T) {
	log := &fakeShard{keys: []string{""}}
	for i := range 2500 {
		log.keys = append(log.keys, fmt.Sprintf("t/%04d", i))
	}
	w := streamLister{log, "shop"}
	if end, err := w.End(t.Context()); end != 2501 || err != nil {
		t.Errorf("%d, %v", end, err)
	}
	for before, want := range map[uint64]int{0: 0, 11: 1, 2501: 250} {
		count := 0
		for s, err := range w.Streams(t.Context(), "orders", "t/", before) {
			if count++; err != nil || s.Key != fmt.Sprintf("t/%04d", count*10-1) || s.Revision != uint64(count*10+1) || s.Type != "T0" {
				t.Fatalf("%+v, %v", s, err)
			}
		}
		if count != want {
			t.Errorf("%d streams end before %d", count, before)
		}
	}
	log.broken = "t/1500"
	last := error(nil)
	for _, err := range w.Streams(t.Context(), "orders", "", 5000) {
		last = err
	}
	if last == nil {
		t.Error("the listing ended without the error")
	}
}
