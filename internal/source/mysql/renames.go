package mysql

import "strings"

// columnRenames parses the clauses of an ALTER TABLE statement. It maps the lower-case name of each renamed column to
// its new name, and that of each dropped column to "". All clauses refer to the names before the statement.
func (s *statement) columnRenames() map[string]string {
	renames := map[string]string{}
	for _, clause := range s.clauses() {
		if from, to := clause.columnClause(); from != "" && from != to {
			renames[from] = to
		}
	}
	return renames
}

// columnClause parses one clause. from is empty unless the clause renames or drops a column.
func (s *statement) columnClause() (from, to string) {
	switch {
	case s.accept("rename", "column"):
		s.accept("if", "exists")
		from = s.column()
		s.accept("to")
		return from, s.column()
	case s.accept("change"):
		s.accept("column")
		s.accept("if", "exists")
		from = s.column()
		return from, s.column()
	case s.accept("drop"):
		for _, object := range []string{"index", "key", "primary", "foreign", "check", "constraint", "partition"} {
			if s.accept(object) {
				return "", ""
			}
		}
		s.accept("column")
		s.accept("if", "exists")
		return s.column(), ""
	}
	return "", ""
}

// column consumes a column name, which MariaDB allows to be qualified, and returns it in lower case.
func (s *statement) column() (name string) {
	s.accept(".")
	for more := true; more && len(s.words) > 0; more = s.accept(".") {
		name, s.words = strings.TrimPrefix(s.words[0], "`"), s.words[1:]
	}
	return strings.ToLower(name)
}
