package query

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// In SQLite, the result of a function has neither a type nor a collation. A sum of decimals would be plain text, which sorts
// "9" after "10" and is greater than every number. This file adds both to the calls that return a decimal or a timestamp.
// It runs after the statement has been authorized, and its output is authorized again.

// typesName is a table with a column of each type. It is compiled into statements that never run.
const typesName = "@types"

var typeColumns = []sqlite.Column{{Name: "decimal", Type: "decimal"}, {Name: "timestamp", Type: "timestamp"}}

// maxProbes limits the calls of min and max whose type is determined, because each compiles the statement once more.
const maxProbes = 32

var typedCalls = regexp.MustCompile(`(?i)decimal_sum|now|min|max`)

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

// edit marks a part of a statement for replacement. For a function call, it includes the FILTER and OVER clauses, and text
// is the call's type.
type edit struct {
	start, end int
	text       string
}

// addTypes replaces x.stmt with a statement whose calls have types, and adds them to the result's columns.
func (x *execution) addTypes() {
	if !typedCalls.MatchString(x.sql) {
		return
	}
	calls := x.findCalls()
	if len(calls) == 0 {
		return
	}
	sql := applyEdits(x.sql, calls, func(c edit) string {
		return "(cast(" + x.sql[c.start:c.end] + " as text) collate " + c.text + ")"
	})
	stmt := x.prepareVariant(sql, x.authorizeCompiled)
	if stmt == nil {
		return // for example, now(a) names a common table expression
	}
	x.stmt.Close()
	x.stmt, x.statement.sql = stmt, sql
	probe := x.prepareVariant(applyEdits(x.sql, calls, func(c edit) string {
		return "(select " + c.text + " from " + sqlite.Quote(typesName) + ")"
	}), x.authorizeCompiled)
	if probe == nil {
		return
	}
	defer probe.Close()
	for i, c := range probe.Columns() {
		if c.Table == typesName && i < len(x.statement.columns) {
			x.statement.columns[i].Type = c.Type
		}
	}
}

// prepareVariant returns nil if a rewritten statement is invalid. A lack of memory stops the query instead, so that it
// cannot change the meaning of a cached statement.
func (x *execution) prepareVariant(sql string, authorize func(sqlite.Access) error) *sqlite.Stmt {
	defer x.conn.Authorize(x.authorizeCompiled)
	stmt, err := prepareQuery(x.conn, sql, authorize)
	if errors.Is(err, sqlite.ErrMemory) {
		x.cancel(x.limitError(err))
	}
	return stmt
}

func applyEdits(sql string, edits []edit, replacement func(edit) string) string {
	var b strings.Builder
	end := 0
	for _, c := range edits {
		b.WriteString(sql[end:c.start])
		b.WriteString(replacement(c))
		end = c.end
	}
	return b.String() + sql[end:]
}

// findCalls returns the outermost calls that return a decimal or a timestamp, in order.
func (x *execution) findCalls() (calls []edit) {
	tokens := sqllex.SQLite.Scan(x.sql)
	is := func(i int, text string) bool { return tokens.At(i).Is(text) }
	var reads map[sqlite.Access]int
	for i, probes := 0, 0; i < len(tokens); i++ {
		if !is(i+1, "(") {
			continue
		}
		var columnType string
		switch name := nameOf(tokens[i]); {
		case name == "decimal_sum":
			columnType = "decimal"
		case name == "now":
			columnType = "timestamp"
		case (name == "min" || name == "max") && (is(i+3, ")") || is(i+3, ".") && is(i+5, ")")) && probes < maxProbes:
			if probes++; reads == nil {
				reads = x.typedReads(x.sql)
			}
			columnType = x.typeOfArgument(reads, tokens[i+2].Start, tokens[closing(tokens, i+1)].Start)
		}
		if columnType == "" {
			continue
		}
		last := closing(tokens, i+1)
		if is(last+1, "filter") && is(last+2, "(") {
			last = closing(tokens, last+2)
		}
		if is(last+1, "over") && last+2 < len(tokens) {
			last = closing(tokens, last+2)
		}
		calls, i = append(calls, edit{tokens[i].Start, tokens[last].End, columnType}), last
	}
	return calls
}

// closing returns the index of the parenthesis that closes the one at i, or i if that is another token.
func closing(tokens sqllex.Tokens, i int) int {
	if !tokens[i].Is("(") {
		return i
	}
	return min(i+1+tokens[i+1:].Find(")"), len(tokens)-1)
}

// typeOfArgument returns the type of the column that is named between start and end, if it is a decimal or a timestamp.
// That column is the one that the statement reads less often without the name.
func (x *execution) typeOfArgument(reads map[sqlite.Access]int, start, end int) string {
	if len(reads) == 0 {
		return ""
	}
	if without := x.typedReads(x.sql[:start] + "null" + x.sql[end:]); without != nil {
		for a, n := range reads {
			if without[a] < n {
				return x.typeOf(a)
			}
		}
	}
	return ""
}

// typedReads counts the uses of decimal and timestamp columns in sql. It returns nil if sql is invalid.
func (x *execution) typedReads(sql string) map[sqlite.Access]int {
	reads := map[sqlite.Access]int{}
	stmt := x.prepareVariant(sql, func(a sqlite.Access) error {
		if t := x.typeOf(a); t == "decimal" || t == "timestamp" {
			reads[a]++
		}
		return x.authorizeCompiled(a)
	})
	if stmt == nil {
		return nil
	}
	stmt.Close()
	return reads
}

func (x *execution) typeOf(a sqlite.Access) string {
	if t := x.catalog.Tables[a.Table]; t != nil {
		if i := slices.Index(columnNames(t), a.Column); i >= 0 {
			return t.Columns[i].Type
		}
	}
	if i := eventColumn(a.Column); i >= 0 && a.Table == eventsName {
		return eventColumns[i].Type
	}
	return ""
}
