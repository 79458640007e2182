package resource

// Subscription delivers events to a sink (a SQL table, a Kafka topic, a webhook or an entity) or to a consumer
// group, and stores its checkpoint.
type Subscription struct {
	// Topic is the topic to read: a name, a pattern such as invoices-*, or * for all topics. Either topic or topics is
	// required.
	Topic string `json:"topic,omitempty"`
	// Topics lists several topic names or patterns to read.
	Topics []string `json:"topics,omitempty"`
	// From is the starting point: start, end, pos:TOKEN, a time, or a relative time such as -2h. Default: start for SQL
	// and Kafka sinks, or if with_state is set; otherwise end.
	From string `json:"from,omitempty"`

	// Types lists the event types to deliver. Default: all types.
	Types []string `json:"types,omitempty"`
	// Tags lists tags that an event must all have to be delivered.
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
	// Order is the ordering guarantee. With stream, each stream is delivered in order and streams are delivered in
	// parallel. With strict, each lane delivers one event at a time in log order.
	Order string `json:"order,omitempty" enum:"stream,strict" default:"stream"`
	// Concurrency is the maximum number of in-flight deliveries. For a sink, it applies per lane and can be at most
	// 256. For a consumer group, it applies to the unacknowledged events of all consumers together and can be at most
	// 4096. Default: 8 for a sink, 1000 for a consumer group, 1 with strict order.
	Concurrency int `json:"concurrency,omitempty" min:"1" max:"4096"`
	// Retry controls how long a failing event is retried before on_error applies. It does not apply to an outage of the
	// sink.
	Retry *Retry `json:"retry,omitempty" default:"{}"`
	// OnError is the action for an event whose retries are exhausted: move it and the later events of its stream to the
	// dead-letter queue (park), move only the event there (park_event), skip it (skip), stop the subscription (stop),
	// or keep retrying (wait). The value park cannot be used with order: strict, and wait requires it. Default: park,
	// or wait with strict order.
	OnError string `json:"on_error,omitempty" enum:"park,park_event,skip,stop,wait"`
	// WithState includes the entity's state after each event.
	WithState bool `json:"with_state,omitempty"`
	// StartPaused creates the subscription in the paused state. It has no effect on an existing subscription.
	StartPaused bool `json:"start_paused,omitempty"`
	// Disabled stops all delivery, even if the subscription is resumed. The checkpoint is kept.
	Disabled bool `json:"disabled,omitempty"`
	// Hold is the retention hold: the maximum time for which expired events are kept because this subscription has not
	// received them yet.
	Hold Duration `json:"hold,omitempty" default:"7d"`

	// To is the destination. Set exactly one of its fields. Default: a consumer group.
	To *To `json:"to,omitempty"`
}

// Retry controls how long a failing event is retried.
type Retry struct {
	// Attempts is the minimum number of delivery attempts.
	Attempts int `json:"attempts,omitempty" min:"1" max:"1000" default:"5"`
	// AtLeast is the minimum time for which the event is retried.
	AtLeast Duration `json:"at_least,omitempty" default:"1m"`
	// Every is a fixed interval between attempts. If it is set, at_least is ignored. Default: increasing backoff.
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
	// Kafka writes records to a Kafka topic, exactly once for read_committed consumers.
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
	// File is the name of the database file, in the directory given by the sqlite setting.
	File string `json:"file"`
	// NodeID is the ID of the node that stores the file. It is optional in a single-node cluster.
	NodeID string `json:"node_id,omitempty"`
	Table
}

// Table maps events to rows in one of three ways: one row per event (Table alone), one row per key (Upsert), or
// custom statements.
type Table struct {
	// Table is the table name, optionally qualified. Without upsert, each event becomes one row. Either table or
	// statements is required.
	Table string `json:"table,omitempty"`
	// NoCreate requires the table to exist instead of creating it.
	NoCreate bool `json:"no_create,omitempty"`
	// Upsert maps the key columns to expressions, such as {id: key}. Each event inserts or updates the row with that
	// key.
	Upsert map[string]Column `json:"upsert,omitempty"`
	// Columns maps the other columns to expressions, or is one expression that returns an object whose fields are the
	// columns. It requires upsert.
	Columns Columns `json:"columns,omitzero"`
	// Delete is a condition. If it is true for an event, the row is deleted. It requires upsert.
	Delete Expression `json:"delete,omitempty"`
	// Version names a column whose value only increases. It keeps older events from overwriting a row that several
	// streams update. It requires upsert.
	Version string `json:"version,omitempty"`
	// OnLoss is the action if the table is dropped or replaced: stop the subscription, or refill the table. Refilling
	// requires upsert.
	OnLoss string `json:"on_loss,omitempty" enum:"stop,refill" default:"stop"`
	// Statements maps event types to custom SQL: one statement, or a list that runs in order. It cannot be combined
	// with table.
	Statements map[string]Statements `json:"statements,omitempty"`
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
}

// HTTP configures a webhook sink.
type HTTP struct {
	// URL is the webhook's http:// or https:// URL.
	URL Text `json:"url"`
	// Batch is the maximum number of events per request. Default: one CloudEvent per request.
	Batch int `json:"batch,omitempty" min:"1" max:"4096"`
	// Timeout is the maximum time to wait for a response.
	Timeout Duration `json:"timeout,omitempty" default:"30s"`
	// Headers maps the names of headers to send with every request to their values.
	Headers map[string]Text `json:"headers,omitempty"`
	// Sign is the key for Standard Webhooks signatures. List several keys during a rotation. Default: unsigned.
	Sign Texts `json:"sign,omitempty"`
	// Body is an expression that computes the request body. Default: CloudEvents.
	Body Expression `json:"body,omitempty"`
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
	// AckTimeout is how long a consumer has to acknowledge an event pulled over HTTP before it is redelivered.
	AckTimeout Duration `json:"ack_timeout,omitempty" default:"30s"`
}
