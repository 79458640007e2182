package mysql

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// hash returns a key's digest as a literal. Long keys do not fit in an index.
func hash(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(mysqltable.AppendBytes(nil, sum[:]))
}

// Versions reads the versions of existing and deleted rows. It takes a lock that serializes workers until the
// transaction ends.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	hashes := make([]string, len(keys))
	for i, key := range keys {
		hashes[i] = hash(sqlsink.KeyText(key))
	}
	deletedTableName, mark := w.dialect.Qualified(deletedTable), w.dialect.VersionMark(w.Table.Quoted, w.Table.ID)
	// locks until the transaction ends
	turn := "insert into %s values (%s, %s, '', '') on duplicate key update version = version"
	if err := w.session.sendQueued(ctx); err != nil {
		return nil, err
	}
	results, err := w.session.Query(ctx, strings.Join([]string{
		fmt.Sprintf(turn, deletedTableName, mark, hash("")),
		fmt.Sprintf("select %s, %s from %s where %s", sqltable.List(w.Keys), mysqltable.Quote(w.Plan.Version), w.Table.Quoted, w.keyRows(w.Keys, keys).AnyKey()),
		fmt.Sprintf("select `key`, version from %s where mark = %s and hash in (%s)",
			deletedTableName, mark, strings.Join(hashes, ", ")),
	}, "; "))
	if err != nil {
		return nil, err
	}
	existing := results[0].strings()
	for _, row := range existing {
		w.canonicalize(row)
		if t, err := time.Parse(time.DateTime, row[len(w.Keys)]); err == nil {
			row[len(w.Keys)] = t.Format(time.RFC3339Nano)
		}
	}
	return sqlsink.ParseVersions(existing, results[1].strings()), nil
}

// recordDeletions stores the versions of deleted rows, and removes the entries of rows that exist again.
func (w *writer) recordDeletions(changes []*sqlsink.Change) {
	if w.Plan.Version == "" {
		return
	}
	deletedTableName, mark := w.dialect.Qualified(deletedTable), w.dialect.VersionMark(w.Table.Quoted, w.Table.ID)
	for _, c := range changes {
		key := sqlsink.KeyText(c.Key)
		if c.Write {
			w.session.Script.Add(fmt.Sprintf("delete from %s where mark = %s and hash = %s", deletedTableName, mark, hash(key)))
		} else {
			w.session.Script.Add(fmt.Sprintf("insert into %s values (%s, %s, %s, %s) on duplicate key update version = values(version)",
				deletedTableName, mark, hash(key), mysqltable.Text(key), mysqltable.Text(c.Version.String())))
		}
	}
}
