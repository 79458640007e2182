package mysqltable

import "testing"

func TestTextKeepsItsForm(t *testing.T) {
	for _, c := range []struct{ column, exact, changed string }{
		{"int", "7", "007"},
		{"int", "0", "-0"},
		{"bigint", "-1000", "-1e3"},
		{"decimal(5,2)", "0.50", "0.5"},
		{"double", "1.5", "1.50"},
		{"datetime", "2026-01-31 00:00:00", "2026-01-31"},
		{"time(3)", "12:00:00.500", "12:00:00.5"},
	} {
		column := newType(c.column)
		if !column.keepsText(c.exact) || column.keepsText(c.changed) {
			t.Errorf("%s must store %s and reject %s", c.column, c.exact, c.changed)
		}
	}
}
