package mysql

import "strings"

// columnRenames parses the clauses of an ALTER TABLE statement. renames maps the lower-case name of each renamed column
// to its new name in lower case, and that of each dropped column to "". newNames has the new names as they are written,
// including those that differ only in case. All clauses refer to the names before the statement.
func (s *statement) columnRenames() (renames, newNames map[string]string) {
	renames, newNames = map[string]string{}, map[string]string{}
	for _, clause := range s.clauses() {
		from, to := clause.columnClause()
		if from != "" && from != strings.ToLower(to) {
			renames[from] = strings.ToLower(to)
		}
		if to != "" {
			newNames[from] = to
		}
	}
	return renames, newNames
}

// columnClause parses one clause. from is empty unless the clause renames or drops a column.
func (s *statement) columnClause() (from, to string) {
	switch {
	case s.accept("rename", "column"):
		s.accept("if", "exists")
		from = s.column()
		s.accept("to")
		return from, s.columnAsWritten()
	case s.accept("change"):
		s.accept("column")
		s.accept("if", "exists")
		from = s.column()
		return from, s.columnAsWritten()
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

// column consumes a column name and returns it in lower case.
func (s *statement) column() string { return strings.ToLower(s.columnAsWritten()) }

// columnAsWritten consumes a column name, which MariaDB allows to be qualified.
func (s *statement) columnAsWritten() (name string) {
	s.accept(".")
	for more := true; more && len(s.words) > 0; more = s.accept(".") {
		name = s.next()
	}
	return name
}
