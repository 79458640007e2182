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

// columnDetail is the Detail of a mirror.Column.
type columnDetail struct {
	affinity sqlitetable.Affinity
	// key is set if the column is part of the primary key.
	key bool
}

// idOf identifies an existing table by its CREATE statement.
func idOf(create string) sqlsink.TableID {
	id := sqlsink.TableID{Exists: true}
	if at := sink.MarkPattern.FindStringSubmatch(create); at != nil {
		id.Mark = at[1]
	}
	return id
}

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
		byName[strings.ToLower(row[0])] = idOf(row[1])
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

// Describe reads a table from the catalog.
func (dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	found, err := queryStrings(ctx, s, "select sql from sqlite_schema where type in ('table', 'view') and name = ? collate nocase", name.Table)
	if len(found) == 0 {
		return nil, err
	}
	ddl := parseDDL(found[0][0])
	if ddl == nil {
		return nil, fmt.Errorf("%s is a view or a virtual table; rename it, or exclude the table from the source", name)
	}
	t := &mirror.Table{Name: name, ID: idOf(ddl.sql), Detail: ddl}
	columns, err := queryStrings(ctx, s, `select name, lower(type), "notnull" or pk > 0, hidden > 1, pk > 0 from pragma_table_xinfo(?)`, name.Table)
	if err != nil {
		return nil, err
	}
	for _, row := range columns {
		stores := sqlitetable.AffinityOf(row[1])
		if row[1] == untyped || row[1] == "any" && ddl.option("strict") >= 0 {
			stores = sqlitetable.Blob
		}
		t.Columns = append(t.Columns, &mirror.Column{Name: row[0], Type: row[1], NotNull: row[2] == "1", Generated: row[3] == "1",
			Detail: columnDetail{affinity: stores, key: row[4] == "1"}})
	}
	return t, describeKeys(ctx, s, t)
}

func describeKeys(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	key, err := queryStrings(ctx, s, "select name from pragma_table_info(?) where pk > 0 order by pk", t.Name.Table)
	if err != nil {
		return err
	}
	t.Key = slices.Concat(key...)
	parts, err := queryStrings(ctx, s, `select c.seqno, c.name, i.partial or c.name is null
		from pragma_index_list(?) i, pragma_index_info(i.name) c where i."unique" and i.origin <> 'pk' order by i.seq, c.seqno`, t.Name.Table)
	for _, row := range parts {
		if row[0] == "0" {
			t.Unique = append(t.Unique, []string{})
		}
		if index := &t.Unique[len(t.Unique)-1]; row[2] == "1" {
			*index = nil
		} else if *index != nil {
			*index = append(*index, row[1])
		}
	}
	return err
}
