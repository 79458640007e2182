package postgres

import (
	"context"
	"encoding/json"
)

// table is the catalog information about a selected table.
type table struct {
	schema, name string
	oid          string
	kind         string // "r" for ordinary, "p" for partitioned
	matched      bool   // a pattern selects it, and the source does not list it
	owned        bool
	// publishedApart is set for a partitioned table if the publication lacks publish_via_partition_root.
	publishedApart bool
	key            rowKey
	declaredKey    bool // the key is the primary key or the replica identity, rather than another unique index
	deferrable     bool // the key is a deferrable primary key
	// publishesUpdates means that it belongs in the main publication rather than the inserts-only one.
	publishesUpdates bool
	// immediatePrimaryKey means that it has a primary key that is not deferrable, which gives new partitions an identity.
	immediatePrimaryKey bool
	// hasIdentity means that its updates and deletes can be published, and that they identify their rows.
	hasIdentity  bool
	generatedKey string // a generated column of the key, if there is one
	// unpublishedGenerated lists the generated columns that no replica identity may include, which rules out FULL.
	unpublishedGenerated string
	// identityIsUnpublished means that its replica identity, or that of a partition, includes such a column.
	identityIsUnpublished bool
	// rejectsWrites means that its updates and deletes fail for that reason, because the user's publication has them.
	rejectsWrites bool
	rows          uint64 // an estimate
	unsupported   error  // why it cannot be captured, if so
}

func (t *table) String() string { return t.schema + "." + t.name }

func (t *table) quoted() string { return quoted(t.schema, t.name) }

func (t *table) tableName() tableName { return tableName{t.schema, t.name} }

func (t *table) keyed() bool { return len(t.key) > 0 }

// canUseFullIdentity reports whether REPLICA IDENTITY FULL would let the table's updates and deletes be published.
func (t *table) canUseFullIdentity() bool { return t.unpublishedGenerated == "" }

// isIdentityIndex is a SQL condition that is true if index i is the replica identity of table c.
const isIdentityIndex = `case c.relreplident when 'd' then i.indisprimary when 'i' then i.indisreplident else false end`

// hasIdentitySQL is a SQL condition that is true if c, a leaf of table t, has a replica identity that publication p can
// publish. Without one, a published UPDATE or DELETE fails.
const hasIdentitySQL = `((c.relreplident = 'f' or exists(select from pg_index i
		where i.indrelid = c.oid and i.indisvalid and i.indimmediate and ` + isIdentityIndex + `))
	and not ` + identityIsUnpublishedSQL + `)`

// leavesSQL is a SQL expression for the OIDs of the tables that store the rows of table t. As an array, it lets the
// planner use an index instead of scanning the catalog for each table.
const leavesSQL = `case when t.relkind = 'p' then array(select relid::oid from pg_partition_tree(t.oid) where isleaf) else array[t.oid] end`

// allHaveIdentitySQL is a SQL condition that is true if hasIdentitySQL is true for all leaves of table t.
const allHaveIdentitySQL = `not exists(select from pg_class c where c.oid = any(` + leavesSQL + `) and not ` + hasIdentitySQL + `)`

// leafOmitsKeySQL is a SQL condition that is true if the replica identity of a partition of table t is an index that
// lacks a column of t's declared key. Columns are matched by name, because their numbers can differ.
const leafOmitsKeySQL = `t.relkind = 'p' and exists(select from pg_index i
	join pg_attribute k on k.attrelid = t.oid and k.attnum = any(i.indkey[:i.indnkeyatts - 1])
	join pg_class c on c.oid = any(` + leavesSQL + `)
	join pg_index j on j.indrelid = c.oid and case c.relreplident when 'd' then j.indisprimary when 'i' then j.indisreplident end
	join pg_attribute a on a.attrelid = c.oid and a.attname = k.attname
	where i.indrelid = t.oid and ` + isDeclaredKey + ` and a.attnum <> all(j.indkey[:j.indnkeyatts - 1]))`

