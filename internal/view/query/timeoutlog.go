package query

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// maxLoggedRunes limits a statement in the log.
const maxLoggedRunes = 1000

// logIfTimedOut logs a query that has failed after the deadline of wait. That deadline precedes both the caller's and
// the limit query_time, so this also covers a caller that cancels the query when its own timer fires.
//
// An erasure cannot reach the log, so the line omits the parameters, and the error's message, which may quote a value.
func (x *execution) logIfTimedOut(wait context.Context, began time.Time, err error) {
	if deadline, _ := wait.Deadline(); err == nil || !x.logsTimeout || time.Now().Before(deadline) {
		return
	}
	x.Logger.Warn("query timed out",
		"sql", fmt.Sprintf("%.*s", maxLoggedRunes, withoutLiterals(x.sql, x.statement != nil)),
		"duration", time.Since(began).Round(time.Millisecond), "code", errs.CodeOf(err))
}

// withoutLiterals returns a statement without its comments, and with ? for each string, blob and number. Unless the
// statement is known to be valid, that includes its quoted names: in name = "Ann", the caller has meant a string.
func withoutLiterals(sql string, isValid bool) string {
	var b strings.Builder
	end, inNumber := 0, false
	for _, t := range sqllex.SQLite.Scan(sql) {
		isAdjacent := t.Start == end
		end = t.End
		if inNumber && isAdjacent && (t.Is(".") || t.Kind == sqllex.Word) { // 1.e5 has the tokens 1, . and e5
			continue
		}
		if !isAdjacent && b.Len() > 0 {
			b.WriteByte(' ')
		}
		inNumber = t.Kind == sqllex.Word && '0' <= t.Raw[0] && t.Raw[0] <= '9'
		switch {
		case t.Kind == sqllex.Comment: // it is unterminated
		case inNumber, t.Kind == sqllex.String, t.Kind == sqllex.Quoted && !isValid:
			b.WriteByte('?')
		default:
			b.WriteString(t.Raw)
		}
	}
	return b.String()
}
