package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Versions reads the versions of existing and deleted rows. It takes a lock that serializes workers until the
// transaction ends.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	if w.table.oid == "" {
		return nil, nil // the write reports the missing table
	}
	results, err := w.session.Run(ctx, w.versionQueries(keys)...)
	if err != nil {
		return nil, err
	}
	known := map[string]*sqlsink.Version{}
	for _, row := range results[1].Rows {
		key := make([]string, len(row)-1)
		for i := range key {
			key[i] = string(row[i])
		}
		if v, ok := sqlsink.NumberVersion(string(row[len(key)])); ok {
			known[sqlsink.MapKey(key)] = v
		}
	}
	for _, row := range results[2].Rows {
		if v, ok := sqlsink.NumberVersion(string(row[1])); ok {
			known[sqlsink.MapKey(sqlsink.ParseKey(string(row[0])))] = v
		}
	}
	return known, nil
}

// versionQueries returns the lock, the query for existing rows and the query for deleted rows.
func (w *writer) versionQueries(keys [][]string) []Query {
	var names TextArray
	for _, key := range keys {
		names.Add(sqlsink.KeyText(key))
	}
	version := "t." + Quote(w.Plan.Version) + "::text"
	if c := w.table.find(w.Plan.Version); c != nil && (c.class == instant || c.class == zonedInstant) {
		version = "(extract(epoch from t." + Quote(w.Plan.Version) + ") * 1000000)::text"
	}
	sent := keyRows(w.keys, keys)
	from, params := sent.fromClause()
	var key []string
	for i := range w.keys {
		key = append(key, "n."+sent.rawColumn(i))
	}
	existing := fmt.Sprintf("select %s, %s from %s as t join %s on %s",
		strings.Join(key, ", "), version, w.target(), from, joinColumns(w.keys, "t.? = n.?", " and "))
	deleted := "select key, version::text from " + w.qualified(internalTables[1].name) +
		" where table_oid = $1::oid and key = any($2)"
	return []Query{
		w.tableLock(),
		{SQL: existing, Params: params},
		{SQL: deleted, Params: []Param{Text(w.table.oid), names.Param()}},
	}
}

// recordDeletions returns statements that store the versions of deleted rows and remove the entries of rows that exist
// again.
func (w *writer) recordDeletions(changes []*sqlsink.Change) []Query {
	if w.Plan.Version == "" {
		return nil
	}
	var gone, versions, back TextArray
	for _, c := range changes {
		if c.Write {
			back.Add(sqlsink.KeyText(c.Key))
		} else {
			gone.Add(sqlsink.KeyText(c.Key))
			versions.Add(c.Version.String())
		}
	}
	deleted := w.qualified(internalTables[1].name)
	return []Query{
		{SQL: "delete from " + deleted + " where table_oid = $1::oid and key = any($2)", Params: []Param{Text(w.table.oid), back.Param()}},
		{SQL: "insert into " + deleted + " select $1::oid, k, v::numeric from unnest($2, $3) as u(k, v) on conflict (table_oid, key) do update set version = excluded.version",
			Params: []Param{Text(w.table.oid), gone.Param(), versions.Param()}},
	}
}
