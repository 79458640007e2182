package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/event/tabledef"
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
	key         []string
	primary     bool  // the table has a PRIMARY KEY
	problem     error // why the table cannot be captured, if so
	ignored     bool  // it is a view or a sequence, which patterns do not select
	partial     bool  // the source's user cannot read some of its columns, which are then missing from columns
	denied      bool  // the source's user may not see its complete definition
	mariadb     bool
	types       declaredTypes
	foreignKeys []foreignKey
	// unorderedKey reports that a unique index has a key column as a prefix or in descending order.
	unorderedKey bool
}

// catalogColumn describes a column as information_schema reports it. typ is the full type, such as varchar(20).
type catalogColumn struct {
	name, typ  string
	dataType   string // the type name without its length
	charset    string
	collation  string
	backfilled bool // adding the column gives existing rows a value
	nullable   bool
	key        bool // part of the table's key
}

// catalog looks up the selected tables in information_schema.
type catalog struct {
	*selection
	sql    querier
	server *server
}

// all returns the selected tables by their names in the checkpoint. It fails unless every listed table can be captured.
// more names further tables to look up, which may be missing from the server's list of tables for lack of privileges.
func (c *catalog) all(ctx context.Context, more ...tableName) (map[string]*table, error) {
	names, err := c.selectedNames(ctx)
	if err != nil {
		return nil, err
	}
	names = append(names, more...)
	found, err := c.find(ctx, names...)
	if err != nil {
		return nil, err
	}
	return found, c.require(found, names, func(string) bool { return false })
}

// selectedNames returns the names of the listed tables, and of the visible tables that match a pattern.
func (c *catalog) selectedNames(ctx context.Context) ([]tableName, error) {
	names := slices.Collect(maps.Values(c.listed))
	if c.patterns != nil {
		all, err := queryRows(ctx, c.sql, "select table_schema, table_name from information_schema.tables")
		if err != nil {
			return nil, err
		}
		for _, row := range all {
			if t := (tableName{row[0], row[1]}); c.nameOf(t) != "" {
				names = append(names, t)
			}
		}
	}
	return names, nil
}

// require returns an error if one of the named tables is listed and missing, or cannot be captured although it is
// listed or has been captured so far.
func (c *catalog) require(found map[string]*table, names []tableName, captured func(name string) bool) error {
	for _, name := range names {
		t, listed := found[c.nameOf(name)], c.lists(name)
		switch {
		case t == nil && listed:
			return stop("table %s not found or not readable; create it, grant select on it, or remove it from the source", name)
		case t == nil || t.problem == nil:
		case listed:
			return t.problem
		case captured(c.nameOf(name)):
			return stop("%v, or add the table to exclude_tables", t.problem)
		}
	}
	return nil
}

// find looks up selected tables, and returns those that exist by their names in the checkpoint.
func (c *catalog) find(ctx context.Context, names ...tableName) (map[string]*table, error) {
	described, err := c.describe(ctx, names)
	if err != nil {
		return nil, err
	}
	var tables []*table
	seen := map[tableName]bool{}
	for _, name := range names {
		t := described[c.fold(name)]
		if t == nil {
			t = &table{tableName: name, problem: stop("the source's user cannot read %s; grant select on it", name)}
		}
		if !seen[c.fold(name)] && (!t.ignored || c.lists(name)) {
			seen[c.fold(name)], tables = true, append(tables, t)
		}
	}
	if err := c.inspect(ctx, tables); err != nil {
		return nil, err
	}
	found := map[string]*table{}
	for _, t := range tables {
		key, listed := c.nameOf(t.tableName), c.lists(t.tableName)
		if other := found[key]; other != nil {
			return nil, stop("tables %s and %s have the same qualified name; add one of them to exclude_tables",
				quoted(t.schema, t.name), quoted(other.schema, other.name))
		}
		if t.problem == nil && !listed {
			t.problem = t.checkColumns()
		}
		if t.problem == nil && !listed && (t.denied || t.partial) { // denied also covers invisible columns
			t.problem = errPartial(t)
		}
		if described[c.fold(t.tableName)] != nil || t.denied && !listed {
			found[key] = t
		}
	}
	return found, nil
}

