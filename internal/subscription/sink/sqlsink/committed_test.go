package sqlsink

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func TestConditionalStatements(t *testing.T) {
	p := compile(t, `{"statements": {"A": {"sql": "insert into t values ($1)", "when": "data.n > 1", "args": ["data.x"], "committed": [{"missing": "no x"}]}}}`)
	calls, err := p.Calls([]subscription.Event{eventAt(t, 1, "A", "k", `{"n": 1}`), eventAt(t, 2, "A", "k", `{}`), eventAt(t, 3, "A", "k", `{"n": 2, "x": "y"}`)})
	if err != nil || len(calls) != 1 || calls[0].Args[0].Text != "y" {
		t.Errorf("got %v, %v; want one call for the last event", calls, err)
	}
	if _, err := p.Calls([]subscription.Event{eventAt(t, 4, "A", "k", `{"n": 2}`)}); err == nil || !strings.Contains(err.Error(), "no x") {
		t.Errorf("got %v for a missing argument", err)
	}
}

func TestErasureDeletesEntity(t *testing.T) {
	p := compile(t, `{"table": "t", "delete": "type == \"delete\"", "columns": {"n": "data.n"},
		"upsert": {"id": "type == \"delete\" ? dyn((\"entity_key\" in metadata ? metadata.entity_key : key)) : data.id"}}`)
	if got := formatChanges(changes(t, p, nil, eventAt(t, 1, "upsert", "a", `{"id": "a", "n": 1}`), removal(t, 2, "a"))); got != "a: clear" {
		t.Error(got)
	}
}

func TestRounded(t *testing.T) {
	for number, want := range map[string]string{
		"2.5": "3", "-0.4": "0", "1e2": "100", "9223372036854775806.5": "9223372036854775807", "1e-999999999": "0", "1e999999999": "1e999999999",
	} {
		if got := rounded(number); got != want {
			t.Errorf("%s became %s, want %s", number, got, want)
		}
	}
}

func TestPartialEntityRemovesNoField(t *testing.T) {
	p := compile(t, `{"table": "t", "delete": "type == \"delete\"", "columns": {"n": "data.n"},
		"upsert": {"id": "type == \"delete\" ? dyn(metadata.entity_key) : data.id"}}`)
	whole := eventAt(t, 1, "upsert", "a", `{"id": "a"}`)
	partial := whole
	partial.View.Event = eventwire.AppendEvent(nil, &eventwire.Event{
		Type: "upsert", Data: []byte(`{"id": "a"}`), Metadata: map[string]string{resource.MetadataPartial: "true"},
	})
	b, err := p.Touches(subscription.Lane{}, []subscription.Event{whole, partial})
	if err != nil || b.Touches[0].Values[0] != removedField || b.Touches[1].Values[0].Kind != filter.None {
		t.Errorf("got %+v, %v; want a removal, and then no change", b.Touches, err)
	}
}
