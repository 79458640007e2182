package postgres

import (
	"reflect"
	"slices"
	"testing"
)

// The lookup of a single table agrees with pg_publication_tables, and does not need it for an ordinary table.
func TestFilterOfSingleTable(t *testing.T) {
	_, sql := database(t)
	version := versionOf(sql) * 10000
	if version < 150000 {
		t.Skip("publications have filters from PostgreSQL 15")
	}
	run(t, sql, `create table plain(a int, b int); create table narrow(like plain); create table filtered(like plain);
		create table child() inherits (plain); create unlogged table scratch(like plain);
		create table root(like plain) partition by list (a); create table leaf partition of root default;
		create table computed(a int, c int generated always as (a) stored)`)
	var names []tableName
	for _, name := range []string{"plain", "narrow", "filtered", "child", "scratch", "root", "leaf", "computed", "missing"} {
		names = append(names, tableName{"public", name})
	}
	p := publications{name: "own", userManaged: true}
	for _, tables := range []string{
		"all tables",
		"all tables with (publish_via_partition_root)",
		"tables in schema public, table filtered where (a > 0)",
		"table only plain, narrow(a), filtered where (a > 0), root, leaf, computed with (publish_via_partition_root)",
	} {
		run(t, sql, "drop publication if exists own; create publication own for "+tables)
		all, err := p.filters(t.Context(), sql, names, version)
		must(t, err)
		for _, name := range names {
			one, err := p.filters(t.Context(), sql, []tableName{name}, version)
			must(t, err)
			got, found := one[name]
			want, published := all[name]
			if name[1] == "plain" || got.columns == nil && slices.Equal(want.columns, []string{"a", "b"}) {
				want.columns = nil
			}
			if found != published || !reflect.DeepEqual(got, want) {
				t.Errorf("%s in a publication for %s: got %v, %t, want %v, %t", name, tables, got, found, want, published)
			}
		}
	}
}
