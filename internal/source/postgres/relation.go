package postgres

import (
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Aliases for the database-independent types of package cdc.
type (
	Relation   = cdc.Relation
	Column     = cdc.Column
	Cell       = cdc.Cell
	Change     = cdc.Change
	translator = cdc.Translator
	patch      = cdc.Patch
)

const (
	cellNull      = cdc.Null
	cellUnchanged = cdc.Unchanged
	cellText      = cdc.Text

	opRead     = cdc.Read
	opInsert   = cdc.Insert
	opUpdate   = cdc.Update
	opDelete   = cdc.Delete
	opTruncate = cdc.Truncate
)

// invalidUTF8Reason is the reason that is reported for a row whose text cannot be stored as JSON.
const invalidUTF8Reason = "the row contains invalid UTF-8, which the database encoding SQL_ASCII permits"

// databaseOf returns the cdc.Database for a PostgreSQL source.
func databaseOf(p *resource.PostgresSource) *cdc.Database {
	return &cdc.Database{
		Tables: p.Tables, Excluded: p.ExcludeColumns, Split: resource.SplitTable, DefaultSchema: "public", InvalidUTF8Reason: invalidUTF8Reason,
		Engine: tabledef.Postgres,
		Codec:  func(c *Column) cdc.Codec { return codecOf(c) },
	}
}

// translatorOf returns a constructor for the translator that turns a source's row changes into events: an outbox
// translator if the source has an outbox, and otherwise one for table rows. Each feed creates its own.
func translatorOf(s *resource.Source) func() translator {
	if s.Postgres.Outbox == "" {
		return func() translator { return newRowEvents(s) }
	}
	return func() translator { return &cdc.Outbox{Source: s, Database: databaseOf(s.Postgres)} }
}

// newRowEvents returns the translator that turns each row change into an event of that row's stream.
func newRowEvents(s *resource.Source) *cdc.Events {
	return cdc.NewEvents(s, databaseOf(s.Postgres))
}

// Key implements cdc.Codec. It returns the value as it appears in data.key, without quotes.
func (c *codec) Key(text []byte) string {
	if c.form == asText || c.form == asNumber {
		return string(text)
	}
	value := c.Append(nil, text)
	if len(value) == 0 || value[0] != '"' {
		return string(value)
	}
	if c.form == asTime {
		return string(value[1 : len(value)-1])
	}
	return string(text)
}

// IsValidKey implements cdc.Codec.
func (c *codec) IsValidKey(text string) bool {
	switch {
	case c.form == asNumber:
		return cdc.IsNumber([]byte(text)) || text == "NaN" || strings.HasSuffix(text, "Infinity")
	case c.typ == uuids:
		return len(text) == len("5b30857f-0bfa-48b5-ac0b-5c64e28078d1")
	}
	return true
}

// Payload implements cdc.Codec. A bytea value becomes raw bytes, a text value that holds JSON is used as is, and any
// other value is converted to JSON.
func (c *codec) Payload(text []byte) (data []byte, contentType string) {
	switch {
	case c.typ == bytea:
		if data, err := hex.DecodeString(strings.TrimPrefix(string(text), `\x`)); err == nil {
			return data, "application/octet-stream"
		}
	case c.form == asText && json.Valid(text):
		return slices.Clone(text), ""
	}
	return c.Append(nil, text), ""
}

// bytea is the OID of the bytea type.
const bytea = 17
