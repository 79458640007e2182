package resource

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// The starting points that every source accepts.
const (
	FromStart = "start"
	FromEnd   = "end"
)

// OnGapResync is the value of OnGap that reads all tables again.
const OnGapResync = "resync"

// The placeholders in a source's topic name.
const (
	NameSchema        = "schema"
	NameTable         = "table"
	NameAggregateType = "aggregatetype"
)

func (s *Source) setDefaults() {
	if s.From != "" {
		return
	}
	if s.From = FromStart; s.IsOutbox() && s.rows().orderBy == "" {
		s.From = FromEnd
	}
}

// Kind returns the source's connector type.
func (s *Source) Kind() string {
	switch {
	case s.Postgres != nil:
		return "postgres"
	case s.Kafka != nil:
		return "kafka"
	case s.MySQL != nil:
		return "mysql"
	case s.Events != nil:
		return "events"
	}
	return ""
}

// IsExternal reports whether the source reads an external system, using the nodes' network and secrets.
func (s *Source) IsExternal() bool { return s.Events == nil }

// reads reports whether the source derives its events from a topic.
func (s *Source) reads(topic string) bool { return s.Events != nil && s.Events.Reads(topic) }

// placeholder matches a placeholder in a source's topic name, such as {table}.
var placeholder = regexp.MustCompile(`\{([^{}]*)\}`)

// SingleTopic returns the topic that receives all events, or "" if the topic depends on the event.
func (s *Source) SingleTopic() string {
	if placeholder.MatchString(s.Topic) {
		return ""
	}
	return s.Topic
}

// TopicOf expands the placeholders in the topic name. Values are lowercased, and invalid characters become dashes. If
// that makes the names of two selected tables or schemas equal, each name that lost characters gets a hash as a suffix.
// For a table that a pattern selects, such a name always gets the suffix, so that it does not depend on other tables.
func (s *Source) TopicOf(names map[string]string) string {
	if rows := s.CommittedRowsOf(names[NameSchema], names[NameTable]); rows != nil {
		return rows.Topic
	}
	return placeholder.ReplaceAllStringFunc(s.Topic, func(in string) string {
		kind := in[1 : len(in)-1]
		name := strings.ToLower(names[kind])
		valid := notInTopics.ReplaceAllString(name, "-")
		if valid != name && (s.selectsByPattern(names) || s.ambiguous(names, kind)) {
			return fmt.Sprintf("%s-%08x", valid, crc32.ChecksumIEEE([]byte(name)))
		}
		return valid
	})
}

// selectsByPattern reports whether the source has patterns and does not list the table with the given names.
func (s *Source) selectsByPattern(names map[string]string) bool {
	rows := s.rows()
	return s.HasPatterns() && !slices.ContainsFunc(rows.tables, func(entry string) bool {
		schema, table := rows.split(entry)
		return !IsPattern(entry) && (schema == "" || strings.EqualFold(schema, names[NameSchema])) && strings.EqualFold(table, names[NameTable])
	})
}

// ambiguous reports whether replacing invalid characters gives another selected table the same topic as the table with
// the given names, although their names of the given kind differ.
func (s *Source) ambiguous(names map[string]string, kind string) bool {
	rows := s.rows()
	if rows == nil {
		return false
	}
	plain := func(names map[string]string) string {
		return notInTopics.ReplaceAllString(strings.ToLower(strings.NewReplacer(
			"{"+NameSchema+"}", names[NameSchema], "{"+NameTable+"}", names[NameTable]).Replace(s.Topic)), "-")
	}
	topic, name := plain(names), strings.ToLower(names[kind])
	return slices.ContainsFunc(rows.tables, func(selected string) bool {
		schema, table := rows.split(selected)
		other := map[string]string{NameSchema: schema, NameTable: table}
		otherName := strings.ToLower(other[kind])
		return !IsPattern(selected) && otherName != name && utf8.RuneCountInString(otherName) == utf8.RuneCountInString(name) && plain(other) == topic
	})
}

