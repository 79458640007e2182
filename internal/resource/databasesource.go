package resource

import (
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
)

// rowSource holds the settings that PostgreSQL and MySQL sources share.
type rowSource struct {
	system  string // the source's field: postgres or mysql
	table   string // the format of table names, for error messages
	schemes []string
	split   func(name string) (schema, table string)

	url                    Text
	tables, excludedTables []string
	excludedColumns        []string
	outbox, orderBy, onGap string
}

// rows returns a source's database settings, or nil if it does not read a database.
func (s *Source) rows() *rowSource {
	switch {
	case s.Postgres != nil:
		p := s.Postgres
		return &rowSource{"postgres", "schema.table", []string{"postgres", "postgresql"}, SplitTable, p.URL, p.Tables, p.ExcludeTables, p.ExcludeColumns, p.Outbox, p.OrderBy, p.OnGap}
	case s.MySQL != nil:
		m := s.MySQL
		return &rowSource{"mysql", "database.table", []string{"mysql", "mariadb"}, SplitDatabase, m.URL, m.Tables, m.ExcludeTables, m.ExcludeColumns, m.Outbox, m.OrderBy, m.OnGap}
	}
	return nil
}

// IsOutbox reports whether the source reads a transactional outbox.
func (s *Source) IsOutbox() bool {
	rows := s.rows()
	return rows != nil && rows.outbox != ""
}

// ResyncsOnGap reports whether the source resyncs automatically after a gap.
func (s *Source) ResyncsOnGap() bool {
	rows := s.rows()
	return rows != nil && rows.onGap == OnGapResync
}

// checkFrom validates the starting point of a database source.
func (r *rowSource) checkFrom(s *Source, report reportFunc) {
	switch {
	case s.From != FromStart && s.From != FromEnd && s.From != "":
		report("from", "is %.60q; it must be start or end", s.From)
	case s.From == FromStart && r.outbox != "" && r.orderBy == "":
		report("order_by", "is missing; set %s.order_by to the column that orders existing outbox rows, or use from: end", r.system)
	}
}

func (r *rowSource) check(s *Source, report reportFunc) {
	checkURL(report, r.system+".url", r.url, r.schemes...)
	switch outbox := r.outbox != ""; {
	case outbox && len(r.tables) > 0:
		report(r.system+".outbox", "cannot be combined with tables; create a separate source for each")
	case !outbox && len(r.tables) == 0:
		report(r.system+".tables", "is missing; list the tables to capture, or set outbox")
	case outbox && r.onGap == OnGapResync:
		report(r.system+".on_gap", "cannot be resync for an outbox, because its earlier rows are deleted and cannot be read again; remove on_gap")
	case outbox && len(r.excludedColumns) > 0:
		report(r.system+".exclude_columns", "is not supported with outbox")
	case !outbox && r.orderBy != "":
		report(r.system+".order_by", "is supported only with outbox; tables are read in key order")
	}
	r.checkTables(s, report)
	r.checkExcludedTables(report)
	r.checkExcludedColumns(report)
}

// checkTables validates the table names, and rejects tables that a per-table topic template maps to the same topic.
func (r *rowSource) checkTables(s *Source, report reportFunc) {
	topics := map[string]string{}
	for i, name := range r.tables {
		schema, table := r.split(name)
		topic := s.TopicOf(map[string]string{NameSchema: schema, NameTable: table})
		field := r.system + ".tables[" + strconv.Itoa(i) + "]"
		switch {
		case table == "" || strings.HasPrefix(name, ".") || schema == "" && strings.Contains(s.Topic, "{"+NameSchema+"}"):
			report(field, "is %.80q; expected %s", name, r.table)
		case slices.Contains(r.tables[:i], name):
			report(field, "is %.80q, which is a duplicate", name)
		case IsPattern(table) && s.SingleTopic() == "" && !strings.Contains(s.Topic, "{"+NameTable+"}"):
			report(field, "is a pattern whose tables would map to the same topic; add {table} to the topic name, or remove its placeholders")
		case IsPattern(name):
			continue // the source checks the topics of the matching tables
		case s.SingleTopic() == "" && topics[topic] != "":
			report(field, "maps to topic %s, as does %s; add {schema} to the topic name, or create two sources", topic, topics[topic])
		case s.SingleTopic() == "" && event.CheckTopic(topic) != nil:
			report(field, "maps to the invalid topic name %.160q; change the topic template", topic)
		}
		topics[topic] = name
	}
}

// checkExcludedTables validates exclude_tables.
func (r *rowSource) checkExcludedTables(report reportFunc) {
	if len(r.excludedTables) > 0 && !slices.ContainsFunc(r.tables, IsPattern) {
		report(r.system+".exclude_tables", "applies only to patterns, but tables has none; remove it, or use a pattern such as *")
		return
	}
	listed := r.selector("", false).Listed()
	for i, entry := range r.excludedTables {
		field := r.system + ".exclude_tables[" + strconv.Itoa(i) + "]"
		schema, table := r.split(entry)
		switch {
		case table == "" || strings.HasPrefix(entry, "."):
			report(field, "is %.80q; expected %s", entry, r.table)
		case slices.Contains(listed, TableName{schema, table}):
			report(field, "is %.80q, which tables also lists; remove it from one of the two", entry)
		case !slices.ContainsFunc(r.tables, func(pattern string) bool { return IsPattern(pattern) && r.overlap(pattern, entry) }):
			report(field, "is %.80q, which matches no pattern in tables; expected %s", entry, r.table)
		}
	}
}

// overlap reports whether a table can match both patterns. A missing MySQL database can be any.
func (r *rowSource) overlap(a, b string) bool {
	if r.system == "mysql" { // the server may ignore case
		a, b = strings.ToLower(a), strings.ToLower(b)
	}
	schemaA, tableA := r.split(a)
	schemaB, tableB := r.split(b)
	return (schemaA == "" || schemaB == "" || !disjoint(schemaA, schemaB)) && !disjoint(tableA, tableB)
}

// checkExcludedColumns validates exclude_columns. Each entry names a column of a captured table, or of the tables that
// match a pattern.
func (r *rowSource) checkExcludedColumns(report reportFunc) {
	selector := r.selector("", false)
	for i, entry := range r.excludedColumns {
		field := r.system + ".exclude_columns[" + strconv.Itoa(i) + "]"
		table, _ := SplitColumn(entry)
		switch {
		case IsPattern(table):
			// Requiring a pattern in tables also locks out the releases that would misread the entry as a table name.
			if !slices.ContainsFunc(r.tables, func(pattern string) bool { return IsPattern(pattern) && r.overlap(pattern, table) }) {
				report(field, "is %.80q, which matches no pattern in tables; list %s.column for each table", entry, r.table)
			}
		case table == "" || !selector.Selects(r.split(table)):
			report(field, "is %.80q; expected %s.column for one of the captured tables", entry, r.table)
		}
	}
}
