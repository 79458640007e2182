package mysql

import (
	"context"
	"slices"
)

// denies reports whether the server refuses to read all columns of a table for lack of privileges. The table need not
// exist, because the server checks the privileges first.
func (c *catalog) denies(ctx context.Context, t tableName) (bool, error) {
	_, err := queryRows(ctx, c.sql, "select * from "+quoted(t.schema, t.name)+" limit 0")
	if n := errorNumber(err); n != 0 {
		return n == errTableDenied || n == errColumnDenied || n == errDatabaseDenied, nil
	}
	return false, err
}

// errPartial returns the error for a table of which the source's user can read only some columns. The catalog and a
// snapshot lack the others, whereas the binlog has them.
func errPartial(t *table) error {
	return stop("the source's user lacks the SELECT privilege on the whole table %s, so a snapshot would omit columns; "+
		"grant select on %s, and use exclude_columns for the columns that must not be captured", t, quoted(t.schema, t.name))
}

// checkReadable returns an error if a snapshot of a table would omit columns. It assumes that the omission is intended
// if exclude_columns lists a column that the user cannot see.
func (s *settings) checkReadable(t *table) error {
	hidden := func(name string) bool { return t.column(name) < 0 }
	if t.partial && !slices.ContainsFunc(s.rows.ExcludedNames(t.schema, t.name), hidden) {
		return errPartial(t)
	}
	return nil
}
