package mysql

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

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
		column := mysqltable.ParseType(c.column)
		if !keepsText(column, []byte(c.exact)) || keepsText(column, []byte(c.changed)) {
			t.Errorf("%s must store %s and reject %s", c.column, c.exact, c.changed)
		}
	}
}

func TestMirrorRejectsTextThatWouldChange(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec("create table codes (code int)")
		r := x.existing("codes", "code")
		r.Engine, r.Columns[0].Source = tabledef.Postgres, &tabledef.Type{Kind: tabledef.Text, Native: "text"}
		var invalid *mirror.ValueError
		if err := x.insert(r, `"7"`, `"007"`); !errors.As(err, &invalid) || invalid.Row != 1 {
			t.Errorf("got %v, want an error for the second row", err)
		}
	})
}
