package postgres

import (
	"context"
	"encoding/json"
	"strings"
)

// table is the catalog information about a captured table.
type table struct {
	schema, name string
	oid          string
	kind         string // "r" for ordinary, "p" for partitioned
	owned        bool
	identified   bool   // has a replica identity, so updates and deletes can be published
	keyed        bool   // it has a key that identifies its rows
	generatedKey string // a generated column of the key, if there is one
	rows         uint64
}

func (t *table) String() string { return t.schema + "." + t.name }

func (t *table) quoted() string { return quoted(t.schema, t.name) }

// identified is a SQL condition that is true if table c has a replica identity. Without one, a published UPDATE or
// DELETE fails.
const identified = `(c.relreplident = 'f' or exists(select from pg_index i where i.indrelid = c.oid and i.indisvalid and i.indimmediate
	and case c.relreplident when 'd' then i.indisprimary when 'i' then i.indisreplident else false end))`

// allIdentified is the same condition for table t, or for all its leaves if it is partitioned.
const allIdentified = `not exists(select from pg_class c where (c.oid = t.oid and t.relkind = 'r' or c.oid in
	(select relid from pg_partition_tree(t.oid) where isleaf)) and not ` + identified + `)`

// keyed is a SQL condition that is true if table t has a row key.
const keyed = `exists(select from pg_index i where i.indrelid = t.oid
	and case t.relreplident when 'i' then i.indisreplident else i.indisprimary end)`

// limitation describes which rows or changes of a table cannot be captured and why. It returns "" if there are none.
func (t *table) limitation() string {
	const hidden = " has no usable replica identity (it is set to nothing, or the primary key is deferrable): "
	switch {
	case t.identified && t.keyed:
		return ""
	case t.identified:
		return t.String() + " has no primary key: changes are captured, but existing rows are not. Add a primary key"
	case t.keyed:
		return t.String() + hidden + "updates and deletes are not captured. Set a replica identity, then resync the source"
	}
	return t.String() + " has no primary key: only inserts are captured, not existing rows, updates or deletes. " +
		"Add a primary key, then resync the source"
}

// tablesSQL describes the tables whose names are passed as JSON, for example [["public", "orders"]]. The row estimate
// of a partitioned table is the sum over its leaves.
const tablesSQL = `select n.nspname, t.relname, t.oid, t.relkind, t.relpersistence, pg_has_role(t.relowner, 'usage'),
	has_table_privilege(t.oid, 'select'), row_security_active(t.oid),
	` + allIdentified + `,
	` + keyed + `,
	(select coalesce(sum(greatest(c.reltuples, 0)), 0)::bigint from pg_class c where c.oid = t.oid and t.relkind = 'r' or c.oid in
		(select relid from pg_partition_tree(t.oid) where isleaf)),
	exists(select from pg_trigger g where g.tgrelid = t.oid and g.tgname = 'ts_insert_blocker'),
	(select min(a.attname::text) from pg_index i join pg_attribute a on a.attrelid = t.oid and a.attnum = any(i.indkey[:i.indnkeyatts - 1])
		where i.indrelid = t.oid and a.attgenerated <> '' and case t.relreplident when 'i' then i.indisreplident else i.indisprimary end)
	from json_array_elements($1::json) w join pg_namespace n on n.nspname = w->>0 join pg_class t on t.relnamespace = n.oid and t.relname = w->>1`

// findTables looks up the selected tables and returns the names of the missing ones. It fails if a table can never be
// captured.
func findTables(ctx context.Context, sql session, names []tableName) (tables []*table, absent []string, err error) {
	wanted, err := json.Marshal(names)
	if err != nil {
		return nil, nil, err
	}
	all, err := sql.query(ctx, tablesSQL, string(wanted))
	if err != nil {
		return nil, nil, err
	}
	found := map[tableName]*table{}
	for _, row := range all {
		t := &table{schema: row[0], name: row[1], oid: row[2], kind: row[3], owned: row[5] == "t", identified: row[8] == "t", keyed: row[9] == "t"}
		t.generatedKey = row[12]
		_ = json.Unmarshal([]byte(row[10]), &t.rows) // an estimate
		if err := t.checkSupported(row, sql); err != nil {
			return nil, nil, err
		}
		found[tableName{t.schema, t.name}] = t
	}
	for _, name := range names {
		if t := found[name]; t != nil {
			tables = append(tables, t)
		} else {
			absent = append(absent, strings.Join(name[:], "."))
		}
	}
	return tables, absent, nil
}

// requireTables returns an error if fewer than the given number of tables exist.
func (f *feed) requireTables(tables int) error {
	if len(f.tables) >= tables {
		return nil
	}
	return stop("table %s not found; create it, or remove it from the source", f.absent[0])
}

// checkSupported returns an error with the remedy if the table cannot be captured. row is its row of tablesSQL.
func (t *table) checkSupported(row []string, sql session) error {
	switch {
	case t.kind != "r" && t.kind != "p":
		return stop("cannot capture %s: views and foreign tables are not supported; list the underlying tables instead", t)
	case row[4] != "p":
		return stop("%s is unlogged or temporary, so its changes are not in the WAL; run: alter table %s set logged", t, t.quoted())
	case row[11] == "t":
		return stop("cannot capture %s: TimescaleDB hypertables are not supported, because their changes are published under chunk names", t)
	case row[6] != "t":
		return stop("permission denied for table %s; grant select on %s to the source's role", t, t.quoted())
	case row[7] == "t":
		return stop("row-level security would hide rows of %s; give the source's role the bypassrls attribute", t)
	}
	return nil
}

// errKeyNotPublished returns the error for a table whose rows cannot be distinguished, because the stream omits a key
// column.
func errKeyNotPublished(t *table, column string) error {
	return stop("cannot capture %s: its key column %s is not published, because it is generated or the publication omits it. "+
		"Publish the column, or choose another key with: alter table %s replica identity using index INDEX", t, column, t.quoted())
}

// tableName is a schema name and a table name.
type tableName [2]string

func (n tableName) String() string { return n[0] + "." + n[1] }
