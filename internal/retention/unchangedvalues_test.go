package retention

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

func TestUnchangedValueWarnings(t *testing.T) {
	l := &Lineage{Definitions: func(context.Context, uint32) ([]*tabledef.Table, error) {
		return []*tabledef.Table{{Topic: "pg", Engine: tabledef.Postgres}, {Topic: "my", Engine: tabledef.MySQL}}, nil
	}}
	for _, c := range []struct {
		topic, event string
		want         int
	}{{"pg", "e", 1}, {"pg", "", 0}, {"my", "e", 0}, {"other", "e", 0}} {
		e := &receipt.Record{Erasure: event.Erasure{Topic: c.topic, Key: "1", Event: c.event}}
		if got := l.unchangedValueWarnings(t.Context(), e); len(got) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
