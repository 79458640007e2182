package shard

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// TestClosedTopic removes all events of a topic. The recreated topic must have empty streams, free IDs and unused
// revisions, also after a restart with or without the index.
func TestClosedTopic(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x", "y", "z"))
	r.mustAppend(one("a", "2", event.Expect{}, "x"))
	r.mustAppend(one("b", "1", event.Expect{}, "stays"))
	check := func(what string) {
		t.Helper()
		if ids := r.ids(); !slices.Equal(ids, []string{"stays"}) {
			t.Errorf("%s: %v are left", what, ids)
		}
		streams, more, err := r.s.Streams([]byte("a"), nil, nil, false, 1)
		if len(streams) > 0 || more || err != nil {
			t.Errorf("%s: %v %v %v", what, streams, more, err)
		}
		if n, err := r.s.TopicEvents([]byte("a")); n != 0 || err != nil {
			t.Errorf("%s: %d events, %v", what, n, err)
		}
		if h, _, err := r.s.Head(t.Context(), []byte("a"), []byte("1")); h.Revision != 0 || err != nil {
			t.Errorf("%s: %+v %v", what, h, err)
		}
	}
	for again := range 2 {
		before := r.s.LastRemoval()
		if err := r.s.CloseTopic(t.Context(), []byte("a"), 2); err != nil {
			t.Fatal(err)
		}
		if again > 0 && r.s.LastRemoval() != before {
			t.Error("removed events were removed again")
		}
	}
	check("at once")
	removal := r.s.LastRemoval()
	until(t, "the events are erased from the files", func() bool {
		upTo, known, err := r.s.ErasedUpTo()
		return err == nil && known && upTo >= removal
	})
	check("after compaction")
	if l, err := r.s.Load(t.Context(), event.LoadSpec{Topic: []byte("a"), Key: []byte("1"), MaxBytes: 1}); err != nil || l.Head.Revision > 0 {
		t.Errorf("an entity of the topic is loaded as %+v, %v", l, err)
	}
	for _, index := range []bool{true, false} {
		r.close()
		if !index {
			if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
				t.Fatal(err)
			}
		}
		r.open().mustServe()
		check("after a start")
	}
	o := r.mustAppend(one("a", "1", event.Expect{Kind: event.None}, "x", "y", "z"))
	if o.Duplicate || o.Streams[0].FirstRevision != 4 {
		t.Errorf("the recreated topic starts with %+v", o)
	}
	if n, err := r.s.TopicEvents([]byte("a")); n != 3 || err != nil {
		t.Errorf("%d events, %v", n, err)
	}
	streams, _, err := r.s.Streams([]byte("a"), nil, nil, false, 10)
	if len(streams) != 1 || err != nil {
		t.Errorf("%v %v", streams, err)
	}
}

// TestCloseTopicResumes closes a topic whose previous leader stopped before removing the events. The next leader must
// remove them.
func TestCloseTopicResumes(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "x", "y"))
	r.mustAppend(one("b", "1", event.Expect{}, "stays"))
	if _, err := r.s.closeUpTo(t.Context(), []byte("a")); err != nil {
		t.Fatal(err)
	}
	r.close()
	r.open().mustServe()
	if err := r.s.CloseTopic(t.Context(), []byte("a"), 10); err != nil {
		t.Fatal(err)
	}
	if ids := r.ids(); !slices.Equal(ids, []string{"stays"}) {
		t.Errorf("%v are left", ids)
	}
}
