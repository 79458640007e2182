// Package document parses and validates Committed's configuration documents. It performs no I/O, and its result does
// not depend on the environment, so every node reads a stored document in the same way. Start reading at [Parse].
package document

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Kind is the kind of a document, as it appears in routes and error codes.
type Kind string

// The kinds of documents.
const (
	KindType       Kind = "type"
	KindDatabase   Kind = "database"
	KindIngestable Kind = "ingestable"
	KindSyncable   Kind = "syncable"
)

// Kinds lists all kinds. A document refers only to documents of earlier kinds.
var Kinds = []Kind{KindType, KindDatabase, KindIngestable, KindSyncable}

// MaxBytes is the maximum size of a document.
const MaxBytes = 1 << 20

// Document is a valid document. Exactly one of the pointers is set.
type Document struct {
	Name       string
	Type       *Type
	Database   *Database
	Ingestable *Ingestable
	Table      *Table   // a syncable of type sql, or a projection
	Webhook    *Webhook // a syncable of type http

	// Templates lists the fields in which variables are expanded.
	Templates []Template
	// Warnings names the keys that were ignored.
	Warnings []string
}

// Parse parses a TOML or JSON document. An error has code errs.Invalid, and names the field or the line.
func Parse(kind Kind, text []byte, isJSON bool) (*Document, error) {
	values, err := decode(text, isJSON)
	if err != nil {
		return nil, err
	}
	r := &reader{}
	root := r.newSection("", values)
	head := root.section(string(kind))
	d := &Document{Name: head.text("name")}
	switch kind {
	case KindType:
		d.Type = readType(head, root.section("migration"))
	case KindDatabase:
		head.oneOf("type", "sql")
		d.Database = readDatabase(root.section("sql"))
	case KindIngestable:
		head.oneOf("type", "sql")
		d.Ingestable = readIngestable(root.section("sql"))
	case KindSyncable:
		readSyncable(d, head, root)
	}
	if r.err != nil {
		return nil, r.err
	}
	d.Templates, d.Warnings = r.templates, r.unknownKeys()
	return d, nil
}

// decode returns the top-level keys of a document.
func decode(text []byte, isJSON bool) (values map[string]any, err error) {
	if text = bytes.TrimPrefix(text, []byte("\ufeff")); !utf8.Valid(text) || slices.Contains(text, 0) {
		return nil, errs.New(errs.Invalid, "the document is not UTF-8 text; save it with the encoding UTF-8")
	}
	if isJSON {
		if err := json.Unmarshal(text, new(map[string]json.RawMessage)); err != nil {
			return nil, errs.New(errs.Invalid, "the document is not a valid JSON object: %s", err)
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.UseNumber() // literals keep their digits
		err = decoder.Decode(&values)
		return values, err
	}
	if err = toml.Unmarshal(text, &values); err == nil {
		return values, nil
	}
	if json.Valid(text) {
		return nil, errs.New(errs.Invalid, "the document is JSON; send it with Content-Type: application/json")
	}
	reason := strings.TrimPrefix(err.Error(), "toml: ")
	if at := (*toml.DecodeError)(nil); errors.As(err, &at) {
		line, column := at.Position()
		return nil, errs.New(errs.Invalid, "invalid TOML at line %d, column %d: %.200s", line, column, reason)
	}
	return nil, errs.New(errs.Invalid, "invalid TOML: %.200s", reason)
}

// FieldError returns an error with code errs.Invalid whose message starts with the name of a field.
func FieldError(field, format string, args ...any) error {
	return errs.New(errs.Invalid, "%s "+format, append([]any{field}, args...)...).With("field", field)
}
