package typing

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func (r *rewriter) parameter(e *ast.BindParam) value {
	v := r.compose(e, traits{})
	v.parameter = true
	if e.Number >= 1 && e.Number <= len(r.Parameters) {
		v.typ = r.Parameters[e.Number-1]
	}
	v.stored = v.typ == Decimal
	v.supplied = true
	if _, casts, ok := strings.Cut(e.Raw, "::"); ok && v.typ != Null {
		for target := range strings.SplitSeq(fold(casts), "::") {
			if target == "date" {
				v = r.checkParsedTime(v)
			}
			var kind timeKind
			if target == "date" || slices.Contains(parameterCasts[Timestamp], target) {
				v, kind = r.castTimeKind(v, target)
			}
			v = castParameter(v, target)
			v.timeKind = kind
			v.supplied = true
		}
	}
	switch {
	case v.typ == Integer, v.typ == Real:
		v.given = sqlite.AsNumber
	case v.typ == Text:
		v.given = r.parameterNotation(e)
		if v.given == sqlite.AsNumber { // as in $1::text
			v.given = sqlite.AsNumeral
		}
	}
	return v
}

// parameterCasts has PostgreSQL's names of the types to which a parameter is converted. The values of its other types,
// such as uuid, are text.
var parameterCasts = map[Type][]string{
	Text:      {"text", "varchar"},
	Integer:   {"int", "integer", "smallint", "bigint", "int2", "int4", "int8"},
	Real:      {"real", "float", "float4", "float8"},
	Boolean:   {"bool", "boolean"},
	Decimal:   {"numeric", "decimal"},
	Timestamp: {"timestamp", "timestamptz"},
	dateText:  {"date"},
}

// castParameter applies the cast in $1::numeric, which SQLite takes for a part of the name. Text that spells a decimal or a
// time keeps its form, and so arrives as it would without the cast.
func castParameter(v value, target string) value {
	name, modifiers, _ := strings.Cut(strings.TrimSuffix(target, ")"), "(")
	to := func(t Type) bool { return slices.Contains(parameterCasts[t], name) }
	_, scale, hasScale := strings.Cut(modifiers, ",")
	switch {
	case to(Decimal):
		return parameterAsDecimal(v, scale, hasScale && isDigits(scale))
	case to(v.typ):
	case to(Timestamp) && !v.typ.isNumber():
		v.traits = traits{typ: Timestamp}
	case to(dateText) && !v.typ.isNumber():
		return v.replace(dateText, "date("+v.sql+")")
	case to(Boolean):
		return v.boolean()
	case to(Text):
		return v.plain().text()
	case to(Integer):
		return v.replace(Integer, "(+cast("+v.sql+" as integer))") // the plus removes the affinity, which a parameter lacks
	case to(Real):
		return v.replace(Real, "(+cast("+v.sql+" as real))")
	}
	return v
}

func parameterAsDecimal(v value, scale string, rounds bool) value {
	if v.typ.isNumber() {
		v = v.decimal()
	} else if v.typ != Decimal {
		v.traits = traits{typ: Decimal, stored: true}
	}
	if rounds {
		v.sql = call("cast", v.sql, scale)
	}
	if rounds && v.stored {
		v.sql = call("digits", v.sql)
	}
	return v
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }
