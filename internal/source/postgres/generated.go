package postgres

import (
	"context"
	"slices"
	"strings"
)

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
