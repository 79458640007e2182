package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Versions reads the versions of existing and deleted rows. It takes a lock that serializes workers until the
// transaction ends.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	var names pgtable.TextArray
	for _, key := range keys {
		names.Add(sqlsink.KeyText(key))
	}
	version := "t." + pgtable.Quote(w.Plan.Version) + "::text"
	if f := w.Table.Find(w.Plan.Version); f != nil && pgtable.TypeOf(f).IsTimestamp() {
		version = "(extract(epoch from t." + f.Quoted + ") * 1000000)::text"
	}
	sent := w.keyRows(w.Keys, keys)
	existing := fmt.Sprintf("select %s, %s from %s as t join %s on %s",
		sent.List("{text}"), version, w.Table.Quoted, sent.From(), sent.SameKey())
	deleted := "select key, version::text from " + w.dialect.qualified(internalTables[1].name) + " where table_oid = $1::oid and key = any($2)"
	results, err := w.session.send(ctx, []Query{advisoryLock("gesta " + w.Table.Quoted)},
		Query{SQL: existing, Params: sent.Params()},
		Query{SQL: deleted, Params: []pgtable.Param{pgtable.Text(w.Table.Mark), names.Param()}})
	if err != nil {
		return nil, err
	}
	return sqlsink.ParseVersions(stringsOf(results[0]), stringsOf(results[1])), nil
}

// recordDeletions returns statements that store the versions of deleted rows and remove the entries of rows that exist
// again.
func (w *writer) recordDeletions(changes []*sqlsink.Change) []Query {
	if w.Plan.Version == "" || !w.Table.Exists {
		return nil
	}
	var gone, versions, back pgtable.TextArray
	for _, c := range changes {
		if c.Write {
			back.Add(sqlsink.KeyText(c.Key))
		} else {
			gone.Add(sqlsink.KeyText(c.Key))
			versions.Add(c.Version.String())
		}
	}
	deleted := w.dialect.qualified(internalTables[1].name)
	return []Query{
		{SQL: "delete from " + deleted + " where table_oid = $1::oid and key = any($2)", Params: []pgtable.Param{pgtable.Text(w.Table.Mark), back.Param()}},
		{SQL: "insert into " + deleted + " select $1::oid, k, v::numeric from unnest($2, $3) as u(k, v) on conflict (table_oid, key) do update set version = excluded.version",
			Params: []pgtable.Param{pgtable.Text(w.Table.Mark), gone.Param(), versions.Param()}},
	}
}
