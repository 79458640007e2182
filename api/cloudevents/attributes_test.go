package cloudevents

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/api/eventwire"
)

// Binary mode has the same attributes as structured mode, in the same order.
func TestAttributesMatchStructuredMode(t *testing.T) {
	texts := rapid.SampledFrom([]string{"", "a", "12", "true", "a\"b\n", "\xff\xfeé", "007", "1.50", "x y"})
	names := rapid.SampledFrom([]string{"actor", "sampledrate", "correlation_id", "correlationid", "X-Y", "n", "id", "deprecated", eventwire.AttributeTypes})
	times := rapid.SampledFrom([]time.Time{{}, time.Unix(1, 5), time.Date(2024, 1, 2, 3, 4, 5, 60_000_000, time.FixedZone("", 3600))})
	rapid.Check(t, func(t *rapid.T) {
		r := eventwire.Recorded{
			Event: eventwire.Event{
				ID: texts.Draw(t, "id"), Type: texts.Draw(t, "type"), SchemaVersion: rapid.Uint32().Draw(t, "version"), ContentType: texts.Draw(t, "content type"),
				Time: times.Draw(t, "time"), Source: texts.Draw(t, "source"), Tags: rapid.SliceOfN(texts, 0, 3).Draw(t, "tags"),
				Metadata: rapid.MapOfN(names, rapid.OneOf(texts, rapid.Just("n"), rapid.Just("actor n")), 0, 6).Draw(t, "metadata"),
			},
			Offset: rapid.Uint64().Draw(t, "offset"), Revision: rapid.Uint64().Draw(t, "revision"), Topic: rapid.SampledFrom([]string{"", "orders", "a.b-c"}).Draw(t, "topic"), Key: texts.Draw(t, "key"),
			RecordedTime: times.Draw(t, "recorded"), Begins: rapid.Bool().Draw(t, "begins"),
		}
		if rapid.Bool().Draw(t, "state") {
			r.State = &eventwire.State{Type: "s", Data: []byte("{}")}
		}
		line, err := MarshalJSON(&r)
		if err != nil {
			t.Fatal(err)
		}
		var want []Attribute
		if err := members(line, func(name string, value []byte) error {
			text, _, err := scalar(name, value)
			want = append(want, Attribute{name, text})
			return err
		}); err != nil {
			t.Fatal(err)
		}
		got, err := Attributes(nil, &r)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Fatalf("%v\n%s\n%s", err, line, d)
		}
	})
}

func TestAttributesRoundTrip(t *testing.T) {
	r := eventwire.Recorded{
		Event: eventwire.Event{
			ID: "1", Type: "Placed", SchemaVersion: 2, ContentType: "application/json", Data: []byte(`{"total": 12}`),
			Time: time.Date(2024, 1, 2, 3, 4, 5, 60_000_000, time.UTC), Source: "/shop", Tags: []string{"a", `b"`},
			Metadata: map[string]string{"correlation_id": "c", "actor": "Ann\n", "X-Y": "z", "sampledrate": "30"},
		},
		Offset: 12, Revision: 3, Topic: "orders", Key: "o/7", RecordedTime: time.Unix(1, 5),
	}
	all, err := Attributes(nil, &r)
	if err != nil {
		t.Fatal(err)
	}
	each := func(yield func(string, string) bool) {
		for _, a := range all {
			if !yield(a.Name, a.Value) {
				return
			}
		}
	}
	back, err := ParseAttributes(each, r.Data)
	if d := cmp.Diff(r.Event, back.Event, equateEmpty); err != nil || d != "" || back.Key != r.Key || back.Revision != 3 {
		t.Errorf("%+v, %v\n%s", back, err, d)
	}
	if _, err := ParseAttributes(func(yield func(string, string) bool) { yield("id", "7") }, nil); !errors.Is(err, ErrMalformed) {
		t.Errorf("attributes without a type: got %v", err)
	}
}
