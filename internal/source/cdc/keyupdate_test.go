package cdc

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestOnlyKeyUpdatesHaveAFormerKey(t *testing.T) {
	row := func(id string) []Cell { return []Cell{{Kind: Text, Text: []byte(id)}} }
	for _, asEntities := range []bool{false, true} {
		f, rel := newTestFeed(t), relation("a", "id")
		if table := f.events.Table(rel); asEntities {
			table.entities = f.events.mapEntities(&resource.CommittedRows{Key: []string{"id"}}, rel, table)
		}
		var got []string
		for _, c := range []Change{
			{Op: Delete, Old: row("1")},
			{Op: Insert, New: row("2")},
			{Op: Update, Old: row("2"), New: row("2")},
			{Op: Update, Old: row("2"), New: row("3")},
		} {
			c.Relation = rel
			for _, e := range f.events.Append(nil, &c, zeroPosition{}) {
				if e.FormerKey != nil {
					got = append(got, *e.FormerKey, e.Key)
				}
			}
		}
		if want := []string{"2", "3"}; !slices.Equal(got, want) {
			t.Errorf("entities %t: got the updates %q, want %q", asEntities, got, want)
		}
	}
}
