package resource

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// The event types of Committed entities.
const (
	TypeUpsert = "upsert"
	TypeDelete = "delete"
)

// MetadataEntityKey is the metadata entry that holds the key of a captured Committed entity. Without it, the entity's
// key is the stream key.
const MetadataEntityKey = "entity_key"

// ImportTopic records the progress of an import from Committed, in the same commits as the imported entities.
const ImportTopic = "committed.import"

// MetadataImportIndex is the metadata entry that holds the index that an imported entity had in Committed.
const MetadataImportIndex = "committed_index"

// Further metadata entries of captured entities.
const (
	// MetadataGeneration marks an entity that webhooks receive with a generation. That is always 1, because a snapshot
	// deletes missing rows individually.
	MetadataGeneration = "generation"
	// MetadataHexKey holds the key with its bytea parts in hex, as clients see it. In MetadataEntityKey, they are base64
	// as in the data, so that SQL syncables can match the two.
	MetadataHexKey = "hex_key"
	// MetadataPartial marks an upsert that lacks unchanged values, because the table no longer had them.
	MetadataPartial = "partial"
)

// EntityKey returns the key by which Committed's clients know the entity in an event.
func EntityKey(streamKey string, metadata map[string]string) string {
	if key, captured := metadata[MetadataEntityKey]; captured {
		return cmp.Or(metadata[MetadataHexKey], key)
	}
	return streamKey
}

// These metadata entries keep a scrub from erasing entities for which no deletion was proposed or captured.
const (
	// MetadataReconciled marks the deletion of an entity that a snapshot did not find.
	MetadataReconciled = "reconciled"
	// MetadataRowsKept marks the event of a TRUNCATE for which no deletions were generated. Its value is the table.
	MetadataRowsKept = "rows_kept"
)

// CommittedRows maps the rows of captured tables to Committed entities. Each change becomes an `upsert` event whose
// data is the row, or a `delete` event without data.
type CommittedRows struct {
	// Topic is the destination topic of these tables.
	Topic string `json:"topic"`
	// Tables lists the tables, as they are written in the source's `tables`.
	Tables []string `json:"tables"`
	// Key lists the columns of the entity key, which is stored in the metadata entry `entity_key`.
	Key []string `json:"key"`
	// Fields maps the names of data fields to columns.
	Fields map[string]string `json:"fields,omitempty"`
	// AllColumns adds a field for each column that is listed in neither `fields` nor `omit`.
	AllColumns bool `json:"all_columns,omitempty"`
	// Omit lists the columns that `all_columns` does not add.
	Omit []string `json:"omit,omitempty"`
	// JSONColumns lists the text columns whose values are JSON documents.
	JSONColumns []string `json:"json_columns,omitempty"`
	// SchemaVersion is the schema_version of the `upsert` and `delete` events. Default: none.
	SchemaVersion int `json:"schema_version,omitempty" min:"1" max:"1000000"`
	// ExactFormat makes webhooks receive the entities with a `generation`, and with `bytea` key parts in hex.
	ExactFormat bool `json:"exact_format,omitempty"`
}

// CommittedWebhook makes a webhook use Committed's request format and status codes.
type CommittedWebhook struct {
	// TypeID is the type ID that each entity reports.
	TypeID string `json:"type_id"`
	// TypeName is the type name that each entity reports.
	TypeName string `json:"type_name,omitempty"`
	// Method is the HTTP method.
	Method string `json:"method,omitempty" enum:"POST,PUT" default:"POST"`
}

// CommittedRowsOf returns the entry of Committed that lists a table, or nil. It prefers an exact and qualified name,
// because only the database knows its default schema and whether it ignores case.
func (s *Source) CommittedRowsOf(schema, table string) (found *CommittedRows) {
	if len(s.Committed) == 0 || s.rows() == nil {
		return nil
	}
	best := 0
	for i := range s.Committed {
		for _, entry := range s.Committed[i].Tables {
			listedSchema, listedTable := s.rows().split(entry)
			if !strings.EqualFold(listedTable, table) || listedSchema != "" && !strings.EqualFold(listedSchema, schema) {
				continue
			}
			score := 1
			for _, better := range []bool{listedSchema != "", listedSchema == schema, listedTable == table} {
				if better {
					score++
				}
			}
			if score > best {
				best, found = score, &s.Committed[i]
			}
		}
	}
	return found
}

// checkCommitted checks that each captured table belongs to exactly one entry of Committed.
func (s *Source) checkCommitted(report reportFunc) {
	if len(s.Committed) == 0 {
		return
	}
	if !s.CapturesTables() || s.HasPatterns() {
		report("committed", "requires a postgres or mysql source that lists its tables without patterns")
		return
	}
	var topics, tables []string
	for i, rows := range s.Committed {
		field := "committed[" + strconv.Itoa(i) + "]"
		checkTopic(report, field+".topic", rows.Topic)
		if slices.Contains(topics, rows.Topic) {
			report(field+".topic", "is %.80q, which is a duplicate", rows.Topic)
		}
		if len(rows.Key) == 0 {
			report(field+".key", "is empty; list the columns of the entity key")
		}
		topics, tables = append(topics, rows.Topic), append(tables, rows.Tables...)
	}
	if s.Topic != topics[0] {
		report("topic", "must be %s, the topic of the first entry of committed", topics[0])
	}
	if slices.Sort(tables); !slices.Equal(tables, slices.Sorted(slices.Values(s.rows().tables))) {
		report("committed", "must list each of the source's tables exactly once")
	}
}
