package postgres

import (
	"context"
	"strconv"
	"strings"
)

// firstUserOID is the lowest OID of a user-defined type. The OIDs of built-in types never change.
const firstUserOID = 16384

// typeCache maps type OIDs to their resolved types. Each unknown type is looked up once.
type typeCache map[uint32]resolvedType

// resolvedType is a type with domains replaced by their base types, and with the element type of an array.
type resolvedType struct{ base, element uint32 }

// resolveTypeSQL follows the domain with OID $1 to its base type, and returns that type and its array element type or
// 0.
const resolveTypeSQL = `with recursive b as (select oid, typbasetype, typelem, typtype, typcategory from pg_type where oid = $1
	union all select t.oid, t.typbasetype, t.typelem, t.typtype, t.typcategory from b join pg_type t on b.typtype = 'd' and t.oid = b.typbasetype)
	select oid, case when typcategory = 'A' then typelem else 0 end from b where typtype <> 'd'`

// resolve returns the resolved form of a type. A type that has been dropped, which can happen when the stream lags,
// resolves to itself.
func (tc typeCache) resolve(ctx context.Context, sql session, oid uint32) (resolvedType, error) {
	if oid < firstUserOID {
		return resolvedType{base: oid}, nil
	}
	if known, ok := tc[oid]; ok {
		return known, nil
	}
	found := resolvedType{base: oid}
	all, err := sql.query(ctx, resolveTypeSQL, strconv.FormatUint(uint64(oid), 10))
	if err != nil {
		return found, err
	}
	if len(all) == 1 {
		found = resolvedType{base: parseNumber(all[0][0]), element: parseNumber(all[0][1])}
		if found.base >= firstUserOID && found.element != 0 {
			inner, err := tc.resolve(ctx, sql, found.element)
			if err != nil {
				return found, err
			}
			found.element = inner.base
		}
	}
	tc[oid] = found
	return found, nil
}

// parseNumber parses an OID or attribute number from the catalog.
func parseNumber(s string) uint32 {
	n, _ := strconv.ParseUint(s, 10, 32) // the catalog always returns valid numbers
	return uint32(n)
}

// parseModifier parses a type modifier from the catalog.
func parseModifier(s string) int32 {
	n, _ := strconv.ParseInt(s, 10, 32) // the catalog always returns valid numbers
	return int32(n)
}

// columnsSQL lists a table's columns and whether each is part of the row key, which is the primary key or the index of
// REPLICA IDENTITY USING INDEX, without its INCLUDE columns.
const columnsSQL = `select a.attname, a.atttypid, coalesce(a.attnum = any(i.indkey[:i.indnkeyatts - 1]), false), a.attgenerated, c.relreplident
	from pg_class c join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
	left join pg_index i on i.indrelid = c.oid and case c.relreplident when 'i' then i.indisreplident else i.indisprimary end
	where c.oid = $1 order by a.attnum`

// complete resolves the column types of a Relation message.
func (tc typeCache) complete(ctx context.Context, sql session, rel *Relation) error {
	for i := range rel.Columns {
		found, err := tc.resolve(ctx, sql, rel.Columns[i].Type)
		if err != nil {
			return err
		}
		rel.Columns[i].Type, rel.Columns[i].Element = found.base, found.element
	}
	return nil
}

// relation describes a table's current published columns. If published is empty, it includes all columns except
// generated ones.
func (tc typeCache) relation(ctx context.Context, sql session, t *table, published []string) (*Relation, error) {
	all, err := sql.query(ctx, columnsSQL, t.oid)
	if err != nil {
		return nil, err
	}
	rel := &Relation{ID: parseNumber(t.oid), Schema: t.schema, Table: t.name}
	wanted := map[string]bool{}
	for _, name := range published {
		wanted[name] = true
	}
	for _, row := range all {
		rel.Identity = row[4][0]
		if len(published) > 0 && !wanted[row[0]] || len(published) == 0 && row[3] != "" {
			continue
		}
		found, err := tc.resolve(ctx, sql, parseNumber(row[1]))
		if err != nil {
			return nil, err
		}
		rel.Columns = append(rel.Columns, Column{Name: row[0], Type: found.base, Element: found.element, Key: row[2] == "t"})
	}
	return rel, nil
}

// selectSQL returns the query that reads a table's rows, excluding those of inheriting tables. If keyOnly is true, all
// non-key columns are NULL.
func selectSQL(rel *Relation, t *table, where string, keyOnly bool) string {
	names := make([]string, len(rel.Columns))
	for i, c := range rel.Columns {
		if names[i] = quoted(c.Name); keyOnly && !c.Key {
			names[i] = "null"
		}
	}
	sql := "select " + strings.Join(names, ", ") + " from "
	if t.kind != "p" {
		sql += "only "
	}
	if sql += t.quoted(); where != "" {
		sql += " where " + where
	}
	return sql
}
