package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

// The types are chosen for the source's current columns, but the target's row also has kept and unconverted ones.
func TestMirrorMigratesWideRows(t *testing.T) {
	onBoth(t, func(t *testing.T, db *database) {
		varchar := func(name string, n int) tabledef.Column {
			return mirrortest.Column(name, typed(tabledef.Text, fmt.Sprintf("varchar(%d)", n)).Type)
		}
		w := db.mirrorSuite(t).Mirror(resource.Table{})
		def := mirrortest.Define("t", 1, mirrortest.Column("id", mirrortest.Integer), varchar("a", 1000), varchar("b", 12000))
		w.Write(mirrortest.Defined(def), mirrortest.Read(def, "1", `"a"`, `"b"`))
		def = mirrortest.Next(def, func(t *tabledef.Table) { t.Columns[1].Type = varchar("a", 10000).Type })
		w.Write(mirrortest.Defined(def))
		w.Expect(def, `1, "a", "b"`)

		def = mirrortest.Define("kept", 1, mirrortest.Column("id", mirrortest.Integer), varchar("a", 10000))
		w.Write(mirrortest.Defined(def))
		def = mirrortest.Next(def, func(t *tabledef.Table) { t.Columns[1] = varchar("b", 10000) })
		long := `"` + strings.Repeat("😀", 10000) + `"`
		w.Write(mirrortest.Defined(def), mirrortest.Read(def, "1", long))
		w.Expect(def, "1, "+long)
	})
}

// The catalog compares names without regard to accents.
func TestMirrorDropsOnlyTheIndexesOfAColumn(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec("create table t (pais int primary key, país int, cote int unique, côté int unique)")
		for _, column := range []string{"país", "côté"} {
			x.must(x.alter("t", mirror.Step{Op: mirror.DropColumn, Column: column}))
		}
		if table := x.describe("t"); fmt.Sprint(table.Key, table.Unique) != "[pais] [[cote]]" {
			t.Errorf("the key is %q, and the unique indexes are %q", table.Key, table.Unique)
		}
	})
}

// MariaDB before 10.10 adds ON UPDATE CURRENT_TIMESTAMP to a table's first timestamp column by default.
func TestMirrorCreatesNoImplicitDefaults(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.must(x.commit(func(s *sink.Session) error {
			x.must(s.Run(t.Context(), "commit; set explicit_defaults_for_timestamp = 0"))
			return x.d.CreateTable(t.Context(), s, &mirror.Table{Name: mirror.Name{Table: "t"},
				Columns: []*mirror.Column{{Name: "at", Type: "timestamp", NotNull: true}}})
		}))
		if create := x.rows("show create table t"); strings.Contains(strings.ToLower(create), "current_timestamp") {
			t.Error(create)
		}
	})
}

func TestMirrorMatchesKeysAfterConversionToText(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		for i, c := range []typeCase{
			typed(tabledef.Text, "character(4)", `"ab  "`),
			typed(tabledef.Time, "time(6)", `"01:02:03.4"`),
			typed(tabledef.Timestamp, "timestamp(6)", `"2026-01-31T12:00:00"`),
		} {
			def := mirrortest.Define(fmt.Sprint("t", i), 1, mirrortest.Column("id", c.Type))
			r := x.create(def)
			x.must(x.upsert(r, c.values...))
			x.exec("alter table " + def.Name + " modify id varchar(40) collate " + mysqltable.BinaryCollation[x.maria] + " not null")
			r.Table = x.describe(def.Name)
			r.Columns[0].Column = r.Table.Columns[0]
			x.must(x.upsert(r, c.values...))
			if got := x.read(r); !slices.Equal(got, c.values) {
				t.Errorf("%s: got %s, want %s", c.Native, got, c.values)
			}
		}
	})
}

func TestMirrorUsesEveryTypeAsKey(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		for engine, cases := range casesByEngine {
			for i, c := range cases {
				if engine != tabledef.Postgres && (c.Kind == tabledef.JSON || strings.Contains(c.Native, "_ci") || strings.HasPrefix(c.Native, "vector")) {
					continue // the source allows no such key, or treats some of the values as equal
				}
				def := mirrortest.Define(fmt.Sprint(engine, i), 1, mirrortest.Column("id", c.Type))
				def.Engine = engine
				r := x.create(def)
				for range 2 {
					if err := x.upsert(r, c.values...); err != nil {
						t.Errorf("%s %s: %v", engine, c.Native, err)
					}
				}
				if got := x.read(r, c.values...); !slices.Equal(got, c.values) {
					t.Errorf("%s %s: got %.50s, want %.50s", engine, c.Native, got, c.values)
				}
				r.Exact = true
				if err := x.delete(r, c.values...); err != nil || len(x.read(r)) > 0 {
					t.Errorf("%s %s: %.50s remain: %v", engine, c.Native, x.read(r), err)
				}
			}
		}
	})
}
