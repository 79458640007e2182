package mysql

import (
	"regexp"
	"slices"
	"strings"
)

// This file decides whether an ALTER TABLE statement leaves existing rows unchanged. It recognizes only the clauses
// that are known to do so. Any other clause causes a new snapshot.

// alteration holds the clauses that leave rows unchanged only under conditions that the statement does not show.
type alteration struct {
	added    []string     // nullable columns without a default, in lower case
	modified []definition // columns that are redefined under the same name
	unique   bool         // a unique index is added
}

// definition is a column definition in a statement.
type definition struct {
	name, typ string // in lower case, and typ in the notation of information_schema
	notNull   bool
}

// clauses splits the rest of a statement at the commas outside of parentheses.
func (s *statement) clauses() (all []*statement) {
	depth, start := 0, 0
	for i, word := range s.words {
		switch {
		case word == "(":
			depth++
		case word == ")":
			depth--
		case word == "," && depth == 0:
			all, start = append(all, &statement{s.words[start:i], s.schema}), i+1
		}
	}
	return append(all, &statement{s.words[start:], s.schema})
}

// acceptAny consumes the next token if it is one of words.
func (s *statement) acceptAny(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return s.accept(word) })
}

// contains reports whether a keyword occurs in the rest of the statement.
func (s *statement) contains(keyword string) bool {
	return slices.ContainsFunc(s.words, func(word string) bool { return strings.EqualFold(word, keyword) })
}

// next consumes a token and returns it in lower case, or "" at the end.
func (s *statement) next() (word string) {
	if len(s.words) > 0 {
		word, s.words = strings.ToLower(s.words[0]), s.words[1:]
	}
	return word
}

// group consumes a parenthesized group and returns its contents. It returns nil if none follows.
func (s *statement) group() *statement {
	if len(s.words) == 0 || s.words[0] != "(" {
		return nil
	}
	depth := 0
	for i, word := range s.words {
		if word == "(" {
			depth++
		} else if word == ")" {
			if depth--; depth == 0 {
				inner := &statement{s.words[1:i], s.schema}
				s.words = s.words[i+1:]
				return inner
			}
		}
	}
	return nil
}

// parse records one clause, and reports whether it is known to leave existing rows unchanged.
func (a *alteration) parse(s *statement) bool {
	switch {
	case s.accept("add"):
		return a.parseAdd(s)
	case s.accept("drop"):
		if s.acceptAny("index", "key", "primary", "foreign", "check", "constraint") {
			return true
		}
		s.accept("column")
		s.accept("if", "exists")
		s.column()
		s.skip("restrict", "cascade")
		return len(s.words) == 0
	case s.accept("modify"):
		s.accept("column")
		s.accept("if", "exists")
		return a.parseModify(s.column(), s)
	case s.accept("change"):
		s.accept("column")
		s.accept("if", "exists")
		from := s.column()
		return s.column() == from && a.parseModify(from, s)
	case s.accept("alter"):
		if s.acceptAny("index", "key", "check", "constraint") {
			return true
		}
		s.accept("column")
		s.accept("if", "exists")
		s.column()
		return s.accept("drop", "default") || s.accept("set") && s.acceptAny("default", "visible", "invisible")
	case s.accept("rename"):
		return s.acceptAny("index", "key")
	case s.acceptAny("enable", "disable"):
		return s.accept("keys")
	case s.acceptAny("analyze", "check", "optimize", "rebuild", "coalesce"):
		return s.accept("partition")
	case s.accept("partition", "by"), s.accept("remove", "partitioning"):
		return true // fails if a row fits no partition, unlike REORGANIZE PARTITION, which can drop such rows
	}
	return s.harmlessOptions()
}

// harmlessOptions reports whether a clause consists of table options that do not affect values.
func (s *statement) harmlessOptions() bool {
	for len(s.words) > 0 {
		switch {
		case s.accept("force"), s.accept("with", "validation"):
		case s.accept("engine"):
			if s.accept("="); !s.acceptAny("innodb", "`innodb") {
				return false
			}
		case s.acceptAny("algorithm", "lock", "comment", "auto_increment", "row_format", "key_block_size", "compression",
			"encryption", "stats_persistent", "stats_auto_recalc", "stats_sample_pages"):
			s.accept("=")
			s.next()
		default:
			return false
		}
	}
	return true
}

