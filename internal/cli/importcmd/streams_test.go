package importcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// sliceReader is an eventReader over a slice.
type sliceReader struct {
	events []client.Recorded
	broken error
}

func (l *sliceReader) Next() (*client.Recorded, error) {
	if len(l.events) == 0 {
		return nil, l.broken
	}
	e := &l.events[0]
	l.events = l.events[1:]
	return e, nil
}

func (*sliceReader) Close() error { return nil }

// TestStreamCache checks that a short stream is read only once, and that the events of a long stream are left to
// individual lookups.
func TestStreamCache(t *testing.T) {
	sizes, reads, broken := map[string]int{"short": 3, "full": MaxCachedStreamEvents, "long": MaxCachedStreamEvents + 1}, 0, io.EOF
	s := &streamCache{known: map[string]streamIndex{}, read: func(_ context.Context, key string, limit int) eventReader {
		reads++
		l := &sliceReader{broken: broken}
		for i := range min(sizes[key], limit) {
			l.events = append(l.events, client.Recorded{Event: client.Event{ID: fmt.Sprint(i + 1), Source: "a"}, Revision: uint64(i) + 1})
		}
		return l
	}}
	for _, one := range []struct {
		key, id, source string
		want            uint64
		sure            bool
		reads           int
	}{
		{"new", "1", "a", 0, true, 1}, {"new", "2", "a", 0, true, 1},
		{"short", "3", "a", 3, true, 2}, {"short", "1", "a", 1, true, 2}, {"short", "1", "b", 0, true, 2}, {"short", "4", "a", 0, true, 2},
		{"full", "100", "a", 100, true, 3},
		{"long", "1", "a", 0, false, 4}, {"long", "2", "a", 0, false, 4},
	} {
		got, certain, err := s.find(t.Context(), one.key, &client.Event{ID: one.id, Source: one.source})
		if got != one.want || certain != one.sure || err != nil || reads != one.reads {
			t.Errorf("%+v: %d, %v, %v after %d reads", one, got, certain, err, reads)
		}
	}
	broken = errors.New("away")
	if _, _, err := s.find(t.Context(), "other", &client.Event{ID: "1"}); !errors.Is(err, broken) {
		t.Error(err)
	}
	s.events, broken = maxCachedEvents, io.EOF
	if _, _, err := s.find(t.Context(), "other", &client.Event{ID: "1"}); err != nil || len(s.known) != 1 {
		t.Errorf("%d streams are cached, %v", len(s.known), err)
	}
}
