package typing

import (
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// SourceType describes what a view understands of a captured column's type. Every other operation warns, except for
// selecting, counting and testing for NULL. It is immutable.
type SourceType struct {
	// description and advice are parts of the warning.
	description, advice string
	understood          operation
	// form is required of the values that the column is compared with.
	form sqlite.Form
	// padded means that comparisons ignore trailing spaces.
	padded bool
	// hasCollation means that the text which is computed from a value compares like it, as in MySQL.
	hasCollation bool
	// element is the type of the values within an array or a document.
	element *SourceType
}

// operation is a set of the ways in which a statement can use a value.
type operation uint

const (
	opMatch operation = 1 << iota
	opGroup
	opRange
	opSort
	opNumberComparison
	opArithmetic
	opCondition
	opIntegerDivision
	opNumberCast
	opLike
	opTrim
	opText
	opDate
	opJSON

	opNone     operation = 0
	opEquality           = opMatch | opGroup
	opCompare            = opEquality | opRange | opSort
	opNumber             = opNumberComparison | opArithmetic | opCondition | opIntegerDivision | opNumberCast
	opString             = opLike | opTrim | opText
	opParse              = opNumberCast | opJSON
	opAll                = opCompare | opNumber | opString | opDate | opParse
)

const (
	dateAdvice = "compare it with a date such as '2026-03-01', and write julianday(a) - julianday(b) for days, or " +
		"date(x, '+30 days')"
	timestampAdvice = "compare it with a time in UTC, and write strftime('%Y-%m-%d %H:%M:%S', x) for its text"
	collationAdvice = "write x collate nocase to ignore the case of ASCII letters, or x collate binary for exact text"
	enumOrderAdvice = "order it by case cast(x as text) when 'small' then 1 when 'large' then 2 end"
	enumAdvice      = enumOrderAdvice + ", and write x collate binary to compare its exact label"
	numberAdvice    = "write cast(x as integer) for a number"
	floatAdvice     = "write printf('%.2f', cast(x as real)) for its text"
)

// The source types.
var (
	postgresDate = &SourceType{
		description: "a date", advice: dateAdvice, understood: opCompare | opString | opDate, form: sqlite.MidnightForm,
	}
	mysqlDate = &SourceType{
		description: "a date", advice: dateAdvice, understood: opCompare | opString | opDate, form: sqlite.DateForm,
	}
	instant   = &SourceType{description: "a timestamp", advice: timestampAdvice, understood: opCompare | opDate}
	localTime = &SourceType{
		description: "a timestamp without a time zone", advice: timestampAdvice, understood: opCompare | opDate,
		form: sqlite.UTCForm,
	}
	timeOfDay = &SourceType{
		description: "a time of day", understood: opCompare | opString | opDate, form: sqlite.ClockForm,
		advice: "compare it with text such as '09:30:00' or '09:30:00.5', and write unixepoch(a) - unixepoch(b) for seconds",
	}
	year = &SourceType{
		description: "a year", understood: opCompare | opNumber&^opIntegerDivision, form: sqlite.YearForm,
		advice: "compare it with four digits, or " + numberAdvice,
	}

	// PostgreSQL compares char(n) with text exactly, after trimming it, but ignores the trailing spaces of varchar.
	postgresText    = &SourceType{description: "text", advice: "write cast(x as text)", understood: opAll}
	postgresVarchar = &SourceType{description: "text", advice: "write cast(x as text)", understood: opAll}
	fixedText       = &SourceType{
		description: "text that is padded with spaces", advice: "write rtrim(x)", padded: true,
		understood: opCompare | opLike | opTrim | opDate | opParse,
	}
	// castFixedText is the result of a cast to text. The value keeps its padding, which PostgreSQL would remove.
	castFixedText = &SourceType{
		description: fixedText.description, advice: fixedText.advice, padded: true, understood: opAll,
	}
	exactText = &SourceType{
		description: "text", advice: numberAdvice, understood: opCompare | opString | opParse, hasCollation: true,
	}
	padSpaceText = &SourceType{
		description: "text whose trailing spaces are ignored", advice: "write rtrim(x) collate binary, or " + numberAdvice,
		understood: opCompare | opString | opParse, hasCollation: true, padded: true,
	}
	collatedText = &SourceType{
		description: "text whose collation may ignore case and accents", advice: collationAdvice,
		understood: opString | opParse, hasCollation: true,
	}
	collatedFixedText = &SourceType{
		description: collatedText.description, advice: "write rtrim(x) collate nocase", understood: opTrim | opParse,
		hasCollation: true, padded: true,
	}
	citext = &SourceType{description: "text that ignores case", advice: collationAdvice, understood: opString | opParse}

	exactEnum    = &SourceType{description: "an enum", advice: enumAdvice, understood: opEquality | opString}
	padSpaceEnum = &SourceType{description: "an enum", advice: enumAdvice, understood: opEquality | opString, padded: true}
	collatedEnum = &SourceType{
		description: "an enum whose collation may ignore case", understood: opString, hasCollation: true,
		advice: collationAdvice + "; " + enumOrderAdvice,
	}

	// textOrEnum has the name under which a source also describes an enum whose labels the catalog cannot show.
	textOrEnum = &SourceType{
		description: "text, or an enum with ? or an emoji in a label", advice: "write x collate rtrim for text; otherwise " + enumAdvice,
		understood: opEquality | opString | opJSON, hasCollation: true, padded: true,
	}

	postgresUUID = &SourceType{
		description: "a UUID", advice: "compare it with text in lower case and with hyphens",
		understood: opCompare | opString, form: sqlite.UUIDForm,
	}
	mariadbUUID = &SourceType{ // MariaDB orders some versions by their time
		description: "a UUID", advice: postgresUUID.advice + ", and order it by cast(x as text)",
		understood: opEquality | opString, form: sqlite.UUIDForm,
	}
	byteString = &SourceType{
		description: "binary data in hexadecimal", understood: opCompare, form: sqlite.BytesForm,
		advice: "compare it with a blob such as x'00ff', and write unhex(substr(cast(x as text), 3)) for its bytes",
	}

	boolean = &SourceType{
		description: "a boolean", advice: "write iif(x, 'true', 'false') for its text", understood: opCompare | opNumber,
	}
	postgresInteger = &SourceType{description: "an integer", advice: numberAdvice, understood: opAll}
	postgresBigint  = &SourceType{description: "an integer", advice: numberAdvice, understood: opAll}
	// A postgresRemainder is a result of mod, which SQLite returns as a real.
	postgresRemainder = &SourceType{description: "an integer", advice: "write x % y", understood: opAll &^ opString}
	// The quotient of a mysqlInteger has a fraction. So does that of a sum of postgresBigint.
	mysqlInteger = &SourceType{
		description: "an integer", understood: opAll &^ (opIntegerDivision | opDate),
		advice: "write cast(x as decimal) / y to keep the fraction, or cast(x as integer) / y to drop it",
	}
	exactDecimal = &SourceType{description: "a decimal", advice: "write cast(x as decimal)", understood: opAll}
	mysqlDecimal = &SourceType{description: "a decimal", advice: "write cast(x as decimal)", understood: opAll &^ opDate}
	bitField     = &SourceType{
		description: "a bit field", advice: numberAdvice, understood: opCompare | opNumber&^opIntegerDivision,
	}
	double = &SourceType{description: "a floating-point number", advice: floatAdvice, understood: opCompare | opNumber}
	single = &SourceType{
		description: "a number with single precision", form: sqlite.Float32Form,
		understood: opCompare | opNumberComparison | opNumberCast,
		advice:     "write cast(x as real) to use its decimal digits",
	}
	computedFloat = &SourceType{description: double.description, advice: floatAdvice, understood: opAll}

	document = &SourceType{
		description: "JSON", understood: opJSON, element: documentValue,
		advice: "write x ->> 'name' for a member, or cast(x as text) for the text of the document",
	}
	documentValue = &SourceType{
		description: "JSON, from which ->> returns numbers and booleans instead of their text",
		advice: "write x ->> 'name' = 5 without quotes, = true for a boolean in PostgreSQL, or for its text, " +
			"iif(json_type(x, '$.name') in ('real', 'true', 'false'), cast(x -> 'name' as text), cast(x ->> 'name' as text))",
		understood: opAll &^ opSort, form: sqlite.StringForm,
	}
	// A convertedDocument has values such as booleans or timestamps, which the source database spells differently in JSON.
	convertedDocument = &SourceType{
		description: "converted to JSON", element: opaque,
		advice: "use the column itself, or build the document from cast(x as text), or from json(x) if it has JSON",
	}
	money = &SourceType{
		description: "money as formatted text",
		advice:      "write cast(replace(replace(cast(x as text), '$', ''), ',', '') as decimal) for the amount",
	}
	opaque = &SourceType{
		description: "of a type that the view has only as text", advice: "write cast(x as text) to use that text",
	}
)

// SourceTypeOf returns the source type of a column. nondeterministic describes its collation in PostgreSQL.
func SourceTypeOf(engine tabledef.Engine, t *tabledef.Type, nondeterministic bool) *SourceType {
	switch {
	case t.Kind == tabledef.Float && t.Bits == 32:
		return single
	case t.Kind == tabledef.Float:
		return double
	case t.Kind == tabledef.TimestampTZ:
		return instant
	case t.Kind == tabledef.Timestamp:
		return localTime
	case t.Kind == tabledef.JSON, t.Kind == tabledef.JSONText:
		return document
	case engine == tabledef.Postgres:
		return postgresType(t, nondeterministic)
	}
	return mysqlType(t)
}

func postgresType(t *tabledef.Type, nondeterministic bool) *SourceType {
	switch t.Kind {
	case tabledef.Decimal:
		return exactDecimal
	case tabledef.Int:
		if t.Bits == 64 {
			return postgresBigint
		}
		return postgresInteger
	case tabledef.Bool:
		return boolean
	case tabledef.Text:
		return postgresTextType(t, nondeterministic)
	case tabledef.Bytes:
		return byteString
	case tabledef.UUID:
		return postgresUUID
	case tabledef.Date:
		return postgresDate
	case tabledef.Time:
		return timeOfDay
	case tabledef.Enum:
		return exactEnum
	case tabledef.Array:
		return arrayType(t.Element, nondeterministic)
	}
	switch {
	case t.IsMoney():
		return money
	case strings.HasSuffix(t.Native, ".citext"):
		return citext
	}
	return opaque
}

func postgresTextType(t *tabledef.Type, nondeterministic bool) *SourceType {
	padded := t.Padded || t.Native == "bpchar"
	switch {
	case nondeterministic && padded:
		return collatedFixedText
	case nondeterministic:
		return collatedText
	case padded:
		return fixedText
	case strings.HasPrefix(t.Native, "character varying"):
		return postgresVarchar
	}
	return postgresText
}

func arrayType(element *tabledef.Type, nondeterministic bool) *SourceType {
	t := &SourceType{
		description: "an array in JSON", understood: opJSON, element: opaque,
		advice: "write x ->> 0 for its first element, or 'a' in (select value from json_each(x)) to search it",
	}
	if element == nil {
		return t
	}
	switch element.Kind {
	case tabledef.Timestamp, tabledef.TimestampTZ: // within JSON, they lack the collation of a column
	case tabledef.Int, tabledef.Decimal, tabledef.Bool, tabledef.Float: // they also lack its affinity
		number := *documentValue
		number.understood = opAll &^ opString
		t.element = &number
	default:
		t.element = SourceTypeOf(tabledef.Postgres, element, nondeterministic)
	}
	return t
}

func mysqlType(t *tabledef.Type) *SourceType {
	switch t.Kind {
	case tabledef.Int:
		if strings.HasPrefix(t.Native, "bit(") {
			return bitField
		}
		return mysqlInteger
	case tabledef.Decimal:
		return mysqlDecimal
	case tabledef.Year:
		return year
	case tabledef.Date:
		return mysqlDate
	case tabledef.UUID:
		return mariadbUUID
	case tabledef.Text:
		if t.Native == "text collate utf8mb4_bin" {
			return textOrEnum
		}
		return byCollation(t, exactText, padSpaceText, collatedText)
	case tabledef.Enum, tabledef.Set:
		return byCollation(t, exactEnum, padSpaceEnum, collatedEnum)
	case tabledef.Bytes:
		if strings.Contains(t.Native, "binary") || strings.HasSuffix(t.Native, "blob") {
			return byteString
		}
	}
	return opaque
}

// byCollation chooses a source type by the collation with which the name of a MySQL type ends.
func byCollation(t *tabledef.Type, exact, padSpace, other *SourceType) *SourceType {
	switch {
	case strings.HasSuffix(t.Native, "_nopad_bin"), strings.HasSuffix(t.Native, "_0900_bin"):
		return exact
	case strings.HasSuffix(t.Native, "_bin"):
		return padSpace
	}
	return other
}

// WithZerofill returns the source type of a MySQL column with ZEROFILL.
func (t *SourceType) WithZerofill() *SourceType {
	if t != mysqlInteger && t != mysqlDecimal { // the text of a float warns anyway
		return t
	}
	with := *t
	with.description += " with ZEROFILL"
	with.advice = "write printf('%04d', cast(x as integer)) or printf('%08.2f', cast(x as real)) with the column's width " +
		"for its text; otherwise " + t.advice
	with.understood &^= opString
	return &with
}

// AsEnum returns the source type of a MySQL column that is known to be an enum or a set.
func (t *SourceType) AsEnum() *SourceType {
	if t != textOrEnum {
		return t
	}
	enum := *collatedEnum // the definition lacks its collation
	enum.padded = true    // as in its indexes
	return &enum
}

// PaddedCollation is the collation by which a type with IsPadded is compared, and must be indexed.
const PaddedCollation = "rtrim"

// IsPadded reports whether comparisons ignore trailing spaces. t may be nil.
func (t *SourceType) IsPadded() bool { return t != nil && t.padded }

func (t *SourceType) isDate() bool {
	return t != nil && (t.form == postgresDate.form || t.form == mysqlDate.form)
}

func (t *SourceType) understands(op operation) bool { return t == nil || op&^t.understood == 0 }
