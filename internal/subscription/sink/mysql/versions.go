package mysql

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// mark returns the table's identifier in gesta_deleted.
func (w *writer) mark() string { return markOfRows(w.target(), w.table) }

func markOfRows(target string, t *table) string { return target + " " + t.mark }

// hash returns a key's digest as a literal. Long keys do not fit in an index.
func hash(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(appendBytes(nil, sum[:]))
}

// Versions reads the versions of existing and deleted rows. It takes a lock that serializes workers until the
// transaction ends.
func (w *writer) Versions(ctx context.Context, keys [][]string) (map[string]*sqlsink.Version, error) {
	if len(keys) == 0 {
		return nil, nil
	}
	hashes := make([]string, len(keys))
	for i, key := range keys {
		hashes[i] = hash(sqlsink.KeyText(key))
	}
	guard := w.table.find(w.plan.Version)
	if guard == nil {
		guard = &column{name: w.plan.Version}
	}
	deletedTableName, mark := w.Qualified(deletedTable), Text(w.mark())
	// locks until the transaction ends
	turn := "insert into %s values (%s, %s, '', '') on duplicate key update version = version"
	results, err := w.session.Query(ctx, strings.Join([]string{
		fmt.Sprintf(turn, deletedTableName, mark, hash("")),
		fmt.Sprintf("select %s, %s from %s where %s", joinColumns(w.keys, "?", ", "), Quote(guard.name), w.target(), w.in(keys)),
		fmt.Sprintf("select `key`, version from %s where mark = %s and hash in (%s)",
			deletedTableName, mark, strings.Join(hashes, ", ")),
	}, "; "))
	if err != nil {
		return nil, err
	}
	known := map[string]*sqlsink.Version{}
	for _, row := range results[0] {
		key := w.keyOf(row)
		if v := sqlsink.ParseVersion(versionText(row[len(key)].String)); v != nil {
			known[sqlsink.MapKey(key)] = v
		}
	}
	for _, row := range results[1] {
		if v := sqlsink.ParseVersion(row[1].String); v != nil {
			known[sqlsink.MapKey(sqlsink.ParseKey(row[0].String))] = v
		}
	}
	return known, nil
}

// versionText converts a DATETIME value to RFC 3339, and returns other values unchanged.
func versionText(s string) string {
	if t, err := time.Parse("2006-01-02 15:04:05", s); err == nil {
		return t.Format(time.RFC3339Nano)
	}
	return s
}

// recordDeletions stores the versions of deleted rows, and removes the entries of rows that exist again.
func (w *writer) recordDeletions(changes []*sqlsink.Change) {
	if w.plan.Version == "" {
		return
	}
	deletedTableName, mark := w.Qualified(deletedTable), Text(w.mark())
	for _, c := range changes {
		key := sqlsink.KeyText(c.Key)
		if c.Write {
			w.session.Script.Add(fmt.Sprintf("delete from %s where mark = %s and hash = %s", deletedTableName, mark, hash(key)))
		} else {
			w.session.Script.Add(fmt.Sprintf("insert into %s values (%s, %s, %s, %s) on duplicate key update version = values(version)",
				deletedTableName, mark, hash(key), Text(key), Text(c.Version.String())))
		}
	}
}
