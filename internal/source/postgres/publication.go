package postgres

import (
	"context"
	"slices"
	"strconv"
	"strings"
)

// publications are the publications that a source streams. A source that manages its own has a second one for tables
// without a replica identity. It publishes only inserts, because publishing updates and deletes would make them fail in
// the application.
type publications struct {
	name string
	// userManaged is set for an existing publication that the user manages.
	userManaged bool
}

// inserts returns the name of the inserts-only publication. Names are limited to 63 bytes, so it keeps the end of the
// base name, which makes it unique.
func (p publications) inserts() string { return p.name[max(0, len(p.name)-55):] + "_inserts" }

// names returns the names of the publications to stream.
func (p publications) names() []string {
	if p.userManaged {
		return []string{p.name}
	}
	return []string{p.name, p.inserts()}
}

// formatPublicationNames formats names for the publication_names option.
func formatPublicationNames(names []string) string {
	all := make([]string, len(names))
	for i, name := range names {
		all[i] = quoted(name)
	}
	return strings.Join(all, ",")
}

// optionsSQL returns the options of publication $1 in the format of publications.options.
const optionsSQL = `select format('publish = %L, publish_via_partition_root = %s', concat_ws(', ',
	case when pubinsert then 'insert' end, case when pubupdate then 'update' end, case when pubdelete then 'delete' end,
	case when pubtruncate then 'truncate' end), pubviaroot::text) from pg_publication where pubname = $1`

// options returns the options that the source needs for one of the publications.
func (p publications) options(name string) string {
	publish := "insert, update, delete, truncate"
	if name == p.inserts() {
		publish = "insert"
	}
	return "publish = '" + publish + "', publish_via_partition_root = true"
}

// ensure makes the source's own publications have their options and exactly the given tables.
func (p publications) ensure(ctx context.Context, sql session, tables []*table) error {
	for _, name := range p.names() {
		all, err := sql.query(ctx, optionsSQL, name)
		if err != nil {
			return err
		}
		if len(all) > 0 {
			if !p.userManaged && all[0][0] != p.options(name) {
				if _, err = sql.run(ctx, "alter publication "+quoted(name)+" set ("+p.options(name)+")"); err != nil {
					return err
				}
			}
			continue
		}
		if p.userManaged {
			return stop("publication %s not found; create it (%s), or omit the publication field", name, p.statement(name, tables))
		}
		if _, err = sql.run(ctx, p.statement(name, tables)); sqlState(err) == "42501" {
			return p.permissionError(tables)
		} else if err != nil {
			return err
		}
	}
	if p.userManaged {
		return p.covers(ctx, sql, tables)
	}
	return p.syncTables(ctx, sql, tables)
}

// statement returns the SQL that creates one of the publications.
func (p publications) statement(name string, tables []*table) string {
	var names []string
	for _, t := range tables {
		if t.publishesUpdates == (name != p.inserts()) {
			names = append(names, t.quoted())
		}
	}
	sql := "create publication " + quoted(name)
	if len(names) > 0 {
		sql += " for table only " + strings.Join(names, ", only ")
	}
	return sql + " with (" + p.options(name) + ")"
}

// permissionError returns an error with the statement that the tables' owner must run instead.
func (p publications) permissionError(tables []*table) error {
	var without []string
	identity := "or set replica identity full"
	for _, t := range tables {
		if t.publishesUpdates {
			continue
		}
		without = append(without, t.String())
		if !t.canUseFullIdentity() {
			identity = "if it is missing, and set replica identity default"
		}
	}
	sql := p.statement(p.name, tables)
	if len(without) > 0 {
		return stop("the source's role is not permitted to publish the tables. First add a primary key to %s, %s. Then ask the "+
			"table owner to run: %s; and configure the source with publication: %s", strings.Join(without, ", "), identity, sql, p.name)
	}
	return stop("the source's role cannot publish the tables because it does not own them. Ask the table owner to "+
		"run: %s; and configure the source with publication: %s", sql, p.name)
}

// covers returns an error if a user-managed publication lacks one of the tables.
func (p publications) covers(ctx context.Context, sql session, tables []*table) error {
	published, err := p.members(ctx, sql)
	if i := slices.IndexFunc(tables, func(t *table) bool { return published[t.tableName()] == nil }); err == nil && i >= 0 {
		return p.errNotIncluded(tables[i])
	}
	return err
}

// errNotIncluded returns the error for a table that a user-managed publication lacks.
func (p publications) errNotIncluded(t *table) error {
	if t.publishedApart {
		return stop("publication %s publishes the rows of %s under its partitions' names; run: alter publication %s set "+
			"(publish_via_partition_root = true)", p.name, t, quoted(p.name))
	}
	return stop("publication %s does not include table %s; run: alter publication %s add table %s", p.name, t, quoted(p.name), t.quoted())
}

