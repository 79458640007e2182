package mysql

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// A non-strict source accepts labels that are equal under the column's collation.
func TestMirrorKeepsEqualLabelsDistinct(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		binary := " collate " + mysqltable.BinaryCollation[x.maria]
		for _, c := range []struct{ native, want, value string }{
			{"set('a','e','é') collate utf8mb4_general_ci", "set('a','e','é')" + binary, `"e,é"`},
			{"enum('a','A') collate latin1_swedish_ci", "enum('a','A')" + binary, `"A"`},
			{"enum('ss','ß') collate utf16_unicode_ci", "enum('ss','ß')" + binary, `"ß"`},
			{"set('a','a') collate utf8mb4_bin", "text" + binary, `"a,a"`},
			{"enum('a','ä','','it''s') collate latin1_swedish_ci", "enum('a','ä','','it''s') collate latin1_swedish_ci", `"ä"`},
		} {
			typ := tabledef.Type{Kind: mysqltable.ParseType(c.native).Kind(), Native: c.native}
			def := &tabledef.Table{Engine: x.engine(), Columns: []tabledef.Column{{Name: "c", Type: typ}}}
			x.exec("drop table if exists t")
			x.must(x.commit(func(s *sink.Session) error {
				types, err := x.d.ColumnTypes(t.Context(), s, def)
				x.must(err)
				table := &mirror.Table{Name: mirror.Name{Table: "t"}, Columns: []*mirror.Column{{Name: "c", Type: types[0]}}}
				return x.d.CreateTable(t.Context(), s, table)
			}))
			rows := x.existing("t", "c")
			x.must(x.insert(rows, c.value))
			if got := x.read(rows); rows.Columns[0].Type != c.want || !slices.Equal(got, []string{c.value}) {
				t.Errorf("%s became %s with the value %s, want %s with %s", c.native, rows.Columns[0].Type, got, c.want, c.value)
			}
		}
	})
}