// findOne looks up a captured table. It returns nil without an error if a pattern selects the table and it is missing.
func (c *catalog) findOne(ctx context.Context, name tableName) (*table, error) {
	found, err := c.find(ctx, name)
	if err == nil {
		err = c.require(found, []tableName{name}, func(string) bool { return true })
	}
	if err != nil {
		return nil, err
	}
	return found[c.nameOf(name)], nil
}

// inspect sets the declared types, the foreign keys and the flags denied and partial of tables. It uses SHOW CREATE
// TABLE, because MariaDB's information_schema hides constraints from a user who has only the SELECT privilege. That
// statement also waits for a DDL statement that is committing, so the server's GTID set afterwards includes every
// statement that the catalog has shown.
func (c *catalog) inspect(ctx context.Context, tables []*table) error {
	queries := make([]string, len(tables))
	for i, t := range tables {
		queries[i] = "show create table " + quoted(t.schema, t.name)
	}
	results, err := queryEach(ctx, c.sql, queries)
	for i := 0; err == nil && i < len(results); i++ {
		err = c.inspectOne(ctx, tables[i], results[i].rows, results[i].err)
	}
	return err
}

// inspectOne evaluates the result of SHOW CREATE TABLE. It needs further queries only if the user lacks privileges.
func (c *catalog) inspectOne(ctx context.Context, t *table, all [][]string, err error) error {
	n := errorNumber(err)
	if t.denied = n == errTableDenied || n == errDatabaseDenied; t.denied { // the user may have privileges on some columns
		all, err = queryRows(ctx, c.sql, foreignKeysSQL, t.schema, t.name)
	}
	if err != nil && !tableChanged(err) {
		return err
	}
	types, incomplete := map[string]string{}, t.denied
	for _, column := range t.columns {
		types[column.name] = declaredAs(column.typ)
	}
	for _, row := range all {
		s := &statement{sqllex.MySQL.Scan(row[1]), t.schema}
		s.accept("create", "table")
		s.table()
		if s = s.group(); s == nil {
			continue
		}
		t.foreignKeys = append(t.foreignKeys, s.foreignKeys()...)
		for _, d := range s.declarations() {
			if i := t.column(d.name); i < 0 {
				incomplete = true
			} else if d.typ == declaredJSON {
				types[t.columns[i].name] = d.typ
			}
		}
	}
	t.types = newDeclaredTypes(types)
	if !incomplete || len(t.columns) == 0 {
		return nil
	}
	t.partial, err = c.denies(ctx, t.tableName)
	return err
}

// foreignKeysSQL returns each foreign key of a table in the form of SHOW CREATE TABLE.
const foreignKeysSQL = `select '', concat('create table t (foreign key (',
		group_concat('"', replace(k.column_name, '"', '""'), '"' order by k.ordinal_position), ') references "',
		replace(min(k.referenced_table_schema), '"', '""'), '"."', replace(min(k.referenced_table_name), '"', '""'), '" (',
		group_concat('"', replace(k.referenced_column_name, '"', '""'), '"' order by k.ordinal_position),
		') on delete ', min(r.delete_rule), ' on update ', min(r.update_rule), ')')
	from information_schema.referential_constraints r
	join information_schema.key_column_usage k using (constraint_schema, table_name, constraint_name)
	where constraint_schema = ? and table_name = ? and k.referenced_table_name is not null
	group by constraint_name order by constraint_name`

// column returns the index of a column, or -1. It ignores case.
func (t *table) column(name string) int {
	return slices.IndexFunc(t.columns, func(c catalogColumn) bool { return strings.EqualFold(c.name, name) })
}

// describeSQL lists the tables, columns and unique indexes that match a condition.
const describeSQL = `select table_schema, table_name, table_type, engine, table_rows from information_schema.tables where %[1]s;
	select table_schema, table_name, column_name, column_type, data_type, character_set_name, collation_name,
		column_default is not null and column_default <> 'NULL' or is_nullable = 'NO' or extra like '%%GENERATED%%' and extra not like 'DEFAULT%%' or
		extra like '%%auto_increment%%', is_nullable = 'YES', column_key = 'PRI' from information_schema.columns where %[1]s order by ordinal_position;
	select table_schema, table_name, index_name, column_name, sub_part is not null or collation <> 'A'
		from information_schema.statistics where non_unique = 0 and %[1]s order by seq_in_index`

