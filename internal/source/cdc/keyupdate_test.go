package cdc

import (
	"slices"
	"testing"
)

func TestOnlyKeyUpdatesAreMarked(t *testing.T) {
	f, rel := newTestFeed(t), relation("a", "id")
	row := func(id string) []Cell { return []Cell{{Kind: Text, Text: []byte(id)}} }
	var got []bool
	for _, c := range []Change{
		{Op: Delete, Old: row("1")},
		{Op: Insert, New: row("2")},
		{Op: Update, Old: row("2"), New: row("2")},
		{Op: Update, Old: row("2"), New: row("3")},
	} {
		c.Relation = rel
		for _, e := range f.events.Append(nil, &c, zeroPosition{}) {
			got = append(got, e.UpdatesKey)
		}
	}
	if want := []bool{false, false, false, true, true}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
