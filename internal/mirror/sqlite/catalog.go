package sqlite

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Identify returns the IDs of tables.
func (dialect) Identify(ctx context.Context, s *sink.Session, names []mirror.Name) ([]sqlsink.TableID, error) {
	list, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	found, err := queryStrings(ctx, s, `select name, sql from sqlite_schema
		where type = 'table' and name collate nocase in (select value ->> 'table' from json_each(?))`, string(list))
	byName := make(map[string]sqlsink.TableID, len(found))
	for _, row := range found {
		byName[strings.ToLower(row[0])] = sqlitetable.IDOf(row[1])
	}
	ids := make([]sqlsink.TableID, len(names))
	for i, name := range names {
		ids[i] = byName[strings.ToLower(name.Table)]
	}
	return ids, err
}

// Pin returns the definitions of each table and its indexes. The transaction already has the file's write lock.
func (dialect) Pin(ctx context.Context, s *sink.Session, names []mirror.Name) (versions []string, err error) {
	list, err := json.Marshal(names)
	if err != nil {
		return nil, err
	}
	found, err := queryStrings(ctx, s, `select (select coalesce(group_concat(sql), '') from sqlite_schema
		where type in ('table', 'index') and tbl_name collate nocase = value ->> 'table') from json_each(?) order by key`, string(list))
	if versions = slices.Concat(found...); slices.Contains(versions, "") {
		return nil, subscription.ErrCheckpointConflict
	}
	return versions, err
}

// Describe reads a table from the catalog. Its Detail is the parsed definition.
func (dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	query := func(ctx context.Context, query string, args ...any) ([][]string, error) {
		return queryStrings(ctx, s, query, args...)
	}
	t, err := sqlitetable.Describe(ctx, query, name)
	if err != nil || t == nil {
		return nil, err
	}
	ddl := parseDDL(t.Detail.(sqlitetable.Detail).Definition)
	if ddl == nil {
		return nil, fmt.Errorf("%s is a view or a virtual table; rename it, or exclude the table from the source", name)
	}
	t.Detail = ddl
	for _, c := range t.Columns { // spell the types as ColumnTypes does
		c.Type = asciiLower(c.Type)
	}
	return t, nil
}
