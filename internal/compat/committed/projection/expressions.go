package projection

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

// KeyExpression is the key of an entity in CEL.
const KeyExpression = `("` + resource.MetadataEntityKey + `" in metadata ? metadata.` + resource.MetadataEntityKey + ` : key)`

var entityKey = arg{expression: KeyExpression}

// Patterns for keys. A key of several columns is a JSON list of strings.
const (
	jsonString   = `\s*"(?:[^"\\]|\\.)*"\s*`
	compositeKey = `^\[` + jsonString + `(?:,` + jsonString + `)+\]$`
	numericKey   = `^-?[0-9]+(?:\.[0-9]+)?$`
	// integerText matches the text of any value of an integer column.
	integerText = `^(?:0|-?[1-9][0-9]{0,19})$`
)

func matches(expression, pattern string) string {
	return expression + ".matches(" + strconv.Quote(pattern) + ")"
}

// both returns the conjunction of two conditions. Unlike &&, it is evaluated without decoding the entity's data.
func both(a, b string) string { return "(" + a + ") ? (" + b + ") : false" }

// condition returns the conjunction of a condition and clauses. A missing path makes the result missing, and so false.
func condition(first string, clauses []document.Clause, discriminator document.Path) string {
	for _, c := range clauses {
		path := c.Path.Expression
		if path == "" {
			path = discriminator.Expression
		}
		test := path + " == " + c.Equals
		if !strings.HasPrefix(c.Equals, `"`) {
			// Only a comparison with a string treats a path through a value of another type as missing.
			test = path + ` == "" ? false : ` + test
		}
		first = both(first, test)
	}
	return first
}

// rowKey returns the values of the key columns for an upsert.
func (t *translator) rowKey(s *document.Source) (values []any) {
	for i, name := range t.table.Key {
		values = append(values, required(s.Key[i], t.table.Column(name).Conversion()))
	}
	return values
}

// deletedKey returns the values of the key columns for a deletion, which has only the entity's key. A key of the wrong
// shape fails the entity, because MySQL could otherwise convert it to the key of another row.
func (t *translator) deletedKey() (values []any) {
	for i, name := range t.table.Key {
		value, valid, shape := KeyExpression, "!"+matches(KeyExpression, compositeKey), "the value of the column "+name
		if n := len(t.table.Key); n > 1 {
			value = fmt.Sprintf("parseJSON(%s)[%d]", KeyExpression, i)
			valid = fmt.Sprintf("%s && size(parseJSON(%s)) == %d", matches(KeyExpression, compositeKey), KeyExpression, n)
			shape = "a JSON list of strings with the values of the columns " + strings.Join(t.table.Key, ", ")
		}
		conversion := t.table.Column(name).Conversion()
		if conversion == resource.AsInteger || conversion == resource.AsNumber {
			valid += " && " + matches(value, numericKey)
		}
		values = append(values, arg{valid + " ? dyn(" + value + ") : data.missing", resource.CommittedValue{
			As: conversion, Missing: "the key of a deleted entity must be " + shape,
		}})
	}
	return values
}
