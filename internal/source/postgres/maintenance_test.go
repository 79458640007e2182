package postgres

import (
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

func TestClosedDatabaseIsNotAGap(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.close()
	admin, allow := sessionAt(t, shared.URL), "alter database "+quoted(j.connector.config.Database)+" allow_connections "
	run(t, admin, allow+"false")
	run(t, sql, "insert into items values (1, 'one')")
	err := j.open()
	run(t, admin, allow+"true")
	if err == nil || cdc.IsGap(err) || errors.As(err, new(*source.StopError)) {
		t.Fatalf("got %v, want a transient error", err)
	}
	must(t, j.open())
	j.readUntil("I items >1,one")
}

// A role whose transactions are read-only can use an existing publication, but cannot create one.
func TestReadOnlyRole(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table items(id int primary key); insert into items values (1); create publication p for table items;
		drop role if exists viewer; create role viewer login replication; grant select on items to viewer;
		alter role viewer set default_transaction_read_only = on`)
	s := settings{url: strings.Replace(url, "postgres@", "viewer@", 1), tables: []tableName{{"public", "items"}}}
	if err := newFakeLog(t, s).open(); !errors.As(err, new(*source.StopError)) {
		t.Fatalf("got %v, want a stop", err)
	}
	s.publication = "p"
	j := newFakeLog(t, s)
	must(t, j.open())
	j.readUntil("R items >1")
	run(t, sql, "insert into items values (2)")
	j.readUntil("I items >2")
}
