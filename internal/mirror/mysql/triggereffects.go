package mysql

import (
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// effect describes a superset of the rows of another table that one statement of a trigger inserts or changes.
type effect struct {
	trigger, event string
	table          *mirror.Table
	inserts        bool
	// sequence is the AUTO_INCREMENT column that numbers the inserted rows. If it is nil, the rows satisfy all
	// bindings.
	sequence *mirror.Column
	bindings []binding
}

// binding states that a column equals a constant, or the old or new value of a source column of the trigger's table.
type binding struct {
	column, source *mirror.Column
	constant       string
}

// write is an INSERT, REPLACE, UPDATE or DELETE statement.
type write struct {
	verb sqllex.Token
	// tables holds every name that could be a target.
	tables []string
	// rest holds the tokens after the target, or is nil unless the target is a single table without an alias.
	rest sqllex.Tokens
}

func namesIn(tokens sqllex.Tokens) (names []string) {
	for _, t := range tokens {
		if t.IsName() {
			names = append(names, t.Text)
		}
	}
	return names
}

// writesIn returns the statements of a body that write to tables.
func writesIn(body sqllex.Tokens) (writes []*write) {
	for i, verb := range body {
		isFunction := verb.Is("insert", "replace") && body.At(i+1).Is("(")
		if !verb.Is("insert", "replace", "update", "delete") || isFunction || body.At(i-1).Is(".") ||
			verb.Is("update") && body.At(i-1).Is("for", "key") {
			continue
		}
		s := body[i+1:]
		s = s[:s.Find(";")]
		for s.At(0).Is("low_priority", "high_priority", "delayed", "quick", "ignore", "into", "from") {
			s = s[1:]
		}
		n := 1
		switch {
		case verb.Is("update"):
			n = s.Find("set")
		case verb.Is("delete"):
			n = s.Find("where")
		case s.At(1).Is("."):
			n = 3
		}
		n = min(n, len(s))
		w := &write{verb: verb, tables: namesIn(s[:n])}
		if n == 1 {
			w.rest = s[1:]
		}
		writes = append(writes, w)
	}
	return writes
}

// calledProcedures returns the unqualified names in the CALL statements of a body.
func calledProcedures(body sqllex.Tokens) (names []string) {
	for i, t := range body {
		if t.Is("call") && body.At(i+2).Is(".") {
			names = append(names, body.At(i+3).Text)
		} else if t.Is("call") && !body.At(i-1).Is(".") {
			names = append(names, body.At(i+1).Text)
		}
	}
	return names
}

// isRow reports whether t is one of the given row aliases of a trigger, which may be quoted.
func isRow(t sqllex.Token, aliases ...string) bool {
	return t.IsName() && sqllex.Token{Text: t.Text}.Is(aliases...)
}

// assignedColumns returns the columns of NEW that a trigger may set, also as an argument of a procedure.
func assignedColumns(body sqllex.Tokens) (columns []string) {
	output := false // within the arguments of CALL or the targets of INTO
	for i, t := range body {
		switch {
		case t.Is("call"), t.Is("into") && !body.At(i-1).Is("insert", "replace", "ignore"):
			output = true
		case t.Is(";", "from"):
			output = false
		case isRow(t, "new") && body.At(i+1).Is("."):
			if output || body.At(i+3).Is(":") || body.At(i+3).Is("=") && body.At(i-1).Is("set", ",") {
				columns = append(columns, body.At(i+2).Text)
			}
		}
	}
	return columns
}

// effect returns the effect of a write to t, or nil if its rows cannot be determined in advance. source returns a
// column of the trigger's table, or nil if a trigger may replace its value.
func (w *write) effect(t *mirror.Table, source func(string) *mirror.Column) *effect {
	e := &effect{table: t, inserts: w.verb.Is("insert", "replace")}
	var values map[*mirror.Column]sqllex.Tokens
	if e.inserts {
		values = insertedValues(t, w.rest)
		// Such a statement also changes the row with which it conflicts.
		overwrites := w.verb.Is("replace") || w.rest.Find("duplicate") < len(w.rest)
		if values == nil || overwrites && len(t.Unique) > 0 {
			return nil
		}
	} else {
		values = requiredValues(t, w.rest)
	}
	for _, c := range t.Columns {
		value, given := values[c]
		if e.inserts && c.AutoIncrement && (!given || len(value) == 1 && value[0].Is("null", "default", "0")) {
			e.sequence = c
			return e
		}
		if e.inserts && len(t.Key) > 0 && !slices.Contains(t.Key, c.Name) {
			continue
		}
		if b, ok := bindingOf(c, value, source); ok && (!e.inserts || b.storesExactly()) {
			e.bindings = append(e.bindings, b)
		}
	}
	if len(e.bindings) == 0 {
		return nil
	}
	return e
}

func bindingOf(c *mirror.Column, value sqllex.Tokens, source func(string) *mirror.Column) (b binding, ok bool) {
	switch first := value.At(0); {
	case len(value) == 3 && isRow(first, "new", "old") && value[1].Is("."):
		from := source(value[2].Text)
		return binding{column: c, source: from}, from != nil && !from.Generated
	case len(value) == 1 && first.Kind == sqllex.String:
		return binding{column: c, constant: string(mysqltable.AppendString(nil, []byte(first.Text)))}, true
	case len(value) == 1 && first.Kind == sqllex.Word && sqltext.IsDecimal([]byte(first.Text)):
		return binding{column: c, constant: first.Text}, true
	}
	return b, false
}

// storesExactly reports whether the column compares equal to the bound value after that has been inserted.
func (b binding) storesExactly() bool {
	to := mysqltable.TypeOf(b.column)
	if b.source == nil {
		return to.Kind() == tabledef.Int && b.constant[0] != '\'' || to.Name == "varchar"
	}
	from := mysqltable.TypeOf(b.source).Kind()
	return b.source.Type == b.column.Type && from != tabledef.JSON || from == tabledef.Int && to.Kind() == from ||
		from == tabledef.Text && to.Name == "varchar"
}

// insertedValues returns the expressions of an INSERT of one row, given the tokens after the table. It returns nil for
// any other form.
func insertedValues(t *mirror.Table, s sqllex.Tokens) map[*mirror.Column]sqllex.Tokens {
	values := map[*mirror.Column]sqllex.Tokens{}
	if s = s[:s.Find("on")]; s.At(0).Is("set") {
		for _, a := range s[1:].Split(",") {
			if !a.At(1).Is("=") {
				return nil
			}
			values[t.ColumnFold(a[0].Text)] = a[2:]
		}
		return values
	}
	columns := slices.DeleteFunc(slices.Clone(t.Columns), func(c *mirror.Column) bool { return mysqltable.TypeOf(c).Invisible })
	if s.At(0).Is("(") {
		list, rest := s.Group()
		columns, s = nil, rest[min(1, len(rest)):]
		for _, name := range list.Split(",") {
			columns = append(columns, t.ColumnFold(name.At(len(name)-1).Text))
		}
	}
	list, rest := s.Group()
	expressions := list.Split(",")
	if !s.At(0).Is("values", "value") || len(rest) != 1 || len(expressions) != len(columns) {
		return nil
	}
	for i, c := range columns {
		values[c] = expressions[i]
	}
	return values
}

// requiredValues returns the expressions that columns must equal in order to satisfy the WHERE clause in s.
func requiredValues(t *mirror.Table, s sqllex.Tokens) map[*mirror.Column]sqllex.Tokens {
	where := s[min(s.Find("where")+1, len(s)):]
	where = where[:where.Find("order", "limit")]
	if where.Find("or", "xor", "|", "between", "case") < len(where) {
		return nil
	}
	values := map[*mirror.Column]sqllex.Tokens{}
	for _, term := range where.Split("and") {
		if term.At(1).Is(".") && term[0].Text == t.Name.Table {
			term = term[2:]
		}
		if n := len(term); n > 2 && term[0].IsName() && term[1].Is("=") {
			values[t.ColumnFold(term[0].Text)] = term[2:]
		} else if n > 2 && term[n-1].IsName() && term[n-2].Is("=") {
			values[t.ColumnFold(term[n-1].Text)] = term[:n-2]
		}
	}
	return values
}
