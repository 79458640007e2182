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
		name := tableName{found[0][3], found[0][4]}
		filters, err := f.connector.publications.filters(ctx, sql, []tableName{name}, f.server.version)
		if err != nil {
			return nil, 0, err
		}
		published = filters[name].columns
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

// errAltered returns the transient error for a table whose definition changed while it was being read.
func errAltered(t *table) error {
	err := fmt.Errorf("table %s was altered, renamed or dropped during its snapshot; restarting the source", t)
	if t.matched {
		return fmt.Errorf("%w: %w", err, source.ErrReopen)
	}
	return err
}

// publishedLayout returns a table's current layout. It fails if the table has been replaced or is not published.
func (f *feed) publishedLayout(ctx context.Context, t *table) (*layout, error) {
	layouts, err := f.readLayouts(ctx, f.sql, []tableName{t.tableName()})
	switch l := layouts[t.tableName()]; {
	case err != nil:
		return nil, err
	case l == nil || oidOf(l.rel) != t.oid || len(l.rel.Columns) == 0 && !l.unpublished:
		return nil, errAltered(t)
	case l.unpublished:
		return nil, fmt.Errorf("table %s is no longer in publication %s", t, f.connector.publications.name)
	default:
		return l, nil
	}
}
