package resource

// Subscription delivers events to a sink (a SQL table, Redis, a Kafka topic, a webhook or an entity) or to a consumer
// group, and stores its checkpoint.
type Subscription struct {
	// Topic is the topic to read: a name, a pattern such as invoices-*, or * for all topics. Either topic or topics is
	// required.
	Topic string `json:"topic,omitempty"`
	// Topics lists several topic names or patterns to read.
	Topics []string `json:"topics,omitempty"`
	// From is the starting point: `start`, `end`, a position (pos:TOKEN), a time such as time:2026-01-31, or a relative
	// time such as -2h. SQL, Redis and Kafka sinks and subscriptions that set with_state default to `start`. All other
	// subscriptions default to `end`, so they receive only new events. Default: start or end.
	From string `json:"from,omitempty"`

	// Types lists the event types to deliver. Default: all types.
	Types []string `json:"types,omitempty"`
	// Tags restricts delivery to events that have all of these tags.
	Tags []string `json:"tags,omitempty"`
	// KeyPrefix restricts delivery to streams whose key starts with this prefix.
	KeyPrefix string `json:"key_prefix,omitempty"`
	// Where is a CEL condition that events must match, as in `gesta read --where`.
	Where Expression `json:"where,omitempty"`
	// Schema selects whether events are migrated to the latest schema version or delivered as stored.
	Schema string `json:"schema,omitempty" enum:"latest,stored" default:"latest"`

	// Lanes is the number of lanes (units of parallel delivery) per shard. Streams are assigned to lanes by key, and
	// each lane has its own checkpoint, order and failures.
	Lanes int `json:"lanes,omitempty" min:"1" max:"10000" default:"1"`
	// Order is the ordering guarantee. With `stream`, the events of each stream are delivered in order, and different
	// streams are delivered in parallel. With `strict`, each lane delivers one event at a time, in log order; a SQL
	// sink delivers one commit at a time.
	Order string `json:"order,omitempty" enum:"stream,strict" default:"stream"`
	// Concurrency is the maximum number of in-flight deliveries. For a sink, the limit applies to each lane and can be
	// at most 256. For a consumer group, it limits the total number of unacknowledged events across all consumers and
	// can be at most 4096. Default: 8 for a sink, 1000 for a consumer group, 1 with strict order.
	Concurrency int `json:"concurrency,omitempty" min:"1" max:"4096"`
	// Retry controls how long a failing event is retried. Its retries are exhausted once both retry.attempts and
	// retry.at_least are reached, and on_error then applies. These limits do not apply while the whole sink is
	// unavailable: the subscription then waits for the sink.
	Retry *Retry `json:"retry,omitempty" default:"{}"`
	// OnError is the action to take when an event's retries are exhausted. `park` moves the event and the later events
	// of its stream to the dead-letter queue. `park_event` moves only that event there. `skip` skips the event. `stop`
	// stops the subscription. `wait` keeps retrying. With `order: strict`, `park` is not allowed. With `order: stream`,
	// `wait` is not allowed. A mirror allows only `wait` and `stop`. Default: park, or wait with strict order or a
	// mirror.
	OnError string `json:"on_error,omitempty" enum:"park,park_event,skip,stop,wait"`
	// WithState delivers each event together with the entity's state after that event.
	WithState bool `json:"with_state,omitempty"`
	// StateVersion pins the delivered states to one version, and requires with_state. Delivery waits while neither a
	// snapshot nor a handler provides that version. Default: the highest attached version.
	StateVersion *uint32 `json:"state_version,omitempty" max:"2147483647"`
	// StartPaused creates the subscription in the paused state. It has no effect on an existing subscription.
	StartPaused bool `json:"start_paused,omitempty"`
	// Disabled stops all delivery and keeps the checkpoint. Unlike a pause, it cannot be lifted by resuming the
	// subscription.
	Disabled bool `json:"disabled,omitempty"`
	// Hold is the retention hold. If an event expires before this subscription has received it, the hold delays its
	// deletion. The hold starts when the event is recorded, or when the subscription is created or restarted if that is
	// later. It is not added to the topic's keep.age.
	Hold Duration `json:"hold,omitempty" default:"7d"`
	// ExpectedDelay is how long events may wait before the subscription is reported as stalled or behind, for example 26h
	// for a consumer that runs every night. It does not affect delivery, and cannot shorten the defaults. Default: 1m
	// without progress, or 15m behind.
	ExpectedDelay Duration `json:"expected_delay,omitempty"`

	// To is the destination. Set exactly one of its fields. Default: a consumer group.
	To *To `json:"to,omitempty"`
}

// Retry controls how long a failing event is retried.
type Retry struct {
	// Attempts is the minimum number of delivery attempts.
	Attempts int `json:"attempts,omitempty" min:"1" max:"1000" default:"5"`
	// AtLeast is the minimum time for which the event is retried.
	AtLeast Duration `json:"at_least,omitempty" default:"1m"`
	// Every is a fixed interval between attempts. If it is set, at_least is ignored. Default: exponential backoff.
	Every Duration `json:"every,omitempty"`
}

