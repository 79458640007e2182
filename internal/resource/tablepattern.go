package resource

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
)

// IsPattern reports whether an entry of tables or exclude_tables contains a wildcard.
func IsPattern(entry string) bool { return strings.Contains(entry, "*") }

// MatchesName reports whether the name of a schema or table matches a pattern.
func MatchesName(pattern, name string) bool { return authz.Matches(pattern, name) }

// TableName is a table's schema, or its MySQL database, and its name. In a pattern, both can contain wildcards.
type TableName struct{ Schema, Table string }

// matches reports whether the pattern p matches a name. A wildcard does not extend from the schema into the table.
func (p TableName) matches(name TableName) bool {
	return authz.Matches(p.Schema, name.Schema) && authz.Matches(p.Table, name.Table)
}

// internalTables matches Gesta's bookkeeping tables, and the work tables of gh-ost and pt-online-schema-change.
var internalTables = []string{"gesta_*", "_*_gho", "_*_ghc", "_*_ghk", "_*_del", "_*_new", "_*_old"}

// systemSchemas matches the schemas of each database system's own tables.
var systemSchemas = map[string][]string{
	"postgres": {"pg_*", "information_schema"},
	"mysql":    {"mysql", "sys", "information_schema", "performance_schema"},
}

// TableSelector decides by name which tables a source captures. The connector must also skip the objects that patterns
// never select, such as views and partitions. It is immutable.
type TableSelector struct {
	source             *Source
	foldCase           bool
	listed             []TableName // as written
	isListed           map[TableName]bool
	patterns, excluded []TableName
	systemSchemas      []string
}

// Selector returns the selector for the tables of a PostgreSQL or MySQL source. defaultDatabase is the database in a
// MySQL source's URL. foldCase is set if the server ignores the case of table names.
func (s *Source) Selector(defaultDatabase string, foldCase bool) *TableSelector {
	t := s.rows().selector(defaultDatabase, foldCase)
	t.source = s
	return t
}

func (r *rowSource) selector(defaultDatabase string, foldCase bool) *TableSelector {
	t := &TableSelector{foldCase: foldCase, isListed: map[TableName]bool{}, systemSchemas: systemSchemas[r.system]}
	parse := func(entry string) (name TableName) {
		if name.Schema, name.Table = r.split(entry); name.Schema == "" {
			name.Schema = defaultDatabase
		}
		return name
	}
	for _, entry := range r.tables {
		name := parse(entry)
		if IsPattern(entry) {
			t.patterns = append(t.patterns, t.Normalize(name.Schema, name.Table))
			continue
		}
		t.listed = append(t.listed, name)
		t.isListed[t.Normalize(name.Schema, name.Table)] = true
	}
	for _, entry := range r.excludedTables {
		name := parse(entry)
		t.excluded = append(t.excluded, t.Normalize(name.Schema, name.Table))
	}
	return t
}

// Normalize returns a name that is equal for all spellings of a table.
func (t *TableSelector) Normalize(schema, table string) TableName {
	if t.foldCase {
		return TableName{strings.ToLower(schema), strings.ToLower(table)}
	}
	return TableName{schema, table}
}

// Listed returns the tables that the source lists without a wildcard. They must exist.
func (t *TableSelector) Listed() []TableName { return t.listed }

// Patterns returns the entries that contain a wildcard.
func (t *TableSelector) Patterns() []TableName { return t.patterns }

// Lists reports whether the source lists a table without a wildcard.
func (t *TableSelector) Lists(schema, table string) bool {
	return t.isListed[t.Normalize(schema, table)]
}

// Selects reports whether a table is listed, or matches a pattern and is not excluded.
func (t *TableSelector) Selects(schema, table string) bool {
	name := t.Normalize(schema, table)
	matches := func(pattern TableName) bool { return pattern.matches(name) }
	return t.isListed[name] || slices.ContainsFunc(t.patterns, matches) && !slices.ContainsFunc(t.excluded, matches) &&
		!matchesAny(internalTables, name.Table) && !matchesAny(t.systemSchemas, name.Schema)
}

// Routes reports whether the source writes a table's events to a topic, with or without a key prefix.
func (t *TableSelector) Routes(schema, table, topic string, prefixed bool) bool {
	s := t.source
	shared := s.SingleTopic() != "" && (len(t.listed) > 1 || len(t.patterns) > 0)
	if rows := s.CommittedRowsOf(schema, table); rows != nil {
		shared = len(rows.Tables) > 1
	}
	return prefixed == shared && topic == s.TopicOf(map[string]string{NameSchema: schema, NameTable: table})
}

// selectsIn reports whether the source can select any table of a schema.
func (t *TableSelector) selectsIn(schema string) bool {
	matches := func(name TableName) bool { return authz.Matches(name.Schema, schema) }
	excludesAll := func(name TableName) bool { return name.Table == "*" && matches(name) }
	return slices.ContainsFunc(t.listed, matches) ||
		slices.ContainsFunc(t.patterns, matches) && !slices.ContainsFunc(t.excluded, excludesAll)
}

// HasPatterns reports whether the source selects tables by a pattern.
func (s *Source) HasPatterns() bool {
	rows := s.rows()
	return rows != nil && slices.ContainsFunc(rows.tables, IsPattern)
}

// CapturesTables reports whether the source captures tables, as opposed to an outbox, Kafka or other topics.
func (s *Source) CapturesTables() bool { return s.rows() != nil && !s.IsOutbox() }

// TopicPatterns returns names and patterns that match the topics of Topics, and those of the tables that the source can
// select by a pattern.
func (s *Source) TopicPatterns() []string {
	all := s.Topics()
	if !s.HasPatterns() || s.SingleTopic() != "" {
		return all
	}
	rows := s.rows()
	for _, entry := range rows.tables {
		if !IsPattern(entry) {
			continue
		}
		schema, table := rows.split(entry)
		all = append(all, strings.NewReplacer("{"+NameSchema+"}", topicPattern(schema), "{"+NameTable+"}", topicPattern(table)).Replace(s.Topic))
	}
	return all
}

// topicPattern converts the pattern of a schema or table into a pattern for its part of a topic name.
func topicPattern(pattern string) string {
	parts, hashed := strings.Split(strings.ToLower(pattern), "*"), false
	for i, part := range parts {
		parts[i] = notInTopics.ReplaceAllString(part, "-")
		hashed = hashed || parts[i] != part
	}
	if hashed {
		parts = append(parts, "")
	}
	return strings.Join(parts, "*")
}

// MayWrite reports whether a topic is among the source's TopicPatterns.
func (s *Source) MayWrite(topic string) bool { return matchesAny(s.TopicPatterns(), topic) }

// MayIngest is like MayWrite, but includes the topics that the rows of an outbox select. The meta group must keep using
// MayWrite, so that replicas of different releases agree.
func (s *Source) MayIngest(topic string) bool {
	if s.IsOutbox() {
		return authz.Matches(strings.ReplaceAll(s.Topic, "{"+NameAggregateType+"}", "*"), topic)
	}
	return s.MayWrite(topic)
}

// MayRead reports whether the subscription can read any of a source's TopicPatterns.
func (s *Subscription) MayRead(in *Source) bool {
	return slices.ContainsFunc(in.TopicPatterns(), func(written string) bool {
		return slices.ContainsFunc(s.Patterns(), func(read string) bool { return !disjoint(read, written) })
	})
}
