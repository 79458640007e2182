package exprcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

var (
	formatColumns = map[string]string{
		declared.Decimal: "decimal", declared.Uint64: "decimal", declared.Int64: "integer", declared.DateTime: "timestamp",
		"zoned-date-time": "timestamp",
	}
	classColumns = map[declared.Class]string{
		declared.String: "text", declared.Integer: "integer", declared.Number: "real", declared.Boolean: "boolean",
		declared.Array: "json", declared.Object: "json", classTime: "timestamp",
	}
	// sinkTypes has each SQL sink's equivalents of a view's column types. Without one, the sink's default is the best.
	sinkTypes = map[string]map[string]string{
		"postgres": {
			"text": "text", "integer": "bigint", "real": "double precision", "decimal": "numeric",
			"timestamp": "timestamptz", "boolean": "boolean", "json": "jsonb",
		},
		"mysql": {
			"text": "longtext", "integer": "bigint", "real": "double", "decimal": "decimal(65,30)",
			"timestamp": "datetime(6)", "boolean": "boolean",
		},
		"sqlite": {"text": "text", "integer": "integer", "real": "real", "json": "text"},
	}
)

// isSQLiteValue reports whether the expression belongs to a column of a SQLite sink that is not part of the key.
func (s *site) isSQLiteValue() bool { return strings.HasPrefix(s.field, "to.sqlite.columns.") }

// sinkType returns a sink's equivalent of the type of a view's column, or "" if the default is the best. SQLite has no
// decimal type. Its default keeps a string as text, whereas real converts it, and rejects one that would lose digits.
func (s *site) sinkType(sink, columnType string) string {
	returnsText := func(e *evaluation) bool { // real would reject most values of a uint64
		return e.result.isNumericText() && slices.ContainsFunc(e.result, term.isDecimal)
	}
	if columnType == "decimal" && s.isSQLiteValue() && slices.ContainsFunc(s.evaluations, returnsText) {
		return "real"
	}
	return sinkTypes[sink][columnType]
}

// sinkColumnUse returns the use of a sink's column with a SQL type.
func sinkColumnUse(to *resource.To, sqlType string) use {
	u := use{role: asSinkColumn, sink: to.Kind()}
	name, _, _ := strings.Cut(strings.ReplaceAll(strings.ToLower(sqlType), "(", " "), " ")
	isArray := strings.Contains(sqlType, "[") || strings.Contains(strings.ToLower(sqlType), "array")
	isOwnColumn := sqlType == "" && to.TableMapping().NoCreate
	if isArray || isOwnColumn || len(to.TableMapping().CommittedColumns) > 0 {
		return use{}
	}
	switch name {
	case "":
	case sinkTypes[u.sink]["text"]:
		u.column = "text"
	case "smallint", "int", "integer", "bigint", "int2", "int4", "int8":
		u.column = "integer"
	case "real", "double", "float", "float4", "float8":
		u.column = "real"
	case "numeric", "decimal":
		u.column = "decimal"
	case "timestamp", "timestamptz", "datetime", "date":
		u.column = "timestamp"
	case "boolean", "bool":
		u.column = "boolean"
	default:
		return use{}
	}
	return u
}

// columnType returns the type of the column that holds a term's values, or "" if there is none.
func (t term) columnType() string {
	class, format := t.typ.Class()
	isScalar := func(v *declared.Variant) bool { return classColumns[v.Class] != "json" }
	if !slices.ContainsFunc(t.variants(), isScalar) {
		return "json"
	}
	return cmp.Or(formatColumns[format], classColumns[class])
}

// isUndeclared reports whether nothing declares a field that the evaluation has read.
func (e *evaluation) isUndeclared() bool {
	isUndeclared := func(t term) bool {
		in := e.input(t.variable)
		return in != nil && in.typ == nil
	}
	return slices.ContainsFunc(e.result, isUndeclared) ||
		slices.ContainsFunc(e.reads, func(r read) bool { return isUndeclared(r.term) || r.presence == declared.Unlisted })
}

// isDocument reports whether the expression is the whole payload or state.
func (s *site) isDocument() bool {
	return isVariable("data")(s.syntax) || isVariable("state")(s.syntax)
}

// returnsBytes reports whether the result is binary, which a column stores without a type. base64Decode has no static
// type, because it may return null.
func (s *site) returnsBytes() bool {
	return s.syntax.Kind == filter.Bytes || isCall("base64Decode")(s.syntax)
}

// columnType returns the type of a view's column that holds all results, or the reason why there is none.
func (s *site) columnType() (columnType, reason string) {
	if s.isDocument() {
		return "json", ""
	}
	var fields, literals value
	isUndeclared := false
	for _, e := range s.evaluations {
		for _, t := range e.result {
			switch {
			case e.isSuperseded(), len(t.variants()) == 0:
			case t.typ == nil && e.isUndeclared():
				isUndeclared = true
			case t.literal.Kind != filter.None:
				literals = append(literals, t)
			default:
				fields = append(fields, t)
			}
		}
	}
	if len(fields) == 0 && !isUndeclared {
		fields = literals
	}
	if len(fields) == 0 && s.syntax.Kind != filter.None {
		fields = staticValue(s.syntax)
	}
	if len(fields) == 0 {
		return "", "no attached or started build, schema or descriptor set declares its value"
	}
	return commonColumnType(fields, literals)
}

// commonColumnType returns the column type of all terms, which must also accept some literals.
func commonColumnType(terms, literals value) (columnType, reason string) {
	columnType = terms[0].columnType()
	for _, t := range terms {
		switch {
		case t.isComputed:
			return "", "it is a computed number"
		case t.columnType() == "":
			return "", fmt.Sprintf("none follows from %s", value{t})
		case t.columnType() != columnType:
			return "", fmt.Sprintf("it can be %s or %s", terms[:1], value{t})
		}
	}
	for _, t := range literals {
		isNumber := numericText().MatchString(t.literal.Text)
		fits := map[string]bool{
			"json": true, "real": isNumber, "decimal": isNumber, "timestamp": isTime(t.literal.Text),
			"integer": isNumber && !strings.Contains(t.literal.Text, "."),
		}
		if t.columnType() != columnType && !fits[columnType] {
			return "", fmt.Sprintf("it can be %s or %s", terms[:1], value{t})
		}
	}
	return columnType, ""
}
