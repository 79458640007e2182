package postgres

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// This file maps the types of captured columns to PostgreSQL types, for copied columns and for mirrors.

// PortableType returns the type for a column of another engine.
func PortableType(t *tabledef.Type) string {
	switch t.Kind {
	case tabledef.Int:
		return integerType(t)
	case tabledef.Decimal:
		if t.Precision == 0 {
			return "numeric"
		}
		return fmt.Sprintf("numeric(%d,%d)", t.Precision, t.Scale)
	case tabledef.Float:
		if t.Bits == 32 {
			return "real"
		}
		return "double precision"
	case tabledef.Text:
		// Not char(n), which would pad the values and ignore trailing spaces in keys.
		if t.Length > 0 && (strings.HasPrefix(t.Native, "char") || strings.HasPrefix(t.Native, "varchar")) {
			return fmt.Sprintf("character varying(%d)", t.Length)
		}
	case tabledef.Time:
		return fmt.Sprintf("time(%d) without time zone", t.Scale)
	case tabledef.Timestamp:
		return fmt.Sprintf("timestamp(%d) without time zone", t.Scale)
	case tabledef.TimestampTZ:
		return fmt.Sprintf("timestamp(%d) with time zone", t.Scale)
	}
	if name, ok := plainTypes[t.Kind]; ok {
		return name
	}
	return "text"
}

var plainTypes = map[tabledef.Kind]string{
	tabledef.Bool: "boolean", tabledef.Year: "smallint", tabledef.Bytes: "bytea", tabledef.UUID: "uuid",
	tabledef.Date: "date", tabledef.Duration: "interval", tabledef.JSON: "jsonb", tabledef.JSONText: "jsonb",
}

func integerType(t *tabledef.Type) string {
	bits := t.Bits
	if t.Unsigned {
		bits++
	}
	switch {
	case bits <= 16:
		return "smallint"
	case bits <= 32:
		return "integer"
	case bits <= 64:
		return "bigint"
	}
	return "numeric(20,0)"
}

// Identifier is the regular expression for a name, which may be quoted.
const Identifier = `(?:[\pL_][\pL\pN_$]*|"(?:[^"\x00]|"")+")`

var (
	// TypeSyntax rules out comments, strings and further clauses. The server then checks that the text is a type.
	TypeSyntax = lazy.Regexp(`^` + Identifier + `(?:\.` + Identifier + `)?(?: [a-z]+|\([\w, -]+\))*(?:\[\])*$`)
	// ObjectReference matches the types whose values name objects of the source database.
	ObjectReference = regexp.MustCompile(`^reg(?:class|collation|namespace|oper|operator|proc|procedure|role|type)\b`)
)

// copyType returns the type that a mirror gives to a captured column, except that it uses no user-defined types.
func copyType(origin sqlsink.Origin) string {
	t := origin.Type()
	builtIn := !t.UserDefined && (t.Element == nil || !t.Element.UserDefined)
	switch {
	case origin.Table.Engine == tabledef.Postgres && builtIn && TypeSyntax().MatchString(t.Native) && !ObjectReference.MatchString(t.Native):
		return t.Native
	case t.Kind == tabledef.Array && t.Element != nil:
		return PortableType(t.Element) + "[]"
	}
	return PortableType(t)
}
