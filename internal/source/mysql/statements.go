package mysql

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// The effects that a statement can have on a table without producing row events.
const (
	tableDefined     = 'd' // its definition may have changed
	tableRowsChanged = 'a' // its rows may have changed
	tableTruncated   = 'e'
	anyRowsChanged   = '*' // the rows of any table may have changed; the effect names no table
)

const reasonAltered = "was altered in a way that can change existing rows"

// effect is the effect of a statement on one table.
type effect struct {
	table tableName
	kind  byte
	// reason explains why the table needs a new snapshot. It is empty if the text of the statement shows no such need.
	reason string
	alter  alteration
	// renames and newNames are the result of columnRenames. renames is nil unless the statement alters the table in
	// place.
	renames, newNames map[string]string
	// from is the previous name of a renamed table.
	from tableName
	// dropped and created report that the statement removes or creates the table. written reports that it is DML.
	dropped, created, written bool
	// cascades reports that the statement adds a cascading foreign key.
	cascades bool
	// declared lists the columns that the statement defines, and like is the table that CREATE TABLE copies.
	declared []declaration
	like     tableName
}

// effects returns the effects of a statement on tables, as far as its text shows them.
func effects(schema, text string) []effect {
	s := &statement{sqllex.MySQL.Scan(text), schema}
	if s.accept("set", "statement") { // MariaDB's SET STATEMENT ... FOR prefix
		for len(s.words) > 0 && !s.accept("for") {
			s.words = s.words[1:]
		}
	}
	switch {
	case s.accept("truncate"):
		s.skip("table")
		return []effect{{table: s.table(), kind: tableTruncated}}
	case s.accept("rename"):
		s.skip("table", "tables")
		return s.renamed()
	case s.accept("alter"):
		// Whether a backslash escapes a quote depends on the session's sql_mode.
		return s.altered(!strings.Contains(text, `\'`) && !strings.Contains(text, `\"`))
	case s.accept("create"):
		return s.created()
	case s.accept("drop"):
		return s.dropped()
	case len(s.words) == 0, s.acceptAny("grant", "revoke", "set", "flush", "optimize", "repair", "install", "uninstall"):
		return nil
	case s.accept("analyze"):
		if s.acceptAny("table", "tables") { // MariaDB's ANALYZE can also execute a statement
			return nil
		}
	}
	all := s.written()
	for i := range all {
		all[i].written = true
	}
	// System tables cannot have triggers. Amazon RDS logs its heartbeat as a statement on one.
	if len(all) > 0 && !slices.ContainsFunc(all, func(e effect) bool { return e.table.schema != "mysql" }) {
		return all
	}
	return append(all, effect{kind: anyRowsChanged})
}

// renamed parses the pairs of RENAME TABLE, which are applied in order.
func (s *statement) renamed() (all []effect) {
	from := map[tableName]tableName{}
	s.accept("if", "exists")
	for len(s.words) > 0 {
		old := s.table()
		s.skipWait()
		if !s.accept("to") {
			return all
		}
		to := s.table()
		origin, moved := from[old]
		if !moved {
			origin = old
		}
		delete(from, old)
		from[to] = origin
		if !s.accept(",") {
			break
		}
	}
	for to, origin := range from {
		if to != origin {
			all = append(all, renamedFrom(origin, to))
		}
		if _, replaced := from[origin]; !replaced {
			all = append(all, renamedAway(origin, to))
		}
	}
	return all
}

// renamedAway returns the effect of a rename on the old name.
func renamedAway(from, to tableName) effect {
	return effect{table: from, kind: tableDefined, reason: "was renamed to " + to.String(), dropped: true}
}

// renamedFrom returns the effect of a rename on the new name. The shadow table of an online schema change tool, such as
// gh-ost or pt-online-schema-change, has no new rows, so it is not a gap in an outbox. Its values can still differ,
// because these tools copy with INSERT IGNORE.
func renamedFrom(from, to tableName) effect {
	for _, suffix := range []string{"_gho", "_new"} {
		if strings.HasPrefix(from.name, "_") && strings.TrimLeft(from.name, "_") == strings.TrimLeft(to.name, "_")+suffix {
			return effect{table: to, kind: tableDefined, reason: "was replaced by " + from.String(), from: from}
		}
	}
	return effect{table: to, kind: tableRowsChanged, reason: "was renamed from " + from.String(), from: from}
}