// To is the destination of a subscription. At most one field is set.
type To struct {
	// Postgres writes to a PostgreSQL database, with exactly-once delivery.
	Postgres *Postgres `json:"postgres,omitempty"`
	// MySQL writes to a MySQL or MariaDB database, with exactly-once delivery.
	MySQL *MySQL `json:"mysql,omitempty"`
	// SQLite writes to a SQLite file on a node, with exactly-once delivery. SQLite is built in.
	SQLite *SQLite `json:"sqlite,omitempty"`
	// Redis keeps one hash or JSON string per key in Redis or Valkey, with exactly-once delivery.
	Redis *Redis `json:"redis,omitempty"`
	// Kafka writes records to a Kafka topic. By default, consumers that use read_committed see each event exactly once.
	Kafka *Kafka `json:"kafka,omitempty"`
	// HTTP sends events to a webhook.
	HTTP *HTTP `json:"http,omitempty"`
	// Entity sends each event as a command to an entity.
	Entity *Entity `json:"entity,omitempty"`
	// Consumers makes the subscription a consumer group: clients pull its events, share them and acknowledge them.
	Consumers *Consumers `json:"consumers,omitempty"`
	// ChiefOfState calls a Chief of State read handler. It requires with_state.
	ChiefOfState *ChiefOfState `json:"chief_of_state,omitempty"`
}

// Postgres configures a PostgreSQL sink.
type Postgres struct {
	// URL is the connection URL: postgres://user:password@host:5432/name. Use a secret if it contains a password.
	URL Text `json:"url"`
	Table
}

// SQLite configures a SQLite sink.
type SQLite struct {
	// File is the name of the database file. The file is in the directory that the node's `sqlite` setting specifies.
	File string `json:"file"`
	// NodeID is the ID of the node that stores the file. It is optional in a single-node cluster.
	NodeID string `json:"node_id,omitempty"`
	Table
}

// Table maps events to rows in one of four ways: one row per event (Table alone), one row per key (Upsert), custom
// statements, or copies of captured tables (Mirror).
type Table struct {
	// Mirror keeps a copy of every table that a CDC source captures into the subscription's topics. The sink creates
	// the tables, follows their schema changes, and applies each source transaction atomically. This field cannot be
	// combined with table, statements, filters, several lanes or strict order.
	Mirror bool `json:"mirror,omitempty"`
	// AllowDrop lets a mirror drop the columns and tables that are dropped in the source database. By default, it keeps
	// them.
	AllowDrop bool `json:"allow_drop,omitempty"`
	// Tables renames or casts the copies of single tables in a mirror. Each key is a source table, as schema.table, or
	// as table if it is in `public` or in the database of a MySQL source's URL.
	Tables map[string]MirroredTable `json:"tables,omitempty"`
	// Table is the table name, optionally qualified, as in schema.table. One of table, statements and mirror is
	// required. Unless upsert is set, each event becomes one row.
	Table string `json:"table,omitempty"`
	// NoCreate prevents Gesta from creating the table. If the table does not exist, the subscription waits until you
	// create it.
	NoCreate bool `json:"no_create,omitempty"`
	// Split is an expression that returns a list. Each element becomes a row. It is available to upsert, columns and
	// delete as item, and its position as index. A list replaces the rows that have the same values in the upsert
	// columns that use neither. It requires upsert, and cannot be combined with version.
	Split Expression `json:"split,omitempty"`
	// Upsert maps each key column of the table to an expression. For example, {id: key} fills the column id with the
	// event's stream key. Each event inserts or updates the row that these columns identify.
	Upsert map[string]Column `json:"upsert,omitempty"`
	// Columns defines the columns that are not listed in upsert, and requires upsert. It is usually a map from column
	// names to expressions, or a list as in a view. It can also be a single expression that returns an object, in which
	// case each field of the object is a column.
	Columns Columns `json:"columns,omitzero"`
	// Delete is a condition. If it is true for an event, the row is deleted. It requires upsert.
	Delete Expression `json:"delete,omitempty"`
	// Version names a column whose value only increases. Use it when several streams update the same row: it prevents
	// an older event from overwriting the data of a newer one. It requires upsert.
	Version string `json:"version,omitempty"`
	// OnLoss is the action to take if the table is dropped or replaced. `stop` stops the subscription. `refill` fills
	// the table again and requires upsert or mirror.
	OnLoss string `json:"on_loss,omitempty" enum:"stop,refill" default:"stop"`
	// Statements maps event types to custom SQL. Each value is one statement or a list of statements that run in order.
	// The key "*" matches any other type without the prefix `gesta.`. This field cannot be combined with table.
	Statements map[string]Statements `json:"statements,omitempty"`
	// CommittedColumns maps the names of columns to the conversions of their values. `gesta as committed` sets this field.
	CommittedColumns map[string]CommittedValue `json:"committed_columns,omitempty"`
	// CommittedProjection declares that the statements can be repeated from the start, and makes each commit fail as a
	// whole. It implies strict order. `gesta as committed` sets this field.
	CommittedProjection bool `json:"committed_projection,omitempty"`
}

