package mysql

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableName is a database name and a table name.
type tableName struct{ schema, name string }

func (t tableName) String() string { return t.schema + "." + t.name }

// table is the catalog information about a captured table.
type table struct {
	tableName
	rows    uint64 // estimated row count
	columns []catalogColumn
	// key lists, in index order, the columns of the primary key or of the unique index that the server uses instead.
	key     []string
	primary bool   // the table has a PRIMARY KEY
	cascade string // describes a cascading foreign key; set only by feed.findCascades
	problem error  // why the table can never be captured, if so
}

// catalogColumn describes a column as information_schema reports it. typ is the full type, such as varchar(20).
type catalogColumn struct {
	name, typ  string
	dataType   string // the type name without its length
	charset    string
	backfilled bool // adding the column gives existing rows a value
	nullable   bool
	key        bool // part of the table's key
}

// tablesCondition returns a SQL condition that matches the given tables, and its arguments.
func tablesCondition(schema, name string, all []tableName) (condition string, args []any) {
	places := make([]string, len(all))
	for i, t := range all {
		places[i] = "(" + schema + " = ? and " + name + " = ?)"
		args = append(args, t.schema, t.name)
	}
	return "(" + strings.Join(places, " or ") + ")", args
}

// findTables looks up the selected tables. Tables that do not exist are omitted from the result.
func findTables(ctx context.Context, db querier, names []tableName) (map[tableName]*table, error) {
	where, args := tablesCondition("table_schema", "table_name", names)
	all, err := queryRows(ctx, db, "select table_schema, table_name, table_type, engine, table_rows from information_schema.tables where "+where, args...)
	if err != nil {
		return nil, err
	}
	found := map[tableName]*table{}
	for _, row := range all {
		t := &table{tableName: tableName{row[0], row[1]}}
		t.rows, _ = strconv.ParseUint(row[4], 10, 64)
		t.problem = t.checkSupported(row[2], row[3])
		found[t.tableName] = t
	}
	all, err = queryRows(ctx, db, `select table_schema, table_name, column_name, column_type, data_type, coalesce(character_set_name, ''),
		column_default is not null and column_default <> 'NULL' or is_nullable = 'NO' or extra like '%GENERATED%' and extra not like 'DEFAULT%' or
		extra like '%auto_increment%', is_nullable = 'YES', column_key = 'PRI' from information_schema.columns where `+where+" order by ordinal_position", args...)
	if err != nil {
		return nil, err
	}
	for _, row := range all {
		if t := found[tableName{row[0], row[1]}]; t != nil {
			t.columns = append(t.columns, catalogColumn{row[2], row[3], strings.ToLower(row[4]), row[5], row[6] == "1", row[7] == "1", row[8] == "1"})
		}
	}
	// dropped between the two queries
	maps.DeleteFunc(found, func(_ tableName, t *table) bool { return len(t.columns) == 0 })
	all, err = queryRows(ctx, db, "select table_schema, table_name, index_name, column_name from information_schema.statistics "+
		"where non_unique = 0 and "+where+" order by seq_in_index", args...)
	indexes := map[tableName]map[string][]string{}
	for _, row := range all {
		name := tableName{row[0], row[1]}
		if indexes[name] == nil {
			indexes[name] = map[string][]string{}
		}
		indexes[name][row[2]] = append(indexes[name][row[2]], row[3])
	}
	for name, t := range found {
		t.chooseKey(indexes[name])
	}
	return found, err
}

