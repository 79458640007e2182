package retention

import (
	"testing"

	"github.com/gesta-db/gesta/internal/shard"
)

// TestLimitsCountRetainedEvents removes a few events without rewriting a file. Limits must count only the remaining
// events, and a topic without any must block nothing.
func TestLimitsCountRetainedEvents(t *testing.T) {
	r := newTrimFixture(t)
	r.append("orders", 1)
	r.append("beats", 1999)
	r.settle()
	x := shard.Selection{}
	for _, p := range []shard.Span{{Topic: []byte("orders"), Key: []byte("0"), First: 1, End: 2}, {Topic: []byte("beats"), Key: []byte("1"), First: 1, End: 20}} {
		if _, err := r.s.SelectSpan(&x, p, 1000); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil || x.Len() != 20 {
		t.Fatalf("%d events are selected: %v", x.Len(), err)
	}
	r.f.Rules = map[string]Policy{"beats": {Events: 100}}
	p, err := r.f.inspect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	events := uint64(0)
	for _, s := range p.segments {
		events += s.topics["beats"].events
	}
	if events != 1980 || p.topics()["orders"] {
		t.Errorf("%d events are counted, of %v", events, p.topics())
	}
}