// parseAdd parses a clause after ADD.
func (a *alteration) parseAdd(s *statement) bool {
	constraints := []string{"primary", "unique", "foreign", "check"}
	if s.accept("constraint") {
		if s.accept("if", "not", "exists"); !(&statement{words: s.words}).acceptAny(constraints...) {
			s.next() // its name
		}
	}
	switch {
	case s.accept("primary"): // makes its columns NOT NULL
		return false
	case s.accept("unique"):
		a.unique = true
		return true
	case s.acceptAny("foreign", "index", "key", "fulltext", "spatial", "check", "partition"):
		return true
	}
	s.accept("column")
	s.accept("if", "not", "exists")
	if list := s.group(); list != nil {
		return len(s.words) == 0 && !slices.ContainsFunc(list.clauses(), func(c *statement) bool { return !a.parseAdd(c) })
	}
	a.added = append(a.added, s.column())
	typ, nullable := s.columnType(), false
	for len(s.words) > 0 {
		switch {
		case s.accept("null"):
			nullable = true
		case s.accept("default", "null"), s.acceptAny("zerofill", "binary", "precision"), s.commonAttribute():
		case s.accept("character", "set"), s.acceptAny("charset", "collate", "srid"):
			s.next()
		case s.accept("unique"):
			s.accept("key")
		default:
			return false
		}
	}
	// SERIAL implies AUTO_INCREMENT. Without explicit_defaults_for_timestamp, TIMESTAMP implies NOT NULL.
	return typ != "serial" && (nullable || !strings.HasPrefix(typ, "timestamp"))
}

// parseModify parses the new definition of an existing column.
func (a *alteration) parseModify(name string, s *statement) bool {
	d := definition{name: name, typ: s.columnType()}
	for len(s.words) > 0 {
		switch {
		case s.accept("not", "null"):
			d.notNull = true
		case s.accept("null"), s.commonAttribute():
		case s.accept("default"), s.accept("on", "update"):
			if s.accept("-"); s.group() == nil {
				s.next()
				s.group()
			}
			if s.accept(".") {
				s.next()
			}
		default:
			return false
		}
	}
	a.modified = append(a.modified, d)
	return true
}

// commonAttribute consumes a column attribute that never affects values.
func (s *statement) commonAttribute() bool {
	if s.acceptAny("comment", "after") {
		return s.next() != ""
	}
	return s.acceptAny("first", "visible", "invisible") || s.accept("check") && s.group() != nil
}

// columnType consumes a type. The result omits the labels of an ENUM or SET, so it matches no type in the catalog.
func (s *statement) columnType() string {
	typ := s.next()
	if typ == "integer" {
		typ = "int"
	}
	if size := s.group(); size != nil {
		typ += "(" + strings.Join(size.words, "") + ")"
	}
	if s.accept("unsigned") {
		typ += " unsigned"
	}
	return typ
}

// displayWidth matches the display width of an integer type, which does not affect its values.
var displayWidth = regexp.MustCompile(`int\(\d+\)`)

// matches reports whether a column in the catalog has this definition.
func (d definition) matches(c catalogColumn) bool {
	return strings.EqualFold(d.name, c.name) && d.notNull != c.nullable &&
		displayWidth.ReplaceAllString(d.typ, "int") == displayWidth.ReplaceAllString(c.typ, "int")
}

// changesRows returns why the recorded clauses may have changed rows, or "". dropped is tableState.Dropped, and t is
// the table's definition in the catalog, which can be ahead of the statement.
func (a *alteration) changesRows(dropped []string, t *table) string {
	for _, name := range a.added {
		if slices.Contains(dropped, name) {
			return "has a new column " + name + " with the name of an earlier one"
		}
	}
	// If the catalog shows the statement's definition, tableState.changed compares it with the previous one. Otherwise,
	// a later statement has changed the column again, and may have hidden a conversion.
	for _, d := range a.modified {
		if !slices.ContainsFunc(t.columns, d.matches) {
			return "has a modified column " + d.name
		}
	}
	if a.unique && !t.primary { // the table may have had no key for a while
		return "has a new unique key and no primary key"
	}
	return ""
}