// MirroredTable describes how the copy of a table differs from its source.
type MirroredTable struct {
	// Name is the name of the copy. In PostgreSQL, it can be qualified, as in schema.table. If you change it, the mirror
	// renames the copy.
	Name string `json:"name,omitempty"`
	// Cast maps source columns to their SQL types in the copy. If you change it, the mirror converts the columns.
	Cast map[string]string `json:"cast,omitempty"`
}

// Columns holds either one expression per column name (Each), or a single expression that returns an object whose
// fields are the columns (Members).
type Columns struct {
	Each    map[string]Column
	Members Expression
}

// Column is a column's value and SQL type. A plain string is short for the value alone.
type Column struct {
	// Value is the expression that computes the column's value.
	Value Expression `json:"value"`
	// Type is the SQL type to use when Gesta creates the column. Default: inferred.
	Type string `json:"type,omitempty"`
}

// Statements is a list of SQL statements that run in order. In YAML, a single statement needs no list.
type Statements []Statement

// Statement is a parameterized SQL statement.
type Statement struct {
	// SQL is the statement. Parameters are $1, $2 and so on, or ? in MySQL and MariaDB.
	SQL string `json:"sql"`
	// Args lists one expression for each parameter.
	Args []Expression `json:"args,omitempty"`
	// When is a condition. The statement runs, and its args are evaluated, only if it is true. Default: always.
	When Expression `json:"when,omitempty"`
	// Committed has one entry for each of the args. `gesta as committed` sets this field.
	Committed []CommittedValue `json:"committed,omitempty"`
}

// HTTP configures a webhook sink.
type HTTP struct {
	// URL is the webhook's http:// or https:// URL.
	URL Text `json:"url"`
	// Batch is the maximum number of events per request. Default: one CloudEvent per request.
	Batch int `json:"batch,omitempty" min:"1" max:"4096"`
	// PerCommit sends the events of each commit in one request, as an array. A commit is retried, parked and skipped
	// as a whole. It requires `order: strict`, and cannot be combined with `batch`.
	PerCommit bool `json:"per_commit,omitempty"`
	// Timeout is the maximum time to wait for a response.
	Timeout Duration `json:"timeout,omitempty" default:"30s"`
	// Headers maps the names of headers to send with every request to their values.
	Headers map[string]Text `json:"headers,omitempty"`
	// Sign is the key for Standard Webhooks signatures. List several keys during a rotation. Default: unsigned.
	Sign Texts `json:"sign,omitempty"`
	// Body is an expression that computes the request body. Default: CloudEvents.
	Body Expression `json:"body,omitempty"`
	// Committed sends requests in Committed's format. It requires per_commit. `gesta as committed` sets this field.
	Committed *CommittedWebhook `json:"committed,omitempty"`
}

// Entity configures a sink that sends each event as a command to an entity.
type Entity struct {
	// Kind is the target entity kind. It can contain expressions in braces.
	Kind string `json:"kind" template:"true"`
	// Key is an expression that computes the target entity's key.
	Key Expression `json:"key"`
	// Command is the command name. It can contain expressions in braces.
	Command string `json:"command" template:"true"`
	// Data is an expression that computes the command's payload. Default: the event's payload.
	Data Expression `json:"data,omitempty"`
}

// ChiefOfState configures a Chief of State read handler, which receives the events of entities stored in that
// format.
type ChiefOfState struct {
	// ReadSide is the read-side ID passed to the handler.
	ReadSide string `json:"read_side"`
	// Host is the handler's host. Proxy environment variables are ignored.
	Host string `json:"host"`
	// Port is the handler's port.
	Port int `json:"port" min:"1" max:"65535"`
	// Protocol is the handler's protocol: gRPC, or HTTP with JSON.
	Protocol string `json:"protocol,omitempty" enum:"grpc,http" default:"grpc"`
	// TLS enables TLS and verifies the handler's certificate against the system roots.
	TLS bool `json:"tls,omitempty"`
	// Timeout is the maximum time to wait for a response. Default: no timeout.
	Timeout Duration `json:"timeout,omitempty"`
}

// Consumers configures a consumer group.
type Consumers struct {
	// AckTimeout is how long a consumer has to acknowledge an event that it pulled over HTTP. After that time, the
	// event is redelivered.
	AckTimeout Duration `json:"ack_timeout,omitempty" default:"30s"`
}
