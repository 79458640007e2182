package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// typeRef is a type OID with a type modifier, such as the length of a varchar. The modifier is -1 if there is none.
type typeRef struct {
	oid      uint32
	modifier int32
}

// catalogType is a type's row in the catalog.
type catalogType struct {
	native  string
	class   string  // typtype: d for a domain, e for an enum
	base    typeRef // the base type of a domain
	element uint32  // the element type of an array
	labels  []string
	// moneyScale is the number of fractional digits in the session's locale.
	moneyScale int
}

// typeCatalog holds the types of some columns, and the types that those are built from.
type typeCatalog map[typeRef]*catalogType

// typesSQL describes the types that are passed as JSON, for example [[1043, 24]]. The name of a user-defined type is
// qualified regardless of the search path.
const typesSQL = `select w.place - 1, y.typtype, y.typbasetype, y.typtypmod, case when y.typcategory = 'A' then y.typelem else 0 end,
	case when y.oid < 16384 then f.name
		else concat(quote_ident(n.nspname), '.', quote_ident(y.typname), substring(f.name from '\([^()"]*\)$')) end,
	(select coalesce(json_agg(e.enumlabel order by e.enumsortorder), 'null') from pg_enum e where e.enumtypid = y.oid),
	scale(0::money::numeric)
	from json_array_elements($1::json) with ordinality w(ref, place) join pg_type y on y.oid = (w.ref->>0)::oid
	join pg_namespace n on n.oid = y.typnamespace, format_type(y.oid, (w.ref->>1)::int) f(name)`

// readTypes looks up the given types. One that has been dropped is nil in the result.
func readTypes(ctx context.Context, sql session, refs []typeRef) (typeCatalog, error) {
	types := typeCatalog{}
	for {
		var wanted [][2]int64
		for _, ref := range refs {
			if _, known := types[ref]; !known {
				types[ref], wanted = nil, append(wanted, [2]int64{int64(ref.oid), int64(ref.modifier)})
			}
		}
		if len(wanted) == 0 {
			return types, nil
		}
		all, err := sql.query(ctx, typesSQL, jsonText(wanted))
		if err != nil {
			return nil, err
		}
		refs = nil
		for _, row := range all {
			pair := wanted[parseNumber(row[0])]
			ref := typeRef{uint32(pair[0]), int32(pair[1])}
			y := &catalogType{native: row[5], class: row[1], base: typeRef{parseNumber(row[2]), parseModifier(row[3])}, element: parseNumber(row[4])}
			if err := json.Unmarshal([]byte(row[6]), &y.labels); err != nil {
				return nil, fmt.Errorf("cannot decode the labels of type %s: %w", y.native, err)
			}
			y.moneyScale = int(parseNumber(row[7]))
			if types[ref] = y; y.class == "d" {
				refs = append(refs, y.base)
			} else if y.element != 0 {
				refs = append(refs, typeRef{y.element, ref.modifier})
			}
		}
	}
}

// resolve follows a user-defined domain to its base type.
func (types typeCatalog) resolve(ref typeRef) typeRef {
	for ref.oid >= firstUserOID && types[ref] != nil && types[ref].class == "d" {
		ref = types[ref].base
	}
	return ref
}

// elementOf returns the resolved element type of an array whose values become JSON lists. ref must be resolved.
func (types typeCatalog) elementOf(ref typeRef) (element typeRef, isArray bool) {
	y := types[ref]
	if y == nil || y.element == 0 || ref.oid < firstUserOID && arrayElementTypes[ref.oid] == 0 {
		return typeRef{}, false
	}
	return types.resolve(typeRef{y.element, ref.modifier}), true
}

// column returns a column of the given type.
func (types typeCatalog) column(name string, ref typeRef) Column {
	ref = types.resolve(ref)
	element, isArray := types.elementOf(ref)
	c := Column{Name: name, Type: ref.oid, Element: element.oid, SQLType: types.scalar(ref)}
	if isArray {
		of := types.scalar(element)
		if _, nested := types.elementOf(element); nested { // a domain over an array, whose values are strings
			of = unknownType
		}
		c.SQLType = tabledef.Type{Kind: tabledef.Array, Native: of.Native + "[]", UserDefined: of.UserDefined, Element: &of}
	}
	return c
}

// unknownType describes values that are strings and whose type cannot be named.
var unknownType = tabledef.Type{Kind: tabledef.Other, Native: "text"}

// builtinTypes maps type OIDs to their definitions without a modifier. Other built-in types are of kind Other.
var builtinTypes = map[uint32]tabledef.Type{
	16: {Kind: tabledef.Bool}, bytea: {Kind: tabledef.Bytes}, uuids: {Kind: tabledef.UUID},
	21: {Kind: tabledef.Int, Bits: 16}, 23: {Kind: tabledef.Int, Bits: 32}, 20: {Kind: tabledef.Int, Bits: 64},
	26:  {Kind: tabledef.Int, Bits: 32, Unsigned: true},
	700: {Kind: tabledef.Float, Bits: 32}, 701: {Kind: tabledef.Float, Bits: 64}, 1700: {Kind: tabledef.Decimal},
	25: {Kind: tabledef.Text}, 1043: {Kind: tabledef.Text}, bpchar: {Kind: tabledef.Text}, 19: {Kind: tabledef.Text, Length: 63},
	114: {Kind: tabledef.JSON}, 3802: {Kind: tabledef.JSON},
	1082: {Kind: tabledef.Date}, 1083: {Kind: tabledef.Time, Scale: 6},
	1114: {Kind: tabledef.Timestamp, Scale: 6}, 1184: {Kind: tabledef.TimestampTZ, Scale: 6},
}

// bpchar is the OID of the type char(n).
const bpchar = 1042

// scalar returns the definition of a resolved type that is not an array.
func (types typeCatalog) scalar(ref typeRef) tabledef.Type {
	y := types[ref]
	if y == nil {
		return unknownType
	}
	t, builtin := builtinTypes[ref.oid]
	if !builtin {
		t = tabledef.Type{Kind: tabledef.Other, UserDefined: ref.oid >= firstUserOID}
	}
	if t.Native = y.native; y.class == "e" {
		t.Kind, t.Labels = tabledef.Enum, y.labels
	}
	if t.IsMoney() && y.moneyScale != 2 { // see monetarySQL
		t.MoneyScale = &y.moneyScale
	}
	if ref.modifier < 0 {
		return t
	}
	const header = 4 // the modifiers of variable-length types include the size of a value's header
	switch m := int(ref.modifier); t.Kind {
	case tabledef.Text:
		t.Length, t.Padded = m-header, ref.oid == bpchar
	case tabledef.Decimal:
		// The scale is a signed 11-bit number. It can be negative or exceed the precision.
		precision, scale := (m-header)>>16, ((m-header)&0x7ff^0x400)-0x400
		t.Precision, t.Scale = max(precision, precision-scale, scale), max(scale, 0)
	case tabledef.Time, tabledef.Timestamp, tabledef.TimestampTZ:
		t.Scale = m
	}
	return t
}