// brokenTablesSQL finds tables whose row filter uses a column outside the replica identity, or whose column list omits
// part of it. PostgreSQL reports this only when a row is updated or deleted.
const brokenTablesSQL = `select n.nspname || '.' || t.relname from pg_publication p join pg_publication_rel r on r.prpubid = p.oid
	join pg_class t on t.oid = r.prrelid join pg_namespace n on n.oid = t.relnamespace
	left join pg_index i on i.indrelid = t.oid and case t.relreplident when 'd' then i.indisprimary when 'i' then i.indisreplident else false end
	where p.pubname = $1 and (p.pubupdate or p.pubdelete) and (
		r.prattrs is not null and (t.relreplident = 'f' or exists(select from unnest(i.indkey[:i.indnkeyatts - 1]) k where k <> all(r.prattrs)))
		or t.relreplident <> 'f' and exists(select from regexp_matches(r.prqual::text, ':varattno (\d+)', 'g') m where m[1]::int2 <> all(i.indkey[:i.indnkeyatts - 1])))`

// configWarnings warns if a user-managed publication omits operations, or makes updates and deletes fail upstream.
func (p publications) configWarnings(ctx context.Context, sql session, version int, outbox bool) (warnings []string, err error) {
	if !p.userManaged {
		return nil, nil
	}
	if warnings, err = p.omittedOperations(ctx, sql, outbox); err != nil {
		return nil, err
	}
	if version < 150000 {
		return warnings, nil
	}
	all, err := sql.query(ctx, brokenTablesSQL, p.name)
	for _, row := range all {
		warnings = append(warnings, "updates and deletes on "+row[0]+" fail upstream because publication "+p.name+" omits a key column or filters on a non-key column. Ask its owner to publish all key columns and filter only on them")
	}
	return warnings, err
}

// omittedOperationsSQL lists the operations that a publication does not publish. An outbox needs only inserts.
const omittedOperationsSQL = `select regexp_replace(string_agg(kind, ', '), ', (\w+)$', ' or \1') from pg_publication, lateral (values ('insert', pubinsert), ('update', pubupdate or $2::bool),
	('delete', pubdelete or $2::bool), ('truncate', pubtruncate or $2::bool)) k(kind, has) where pubname = $1 and not has having count(*) > 0`

// omittedOperations warns about the operations that the source needs and the publication does not publish.
func (p publications) omittedOperations(ctx context.Context, sql session, outbox bool) (warnings []string, err error) {
	all, err := sql.query(ctx, omittedOperationsSQL, p.name, strconv.FormatBool(outbox))
	for _, row := range all {
		warnings = append(warnings, "publication "+p.name+" does not publish "+row[0]+" operations, so the events will diverge from the tables; run: alter publication "+
			quoted(p.name)+" set (publish = 'insert, update, delete, truncate')")
	}
	return warnings, err
}

// members returns the publications that contain each published table.
func (p publications) members(ctx context.Context, sql session) (map[tableName][]string, error) {
	all, err := sql.query(ctx, "select schemaname, tablename, pubname from pg_publication_tables where pubname = $1 or pubname = $2", p.name, p.inserts())
	if err != nil {
		return nil, err
	}
	members := map[tableName][]string{}
	for _, row := range all {
		name := tableName{row[0], row[1]}
		members[name] = append(members[name], row[2])
	}
	return members, nil
}

// syncTables updates the source's own publications. Tables with a replica identity go into the main one, and all others
// into the inserts-only one.
func (p publications) syncTables(ctx context.Context, sql session, tables []*table) error {
	published, err := p.members(ctx, sql)
	if err != nil {
		return err
	}
	var change []string
	for _, t := range tables {
		in, out := p.name, p.inserts()
		if !t.publishesUpdates {
			in, out = out, in
		}
		name := tableName{t.schema, t.name}
		has := strings.Join(published[name], ",")
		delete(published, name)
		if has == in {
			continue
		}
		if has != "" && has != in {
			change = append(change, "alter publication "+quoted(out)+" drop table only "+t.quoted())
		}
		if has == "" || has == out {
			change = append(change, "alter publication "+quoted(in)+" add table only "+t.quoted())
		}
	}
	for name, in := range published { // no longer selected
		for _, from := range in {
			change = append(change, "alter publication "+quoted(from)+" drop table only "+quoted(name[:]...))
		}
	}
	if len(change) == 0 {
		return nil
	}
	_, err = sql.run(ctx, strings.Join(change, "; "))
	return err
}

// drop removes the publications that ensure created.
func (p publications) drop(ctx context.Context, sql session) error {
	if p.userManaged {
		return nil
	}
	_, err := sql.run(ctx, "drop publication if exists "+formatPublicationNames(p.names()))
	return err
}