// notInTopics matches a character that topic names cannot contain.
var notInTopics = regexp.MustCompile(`[^a-z0-9._-]`)

// Topics returns the destination topics that are known before any event arrives. It omits those of the tables that
// a pattern selects; see TopicPatterns.
func (s *Source) Topics() (all []string) {
	for _, rows := range s.Committed {
		all = append(all, rows.Topic)
	}
	if all != nil {
		return all
	}
	if topic := s.SingleTopic(); topic != "" {
		return []string{topic}
	}
	rows := s.rows()
	if rows == nil {
		return nil
	}
	for _, name := range rows.tables {
		if IsPattern(name) {
			continue
		}
		schema, table := rows.split(name)
		all = append(all, s.TopicOf(map[string]string{NameSchema: schema, NameTable: table}))
	}
	return all
}

// slotName matches a valid name of a PostgreSQL replication slot, or no name.
var slotName = lazy.Regexp(`^[a-z0-9_]{0,63}$`)

func (s *Source) check(report reportFunc) {
	systems := 0
	for _, is := range []bool{s.Postgres != nil, s.MySQL != nil, s.Kafka != nil, s.Events != nil} {
		if is {
			systems++
		}
	}
	if systems != 1 {
		report("", "a source must have exactly one of postgres, mysql, kafka and events")
		return
	}
	s.checkTopicName(report)
	s.checkCommitted(report)
	if s.Postgres != nil && s.Postgres.ManagePublication && s.Postgres.Publication == "" {
		report("postgres.manage_publication", "requires publication, which names the publication to manage")
	}
	if s.Postgres != nil && !slotName().MatchString(s.Postgres.Slot) {
		report("postgres.slot", "is %.80q; use at most 63 lowercase letters, digits and underscores", s.Postgres.Slot)
	}
	switch rows := s.rows(); {
	case rows != nil:
		rows.checkFrom(s, report)
		rows.check(s, report)
	case s.Kafka != nil:
		s.Kafka.check(s, report)
	default:
		s.Events.check(s, report)
	}
	checkTexts(s, report)
}

// checkTopicName validates the destination topic and its placeholders.
func (s *Source) checkTopicName(report reportFunc) {
	known := []string{}
	switch {
	case s.IsOutbox():
		known = []string{NameAggregateType}
	case s.rows() != nil:
		known = []string{NameSchema, NameTable}
	}
	for _, found := range placeholder.FindAllStringSubmatch(s.Topic, -1) {
		if slices.Contains(known, found[1]) {
			continue
		}
		if len(known) == 0 {
			report("topic", "contains {%.40s}, but this source type does not support placeholders", found[1])
		} else {
			report("topic", "contains unknown placeholder {%.40s}; use {%s}%s", found[1], strings.Join(known, "} or {"), suggest.DidYouMean(found[1], known))
		}
		return
	}
	checkTopic(report, "topic", s.TopicOf(map[string]string{NameSchema: "x", NameTable: "x", NameAggregateType: "x"}))
}

// Patterns returns the input topic names and patterns. In a pattern, * matches any string.
func (e *EventsSource) Patterns() []string {
	if e.Topic != "" {
		return []string{e.Topic}
	}
	return e.Topics
}

// Reads reports whether topic is an input topic.
func (e *EventsSource) Reads(topic string) bool {
	return slices.ContainsFunc(e.Patterns(), func(pattern string) bool { return authz.Matches(pattern, topic) })
}

func (e *EventsSource) check(s *Source, report reportFunc) {
	scope := Subscription{Topic: e.Topic, Topics: e.Topics, From: s.From}
	scope.checkScope(func(field, format string, args ...any) {
		if field != "from" {
			field = "events." + field
		}
		report(field, format, args...)
	})
	if e.Reads(s.Topic) {
		report("events.topic", "includes the output topic, which would create an infinite loop")
	}
}
