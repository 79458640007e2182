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

// resolve returns the resolved form of a type. A type that has been dropped, which can happen when the stream lags,
// resolves to itself.
func (tc typeCache) resolve(ctx context.Context, sql session, oid uint32) (resolvedType, error) {
	if oid < firstUserOID {
		return resolvedType{base: oid}, nil
	}
	if known, ok := tc[oid]; ok {
		return known, nil
	}
	ref := typeRef{oid, -1}
	types, err := readTypes(ctx, sql, []typeRef{ref})
	if err == nil {
		c := types.column("", ref)
		tc[oid] = resolvedType{c.Type, c.Element}
	}
	return tc[oid], err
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

// selectSQL returns the query that reads a table's rows, excluding those of inheriting tables. If keyOnly is true, all
// non-key columns are NULL. The extra expressions follow the columns.
func selectSQL(rel *Relation, t *table, where string, keyOnly bool, extra ...string) string {
	names := make([]string, len(rel.Columns))
	for i, c := range rel.Columns {
		if names[i] = quoted(c.Name); keyOnly && !c.Key {
			names[i] = "null"
		}
	}
	sql := "select " + strings.Join(append(names, extra...), ", ") + " from "
	if t.kind != "p" {
		sql += "only "
	}
	if sql += t.quoted(); where != "" {
		sql += " where " + where
	}
	return sql
}
