package query

import (
	"errors"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// nameOf returns a token in lower case, without the quotes of a name.
func nameOf(t sqllex.Token) string {
	if t.IsName() {
		return strings.ToLower(t.Text)
	}
	return strings.ToLower(t.Raw)
}

// offsetOfName returns the offset of the first use of a name, or -1. SQLite reports no position for a missing table.
func offsetOfName(sql, name string) int {
	tokens := sqllex.SQLite.Scan(sql)
	first := -1
	for i, t := range tokens {
		switch {
		case !strings.EqualFold(nameOf(t), name):
		case i > 0 && tokens[i-1].Is("from", "join"):
			return t.Start
		case first < 0:
			first = t.Start
		}
	}
	return first
}

// edit marks a part of a statement for replacement.
type edit struct {
	start, end int
	text       string
}

// prepareVariant returns nil if a rewritten statement is invalid. A lack of memory stops the query instead, so that it
// cannot change the meaning of a cached statement.
func (x *execution) prepareVariant(sql string, authorize func(sqlite.Access) error) *sqlite.Stmt {
	defer x.conn.Authorize(x.authorizeCompiled)
	stmt, err := prepareQuery(x.conn, sql, maxCompileBytes, authorize)
	if errors.Is(err, sqlite.ErrMemory) {
		x.cancel(x.limitError(err))
	}
	return stmt
}

func applyEdits(sql string, edits []edit) string {
	var b strings.Builder
	end := 0
	for _, c := range edits {
		b.WriteString(sql[end:c.start])
		b.WriteString(c.text)
		end = c.end
	}
	return b.String() + sql[end:]
}
