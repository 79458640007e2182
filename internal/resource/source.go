package resource

// Source ingests database changes (change data capture, CDC) or Kafka records as events, or derives a topic from
// other topics. Set exactly one of postgres, mysql, kafka and events.
type Source struct {
	// Topic is the destination topic. For a source that captures tables, the name can contain the placeholders {schema}
	// and {table}. For an outbox, it can contain {aggregatetype}, which stands for the value of that column.
	Topic string `json:"topic"`
	// From is the starting point. `start` includes existing data, and `end` ingests only new changes. A Kafka source
	// also accepts a time (time:2026-12-24), a relative time (-2h) or a list of partition:offset pairs (0:1200,1:990).
	// A derived topic accepts the same values as a subscription's `from` field. Default: start, or end for an outbox
	// without order_by.
	From string `json:"from,omitempty"`

	// Postgres captures PostgreSQL tables or a transactional outbox.
	Postgres *PostgresSource `json:"postgres,omitempty"`
	// Kafka ingests the records of a Kafka topic.
	Kafka *KafkaSource `json:"kafka,omitempty"`
	// MySQL captures MySQL or MariaDB tables or a transactional outbox.
	MySQL *MySQLSource `json:"mysql,omitempty"`
	// Events derives a topic by filtering, mapping or rekeying other topics.
	Events *EventsSource `json:"events,omitempty"`

	// Committed writes the captured rows as Committed entities instead of change events, with one entry for each
	// destination topic. `gesta as committed` sets this field.
	Committed []CommittedRows `json:"committed,omitempty"`
}

// PostgresSource configures change data capture from PostgreSQL.
type PostgresSource struct {
	// URL is the connection URL: postgres://user:password@host:5432/name. It must point directly to the database, not
	// to a connection pooler. Use a secret if it contains a password.
	URL Text `json:"url"`
	// Tables lists the tables to capture, as schema.table. An asterisk matches any characters, as in public.*, and such
	// a pattern also selects tables that are created later. Names are case-sensitive, and can be in double quotes.
	// Either tables or outbox is required.
	Tables []string `json:"tables,omitempty"`
	// ExcludeTables lists names or patterns of tables that are not captured although they match a pattern in tables.
	ExcludeTables []string `json:"exclude_tables,omitempty"`
	// ExcludeColumns lists the columns to omit from events, as schema.table.column. When you add an entry, `gesta
	// apply` checks that the column exists.
	ExcludeColumns []string `json:"exclude_columns,omitempty"`
	// Outbox is the outbox table. Each inserted row becomes an event.
	Outbox string `json:"outbox,omitempty"`
	// OrderBy is the column that defines the order of the outbox's rows, such as a sequence number. If it is set, the
	// source first reads the rows that already exist. Otherwise, it captures only rows that are inserted later.
	OrderBy string `json:"order_by,omitempty"`
	// Publication is the name of an existing publication to use. Default: Gesta creates one.
	Publication string `json:"publication,omitempty"`
	// ManagePublication makes Gesta create, update and drop the named publication, as it does with a generated name.
	ManagePublication bool `json:"manage_publication,omitempty"`
	// Slot is the name of the replication slot that Gesta creates. Changing it requires a resync. Default: a generated
	// name.
	Slot string `json:"slot,omitempty"`
	// WALLimit is the most write-ahead log (WAL) that the database may retain. The source warns at half of the
	// limit. Above it, a source that has not been catching up for five minutes drops its replication slot, which loses
	// the changes that it has not read. Default: no limit.
	WALLimit Size `json:"wal_limit,omitempty"`
	// Confirm selects when the source lets the database discard changes. `committed` confirms them once they are in the
	// log. `backed_up` waits until they are in a backup, so that the source continues without a gap after a restore to
	// `latest`. The database then retains WAL for as long as no backup runs, up to wal_limit. Default: committed.
	Confirm string `json:"confirm,omitempty" enum:"committed,backed_up"`
	// OnGap is the action to take if the database no longer has changes that the source has not read. `stop` stops the
	// source. `resync` takes a new snapshot of the tables, which is not possible for an outbox.
	OnGap string `json:"on_gap,omitempty" enum:"stop,resync" default:"stop"`
}

// ConfirmsBackedUp reports whether the source confirms only the changes that a backup contains.
func (s *Source) ConfirmsBackedUp() bool {
	return s.Postgres != nil && s.Postgres.Confirm == "backed_up"
}

// EventsSource configures a derived topic.
type EventsSource struct {
	// Topic is the input topic: a name, or a pattern such as invoices-*. Either topic or topics is required.
	Topic string `json:"topic,omitempty"`
	// Topics lists several input topic names or patterns.
	Topics []string `json:"topics,omitempty"`
	// Types lists the event types to read. Default: all types.
	Types []string `json:"types,omitempty"`
	// Schema selects whether input events are migrated to the latest schema version or read as stored.
	Schema string `json:"schema,omitempty" enum:"latest,stored" default:"latest"`
	// Split is an expression that returns a list. Each element becomes an event and is available to the other
	// expressions as item.
	Split Expression `json:"split,omitempty"`
	// Where is a condition that input events must match. If split is set, the condition applies to each item instead.
	Where Expression `json:"where,omitempty"`
	// Key is an expression that computes the output event's key. Default: the input event's key.
	Key Expression `json:"key,omitempty"`
	// Type is the output event's type. It can contain expressions in braces. Default: the input event's type.
	Type string `json:"type,omitempty" template:"true"`
	// Data is an expression that computes the output payload. If it is omitted and split is set, the payload is the
	// item. Default: the input payload.
	Data Expression `json:"data,omitempty"`
}
