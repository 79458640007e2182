package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// TestRoleThatOwnsNoTable checks that neither a declared column nor the gesta_deleted of an older release requires DDL.
func TestRoleThatOwnsNoTable(t *testing.T) {
	db := newDatabase(t)
	mapping := func(more string) string {
		return `{"table": "t", "upsert": {"id": "key"}, "version": "v", "delete": "type == \"Gone\"", "columns": {"v": "int(data.v)"` + more + `}}`
	}
	open(t, db.url, mapping("")).Write(event{"", "a", `{"v": 1}`})
	role := fmt.Sprint("writer", serial)
	db.exec(fmt.Sprintf(`create role %s login; revoke create on schema public from public; grant all on all tables in schema public to %[1]s;
		alter table gesta_deleted alter table_oid type oid`, role))
	checked, err := tryOpen(t, strings.Replace(db.url, "postgres@", role+"@", 1), mapping(`, "due": {"value": "data.due", "type": "int"}`))
	if err != nil {
		t.Fatal(err)
	}
	if notes, err := checked.Check(t.Context()); err != nil || len(notes) != 1 {
		t.Errorf("got %q, %v; want a warning", notes, err)
	}
	s := sqlsinktest.NewWorker(t, checked, sqlsinktest.Lane("other"))
	s.Write(event{"Gone", "a", `{"v": 5}`}, event{"", "b", `{"v": 1, "due": null}`})
	s.Write(event{"", "a", `{"v": 3}`})
	due := event{"", "b", `{"v": 2, "due": 7}`}
	sqlsinktest.WantFailure(t, s.Try(due), subscription.FaultSink, "42501")
	db.exec("alter table t owner to " + role)
	s.Write(due)
	if got := db.rows("select id, due from t"); got != `[{"id":"b","due":7}]` {
		t.Error(got)
	}
}
