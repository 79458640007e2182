package pgtable

import (
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// MaxNameLength is the maximum length of an identifier, in bytes. The server silently truncates longer ones.
const MaxNameLength = 63

// Quote returns a quoted identifier.
func Quote(name string) string { return sqllex.Postgres.Quote(name) }

var escapeLiteral = strings.NewReplacer(`\`, `\\`, `'`, `''`)

// Literal returns a string literal.
func Literal(s string) string { return "E'" + escapeLiteral.Replace(s) + "'" }

// QuoteName returns a table's name as SQL.
func QuoteName(n sqltable.Name) string {
	if n.Schema == "" {
		return Quote(n.Table)
	}
	return Quote(n.Schema) + "." + Quote(n.Table)
}
