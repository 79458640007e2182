package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/source"
)

// attributesSQL lists all columns of the table with OID $1, including dropped ones, in attribute order.
const attributesSQL = `select a.attname, a.attisdropped, a.attgenerated <> '', n.nspname, c.relname
	from pg_attribute a join pg_class c on c.oid = a.attrelid join pg_namespace n on n.oid = c.relnamespace
	where a.attrelid = $1 and a.attnum > 0 order by a.attnum`

// attributes returns all columns of a table, including dropped ones, so that attribute n is at index n-1. It also
// returns a WAL position that is later than the query.
func (f *feed) attributes(ctx context.Context, sql session, oid string) (all []attribute, now LSN, err error) {
	found, err := sql.query(ctx, attributesSQL, oid)
	if err != nil {
		return nil, 0, err
	}
	var published []string
	if len(found) > 0 {
		t := &table{schema: found[0][3], name: found[0][4]}
		if published, _, _, err = f.connector.publications.lookup(ctx, sql, t, f.server.version); err != nil {
			return nil, 0, err
		}
	}
	for i, row := range found {
		a := attribute{Number: i + 1, Name: row[0], Dropped: row[1] == "t"}
		// Before version 18, generated columns are never sent, although pg_publication_tables can list them.
		generated := row[2] == "t" && (published == nil || f.server.version < 180000)
		a.Sent = !a.Dropped && !generated && (published == nil || slices.Contains(published, a.Name))
		all = append(all, a)
	}
	position, err := sql.query(ctx, "select pg_current_wal_insert_lsn()")
	if err != nil {
		return nil, 0, err
	}
	err = now.UnmarshalText([]byte(position[0][0]))
	return all, now, err
}

// beginLocked starts a read-only transaction in which a table cannot be altered or renamed. The lock is the one that
// any SELECT takes. It is acquired before the snapshot, so catalog queries agree with how column names resolve.
func beginLocked(t *table) string {
	return beginReadOnly + "; lock table only " + t.quoted() + " in access share mode"
}

// attributeNumbers returns the attribute number that each column name of a relation has now. It fails if a column is
// missing or the table's name refers to another table.
func attributeNumbers(ctx context.Context, sql session, t *table, rel *Relation) ([]int, error) {
	found, err := sql.query(ctx, attributesSQL, oidOf(rel))
	if err != nil {
		return nil, err
	}
	numbers := make([]int, len(rel.Columns))
	for i, c := range rel.Columns {
		numbers[i] = 1 + slices.IndexFunc(found, func(row []string) bool {
			return row[0] == c.Name && row[3] == rel.Schema && row[4] == rel.Table
		})
		if numbers[i] == 0 {
			return nil, errAltered(t)
		}
	}
	return numbers, nil
}

// errAltered returns the transient error for a table whose definition changed while it was being read.
func errAltered(t *table) error {
	err := fmt.Errorf("table %s was altered, renamed or dropped during its snapshot; restarting the source", t)
	if t.matched {
		return fmt.Errorf("%w: %w", err, source.ErrReopen)
	}
	return err
}

// publishedRelation returns the published columns of a table as it is now, with their attribute numbers and the
// publication's row filter. The caller holds the lock of beginLocked.
func (f *feed) publishedRelation(ctx context.Context, sql session, t *table) (rel *Relation, numbers []int, where string, err error) {
	columns, where, err := f.connector.publications.columnsAndFilter(ctx, sql, t, f.server.version)
	if err != nil {
		return nil, nil, "", err
	}
	if rel, err = (typeCache{}).relation(ctx, sql, t, columns); err != nil {
		return nil, nil, "", err
	}
	if len(rel.Columns) == 0 {
		return nil, nil, "", errAltered(t)
	}
	numbers, err = attributeNumbers(ctx, sql, t, rel)
	return rel, numbers, where, err
}