// tablesSQL describes the tables whose names are passed as JSON, for example [["public", "orders"]]. $2 is the
// publication. The row estimate of a partitioned table is the sum over its leaves.
const tablesSQL = `select n.nspname, t.relname, t.oid, t.relkind, t.relpersistence, pg_has_role(t.relowner, 'usage'),
	has_table_privilege(t.oid, 'select'), row_security_active(t.oid),
	` + allHaveIdentitySQL + `,
	t.relreplident = 'f' and not exists(select from pg_class c where c.oid = any(` + leavesSQL + `) and c.relreplident <> 'f'),
	(select coalesce(sum(greatest(c.reltuples, 0)), 0)::bigint from pg_class c where c.oid = any(` + leavesSQL + `)),
	(select true from pg_trigger g where g.tgrelid = t.oid and g.tgname = 'ts_insert_blocker'),
	(select min(a.attname::text) from pg_index i join pg_attribute a on a.attrelid = t.oid and a.attnum = any(i.indkey[:i.indnkeyatts - 1])
		where i.indrelid = t.oid and a.attgenerated <> '' and ` + isDeclaredKey + `),
	(select i.indimmediate from pg_index i where i.indrelid = t.oid and ` + isDeclaredKey + `),
	` + keysColumn + `,
	(select true from pg_attribute a where a.attrelid = t.oid and a.attnum > 0 and not a.attisdropped and a.attgenerated = '' limit 1),
	t.relkind = 'p' and not p.pubviaroot,
	` + leafOmitsKeySQL + `,
	(select i.indimmediate from pg_index i where i.indrelid = t.oid and i.indisprimary),
	array_to_string(` + unpublishedGeneratedSQL + `, ', '),
	(select bool_or(` + identityIsUnpublishedSQL + `) from pg_class c where c.oid = any(` + leavesSQL + `)),
	p.pubupdate or p.pubdelete
	from json_array_elements($1::json) w join pg_namespace n on n.nspname = w->>0 join pg_class t on t.relnamespace = n.oid and t.relname = w->>1
	left join pg_publication p on p.pubname = $2`

// findTables looks up those of the given tables that exist.
func (f *feed) findTables(ctx context.Context, sql session, names []tableName) (map[tableName]*table, error) {
	all, err := sql.query(ctx, tablesSQL, jsonText(names), f.connector.publications.name)
	if err != nil {
		return nil, err
	}
	found := map[tableName]*table{}
	for _, row := range all {
		if row[6] == "" { // dropped during the query
			continue
		}
		t := &table{schema: row[0], name: row[1], oid: row[2], kind: row[3], owned: row[5] == "t", generatedKey: row[12]}
		t.declaredKey, t.deferrable, t.publishedApart = row[13] != "", row[13] == "f", row[16] == "t"
		// Without a declared key, only complete old rows identify a row. Only inserts are published for an outbox.
		t.publishesUpdates = row[8] == "t" && (t.declaredKey || row[9] == "t") && !f.connector.outbox
		t.hasIdentity = t.publishesUpdates && row[17] != "t"
		t.immediatePrimaryKey = row[18] == "t"
		t.unpublishedGenerated, t.identityIsUnpublished = storedName(row[19]), row[20] == "t"
		t.rejectsWrites = t.identityIsUnpublished && row[21] == "t" && f.connector.publications.userManaged
		if t.key, err = f.chooseKey(t.tableName(), t.oid, row[14]); err != nil {
			return nil, err
		}
		_ = json.Unmarshal([]byte(row[10]), &t.rows) // an estimate
		t.unsupported = f.checkSupported(t, row)
		found[t.tableName()] = t
	}
	return found, nil
}

// checkSupported returns an error with the remedy if a table cannot be captured. row is its row of tablesSQL.
func (f *feed) checkSupported(t *table, row []string) error {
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
	case row[15] != "t":
		return stop("cannot capture %s: it has no columns", t)
	// From version 18 on, an existing publication can include generated columns.
	case t.generatedKey != "" && !f.connector.outbox && (f.server.version < 180000 || !f.connector.publications.userManaged):
		return errKeyNotPublished(t, t.generatedKey)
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

func nameOf(rel *Relation) tableName { return tableName{rel.Schema, rel.Table} }
