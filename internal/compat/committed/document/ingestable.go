package document

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// Ingestable is the document of an ingestable.
type Ingestable struct {
	Database
	// Slot and Publication are set only for PostgreSQL.
	Slot, Publication string
	Topics            []IngestTopic
}

// IngestTopic describes the tables whose rows become entities of one type.
type IngestTopic struct {
	// Prefix is the path of the topic's fields in the document, such as "sql.".
	Prefix string
	// Rows is the mapping. Its Topic is the ID of the type, and its SchemaVersion is not set.
	Rows resource.CommittedRows
}

func readIngestable(sql *section) *Ingestable {
	in := &Ingestable{Database: *readDatabase(sql)}
	if in.Dialect == Postgres {
		names := sql.section("postgres")
		in.Slot, in.Publication = cmp.Or(names.text("slot_name"), "committed_slot"), cmp.Or(names.text("publication"), "committed_pub")
		if len(in.Publication) > maxNameBytes {
			names.fail("publication", "is longer than %d bytes", maxNameBytes)
		}
	}
	sections := sql.list("topics")
	if len(sections) > 0 && sql.value("topic") != nil {
		sql.fail("topic", "cannot be combined with sql.topics")
	}
	if len(sections) == 0 {
		sections = []*section{sql}
	}
	topics, tables := map[string]bool{}, map[string]bool{}
	for _, s := range sections {
		rows := readRows(s)
		if len(rows.Tables) == 0 && s == sql {
			rows.Tables = tablesInAddress(in.Connection.Text)
		}
		if len(rows.Tables) == 0 {
			s.fail("tables", "is missing")
		}
		if topics[rows.Topic] {
			s.fail("topic", "is %.80q, which an earlier entry already uses", rows.Topic)
		}
		for _, table := range rows.Tables {
			if tables[table] || resource.IsPattern(table) {
				s.fail("tables", "contains %.80q, which is repeated or a pattern; name each table once", table)
			}
			tables[table] = true
		}
		topics[rows.Topic], in.Topics = true, append(in.Topics, IngestTopic{s.prefix, rows})
	}
	return in
}

// maxNameBytes is the length at which PostgreSQL truncates names.
const maxNameBytes = 63

func readRows(s *section) resource.CommittedRows {
	rows := resource.CommittedRows{
		Topic: s.required("topic"), Tables: s.names("tables"), Key: s.names("primaryKey"), Fields: map[string]string{},
		AllColumns: s.boolean("mapAllColumns"), Omit: s.names("excludeColumns"), JSONColumns: s.names("jsonColumns"),
	}
	for _, m := range s.list("mappings") {
		name := m.required("jsonName")
		if _, repeated := rows.Fields[name]; repeated {
			m.fail("jsonName", "is %.80q, which an earlier mapping already uses", name)
		}
		rows.Fields[name] = m.required("column")
	}
	switch {
	case len(rows.Key) == 0:
		s.fail("primaryKey", "is missing")
	case len(rows.Fields) == 0 && !rows.AllColumns:
		s.fail("mappings", "is missing; list the columns, or set mapAllColumns = true")
	case len(rows.Omit) > 0 && !rows.AllColumns:
		s.fail("excludeColumns", "requires mapAllColumns = true")
	}
	return rows
}

// tablesInAddress returns the tables that release 0.4 lists in the parameter "tables" of a connection string.
func tablesInAddress(connection string) []string {
	query, _ := url.ParseQuery(connection[strings.LastIndexByte(connection, '?')+1:]) // keeps the valid parameters
	return slices.DeleteFunc(strings.Split(query.Get("tables"), ","), func(name string) bool { return name == "" })
}
