package pgtable

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// class groups column types by how their values are encoded.
type class uint8

const (
	plain class = iota // written unchanged
	integer
	decimal
	float4
	float8
	money
	document
	instant
	zonedInstant
	date
	clock
	zonedClock
	varchar
	paddedChar
	identifierName
	singleByte
	bytea
	uuid
)

// classes maps base types to their classes. All others are plain.
var classes = map[string]class{
	"smallint": integer, "integer": integer, "bigint": integer, "numeric": decimal, "real": float4,
	"double precision": float8, "money": money, "json": document, "jsonb": document,
	"timestamp with time zone": zonedInstant, "timestamp without time zone": instant, "date": date,
	"time without time zone": clock, "time with time zone": zonedClock,
	"character varying": varchar, "name": identifierName, `"char"`: singleByte,
	"bpchar": paddedChar, "bytea": bytea, "uuid": uuid,
}

// typmodHeader is added to the type modifiers of numeric and varchar.
const typmodHeader = 4

// Type holds the rules for the values of a column or a parameter. It is the Detail of a sqltable.Column.
type Type struct {
	// Cast is the type without domains and modifiers. A cast to varchar(3) would truncate a string that an assignment
	// rejects. DomainCast is like Cast, but keeps a domain.
	Cast, DomainCast string
	// Base is the type behind any domains and arrays. Modifier is its length, precision or scale in the catalog's
	// encoding, or -1. The modifier of money is the scale of its currency.
	Base     string
	Modifier int
	// Arrays is the number of array types between the column's type and Base. Delimiter separates their elements.
	Arrays    int
	Delimiter string
	// Dimensions is the number of array dimensions in the column's declaration, such as 2 for jsonb[][].
	Dimensions int
	// GroupSeparator and DecimalPoint are those of a money value in the session's locale.
	GroupSeparator, DecimalPoint string
	// RejectsNull is set if the column or one of its domains is NOT NULL.
	RejectsNull bool
	// Nondeterministic is set if the column's collation treats different strings as equal.
	Nondeterministic bool
	// Loose is set if that collation also ignores punctuation or leading zeros.
	Loose bool

	class class // of Base
}

// TypeOf returns the rules for a column, which are those of text if the table lacks it.
func TypeOf(c *sqltable.Column) *Type {
	if t, exists := c.Detail.(*Type); exists {
		return t
	}
	return &Type{Cast: "text", Modifier: -1}
}

// is reports whether the type has one of the classes, and is not an array.
func (t *Type) is(of ...class) bool { return t.Arrays == 0 && slices.Contains(of, t.class) }

// IsTimestamp reports whether the type is a timestamp, with or without a time zone.
func (t *Type) IsTimestamp() bool { return t.is(instant, zonedInstant) }

// Folds reports whether different results of EncodeKey can denote the same value.
func (t *Type) Folds() bool {
	canonical := t.is(integer, decimal, uuid) || t.Cast == "text" || t.Cast == "character varying"
	return t.Nondeterministic || !canonical
}

// conversion returns the Conversion of a column. An integer column accepts only one spelling of a key.
func (t *Type) conversion(isEnum bool) sqltable.Conversion {
	switch {
	case t.Loose:
		return sqltable.ToUnknown
	case t.Nondeterministic:
		return sqltable.IgnoreAccents
	case t.Cast == "citext", strings.HasSuffix(t.Cast, ".citext"):
		return sqltable.IgnoreCase
	case t.is(paddedChar):
		return sqltable.IgnoreSpaces
	case t.is(decimal, float4, float8, money):
		return sqltable.ToDecimal
	case t.is(uuid):
		return sqltable.ToUUID
	case t.is(bytea):
		return sqltable.ToBytes
	case t.is(date):
		return sqltable.ToDate
	case t.is(instant, zonedInstant, clock, zonedClock):
		return sqltable.ToTime
	case t.Cast == "inet", t.Cast == "cidr":
		return sqltable.ToIPAddress
	case t.Cast == "macaddr", t.Cast == "macaddr8":
		return sqltable.ToMACAddress
	case t.is(integer, document, varchar, identifierName, singleByte), t.Cast == "text", isEnum && t.Arrays == 0:
		return sqltable.NoConversion
	}
	return sqltable.ToUnknown
}

// Scale returns the number of fractional digits to which a numeric or money column rounds, if it has a limit.
func (t *Type) Scale() (scale int, limited bool) {
	const sign = 1 << 10 // the scale is a signed number in the low 11 bits
	if t.class == decimal && t.Modifier >= typmodHeader {
		return ((t.Modifier-typmodHeader)&(2*sign-1) ^ sign) - sign, true
	}
	return t.Modifier, t.class == money
}
