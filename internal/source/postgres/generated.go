package postgres

import (
	"context"
	"slices"
	"strings"
)

// unpublishedGeneratedSQL is a SQL expression for the names of the generated columns of table t that publication p, which
// may be null, does not publish. A column list takes precedence over publish_generated_columns, and neither can publish a
// virtual column. The array is empty before version 18, where such columns do not affect the replica identity. to_jsonb
// reads the catalog columns that older versions lack.
const unpublishedGeneratedSQL = `array(select g.attname from pg_attribute g
	where current_setting('server_version_num')::int >= 180000 and g.attrelid = t.oid and g.attgenerated <> ''
	and not coalesce(
		(select nullif(to_jsonb(r)->'prattrs', 'null') @> to_jsonb(g.attnum) from pg_publication_rel r
			where r.prpubid = p.oid and r.prrelid = t.oid),
		g.attgenerated = 's' and to_jsonb(p)->>'pubgencols' = 's', false)
	order by g.attnum)`

// identityIsUnpublishedSQL is a SQL condition that is true if the replica identity of c, a leaf of table t, includes one
// of those columns. They are matched by name, because their numbers can differ. From version 18 on, the update fails in
//
//	create table t (id int primary key, price int, gross int generated always as (price * 2) stored);
//	alter table t replica identity full;
//	create publication p for table t;
//	update t set price = 1;
const identityIsUnpublishedSQL = `exists(select from unnest(` + unpublishedGeneratedSQL + `) u(name)
	where c.relreplident = 'f' or exists(select from pg_index i
		join pg_attribute a on a.attrelid = c.oid and a.attnum = any(i.indkey[:i.indnkeyatts - 1])
		where i.indrelid = c.oid and a.attname = u.name and ` + isIdentityIndex + `))`

// generatedSQL lists the generated columns of the tables whose names are passed as JSON.
const generatedSQL = `select w.place - 1, a.attname from json_array_elements($1::json) with ordinality w(name, place)
	join pg_namespace n on n.nspname = w.name->>0 join pg_class t on t.relnamespace = n.oid and t.relname = w.name->>1
	join pg_attribute a on a.attrelid = t.oid and a.attgenerated <> '' and not a.attisdropped order by 1, a.attnum`

// generatedNotes returns a note for each selected table that has generated columns which PostgreSQL does not send.
func (f *feed) generatedNotes(ctx context.Context) (map[tableName]string, error) {
	names := f.names()
	if f.connector.outbox || len(names) == 0 {
		return nil, nil
	}
	all, err := f.sql.query(ctx, generatedSQL, jsonText(names))
	if err != nil || len(all) == 0 {
		return nil, err
	}
	filters, err := f.connector.publications.filters(ctx, f.sql, names, f.server.version)
	if err != nil {
		return nil, err
	}
	omitted := map[tableName][]string{}
	for _, row := range all {
		name, column := names[parseNumber(row[0])], storedName(row[1])
		if f.server.version < 180000 || !slices.Contains(filters[name].columns, column) {
			omitted[name] = append(omitted[name], column)
		}
	}
	notes := map[tableName]string{}
	for name, columns := range omitted {
		notes[name] = "generated columns are not captured (" + strings.Join(columns, ", ") +
			"); if a copy needs them, define them as generated columns there"
	}
	return notes, nil
}