// queryCatalog runs describeSQL for tables in one round trip.
func (c *catalog) queryCatalog(ctx context.Context, names []tableName) (results [3][][]string, err error) {
	bySchema := map[string][]any{}
	for _, t := range names {
		bySchema[t.schema] = append(bySchema[t.schema], t.name)
	}
	var queries []string
	var args []any
	for schema, tables := range bySchema {
		where := "table_schema = ? and table_name = ?" // MariaDB reads the whole directory for any other condition
		if len(tables) > 1 {
			where = "table_schema = ? and table_name in (?" + strings.Repeat(", ?", len(tables)-1) + ")"
		}
		queries = append(queries, fmt.Sprintf(describeSQL, where))
		args = append(args, slices.Repeat(append([]any{schema}, tables...), len(results))...)
	}
	if len(queries) == 0 {
		return results, nil
	}
	sets, err := querySets(ctx, c.sql, strings.Join(queries, "; "), args...)
	for i, set := range sets {
		results[i%len(results)] = append(results[i%len(results)], set...)
	}
	return results, err
}

// describe returns the existing tables among the named ones, by folded name.
func (c *catalog) describe(ctx context.Context, names []tableName) (map[tableName]*table, error) {
	results, err := c.queryCatalog(ctx, names)
	if err != nil {
		return nil, err
	}
	found, into := map[tableName]*table{}, map[tableName]*table{}
	for _, row := range results[0] {
		t := &table{tableName: tableName{row[0], row[1]}, mariadb: c.server.mariadb}
		t.rows, _ = strconv.ParseUint(row[4], 10, 64)
		t.problem = t.checkSupported(row[2], row[3])
		t.ignored = row[2] != "BASE TABLE" && row[2] != "SYSTEM VERSIONED"
		found[t.tableName] = t
	}
	for _, row := range results[1] {
		// Two spellings of a database can return the same column.
		if t := found[tableName{row[0], row[1]}]; t != nil && !slices.ContainsFunc(t.columns, func(c catalogColumn) bool { return c.name == row[2] }) {
			t.columns = append(t.columns, catalogColumn{row[2], row[3], strings.ToLower(row[4]), row[5], row[6], row[7] == "1", row[8] == "1", row[9] == "1"})
		}
	}
	indexes := map[tableName]map[string][]string{}
	for _, row := range results[2] {
		name := tableName{row[0], row[1]}
		if t := found[name]; t != nil && row[4] != "0" {
			i := t.column(row[3])
			t.unorderedKey = t.unorderedKey || i >= 0 && t.columns[i].key
		}
		if indexes[name] == nil {
			indexes[name] = map[string][]string{}
		}
		if !slices.Contains(indexes[name][row[2]], row[3]) {
			indexes[name][row[2]] = append(indexes[name][row[2]], row[3])
		}
	}
	for name, t := range found {
		t.chooseKey(indexes[name])
		if slices.ContainsFunc(t.key, func(name string) bool { return t.column(name) < 0 }) {
			t.key = nil // altered between the queries; the stream will deliver the statement
		}
		// A view has no columns if its tables are gone. A table without columns was dropped between the queries.
		if len(t.columns) > 0 || t.ignored {
			into[c.fold(name)] = t
		}
	}
	return into, nil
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

// checkColumns returns an error with the remedy if the binlog's values of a column cannot be decoded.
func (t *table) checkColumns() error {
	for _, c := range t.columns {
		if strings.HasSuffix(c.typ, " COMPRESSED*/") {
			return stop("cannot capture %s: column %s is COMPRESSED, which is not supported; remove the attribute", t, c.name)
		}
	}
	return nil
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
		Tables: s.Tables, Excluded: s.ExcludeColumns, CaseInsensitive: true, Engine: tabledef.MySQL, DefaultSchema: defaultDB, Split: func(name string) (schema, table string) { return splitTableName(name, defaultDB) },
		InvalidUTF8Reason: "the row contains text that is invalid in its column's character set",
		Codec:             func(c *cdc.Column) cdc.Codec { return codecs[c.Type] },
	}
}
