package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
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

// probeName replaces the wildcards of a pattern, to form the name of a matching table that does not exist.
const probeName = "x0probe"

// unlistable returns the patterns that can match tables which are hidden from the source's user, each with the name of
// a database in place of its database pattern. A database that the user cannot see counts only if a pattern names it.
func (c *catalog) unlistable(ctx context.Context, found map[string]*table) (all []tableName, err error) {
	if c.patterns == nil {
		return nil, nil
	}
	databases, err := queryRows(ctx, c.sql, "select schema_name from information_schema.schemata order by 1")
	if err != nil {
		return nil, err
	}
	var candidates []tableName
	for _, p := range c.patterns.Patterns() {
		if !resource.IsPattern(p.Schema) {
			candidates = append(candidates, tableName{p.Schema, p.Table})
			continue
		}
		for _, row := range databases {
			if t := c.fold(tableName{row[0], p.Table}); resource.MatchesName(p.Schema, t.schema) {
				candidates = append(candidates, t)
			}
		}
	}
	for _, t := range candidates {
		probe := tableName{t.schema, strings.ReplaceAll(t.name, "*", probeName)}
		if name := c.nameOf(probe); name == "" || found[name] != nil || c.lists(probe) || slices.Contains(all, t) {
			continue
		}
		denied, err := c.denies(ctx, probe)
		if err != nil {
			return nil, err
		}
		if denied {
			all = append(all, t)
		}
	}
	return all, nil
}

// unlistableWarning describes a result of catalog.unlistable.
func unlistableWarning(t tableName) string {
	return fmt.Sprintf("%s can match tables that the source's user cannot see, and those are not captured; grant select on "+
		"%s.*, or list the tables by name", t, quoted(t.schema))
}
