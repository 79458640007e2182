package shard

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

func (r *fixture) moveCursor(expect event.Expect, id string) {
	e := &event.Event{ID: id, Type: "moved", Data: []byte("{}")}
	r.mustAppend(event.NewSystem(event.Cursors, "orders", expect, e, nil))
}

// TestSystemTopics checks that system events are written and read normally by name, but are excluded from reads and
// counts of the whole shard, also after a restart.
func TestSystemTopics(t *testing.T) {
	r := newFixture(t)
	r.o.TopicUsed = func(topic []byte) bool { return string(topic) == "a" }
	r.open()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "1"))
	r.moveCursor(event.Expect{Kind: event.None}, "x")
	r.mustAppend(one("a", "1", event.Expect{}, "2"))
	r.moveCursor(event.Expect{Kind: event.Exact, Revision: 1}, "y")
	r.moveCursor(event.Expect{Kind: event.Exact, Revision: 2}, "z")
	for range 2 {
		if st := r.mustServe().s.Status(); st.LastEvent != 3 || st.LastOffset != 5 {
			t.Fatalf("the newest event is %d of %d", st.LastEvent, st.LastOffset)
		}
		for _, backwards := range []bool{false, true} {
			got := r.offsets(event.ReadSpec{Scope: event.ScopeAll, Backwards: backwards, From: startPoint(backwards)})
			if len(got) != 2 || got[0]+got[1] != 4 {
				t.Fatalf("a read of the shard returned %v", got)
			}
		}
		if got := r.offsets(event.ReadSpec{Scope: event.ScopeAll, Types: [][]byte{[]byte("moved")}}); len(got) != 0 {
			t.Fatalf("a read by type returned %v", got)
		}
		stream := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Cursors), Key: []byte("orders")}
		if got := r.offsets(stream); len(got) != 3 {
			t.Fatalf("a read of the cursor returned %v", got)
		}
		counts, err := r.s.Counts(t.Context(), nil, time.Unix(0, 0), fixtureStart.AddDate(1, 0, 0), 1)
		if err != nil || counts[0] != 2 {
			t.Fatalf("counts are %v %v", counts, err)
		}
		r.close()
		r.open()
	}
}

func startPoint(backwards bool) event.Point {
	if backwards {
		return event.Point{Kind: event.End}
	}
	return event.Point{}
}

func (r *fixture) offsets(spec event.ReadSpec) (offsets []uint64) {
	r.t.Helper()
	reader, err := r.s.Read(context.Background(), spec)
	if err != nil {
		r.t.Fatal(err)
	}
	defer reader.Close()
	for {
		b, err := reader.Next(context.Background())
		if errors.Is(err, io.EOF) {
			return offsets
		}
		if err != nil {
			r.t.Fatal(err)
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				r.t.Fatal(err)
			}
			offsets = append(offsets, v.Offset)
		}
	}
}

// An unlisted topic would never be compacted, and would count as user events.
func TestDurableStreamsAreInSystemTopics(t *testing.T) {
	for _, durable := range durableStreams {
		if !slices.Contains(event.SystemTopics[:], durable.topic) {
			t.Errorf("event.SystemTopics lacks %s", durable.topic)
		}
	}
}
