package tabledef

import (
	"reflect"
	"slices"
)

// Kind is a class of column types whose values have the same format in row events.
type Kind string

// The kinds. Each comment gives the fields of Type that apply, and the format of the values.
const (
	Bool    Kind = "bool"    // true or false
	Int     Kind = "int"     // Bits, Unsigned; a number. Includes MySQL's bit(n).
	Year    Kind = "year"    // a number, or "0000"
	Decimal Kind = "decimal" // Precision (0 if unlimited), Scale; a number, "NaN", "Infinity" or "-Infinity"
	Float   Kind = "float"   // Bits; like Decimal
	Text    Kind = "text"    // Length (0 if unlimited), Padded; a string
	Bytes   Kind = "bytes"   // Length (0 if unlimited); "\\x00ff". Includes MySQL's spatial and vector types.
	UUID    Kind = "uuid"    // a string

	// The temporal kinds are strings. They include values such as "infinity" and "0000-00-00". Scale is the number of
	// fractional digits of a second.
	Date        Kind = "date"
	Time        Kind = "time"        // Scale; a time of day, up to 24:00:00
	Duration    Kind = "duration"    // Scale; MySQL's time, from -838:59:59 to 838:59:59
	Timestamp   Kind = "timestamp"   // Scale; without a time zone
	TimestampTZ Kind = "timestamptz" // Scale; in UTC

	JSON     Kind = "json"      // the document itself; see MetadataColumnText
	JSONText Kind = "json_text" // a string that contains a document, as in MariaDB
	Enum     Kind = "enum"      // Labels; a string
	Set      Kind = "set"       // Labels; a string of comma-separated labels
	Array    Kind = "array"     // Element; a list, a list of lists, or a string if the array has custom bounds
	Other    Kind = "other"     // a string in the source engine's text format
)

// Type is a column's type. A domain has the type that it is based on. A reader treats an unknown kind as an error.
type Type struct {
	Kind Kind `json:"kind"`
	// Native is the type as the source engine writes it in a column definition, such as numeric(12,2), public.mood or
	// int unsigned. It comes from the source database, so a sink must validate it before using it in a statement.
	Native string `json:"native"`
	// UserDefined is set if another database of the same engine may lack the type.
	UserDefined bool `json:"user_defined,omitempty"`

	Bits      int  `json:"bits,omitempty"`
	Unsigned  bool `json:"unsigned,omitempty"`
	Precision int  `json:"precision,omitempty"`
	Scale     int  `json:"scale,omitempty"`
	// Length is the maximum number of characters or bytes. Padded is set if values are padded with spaces to that
	// length.
	Length  int      `json:"length,omitempty"`
	Padded  bool     `json:"padded,omitempty"`
	Labels  []string `json:"labels,omitempty"`
	Element *Type    `json:"element,omitempty"`
	// MoneyScale is the number of fractional digits of PostgreSQL's money, if its values are in the format of the
	// source's locale. It is nil for the format of the C locale.
	MoneyScale *int `json:"money_scale,omitempty"`
}

// Equal reports whether two types have the same JSON form, in which an empty list of labels equals none.
func (t *Type) Equal(other *Type) bool {
	if t == nil || other == nil {
		return t == other
	}
	x, y := *t, *other
	x.Labels, y.Labels, x.Element, y.Element = nil, nil, nil, nil
	return reflect.DeepEqual(&x, &y) && slices.Equal(t.Labels, other.Labels) && t.Element.Equal(other.Element)
}

// MetadataColumnText is the metadata entry of a row event that resolves ambiguous JSON values. It is a JSON object that
// maps column names to the values in the source engine's text format. It lists only a JSON column whose value is the
// document null rather than SQL NULL, and an array of documents that is multidimensional or contains that document.
const MetadataColumnText = "column_text"

// MetadataColumnTextBefore is like MetadataColumnText, which describes data.after, but describes data.before. Only the
// events of a table without a key have it.
const MetadataColumnTextBefore = "column_text_before"

// Document returns the document that the text of a JSONText value stands for. When a NOT NULL column is added, MariaDB
// fills it with the empty string, where MySQL uses null.
func Document(text []byte) []byte {
	if len(text) == 0 {
		return []byte("null")
	}
	return text
}
