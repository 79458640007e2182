package cloudevents

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
)

// The fields needed to import a history round-trip.
func TestHistoryRoundTrip(t *testing.T) {
	for _, revision := range []uint64{57, math.MaxInt32 + 1} {
		r := eventwire.Recorded{
			Event: eventwire.Event{ID: "1", Type: "T", Source: "/s"}, Topic: "t", Key: "a", Offset: 5, Revision: revision, Begins: true,
			State: &eventwire.State{Type: "Account \"x\"", Version: 3, ContentType: "application/protobuf", Data: []byte{0, 255}},
		}
		line, err := MarshalJSON(&r)
		if err != nil {
			t.Fatal(err)
		}
		got, err := ParseRecorded(line)
		if err != nil {
			t.Fatal(err)
		}
		want := r
		want.Topic, want.Offset = "", 0
		if d := cmp.Diff(want, got); d != "" {
			t.Fatalf("%s\n%s", line, d)
		}
		if key, e, err := ParseJSON(line); err != nil || key != "a" || diff(r.Event, e) != "" {
			t.Fatalf("without its history: %q %+v, %v", key, e, err)
		}
		r.Begins = false
		if line, err = MarshalJSON(&r); err != nil {
			t.Fatal(err)
		}
		if got, err = ParseRecorded(line); err != nil || got.Revision != 0 {
			t.Fatalf("the revision must be 0 unless Begins is set: %+v, %v", got, err)
		}
	}
}
