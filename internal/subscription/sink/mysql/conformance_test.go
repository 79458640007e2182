package mysql

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// suite returns the database in the form that the conformance suite uses.
func (d *database) suite(t *testing.T) *sqlsinktest.Database {
	pools := new(Pools)
	open := func(table resource.Table) (sqlsinktest.Sink, error) {
		return asTxSink(pools.Open(definition(table), d.url))
	}
	return &sqlsinktest.Database{T: t, DB: d.DB, Open: open, Connections: pools.Connections}
}

func TestConformance(t *testing.T) {
	for _, p := range testServers {
		t.Run(p.kind, func(t *testing.T) {
			sqlsinktest.Run(t, func(t *testing.T) *sqlsinktest.Database { return p.newDatabase(t).suite(t) })
		})
	}
}

func TestRoundTrips(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		sqlsinktest.CheckRoundTrips(t, db.url, func(url, mapping string) *sqlsinktest.Worker {
			return open(t, url, mapping).Worker
		})
	})
}

func TestRebuildKeepsForeignKeys(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		db, all := d.suite(t), []event{{"", "a", `{"total": 1}`}, {"", "b", `{"total": 4.5}`}}
		db.Worker(orders, "o").Advance(all...)
		db.Exec("create table items (of_order varchar(768) collate "+mysqltable.BinaryCollation[d.mariaDB]+
			" primary key, foreign key (of_order) references orders (id))",
			"insert into items values ('a')", "update orders set total = 2")
		if notes, err := db.Sink(orders).Rebuildable(t.Context()); err != nil || len(notes) != 1 || !strings.Contains(notes[0], "items") {
			t.Errorf("Rebuildable returned %q, %v", notes, err)
		}
		r := db.Rebuild(orders, "o", "orders_rebuild")
		r.Advance(all...)
		r.Switch()
		db.Expect("select total from orders order by id", "1.00; 4.50")
	})
}

func TestRebuildInAnotherDatabase(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create database " + db.name + "_other")
		table := db.name + "_other.orders"
		db.suite(t).CheckRebuild(table, strings.Replace(orders, "orders", table, 1))
	})
}

func TestMergedKeys(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		types := []sqlsinktest.KeyType{
			{Type: "decimal(9, 2)", Alike: []string{"1.50", "1.25"}, Other: "1.5"},
			{Type: "datetime(3)", Alike: sqlsinktest.Times, Other: "2026-01-31 12:00:00.120"},
			{Type: "date", Alike: []string{"2026-01-31", "2026-02-01"}, Other: "2026-01-31T12:00:00Z"},
			{Type: "varbinary(9)", Alike: []string{"a", "A"}, Other: `\x61`},
			{Type: "char(3) collate " + mysqltable.BinaryCollation[db.mariaDB], Alike: []string{"a", "A"}, Other: "a "},
		}
		if db.mariaDB {
			uuid := sqlsinktest.KeyType{Type: "uuid", Alike: sqlsinktest.UpperUUIDs, Other: sqlsinktest.LowerUUIDs[0]}
			address := sqlsinktest.KeyType{Type: "inet6", Alike: []string{"::1", "2001:db8::1"}, Other: "0::1"}
			types = append(types, uuid, address)
		}
		db.suite(t).CheckMergedKeys(types...)
	})
}
