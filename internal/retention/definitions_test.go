package retention

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// A trim keeps the newest definition of a table, although its key looks like the cursor of a deleted resource.
func TestTrimKeepsNewestTableDefinition(t *testing.T) {
	r := newTrimFixture(t)
	r.f.IsOrphanedCursor = func(string) bool { return true }
	for _, version := range []string{"1", "2"} {
		e := &event.Event{ID: "v" + version, Type: "gesta.table", Data: []byte(version), Metadata: map[string]string{"previous": "{}"}}
		if _, err := r.s.Append(t.Context(), event.NewSystem(event.Tables, "beats/", event.Expect{}, e, nil)); err != nil {
			t.Fatal(err)
		}
	}
	r.append("beats", 2000)
	r.settle()
	stats, err := r.s.SegmentStats()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.s.TrimDroppingCursors(t.Context(), stats[1].Segment, r.f.IsOrphanedCursor); err == nil {
		t.Fatal("the shard trimmed the only copy of a definition")
	}
	r.clock.Advance(2 * time.Minute)
	r.policies["beats"] = Policy{Events: 100}
	if r.round(); r.events("beats") == 2000 {
		t.Fatal("nothing was trimmed")
	}
	got, err := r.f.newest(t.Context(), event.Tables, "beats/")
	if err != nil || got == nil || string(got.Data) != "2" || len(got.Metadata) > 0 {
		t.Fatalf("newest definition = %+v, %v; want version 2 without metadata", got, err)
	}
	// A source loads the definition in this way.
	spec := event.LoadSpec{Topic: []byte(event.Tables), Key: []byte("beats/"), After: got.Revision - 1, MaxRevision: got.Revision, MaxBytes: 1}
	if l, err := r.s.Load(t.Context(), spec); err != nil || len(l.Events) != 1 {
		t.Errorf("Load returned %d events, %v", len(l.Events), err)
	}
}

func TestTableDefinitionsAreNotCompacted(t *testing.T) {
	streams := newSystemStreams()
	if mode := streams.modeFor([]byte(event.Tables), []byte("beats/")); mode != nil {
		t.Errorf("compaction mode = %+v, want none", mode)
	}
}
