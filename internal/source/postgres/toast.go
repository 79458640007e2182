package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// complete fetches the unchanged TOAST values that pgoutput omitted from an update and that the row's event stream does
// not have either. That happens after a key change, and when the source started without a snapshot. A Committed entity
// always needs them, because it replaces the previous one. The row is read
// once the change is visible to other sessions. If the row has been updated or deleted since, the replication stream
// delivers that change too.
func (f *feed) complete(ctx context.Context, c *Change, at changePos) error {
	if c.Op != opUpdate {
		return nil
	}
	if c.Complete(); !f.connector.fromEnd && !f.connector.entities && !c.ChangesKey() {
		return nil
	}
	missing := c.MissingColumns()
	if len(missing) == 0 {
		return nil
	}
	c.ReadAhead = true
	if err := f.awaitVisible(ctx, at.xid); err != nil {
		return err
	}
	t := f.byName[nameOf(c.Relation)]
	if t == nil || t.oid != oidOf(c.Relation) {
		return nil // the table was replaced or renamed, so a new snapshot follows
	}
	if !f.connector.publications.userManaged && !f.excluded.applies(c.Relation) {
		_, err := f.fetch(ctx, t, c, missing, nil)
		return err
	}
	if known := f.columnCache[t.oid]; known != nil {
		if found, err := f.fetchCaptured(ctx, t, c, missing, known); found || err != nil {
			return err
		}
	}
	current, err := f.lockColumns(ctx, t)
	if err == nil {
		_, err = f.fetchCaptured(ctx, t, c, missing, current)
	}
	if sqlState(err) == "42P01" {
		err = errNeedsSnapshot
	} else if err != nil && !errors.Is(err, errNeedsSnapshot) {
		return err
	}
	_, ended := f.sql.run(ctx, "rollback")
	return cmp.Or(ended, err)
}

// errNeedsSnapshot reports that only a snapshot can supply a value, because its column or table has been renamed or
// dropped since, or because the text of the key may not identify its row.
var errNeedsSnapshot = errors.New("the value cannot be fetched")

// publishedColumns caches which columns of a table are published, so that fetching a TOAST value needs no catalog
// query.
type publishedColumns struct {
	rel         *Relation
	fingerprint string // the value of fingerprintSQL when the columns were read
}

// fingerprintSQL returns an expression whose value changes when a table is replaced, a column is added, dropped or
// renamed, or the table's entry in a publication changes. A statement that reads the table locks it before it takes
// its snapshot, so the value agrees with how that statement resolves column names.
func fingerprintSQL(t *table) string {
	return fmt.Sprintf(`concat(%[1]s::oid,
		array(select attname from pg_catalog.pg_attribute where attrelid = %[1]s and attnum > 0 order by attnum),
		array(select r.oid from pg_catalog.pg_publication_rel r where r.prrelid = %[1]s order by 1))`,
		literal(t.quoted())+"::regclass")
}

// lockColumns begins a transaction in which a table cannot be altered, and reads and caches its published columns.
func (f *feed) lockColumns(ctx context.Context, t *table) (*publishedColumns, error) {
	if _, err := f.sql.run(ctx, beginLocked(t)); err != nil {
		return nil, err
	}
	l, err := f.publishedLayout(ctx, t)
	if err != nil {
		return nil, err
	}
	found, err := f.sql.run(ctx, "select "+fingerprintSQL(t))
	if err != nil {
		return nil, err
	}
	if f.columnCache == nil {
		f.columnCache = map[string]*publishedColumns{}
	}
	f.columnCache[t.oid] = &publishedColumns{l.rel, found[0][0]}
	return f.columnCache[t.oid], nil
}

