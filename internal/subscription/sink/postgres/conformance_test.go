package postgres

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func openSQL(t *testing.T, url string) *sql.DB {
	config, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // a cached statement would not survive ALTER TABLE
	db := stdlib.OpenDB(*config)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func suiteDatabase(t *testing.T) *sqlsinktest.Database {
	url, pools := newDatabase(t).url, new(Pools)
	open := func(table resource.Table) (sqlsinktest.Sink, error) { return openTable(pools, table, url) }
	return &sqlsinktest.Database{T: t, DB: openSQL(t, url), Open: open, Connections: pools.Connections}
}

func TestConformance(t *testing.T) { sqlsinktest.Run(t, suiteDatabase) }

func TestRoundTrips(t *testing.T) {
	sqlsinktest.CheckRoundTrips(t, newDatabase(t).url, func(url, mapping string) *sqlsinktest.Worker {
		return open(t, url, mapping).Worker
	})
}

func TestRebuildKeepsGrantsAndForeignKeys(t *testing.T) {
	db := suiteDatabase(t)
	db.Worker(orders, "o").Advance(event{"", "a", `{"total": 1}`})
	db.Exec("create table items (of text references orders)", "insert into items values ('a')",
		"grant select on orders to public", "update orders set total = 2")
	if notes, err := db.Sink(orders).Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "items") {
		t.Errorf("Rebuildable returned %q, %v", notes, err)
	}
	r := db.Rebuild(orders, "o", "orders_rebuild")
	r.Advance(event{"", "a", `{"total": 1}`})
	r.Switch()
	db.Expect("select total from orders where has_table_privilege('public', 'orders', 'select')", "1")
}

func TestRebuildInAnotherSchema(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create schema shop")
	db.CheckRebuild("shop.orders", strings.Replace(orders, "orders", "shop.orders", 1))
}

func TestRebuildKeepsDollarQuotedStrings(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table notes (note text, n int)")
	db.CheckRebuild("notes", `{"statements": {"*": {"sql": "insert into notes select $x$all notes$x$, 1"}}}`)
}

// TestDeletedVersionsAreDumpedByName checks that the table of an older release is converted.
func TestDeletedVersionsAreDumpedByName(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create table gesta_deleted (table_oid oid not null, key text not null, version numeric not null, primary key (table_oid, key))")
	db.Worker(strings.Replace(orders, "{", `{"version": "paid_at", `, 1), "o").Write(event{"Gone", "a", `{}`})
	// the statement of an older release
	db.Exec(`insert into gesta_deleted select 'orders'::regclass::oid, key, 7 from gesta_deleted where table_oid = 'orders'::regclass::oid
		on conflict (table_oid, key) do update set version = excluded.version`)
	db.Expect("select table_oid::text, version from gesta_deleted", "orders | 7")
}

func TestStateCopyKeepsReferencedItems(t *testing.T) {
	db := suiteDatabase(t)
	w, copier := db.StateWorker(sqlsinktest.StateItems, "items")
	w.Write(event{"", "a", `{"items": ["x"]}`}, event{"", "b", `{"items": ["x"]}`})
	db.Exec("create table uses (id text, item text, foreign key (id, item) references items initially deferred)",
		"insert into uses values ('a', 'x')")
	w.Write(event{"", "a", `{}`}, event{"", "b", `{}`})
	db.Expect("select id from items", "a")
	copier.ExpectKept(t, "split")
}

func TestMergedKeys(t *testing.T) {
	db := suiteDatabase(t)
	db.Exec("create extension citext", "create domain ref as uuid",
		"create collation folded (provider = icu, locale = 'und-u-ks-level1', deterministic = false)")
	lower, upper := sqlsinktest.LowerUUIDs, sqlsinktest.UpperUUIDs
	db.CheckMergedKeys([]sqlsinktest.KeyType{
		{Type: "uuid", Alike: lower, Other: upper[0]},
		{Type: "ref", Alike: upper, Other: strings.ReplaceAll(upper[0], "-", "")},
		{Type: "numeric", Alike: []string{"1.50", "1.25"}, Other: "1.5"},
		{Type: "float8", Alike: []string{"1", "1.25"}, Other: "1.0"},
		{Type: "timestamptz", Alike: sqlsinktest.Times, Other: "2026-01-31T13:00:00.120+01:00"},
		{Type: "timestamp(0)", Alike: []string{"2026-01-31T12:00:00"}, Other: "2026-01-31T12:00:00.1"},
		{Type: "date", Alike: []string{"2026-01-31", "2026-02-01"}, Other: "2026-1-31"},
		{Type: "bytea", Alike: []string{"a", "A"}, Other: `\x61`},
		{Type: "char(3)", Alike: []string{"a  ", "abc"}, Other: "a"},
		{Type: "citext", Alike: []string{"ann", "josé"}, Other: "Ann"},
		{Type: "text collate folded", Alike: []string{"jose", "ann"}, Other: "josé"},
		{Type: "inet", Alike: []string{"10.0.0.1", "10.0.0.0/8", "::1"}, Other: "10.0.0.1/32"},
		{Type: "cidr", Alike: []string{"10.0.0.0/8", "10.0.0.1/32"}, Other: "10/8"},
		{Type: "macaddr", Alike: []string{"08:00:2b:01:02:03", "08:00:2b:01:02:04"}, Other: "08002b010203"},
	}...)
	db.Exec("create type size as enum ('s', 'S')",
		"create collation shifted (provider = icu, locale = 'und-u-ka-shifted', deterministic = false)",
		"create domain words as text collate shifted")
	for typ, keys := range map[string][]string{
		"interval": {"1 day", "24 hours"}, "boolean": {"t", "yes"}, "words": {"a-b", "ab"},
	} {
		db.CheckKeyReport(typ, keys, true)
	}
	for _, typ := range []string{"size", "text", "varchar", "jsonb"} {
		db.CheckKeyReport(typ, []string{"s", "S"}, false)
	}
}
