package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// layout describes a table's published columns and its key as they are in the catalog. It is immutable.
type layout struct {
	// rel has everything that the table's definition needs. Its excluded columns are not marked.
	rel   *Relation
	types []typeRef // the declared type of each column
	key   rowKey
	// where is the publication's row filter. unpublished is set if the publication lacks the table.
	where       string
	unpublished bool
	// missingKey names a key column that is not published.
	missingKey string
	// collations is the value of coverage.Record.Collations.
	collations map[string]coverage.Collation
}

// missingValue is a SQL expression for the default that column a had when it was added to table t, after an equals sign.
// PostgreSQL keeps it for the older rows of each leaf, until a rewrite stores it in them.
const missingValue = `case when a.atthasmissing then '=' || array_to_string(a.attmissingval, '') when t.relkind = 'p' then
	(select min('=' || array_to_string(m.attmissingval, '')) from pg_attribute m
		where m.attrelid = any(` + leavesSQL + `) and m.attname = a.attname and m.atthasmissing) end`

// layoutsSQL lists the columns of the tables whose names are passed as JSON. $2 is the publication.
const layoutsSQL = `with found as materialized (select w.place, t.oid, t.relkind, t.relreplident, ` + keysColumn + ` as keys
		from json_array_elements($1::json) with ordinality w(name, place) join pg_namespace n on n.nspname = w.name->>0
		join pg_class t on t.relnamespace = n.oid and t.relname = w.name->>1 and t.relkind in ('r', 'p'))
	select t.place - 1, t.oid, t.relreplident, t.keys, a.attnum, a.attname, a.atttypid, a.atttypmod, a.attnotnull, a.attgenerated,
		` + missingValue + `, o.collname, o.collisdeterministic
	from found t join pg_attribute a on a.attrelid = t.oid and a.attnum > 0 and not a.attisdropped
	left join pg_collation o on o.oid = a.attcollation and o.collprovider <> 'd' order by t.place, a.attnum`

// readLayouts returns the layout of each of the given tables that exists. It must run in a REPEATABLE READ transaction.
func (f *feed) readLayouts(ctx context.Context, sql session, names []tableName) (map[tableName]*layout, error) {
	layouts := map[tableName]*layout{}
	if len(names) == 0 {
		return layouts, nil
	}
	all, err := sql.query(ctx, layoutsSQL, jsonText(names), f.connector.publications.name)
	if err != nil {
		return nil, err
	}
	columns, refs := map[tableName]rows{}, make([]typeRef, len(all))
	for i, row := range all {
		name := names[parseNumber(row[0])]
		columns[name], refs[i] = append(columns[name], row), typeRef{parseNumber(row[6]), parseModifier(row[7])}
	}
	types, err := readTypes(ctx, sql, refs)
	if err != nil {
		return nil, err
	}
	filters, err := f.connector.publications.filters(ctx, sql, names, f.server.version)
	if err != nil {
		return nil, err
	}
	for name, found := range columns {
		filter, published := filters[name]
		l := &layout{where: filter.where, unpublished: filters != nil && !published}
		l.collations = map[string]coverage.Collation{}
		if l.key, err = f.chooseKey(name, found[0][1], found[0][3]); err != nil {
			return nil, err
		}
		l.rel = &Relation{ID: parseNumber(found[0][1]), Schema: name[0], Table: name[1], Identity: found[0][2][0]}
		for _, row := range found {
			// Before version 18, generated columns are never sent, although pg_publication_tables can list them.
			generated := row[9] != "" && (filter.columns == nil || f.server.version < 180000)
			l.add(row, types, !generated && (filter.columns == nil || slices.Contains(filter.columns, storedName(row[5]))))
		}
		l.rel.KeyOrder = l.key.names(l.rel)
		layouts[name] = l
	}
	return layouts, nil
}

// add appends the column in a row of layoutsSQL, if the stream sends it.
func (l *layout) add(row []string, types typeCatalog, sent bool) {
	attnum, ref := int(parseNumber(row[4])), typeRef{parseNumber(row[6]), parseModifier(row[7])}
	c := types.column(row[5], ref)
	c.Key, c.NotNull, c.Number = slices.Contains(l.key, attnum), row[8] == "t", attnum
	if text, found := strings.CutPrefix(row[10], "="); found {
		c.Initial = []byte(text)
	}
	if row[11] != "" {
		l.collations[storedName(c.Name)] = coverage.Collation{Name: storedName(row[11]), Nondeterministic: row[12] == "f"}
	}
	if sent {
		l.rel.Columns, l.types = append(l.rel.Columns, c), append(l.types, ref)
	} else if c.Key {
		l.missingKey = c.Name
	}
}

// check returns an error unless the layout, which may be nil, can be used to read the given table.
func (l *layout) check(t *table) error {
	switch {
	case l == nil || oidOf(l.rel) != t.oid || !slices.Equal(l.key, t.key):
		return errAltered(t)
	case l.unpublished:
		return fmt.Errorf("table %s is no longer in the publication", t)
	case l.missingKey != "":
		return errKeyNotPublished(t, l.missingKey)
	}
	return nil
}

// lockLayout begins a transaction in which a table cannot be altered, and reads the table's layout in it. It also
// returns the transaction's snapshot, and the result of catalog.record.
func (f *feed) lockLayout(ctx context.Context, sql session, t *table) (l *layout, seen snapshot, version uint64, err error) {
	if seen, err = beginAndSnapshot(ctx, sql, beginLocked(t)); sqlState(err) == "42P01" || sqlState(err) == "3F000" {
		err = errAltered(t)
	}
	if err != nil {
		return nil, seen, 0, err
	}
	layouts, err := f.readLayouts(ctx, sql, []tableName{t.tableName()})
	if err != nil {
		return nil, seen, 0, err
	}
	l = layouts[t.tableName()]
	return l, seen, f.catalog.record(t.tableName(), l, seen), l.check(t)
}

// attnumsOf returns the attribute number of each column of a layout's relation.
func attnumsOf(rel *Relation) []int {
	attnums := make([]int, len(rel.Columns))
	for i := range rel.Columns {
		attnums[i] = rel.Columns[i].Number
	}
	return attnums
}

// indexes returns the positions of the key columns in a relation, or nil if one is missing.
func (k rowKey) indexes(rel *Relation) (indexes []int) {
	for _, attnum := range k {
		i := slices.IndexFunc(rel.Columns, func(c Column) bool { return c.Number == attnum })
		if i < 0 || attnum == 0 {
			return nil
		}
		indexes = append(indexes, i)
	}
	return indexes
}

// names returns the names that the key columns have in a relation, or nil if one is missing.
func (k rowKey) names(rel *Relation) (names []string) {
	for _, i := range k.indexes(rel) {
		names = append(names, rel.Columns[i].Name)
	}
	return names
}