// fetchCaptured is like fetch, but skips the missing columns that are excluded or that are not among the published
// columns in l. The table can be ahead of the stream, so a name from the stream may by now refer to such a column.
func (f *feed) fetchCaptured(ctx context.Context, t *table, c *Change, missing []string, l *publishedColumns) (bool, error) {
	rel, err := f.excluded.markExcluded(ctx, l.rel, attnumsOf(l.rel))
	if err != nil {
		return false, err
	}
	if slices.ContainsFunc(c.Relation.Columns, func(sent Column) bool {
		return !sent.Excluded && slices.Contains(missing, sent.Name) &&
			slices.ContainsFunc(rel.Columns, func(now Column) bool { return now.Number == sent.Number && now.Name != sent.Name })
	}) {
		return false, errNeedsSnapshot
	}
	captured := slices.DeleteFunc(slices.Clone(missing), func(name string) bool {
		return !slices.ContainsFunc(rel.Columns, func(c Column) bool { return c.Name == name && !c.Excluded })
	})
	if len(captured) == 0 {
		return false, nil
	}
	return f.fetch(ctx, t, c, captured, l)
}

// fetchSQL returns the columns of a row, a marker that is NULL if the row does not exist, and the OID of the table that
// was read. A separate query for the OID could miss two tables that swap their names and swap them back.
const fetchSQL = `select r.*, %[4]s::regclass::oid from (select) one left join (select %[1]s, true from %[2]s where %[3]s) r on true`

// fetch reads the missing columns of a changed row from its table, and reports whether it found the row. If l is not
// nil, it finds the row only if the table still has those columns.
func (f *feed) fetch(ctx context.Context, t *table, c *Change, missing []string, l *publishedColumns) (bool, error) {
	from := t.quoted()
	if t.kind != "p" {
		from = "only " + from // a table that inherits from it can have a row with the same key
	}
	names, where, params := make([]string, len(missing)), []string{}, []string{}
	for i, name := range missing {
		names[i] = quoted(name)
	}
	mayMiss := false
	for i, column := range c.Relation.Columns {
		if column.Key {
			mayMiss = mayMiss || f.sql.mayMiss(c.New[i].Text)
			params = append(params, string(c.New[i].Text))
			where = append(where, fmt.Sprintf("%s = $%d", quoted(column.Name), len(params)))
		}
	}
	if len(where) == 0 {
		return false, nil
	}
	if l != nil {
		params = append(params, l.fingerprint)
		where = append(where, fmt.Sprintf("%s = $%d", fingerprintSQL(t), len(params)))
	}
	query := fmt.Sprintf(fetchSQL, strings.Join(names, ", "), from, strings.Join(where, " and "), literal(t.quoted()))
	result := f.sql.ExecParams(ctx, query, paramsOf(params), nil, nil, nil).Read()
	if sqlState(result.Err) == "42703" && l != nil {
		return false, nil // the stream is behind a change of the table
	} else if sqlState(result.Err) == "42703" || sqlState(result.Err) == "42P01" {
		return false, errNeedsSnapshot
	}
	if result.Err != nil {
		return false, result.Err
	}
	row := result.Rows[0]
	values, found, oid := row[:len(missing)], row[len(missing)] != nil, string(row[len(missing)+1])
	if oid != t.oid || !found && mayMiss {
		return false, errNeedsSnapshot
	}
	if !found || len(result.Rows) > 1 {
		return false, nil
	}
	for i, value := range values {
		column := &c.Relation.Columns[slices.IndexFunc(c.Relation.Columns, func(c Column) bool { return c.Name == missing[i] })]
		if fitsColumn(column, result.FieldDescriptions[i].DataTypeOID, value) {
			c.Fill(missing[i:i+1], values[i:i+1])
		}
	}
	return true, nil
}

// fitsColumn reports whether a queried value of the given base type is valid for a streamed column. If it is not, the
// table is ahead of the stream, and a later change or snapshot supplies the value.
func fitsColumn(c *Column, typ uint32, value []byte) bool {
	tooLong := c.SQLType.Kind == tabledef.Text && c.SQLType.Length > 0 && utf8.RuneCount(value) > c.SQLType.Length
	return typ == c.Type && !tooLong && (value != nil || !c.NotNull)
}

// awaitVisible waits until the writes of the given transactions are visible to other sessions. The replication stream
// can deliver a transaction before that.
func (f *feed) awaitVisible(ctx context.Context, xids ...uint32) error {
	return cdc.Poll(ctx, visibilityInterval, func() (bool, error) {
		now, err := currentSnapshot(ctx, f.sql)
		return !slices.ContainsFunc(xids, func(xid uint32) bool { return !now.sees(xid) }), err
	})
}