// altered returns the effects of an ALTER statement, whose first word has been consumed. reliable reports
// whether its tokens are unambiguous.
func (s *statement) altered(reliable bool) []effect {
	s.accept("online")
	ignore := s.accept("ignore") // deletes the rows that violate the new definition
	s.accept("online")
	if !s.accept("table") {
		return nil
	}
	s.accept("if", "exists")
	t := s.table()
	s.skipWait()
	for i := range s.words {
		rest := &statement{s.words[i:], s.schema}
		if !rest.accept("rename") || rest.accept("column") || rest.accept("index") || rest.accept("key") || rest.accept("constraint") {
			continue
		}
		rest.skip("to", "as", "=")
		if to := rest.table(); to != t {
			return []effect{renamedAway(t, to), renamedFrom(t, to)}
		}
	}
	const why = "gained or lost rows through a partition operation"
	if other := s.after("table", "with", "to", "convert"); other != nil { // rows move between the two tables
		return []effect{{table: t, kind: tableRowsChanged, reason: why}, {table: other.table(), kind: tableRowsChanged, reason: why}}
	}
	if s.after("partition", "drop", "truncate", "import", "discard") != nil || s.after("tablespace", "import", "discard") != nil {
		return []effect{{table: t, kind: tableRowsChanged, reason: why}}
	}
	e := effect{table: t, kind: tableDefined, declared: s.alteredDeclarations()}
	e.renames, e.newNames = s.columnRenames()
	e.cascades = s.after("cascade", "delete", "update") != nil || s.after("set", "delete", "update") != nil
	for _, clause := range s.clauses() {
		if !e.alter.parse(clause) || ignore || !reliable {
			e.reason = reasonAltered
		}
	}
	return []effect{e}
}

// indexed returns the effect of CREATE INDEX or DROP INDEX, which can change the key of a table.
func (s *statement) indexed(unique bool) []effect {
	for len(s.words) > 0 && !s.accept("on") {
		s.next()
	}
	return []effect{{table: s.table(), kind: tableDefined, renames: map[string]string{}, alter: alteration{unique: unique}}}
}

// created returns the effects of a CREATE statement, whose first word has been consumed.
func (s *statement) created() (all []effect) {
	replaces := s.accept("or", "replace")
	if s.accept("unique") {
		return s.indexed(true)
	}
	if replaces && s.acceptAny("database", "schema") {
		return []effect{droppedDatabase(s.table().name)}
	}
	temporary := s.accept("temporary")
	if !s.accept("table") {
		return nil
	}
	if s.contains("select") { // row-based logging omits the query, which can call stored functions
		all = append(all, effect{kind: anyRowsChanged})
	}
	if temporary {
		return all
	}
	e := effect{kind: tableRowsChanged, reason: "was recreated", created: true}
	if s.accept("if", "not", "exists") && !replaces { // no effect if the table exists; otherwise its drop was already seen
		e.kind, e.reason = tableDefined, ""
	}
	e.table = s.table()
	if list := s.group(); list != nil {
		s, e.declared = list, list.declarations()
	}
	if s.accept("like") {
		e.like = s.table()
	}
	return append(all, e)
}

// droppedDatabase returns the effect on all tables of a database.
func droppedDatabase(name string) effect {
	return effect{table: tableName{schema: name}, kind: tableRowsChanged, reason: "was dropped with its database", dropped: true}
}

// dropped returns the effects of a DROP statement, whose first word has been consumed.
func (s *statement) dropped() (all []effect) {
	if s.accept("database") || s.accept("schema") {
		s.accept("if", "exists")
		return []effect{droppedDatabase(s.table().name)}
	}
	if s.accept("index") {
		return s.indexed(false)
	}
	if !s.accept("table") && !s.accept("tables") {
		return nil
	}
	s.accept("if", "exists")
	for len(s.words) > 0 {
		if all = append(all, effect{table: s.table(), kind: tableRowsChanged, reason: "was dropped", dropped: true}); !s.accept(",") {
			break
		}
	}
	return all
}

// written returns the tables that a DML statement modifies, for sessions that use statement-based logging.
func (s *statement) written() (all []effect) {
	const why = "was changed by a session that uses statement-based logging"
	modifiers := []string{"low_priority", "delayed", "high_priority", "ignore", "quick", "concurrent", "local"}
	until := ""
	switch {
	case s.accept("insert"), s.accept("replace"):
		s.skip(append(modifiers, "into")...)
		return []effect{{table: s.table(), kind: tableRowsChanged, reason: why}}
	case s.accept("load"):
		for len(s.words) > 0 && !s.accept("into", "table") {
			s.words = s.words[1:]
		}
		return []effect{{table: s.table(), kind: tableRowsChanged, reason: why}}
	case s.accept("update"):
		until = "set"
	case s.accept("delete"):
		until = "where"
	case s.accept("with"): // an UPDATE or DELETE after common table expressions
	default:
		return nil
	}
	s.skip(append(modifiers, "from")...)
	for len(s.words) > 0 && (until == "" || !s.accept(until)) {
		if !s.words[0].IsName() {
			s.words = s.words[1:]
			continue
		}
		all = append(all, effect{table: s.table(), kind: tableRowsChanged, reason: why})
	}
	return all
}
