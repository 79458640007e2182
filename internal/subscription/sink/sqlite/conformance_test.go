package sqlite

import (
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func suiteDatabase(t *testing.T) *sqlsinktest.Database {
	files := &Files{Dir: t.TempDir()}
	options := map[string][]string{"_pragma": {"busy_timeout(10000)", "journal_mode(wal)"}}
	db, err := sql.Open("sqlite", dataSourceName(filepath.Join(files.Dir, fileName), options))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return &sqlsinktest.Database{
		T: t, DB: db,
		Open: func(table resource.Table) (sqlsinktest.Sink, error) { return asTxSink(files.Open(definition(table))) },
		Connections: func() int {
			return int(files.open.Sum(func(f *file) int64 { return int64(f.Stats().OpenConnections) }))
		},
	}
}

func TestConformance(t *testing.T) { sqlsinktest.Run(t, suiteDatabase) }

func TestRebuildKeepsTriggers(t *testing.T) {
	db := suiteDatabase(t)
	db.Worker(orders, "o").Advance(event{"", "a", `{"total": 1}`})
	db.Exec(`update "Order s" set total = 2`, "create table audit (total)",
		`create trigger audited after update on "Order s" begin insert into audit values (new.total); end`)
	if notes, err := db.Sink(orders).Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "audited") {
		t.Errorf("Rebuildable returned %q, %v", notes, err)
	}
	r := db.Rebuild(orders, "o", "orders_rebuild")
	r.Advance(event{"", "a", `{"total": 1}`})
	r.Switch()
	db.Expect("select total from audit", "1")
}

const stateCopy = `{"table": "t", "upsert": {"id": "key"}, "columns": "state"}`

func TestStateCopyRestoresEveryFormOfDefault(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec(`create table t (id text primary key check (id <> ''), a default id, b default "a", c default -1.5,
		d default true, e default (1 + 2), f default 0x10, g default '?')`)
	w, _ := db.StateWorker(stateCopy, "t")
	w.Write(event{"", "old", `{"a": 9, "b": 9, "c": 9, "d": 9, "e": 9, "f": 9, "g": 9}`})
	w.Write(event{"", "old", `{}`}, event{"", "new", `{}`})
	db.Expect("select distinct a, b, c, d, e, f, g from t", "id | a | -1.5 | 1 | 3 | 16 | ?")
}

func TestStateCopySurvivesARollbackByATrigger(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table t (id text primary key, a, b)",
		"create trigger guard before update on t when new.a is null begin select raise(rollback, 'no'); end")
	w, copier := db.StateWorker(stateCopy, "t")
	w.Write(event{"", "k", `{"a": 1}`})
	w.Write(event{"", "k", `{"b": 2}`})
	db.Expect("select a, b from t", "1 | 2")
	copier.ExpectKept(t, "a")
}

func TestMergedKeys(t *testing.T) {
	suiteDatabase(t).CheckMergedKeys([]sqlsinktest.KeyType{
		{Type: "text collate nocase", Alike: []string{"a", "b"}, Other: "A"},
		{Type: "text collate rtrim", Alike: []string{"a", "Ab"}, Other: "a "},
		{Type: "real", Alike: []string{"1.5", "2"}, Other: "1.50"},
	}...)
}
