package chiefofstate

import (
	"time"
)

// Settings is the configuration parsed from Chief of State's environment variables.
type Settings struct {
	ServiceName string // deployment name; outside Kubernetes, a DNS name that resolves to all nodes
	Kubernetes  bool   // discover nodes as the pods labeled AppLabel
	AppLabel    string
	PodIP       string // this node's address; may be empty
	Replicas    int    // number of nodes that bootstrap a new cluster

	GRPC string // HOST:PORT; empty if disabled
	HTTP string // HOST:PORT; empty if disabled

	CommandTimeout time.Duration // total time allowed for a command, including queueing
	Tags           int           // COS_NUM_SHARDS: number of entity partitions for read sides
	Subscriptions  bool          // enable the Subscribe and Unsubscribe calls

	WriteSide  WriteSide
	ReadSides  ReadSides
	Compaction Compaction
	Keepalive  Keepalive
	Journal    Journal

	LogLevel  string // as in node.Config; empty keeps the node's setting
	LogFormat string // as in node.Config; empty keeps the node's setting
	Telemetry bool   // if false, no traces or metrics are pushed, regardless of OTEL_ variables
}

// Handler describes how to connect to an application's write or read handler.
type Handler struct {
	Host string
	Port int
	TLS  bool // use TLS, verified against the system's root certificates
	HTTP bool // use HTTP with JSON instead of gRPC

	Dialer Dialer // nil means TCP; tests use an in-memory network
}

// WriteSide configures the write handler, which decides commands.
type WriteSide struct {
	Handler
	Timeout time.Duration // for each call to the handler

	Validate bool // accept only the full message names listed in Events and States
	Events   []string
	States   []string

	Propagated []string // headers forwarded to HandleCommand, spelled as configured
	Persisted  []string // headers stored with events, spelled as configured
}

// ReadSides specifies where the read side definitions come from.
type ReadSides struct {
	Enabled bool
	Config  string // a file or directory; if empty, Variables is used
	// Variables holds the COS_READ_SIDE_CONFIG__ variables, keyed by the rest of the name, such as HOST__ID.
	Variables map[string]string
}

// Compaction configures the deletion of an entity's old events.
type Compaction struct {
	DeleteEvents      bool // COS_JOURNAL_LOGICAL_DELETION: delete old events
	SnapshotsDisabled bool // COS_DISABLE_SNAPSHOT: overrides DeleteEvents
	SnapshotInterval  int  // number of events between snapshots
	Retain            int  // number of snapshots to retain
}

// RetainedEvents returns the number of events that each entity retains after its oldest one, or 0 if all events are
// retained.
func (c *Compaction) RetainedEvents() int {
	if !c.DeleteEvents || c.SnapshotsDisabled {
		return 0
	}
	return c.SnapshotInterval * c.Retain
}

// Keepalive configures HTTP/2 pings on connections to handlers.
type Keepalive struct {
	Enabled      bool
	Time         time.Duration
	Timeout      time.Duration
	WithoutCalls bool
}

// Journal identifies the PostgreSQL database in which Chief of State stored its events.
type Journal struct {
	Configured bool // COS_DB_HOST is set, so a journal may exist
	Host       string
	Port       int
	Database   string
	Schema     string
	User       string
	Password   string
}

// defaults returns the default settings of Chief of State 2.5.
func defaults() Settings {
	return Settings{
		ServiceName: "chiefofstate", Replicas: 1, CommandTimeout: 5 * time.Second, Tags: 9,
		WriteSide:  WriteSide{Timeout: time.Minute},
		Compaction: Compaction{SnapshotInterval: 100, Retain: 2},
		Keepalive:  Keepalive{Time: 2 * time.Minute, Timeout: time.Minute, WithoutCalls: true},
		Journal:    Journal{Host: "localhost", Port: 5432, Database: "postgres", Schema: "public", User: "postgres", Password: "changeme"},
		Telemetry:  true,
	}
}
