package postgres

import (
	"context"
	"encoding/json"
)

// publicationFilter is the column list and the row filter with which a table is published.
type publicationFilter struct {
	columns []string // nil means all that are not generated
	where   string
}

// filtersSQL lists the filters in publication $1 of the tables whose names are passed as JSON.
const filtersSQL = `select p.schemaname, p.tablename, coalesce(to_json(p.attnames), '[]'), p.rowfilter from pg_publication_tables p
	where p.pubname = $1 and (p.schemaname::text, p.tablename::text) in (select w->>0, w->>1 from json_array_elements($2::json) w)`

// unfilteredSQL returns a row if publication $1 has all rows and columns of table $2.$3. It ignores partitions and tables
// with generated columns, whose rules depend on the publication's options and on the server's version.
const unfilteredSQL = `select from pg_publication p join pg_namespace n on n.nspname = $2
	join pg_class t on t.relnamespace = n.oid and t.relname = $3
	left join pg_publication_rel r on r.prpubid = p.oid and r.prrelid = t.oid
	where p.pubname = $1 and t.relkind = 'r' and not t.relispartition and pg_relation_is_publishable(t.oid)
	and not exists(select from pg_attribute a where a.attrelid = t.oid and a.attgenerated <> '')
	and case when r.oid is not null then not p.puballtables and r.prqual is null and r.prattrs is null
		else p.puballtables or exists(select from pg_publication_namespace s where s.pnpubid = p.oid and s.pnnspid = n.oid) end`

// filters returns the filters of those of the given tables that are published. It returns nil unless the user manages
// the publication and the server is PostgreSQL 15 or later. version is server_version_num.
func (p publications) filters(ctx context.Context, sql session, names []tableName, version int) (map[tableName]publicationFilter, error) {
	if !p.userManaged || version < 150000 {
		return nil, nil
	}
	if len(names) == 1 { // as for each chunk of a snapshot; filtersSQL takes time for every table of the publication
		unfiltered, err := sql.query(ctx, unfilteredSQL, p.name, names[0][0], names[0][1])
		if err != nil {
			return nil, err
		}
		if len(unfiltered) > 0 {
			return map[tableName]publicationFilter{names[0]: {}}, nil
		}
	}
	all, err := sql.query(ctx, filtersSQL, p.name, jsonText(names))
	if err != nil {
		return nil, err
	}
	filters := map[tableName]publicationFilter{}
	for _, row := range all {
		filter := publicationFilter{where: row[3]}
		if err := json.Unmarshal([]byte(row[2]), &filter.columns); err != nil {
			return nil, err
		}
		filters[tableName{row[0], row[1]}] = filter
	}
	return filters, nil
}
