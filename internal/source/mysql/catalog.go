package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableName is a database and the name in it.
type tableName struct{ schema, name string }

func (t tableName) String() string { return t.schema + "." + t.name }

// table is what the catalog says of a table that is captured.
type table struct {
	tableName
	rows    uint64 // an estimate
	columns []catalogued
	key     []string // its columns, in the index's order
	problem error    // it can never be captured
}

type catalogued struct {
	name, typ string
	data      string // the type without its length
	charset   string
	filled    bool // rows that were there before the column have a value in it
	nullable  bool
}

// in makes a condition for some tables.
func in(schema, name string, all []tableName) (condition string, args []any) {
	places := make([]string, len(all))
	for i, t := range all {
		places[i] = "(" + schema + " = ? and " + name + " = ?)"
		args = append(args, t.schema, t.name)
	}
	return "(" + strings.Join(places, " or ") + ")", args
}

// findTables looks the declared tables up. One that is not there is missing in the result.
func findTables(ctx context.Context, db asker, names []tableName) (map[tableName]*table, error) {
	where, args := in("table_schema", "table_name", names)
	all, err := ask(ctx, db, "select table_schema, table_name, table_type, engine, table_rows from information_schema.tables where "+where, args...)
	if err != nil {
		return nil, err
	}
	found := map[tableName]*table{}
	for _, row := range all {
		t := &table{tableName: tableName{row[0], row[1]}}
		t.rows, _ = strconv.ParseUint(row[4], 10, 64)
		t.problem = t.refuse(row[2], row[3])
		found[t.tableName] = t
	}
	all, err = ask(ctx, db, `select table_schema, table_name, column_name, column_type, data_type, coalesce(character_set_name, ''),
		column_default is not null and column_default <> 'NULL' or is_nullable = 'NO' or extra like '%GENERATED%' and extra not like 'DEFAULT%' or
		extra like '%auto_increment%', is_nullable = 'YES' from information_schema.columns where `+where+" order by ordinal_position", args...)
	if err != nil {
		return nil, err
	}
	for _, row := range all {
		if t := found[tableName{row[0], row[1]}]; t != nil {
			t.columns = append(t.columns, catalogued{row[2], row[3], strings.ToLower(row[4]), row[5], row[6] == "1", row[7] == "1"})
		}
	}
	maps.DeleteFunc(found, func(_ tableName, t *table) bool { return len(t.columns) == 0 }) // it was dropped just now
	all, err = ask(ctx, db, "select table_schema, table_name, column_name from information_schema.statistics where index_name = 'PRIMARY' and "+where+
		" order by seq_in_index", args...)
	for _, row := range all {
		if t := found[tableName{row[0], row[1]}]; t != nil {
			t.key = append(t.key, row[2])
		}
	}
	return found, err
}

func (t *table) refuse(kind, engine string) error {
	switch {
	case kind == "SYSTEM VERSIONED":
		return stop("cannot capture %s: system-versioned tables are not supported, because the binlog includes their history rows", t)
	case kind != "BASE TABLE":
		return stop("cannot capture %s: it is not a base table; list the underlying tables instead", t)
	case !slices.Contains([]string{"InnoDB", "MyRocks", "ROCKSDB", "TokuDB", "ndbcluster"}, engine):
		return stop("%[1]s uses the non-transactional engine %[2]s; run: alter table %[3]s engine = InnoDB", t, engine, quoted(t.schema, t.name))
	}
	return nil
}

// named are the columns whose types the binlog does not show.
func (t *table) named() map[string]string {
	all := map[string]string{}
	for _, c := range t.columns {
		if c.data == "uuid" || c.data == "inet4" || c.data == "inet6" {
			all[c.name] = c.data
		}
	}
	return all
}

// mark is what a table was when it was read.
type mark struct {
	// Columns have a name, a type and a character set, with spaces between them; the name comes last.
	Columns []string `json:"columns"`
	// Key has the columns that name a row.
	Key []string `json:"key"`
	// To is where its rows go: the topic, and what their keys begin with. Excluded are the columns that are left out.
	To       string   `json:"to"`
	Excluded []string `json:"excluded"`
	// Unread: the rows that are there have not come yet.
	Unread bool `json:"unread"`
	// After is the key of the last row that was read.
	After []string `json:"after"`
	// Read is when all of it was read last, in seconds.
	Read int64 `json:"read,omitempty"`
}

// markOf notes what a table is, and what the declaration says of it.
func (o *Origin) markOf(t *table) *mark {
	m := &mark{Key: t.key}
	for _, c := range t.columns {
		m.Columns = append(m.Columns, strings.ReplaceAll(c.typ, " ", "_")+" "+c.charset+" "+c.name)
	}
	if o.declared != nil {
		rows, of := databaseOf(o.declared.MySQL, o.address.Database), &cdc.Relation{Schema: t.schema, Table: t.name}
		m.To = cdc.TopicOf(o.declared, of) + "/" + rows.KeyPrefix(o.declared, of)
		for _, c := range t.columns {
			if rows.Excludes(of, c.name) {
				m.Excluded = append(m.Excluded, c.name)
			}
		}
	}
	return m
}

// changed says why a table has to be read again, or nothing.
func (m *mark) changed(now *mark, t *table) string {
	switch {
	case len(m.Key) > 0 && len(now.Key) > 0 && !slices.Equal(m.Key, now.Key):
		return "has a different primary key"
	case m.To != "" && m.To != now.To:
		return "has a different target topic or key prefix"
	case slices.ContainsFunc(m.Excluded, func(name string) bool { return !slices.Contains(now.Excluded, name) }):
		return "has a column that is no longer excluded"
	}
	was, gone := map[string][]string{}, len(m.Columns)
	for _, text := range m.Columns {
		parts := strings.SplitN(text, " ", 3)
		was[parts[2]] = parts
	}
	for _, c := range t.columns {
		if was[c.name] != nil {
			gone--
		}
	}
	for i, c := range t.columns {
		switch before, now := was[c.name], strings.SplitN(now.Columns[i], " ", 3); {
		case before == nil && (c.filled || gone > 0): // it can be one that had another name
			return "has a new column " + c.name + " that may contain values"
		case before != nil && !slices.Equal(before, now) && !longer(before[0], now[0]):
			return "has a modified column " + c.name
		}
	}
	return ""
}

// longer reports whether a type merely takes longer texts than before.
func longer(was, now string) bool {
	var from, to int
	for _, typ := range []string{"varchar(%d)", "varbinary(%d)"} {
		if _, err := fmt.Sscanf(was, typ, &from); err != nil {
			continue
		}
		_, err := fmt.Sscanf(now, typ, &to)
		return err == nil && to >= from
	}
	return false
}

// same reports whether the cursor says already what a table is.
func (m *mark) same(now *mark) bool {
	return m.To == now.To && slices.Equal(m.Columns, now.Columns) && slices.Equal(m.Key, now.Key) && slices.Equal(m.Excluded, now.Excluded)
}

// split parts a table's name. The database of the address goes without saying.
func split(name, home string) (schema, table string) {
	if schema, table = resource.SplitDatabase(name); schema == "" {
		schema = home
	}
	return schema, table
}

// databaseOf says what the rows of MySQL are like.
func databaseOf(s *resource.MySQLSource, home string) *cdc.Database {
	return &cdc.Database{
		Tables: s.Tables, Excluded: s.ExcludeColumns, Folded: true, Home: home, Split: func(name string) (schema, table string) { return split(name, home) },
		NotUTF8: "the row contains text that is invalid in its column's character set",
		Codec:   func(c *cdc.Column) cdc.Codec { return codecs[c.Type] },
	}
}
