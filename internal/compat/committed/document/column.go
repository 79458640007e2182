package document

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// Column is a column of a syncable's table.
type Column struct {
	Name, Type string
	// Value is the CEL expression for the mapping's jsonPath. It is empty in a projection.
	Value string
	// Select is the jsonPath if it selects a list of matches, which Value cannot express.
	Select string
}

// columnType matches a SQL type with optional attributes, such as NUMERIC(12,2) NOT NULL or ENUM('a','b'). It keeps
// anything else out of the generated statement.
var columnType = regexp.MustCompile(`^[A-Za-z](?:[\w .]|\[\]|\((?:[\w ,]|'[^'\\\x00]*')*\)|'[^'\\\x00]*')*$`)

var (
	firstWord = regexp.MustCompile(`^\w*`)
	arrayType = regexp.MustCompile(`(?i)^[^']*(\[\]|\barray\b)|^set\b`)
)

// isOneOf reports whether the first word of the column's type is among the given ones, which are separated by spaces.
func (c Column) isOneOf(words string) bool {
	return slices.Contains(strings.Fields(words), strings.ToLower(firstWord.FindString(c.Type)))
}

// Conversion returns the conversion of the column's values. Lists for an array or a set have none, because the sink
// stores them as such.
func (c Column) Conversion() string {
	switch {
	case arrayType.MatchString(c.Type):
		return ""
	case c.isOneOf("bytea binary varbinary blob tinyblob mediumblob longblob"):
		return resource.AsBytes
	case c.isOneOf("int integer tinyint smallint mediumint bigint int2 int4 int8 serial smallserial bigserial serial2 serial4 serial8"):
		return resource.AsInteger
	case c.isOneOf("numeric decimal dec fixed real float float4 float8 double money bool boolean bit"):
		return resource.AsNumber
	}
	return resource.AsText
}

// IsText reports whether the column has a character type.
func (c Column) IsText() bool {
	return c.Conversion() == resource.AsText &&
		c.isOneOf("char character varchar nchar nvarchar bpchar text tinytext mediumtext longtext citext")
}

// Column returns the column that has a name in any case, or the zero value.
func (t *Table) Column(name string) Column {
	if i := slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) }); i >= 0 {
		return t.Columns[i]
	}
	return Column{}
}
