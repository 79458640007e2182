package mysql

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// expectReadable checks the names of the tables that the source's table reader returns, and of those that it omits.
func (r *replica) expectReadable(want, wantOmitted string) {
	r.t.Helper()
	reader, err := r.connector.ReadTables(r.t.Context())
	must(r.t, err)
	defer reader.Close()
	tables, err := reader.Tables(r.t.Context())
	must(r.t, err)
	var got, omitted []string
	for _, t := range tables {
		got = append(got, t.Name)
	}
	for t := range reader.(tableReader).Uncaptured() {
		omitted = append(omitted, t.Name)
	}
	if slices.Sort(omitted); strings.Join(got, " ") != want || strings.Join(omitted, " ") != wantOmitted {
		r.t.Errorf("got %q and omitted %q, want %q and %q", got, omitted, want, wantOmitted)
	}
}

func TestReaderListsUncapturedTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table items(id int primary key); create table old(id int primary key) engine = MyISAM")
		d.replicate(resource.MySQLSource{Tables: []string{"*", "absent"}}).expectReadable("items", "absent old")
	})
}

func TestPatternIgnoresInvalidView(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table old(id int primary key); create view stale as select * from old; rename table old to items")
		d.replicate(resource.MySQLSource{}).expectReadable("items", "")
	})
}

func TestReaderOmitsTableOnlyIfExcludedColumnMayRemain(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		d.script("create table dropped(id int primary key, secret int); create table renamed like dropped")
		r := d.replicate(resource.MySQLSource{ExcludeColumns: []string{"dropped.secret", "renamed.secret"}})
		must(t, r.tryDrain())
		d.script("alter table dropped drop secret; alter table renamed rename column secret to hidden")
		must(t, r.tryDrain())
		r.expectReadable("dropped", "renamed")
	})
}
