package sqlitetable

import (
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// Quote returns a quoted identifier.
func Quote(name string) string { return sqllex.SQLite.Quote(name) }

// Literal returns a string literal.
func Literal(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