// chooseKey sets the table's key from its unique indexes, which map names to columns. Without a primary key, the server
// promotes a unique index on NOT NULL columns, and marks its columns as the key in both the catalog and the binlog.
func (t *table) chooseKey(indexes map[string][]string) {
	if t.key, t.primary = indexes["PRIMARY"]; t.primary {
		return
	}
	var marked []string
	for _, c := range t.columns {
		if c.key {
			marked = append(marked, c.name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(indexes)) {
		if columns := indexes[name]; len(columns) == len(marked) && cdc.ContainsAll(columns, marked) {
			t.key = columns
			return
		}
	}
}

// checkSupported returns an error with the remedy if a table of this type and storage engine cannot be captured.
func (t *table) checkSupported(kind, engine string) error {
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

// mariadbTypes returns the columns whose types the binlog does not identify, with their type names.
func (t *table) mariadbTypes() map[string]string {
	all := map[string]string{}
	for _, c := range t.columns {
		if c.dataType == "uuid" || c.dataType == "inet4" || c.dataType == "inet6" {
			all[c.name] = c.dataType
		}
	}
	return all
}

// hashColumn matches the names of the columns that MariaDB appends to a table for unique indexes on long values.
var hashColumn = regexp.MustCompile(`^DB_ROW_HASH_\d+$`)

// hides reports whether a column of the binlog is internal to MariaDB, so that queries do not return it.
func (t *table) hides(name string) bool {
	return hashColumn.MatchString(name) && !slices.ContainsFunc(t.columns, func(c catalogColumn) bool { return c.name == name })
}

// checkColumns returns an error with the remedy if the binlog's values of a column cannot be decoded.
func (t *table) checkColumns() error {
	for _, c := range t.columns {
		if strings.HasSuffix(c.typ, " COMPRESSED*/") {
			return stop("cannot capture %s: column %s is COMPRESSED, which is not supported; remove the attribute", t, c.name)
		}
	}
	return nil
}

// tableState records a table's definition as of its snapshot. It is part of the checkpoint.
type tableState struct {
	// Columns holds one string per column: its type, character set and name, separated by spaces.
	Columns []string `json:"columns"`
	// Nullable lists the columns that allow NULL.
	Nullable []string `json:"nullable"`
	// Dropped lists, in lower case, the names that columns have lost by a drop or a rename. Events and their copies
	// still have values under these names.
	Dropped []string `json:"dropped"`
	// Key lists the key columns.
	Key []string `json:"key"`
	// FormerKeys lists the table's earlier keys, each as entries of Columns.
	FormerKeys [][]string `json:"former_keys"`
	// Cascade describes a foreign key whose cascading changes are missing from the binlog, if there is one.
	Cascade string `json:"cascade"`
	// To is the target topic and key prefix. Excluded lists the excluded columns.
	To       string   `json:"to"`
	Excluded []string `json:"excluded"`
	// Unread is set until the table's snapshot is complete.
	Unread bool `json:"unread"`
	// Again requests another snapshot after the current one, whose earlier rows may be out of date.
	Again bool `json:"again"`
	// After is the key of the last row that the snapshot has read.
	After []string `json:"after"`
	// Read is when the last snapshot completed, in Unix seconds.
	Read int64 `json:"read,omitempty"`
}

// stateOf returns a table's current state, including its target and excluded columns.
func (cn *Connector) stateOf(t *table) *tableState {
	m := &tableState{Key: t.key, Cascade: t.cascade}
	for _, c := range t.columns {
		m.Columns = append(m.Columns, strings.ReplaceAll(c.typ, " ", "_")+" "+c.charset+" "+c.name)
		if c.nullable {
			m.Nullable = append(m.Nullable, c.name)
		}
	}
	if cn.declared != nil {
		rows, rel := databaseOf(cn.declared.MySQL, cn.address.Database), &cdc.Relation{Schema: t.schema, Table: t.name}
		m.To = cdc.TopicOf(cn.declared, rel) + "/" + rows.KeyPrefix(cn.declared, rel)
		for _, c := range t.columns {
			if rows.Excludes(rel, c.name) {
				m.Excluded = append(m.Excluded, c.name)
			}
		}
	}
	return m
}

// inherit copies the history of a table from its previous state. dropped lists the names that a statement has removed,
// which the catalog may already show again.
func (s *tableState) inherit(was *tableState, dropped []string) {
	names := s.columnNames()
	gone := slices.DeleteFunc(was.columnNames(), func(name string) bool { return slices.Contains(names, name) })
	s.Dropped = slices.Concat(was.Dropped, dropped, gone)
	slices.Sort(s.Dropped)
	s.Dropped, s.Read = slices.Compact(s.Dropped), was.Read
	s.FormerKeys = was.FormerKeys
	if key := was.keyColumns(); len(key) > 0 && !slices.Equal(key, s.keyColumns()) {
		same := func(other []string) bool { return slices.Equal(key, other) }
		s.FormerKeys = append(slices.DeleteFunc(slices.Clone(was.FormerKeys), same), key)
	}
}

// keyColumns returns the entries of Columns that form the key.
func (s *tableState) keyColumns() []string {
	return slices.DeleteFunc(slices.Clone(s.Columns), func(entry string) bool {
		return !slices.Contains(s.Key, strings.SplitN(entry, " ", 3)[2])
	})
}

// columnNames returns the names of the columns in lower case.
func (s *tableState) columnNames() (names []string) {
	for _, text := range s.Columns {
		names = append(names, strings.ToLower(strings.SplitN(text, " ", 3)[2]))
	}
	return names
}

// changed returns why a table needs a new snapshot, or "".
func (s *tableState) changed(now *tableState, t *table) string {
	switch {
	case len(now.Key) > 0 && !slices.Equal(s.Key, now.Key):
		return "has a different key"
	case s.Cascade != "" && now.Cascade == "":
		return "no longer has a cascading foreign key"
	case s.To != "" && s.To != now.To:
		return "has a different target topic or key prefix"
	case slices.ContainsFunc(s.Excluded, func(name string) bool { return !slices.Contains(now.Excluded, name) }):
		return "has a column that is no longer excluded"
	}
	was, gone := map[string][]string{}, len(s.Columns)
	for _, text := range s.Columns {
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
		case before == nil && (c.backfilled || gone > 0 || slices.Contains(s.Dropped, strings.ToLower(c.name))):
			// if another column is gone, this one may be its new name
			return "has a new column " + c.name + " that may contain values"
		case before != nil && (before[1] != now[1] || before[0] != now[0] && !widened(before[0], now[0])):
			return "has a modified column " + c.name
		case !c.nullable && slices.Contains(s.Nullable, c.name):
			return "has a column " + c.name + " that no longer allows NULL"
		}
	}
	return ""
}

// widened reports whether a type change only increases the maximum length.
func widened(was, now string) bool {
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

// same reports whether the stored state already matches the current one.
func (s *tableState) same(now *tableState) bool {
	return s.To == now.To && s.Cascade == now.Cascade && slices.Equal(s.Columns, now.Columns) && slices.Equal(s.Key, now.Key) &&
		slices.Equal(s.Excluded, now.Excluded) && slices.Equal(s.Nullable, now.Nullable) && slices.Equal(s.Dropped, now.Dropped)
}

// splitTableName parses a table name from the source's configuration, database.table or just table. A name without a
// database belongs to defaultDB, the database in the source's URL.
func splitTableName(name, defaultDB string) (schema, table string) {
	if schema, table = resource.SplitDatabase(name); schema == "" {
		schema = defaultDB
	}
	return schema, table
}

// databaseOf returns the cdc.Database for a MySQL source. defaultDB is the database in the source's URL.
func databaseOf(s *resource.MySQLSource, defaultDB string) *cdc.Database {
	return &cdc.Database{
		Tables: s.Tables, Excluded: s.ExcludeColumns, Folded: true, Home: defaultDB, Split: func(name string) (schema, table string) { return splitTableName(name, defaultDB) },
		NotUTF8: "the row contains text that is invalid in its column's character set",
		Codec:   func(c *cdc.Column) cdc.Codec { return codecs[c.Type] },
	}
}
