package postgres

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/source"
)

func TestIncludedColumnsAreNotPartOfTheKey(t *testing.T) {
	for _, identity := range []string{"default", "full"} {
		t.Run(identity, func(t *testing.T) {
			r := newReplica(t, `create table items(id int, n int, primary key (id) include (n));
				insert into items values (1, 10), (2, 20); alter table items replica identity `+identity)
			run(t, r.sql, "update items set n = 0 where id = 1; delete from items where id = 2")
			r.stream()
			if len(r.rows) != 1 || r.rows["1"]["n"] != 0. {
				t.Fatalf("the copy has %v", r.rows)
			}
		})
	}
}

func TestGeneratedKeyIsRejected(t *testing.T) {
	url, sql := database(t)
	run(t, sql, "create table items(tenant int, a int, n int generated always as (a * 2) stored, primary key (tenant, n))")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "items"}}})
	if _, err := j.connector.Check(t.Context()); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("the check returned %v", err)
	}
	if err := j.open(); !errors.As(err, new(*source.StopError)) {
		t.Errorf("got %v, want a stop", err)
	}
}

func TestUnpublishedKeyStopsSnapshot(t *testing.T) {
	requirePublicationOptions(t)
	url, sql := database(t)
	run(t, sql, `create table items(id int primary key, n int); insert into items values (1, 1);
		create publication p for table items(n) with (publish = 'insert')`)
	j := newFakeLog(t, settings{url: url, publication: "p", tables: []tableName{{"public", "items"}}})
	must(t, j.open())
	if err := j.readUntilError(); !errors.As(err, new(*source.StopError)) {
		t.Errorf("got %v, want a stop", err)
	}
}
