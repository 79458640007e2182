// Package arch defines the module's layers (layers.go), and the imports that each package may use within that order
// (plan.go).
//
// Its tests parse every Go file of the module, regardless of build constraints. They fail on an import or a package
// that is not listed here, and on violations of the project's coding rules. Adding an import requires a decision record
// in docs/decisions, because the layering is what allows a package to be understood, tested and replaced on its own.
//
// The package refers to other packages by name only, and no package imports it.
package arch

// foundation lists the packages that plan allows implicitly. They may import each other only as listed.
var foundation = map[string][]string{
	"internal/base/errs":             {},
	"internal/base/errs/errfield":    {"internal/base/errs"},
	"internal/base/errs/wiretext":    {"internal/base/errs"},
	"internal/base/clock":            {},
	"internal/base/feature":          {},
	"internal/base/limits":           {"internal/base/errs"},
	"internal/base/cost":             {"internal/base/errs", "internal/base/limits"},
	"internal/base/vfs":              {"internal/base/errs"},
	"internal/base/ordered":          {},
	"internal/base/ports":            {},
	"internal/base/retry":            {},
	"internal/base/supervisor":       {"internal/base/errs", "internal/base/retry"},
	"internal/base/redact/sensitive": {},
	"internal/base/localcache":       {"internal/base/vfs"},
	"internal/base/longlock":         {},
	"internal/base/lazy":             {},
	"internal/base/text/suggest":     {},
	"internal/base/text/timetext":    {},
	"internal/base/text/usertext":    {},
	"internal/base/text/userinput":   {"internal/base/errs"},
	"internal/base/text/yamltext":    {"internal/base/text/usertext"},
	"internal/event/tabledef":        {}, // describes captured tables, for sources and sinks
	"internal/health":                {"internal/base/clock", "internal/base/errs"},
	"internal/background":            {"internal/base/errs", "internal/base/retry", "internal/health"},
	"internal/connector/sqllex":      {},                     // the SQL lexer
	"internal/base/tlsmux":           {},                     // serves TLS and plaintext on one address
	"internal/peer":                  {"internal/base/errs"}, // typed requests between nodes

	// login schedules the logins of all connectors.
	"internal/connector/login": {"internal/base/errs", "internal/base/retry", "internal/peer"},
}

// public lists the packages that any package may import. They import nothing internal, so that other programs can use
// them.
var public = map[string][]string{
	"api/gesta/v1":    {},
	"api/buffers":     {},
	"api/eventwire":   {},
	"api/handling":    {},
	"api/position":    {},
	"api/jsondata":    {},
	"api/jsonscan":    {},
	"api/jsonwalk":    {},
	"api/jsonquote":   {},
	"api/secretfile":  {},
	"api/partition":   {},
	"api/wire":        {"api/gesta/v1", "api/handling", "api/position"},
	"api/cloudevents": {"api/eventwire", "api/jsondata", "api/jsonquote", "api/jsonwalk"},

	"api/gesta/peer/v1": {}, // the peer protocol; not for clients
}

// testSupport lists the packages that tests of any layer may import. They import only what is listed.
var testSupport = map[string][]string{
	"test/servers":      {"internal/base/ports"}, // third-party servers for tests
	"test/testkit":      {"internal/base/ports"},
	"test/testbin":      {},
	"test/testrun":      {},
	"test/stress":       {},
	"test/system/model": {}, // shares no code with the product
}

// plan lists all other packages, with their imports other than the foundation, the public packages and other modules.
// A name ending in /... also matches all subpackages.
var plan = map[string][]string{
	// Simulated file systems are only for tests and the simulator.
	"internal/base/vfs/crashfs": {},
	"internal/base/vfs/faultfs": {},

	"internal/event": {},
	// logscan iterates over a read of the log.
	"internal/event/logscan": {"internal/event"},
	// claim defines the stored form of unique values.
	"internal/event/claim": {"internal/event", "internal/event/action"},
	// coverage defines the records of what the log does not cover.
	"internal/event/coverage": {"internal/event"},
	// fallback infers what earlier releases did not record.
	"internal/event/fallback": {"internal/event", "internal/event/coverage", "internal/event/logscan"},
	// action defines the stored form of the commands and timers that decisions produce.
	"internal/event/action": {"internal/event"},
	// authz makes access decisions, independently of rule storage and authentication.
	"internal/authz": {},
	// admin defines the admin API calls, independently of their servers and callers.
	"internal/admin":            {"internal/authz", "internal/event"},
	"internal/admin/importspan": {},
	"internal/admin/audit":      {"internal/admin", "internal/authz", "internal/event", "internal/resource"},
	// converts Protobuf messages to JSON; independent of events
	"internal/schema": {"internal/filter/int64mark"},
	// int64mark identifies the 64-bit integers in the JSON form of a Protobuf state.
	"internal/schema/declared":  {"internal/schema"},
	"internal/schema/exprcheck": {"internal/filter", "internal/resource", "internal/schema", "internal/schema/declared", "internal/schema/evolution"},
	"internal/schema/evolution": {"internal/schema/declared"},

	"internal/filter/int64mark": {},
	// reads and writes Confluent's wire format
	"internal/schema/framing": {},

	// seglog is independent of events, and index is independent of the log, so each can be replaced on its own.
	"internal/seglog":          {},
	"internal/index":           {},
	"internal/filter/jsonpath": {},
	"internal/filter":          {"internal/filter/int64mark"}, // evaluates event filters; independent of the log

	"internal/view/pages":  {},                      // checksums and clears the pages of the views
	"internal/view/sqlite": {"internal/view/pages"}, // SQLite connections for views and queries

	// An object store holds a backup. The binary passes the S3 store to the node.
	"internal/backup/objects":             {},
	"internal/backup/objects/memstore":    {"internal/backup/objects"},
	"internal/backup/objects/objectstest": {"internal/backup/objects"},
	"internal/backup/objects/s3":          {"internal/backup/objects"},
	// The repository format is independent of the running node.
	"internal/backup/repository": {"internal/backup/objects", "internal/seglog", "internal/event"},

	"internal/replica":      {"internal/seglog"},
	"internal/shard":        {"internal/event/claim", "internal/event/action", "internal/replica", "internal/seglog", "internal/index", "internal/event"},
	"internal/cluster/meta": {"internal/event/fallback", "internal/event/action", "internal/authz", "internal/replica", "internal/seglog", "internal/event", "internal/resource"},
	"internal/cluster":      {"internal/shard", "internal/cluster/meta", "internal/replica", "internal/event"},
	// The router reaches the cluster and its replicas through small interfaces.
	"internal/router":  {"internal/event", "internal/event/logscan"},
	"internal/inspect": {"internal/shard", "internal/cluster/meta", "internal/replica", "internal/seglog", "internal/index", "internal/event"},

	// datadir locks the data directory, stores the node's identity, and performs forced recoveries.
	"internal/datadir": {"internal/cluster", "internal/cluster/meta", "internal/shard", "internal/event"},

	// The gateway declares small interfaces that the engine implements. The router is the only engine package that it
	// imports.
	"internal/gateway": {"internal/event/coverage", "internal/schema/declared", "internal/entity/statebatch", "internal/entity/statediff", "internal/authz", "internal/router", "internal/admin", "internal/admin/audit", "internal/entity", "internal/event", "internal/event/logscan", "internal/filter", "internal/schema"},

	// healthadmin collects the problems of all members.
	"internal/node/healthadmin": {"internal/admin"},

	// clusteradmin serves the cluster calls of the admin API.
	"internal/node/clusteradmin": {"internal/cluster", "internal/gateway", "internal/cluster/meta", "internal/replica", "internal/resource"},

	// The entity runtime declares the log interface that it needs, and the gateway provides it.
	"internal/entity/fields": {},
	"internal/entity":        {"internal/entity/statebatch", "internal/entity/statediff", "internal/entity/fields", "internal/event/action", "internal/event", "internal/schema", "internal/schema/declared", "internal/schema/evolution"},

	"internal/entity/statebatch": {"internal/event"},
	"internal/entity/statediff":  {"internal/event"},

	// Resource definitions are independent of cluster state and of delivery.
	"internal/resource": {"internal/authz", "internal/event", "internal/event/action"},

	// apply validates resources against the cluster state and stores them.
	"internal/apply": {"internal/subscription/rowscope", "internal/apply/viewuse", "internal/entity", "internal/schema/evolution", "internal/schema/declared", "internal/schema/exprcheck", "internal/admin/audit", "internal/cluster/meta", "internal/constraint", "internal/event/action", "internal/authz", "internal/admin", "internal/event", "internal/event/logscan", "internal/filter", "internal/resource", "internal/schema/registry", "internal/subscription"},

	// The registry validates events against their schemas. It is independent of shards.
	"internal/schema/registry": {"internal/event", "internal/event/logscan", "internal/filter", "internal/resource", "internal/schema", "internal/schema/framing"},

	// These packages authenticate callers and serve the token and access-control API.
	// authenticates the other nodes
	"internal/auth/peerauth": {"internal/cluster"},
	// authenticates tokens from external issuers
	"internal/auth/oidc":  {"internal/authz", "internal/filter", "internal/resource"},
	"internal/auth/authn": {"internal/authz", "internal/admin", "internal/event", "internal/resource"},

	// subscription defines the contract of sinks, which have no access to the log.
	"internal/subscription": {"internal/resource", "internal/event"},
	// rowscope finds the sinks in which a tombstone can delete the rows of other streams.
	"internal/subscription/rowscope": {"internal/subscription", "internal/filter", "internal/resource"},
	// lane is the deterministic state machine of delivery.
	"internal/subscription/lane": {"internal/subscription", "internal/event/action", "internal/resource", "internal/event"},
	// consumer implements consumer groups, independently of lanes and the log.
	"internal/subscription/consumer": {"internal/subscription"},
	// runner runs the lanes of a node.
	"internal/subscription/runner": {"internal/subscription/rowscope", "internal/schema/declared", "internal/entity/statebatch", "internal/filter", "internal/subscription", "internal/subscription/lane", "internal/subscription/consumer", "internal/event/action", "internal/resource", "internal/event", "internal/event/logscan"},
	// subscriptionadmin serves the Subscriptions service.
	"internal/subscription/subscriptionadmin": {"internal/subscription", "internal/subscription/lane", "internal/subscription/consumer", "internal/subscription/runner", "internal/event/action", "internal/resource", "internal/event"},
	// test fixtures
	"internal/subscription/subscriptiontest": {"internal/subscription", "internal/resource", "internal/event"},
	// remotelog is the log of the subscriptions that do not run on the leader.
	"internal/subscription/remotelog": {"internal/subscription/runner", "internal/router", "internal/event"},
	// inbox records the outcomes of commands that are delivered to entities.
	"internal/entity/inbox": {"internal/event", "internal/event/logscan", "internal/cluster/meta", "internal/router"},
	// timers fires the timers of entities.
	"internal/action/timers": {"internal/event/action", "internal/event", "internal/event/logscan", "internal/cluster/meta", "internal/router"},
	// actionadmin serves the admin API for timers and actions.
	"internal/action/actionadmin": {"internal/event/action", "internal/admin", "internal/authz", "internal/event", "internal/event/logscan", "internal/gateway", "internal/cluster/meta",
		"internal/action/outbox", "internal/resource", "internal/router", "internal/subscription", "internal/subscription/subscriptionadmin", "internal/action/timers"},
	// constraint evaluates unique constraints, and records the values of existing entities.
	"internal/constraint": {"internal/event", "internal/event/logscan", "internal/event/claim", "internal/filter", "internal/resource"},
	// outbox delivers the actions of entities.
	"internal/action/outbox": {"internal/event/action", "internal/entity", "internal/event", "internal/entity/inbox", "internal/subscription"},
	// The built-in sink that delivers events to entities as commands. The node registers it.
	"internal/subscription/commands": {
		"internal/subscription", "internal/entity", "internal/event", "internal/filter", "internal/entity/inbox", "internal/resource"},

	// source ingests data from external systems. Connectors build on it and have no access to the log.
	"internal/source": {"internal/event/coverage", "internal/resource", "internal/event"},
	// placement maps the topics of sources to shards.
	"internal/source/placement": {"internal/cluster/meta"},
	// backed handles appends to Kafka-backed topics. A source reads the events back into the log.
	"internal/source/backed": {"internal/source", "internal/event", "internal/resource"},
	// The built-in source that derives topics from other topics. The node registers it.
	"internal/source/derived": {"internal/source", "internal/event", "internal/event/logscan", "internal/filter", "internal/resource"},

	// verify compares a mirror with its sources. It reaches both through interfaces.
	"internal/mirror/verify": {"internal/resource"},

	// backup ships logs and metadata to a repository. It reads a shard's log through a small interface.
	"internal/backup": {"internal/backup/repository", "internal/backup/objects", "internal/cluster/meta", "internal/seglog", "internal/event", "internal/resource"},

	// restore builds a data directory from a backup with the engine's offline functions.
	"internal/backup/restore": {"internal/backup/repository", "internal/datadir", "internal/inspect",
		"internal/cluster/meta", "internal/shard", "internal/replica", "internal/seglog", "internal/index", "internal/event", "internal/resource"},

	// coveragelog checks queries against the records of what the log does not cover.
	"internal/view/coveragelog": {"internal/cluster/meta", "internal/event", "internal/event/coverage", "internal/event/fallback",
		"internal/event/logscan", "internal/router", "internal/source", "internal/view/feed"},
	// view maintains the tables of views. The node links only the feed; viewnode adds the rest, which links SQLite.
	"internal/view/feed": {"internal/event"},
	"internal/view": {"internal/view/coveragelog", "internal/event/coverage", "internal/event/fallback", "internal/entity/statebatch", "internal/filter/int64mark", "internal/source", "internal/event/tabledef", "internal/view/feed", "internal/view/sqlite", "internal/view/typing", "internal/entity", "internal/event", "internal/event/logscan", "internal/filter", "internal/resource",
		"internal/retention", "internal/router", "internal/view/pages"},
	"internal/apply/viewuse": {"internal/resource"}, // records the use of started views, and deletes unused ones
	"internal/view/typing":   {"internal/event/tabledef", "internal/view/sqlite"},
	"internal/view/query":    {"internal/view/coveragelog", "internal/event/coverage", "internal/retention", "internal/view", "internal/view/feed", "internal/resource", "internal/view/sqlite", "internal/view/typing", "internal/authz", "internal/event", "internal/gateway", "internal/router"},
	"internal/node/viewnode": {"internal/node", "internal/view", "internal/view/query"},
	"views":                  {".", "internal/node/viewnode"}, // views for an embedded node

	// ownership finds the streams of an owner, and has retention erase them.
	"internal/retention/ownership": {"internal/datadir", "internal/retention", "internal/admin", "internal/authz", "internal/cluster/meta", "internal/event", "internal/event/logscan", "internal/filter", "internal/resource", "internal/router"},
	// retention deletes expired events. It operates on the segments of the leader's replica.
	"internal/retention": {"internal/event/fallback", "internal/event/coverage", "internal/event/claim", "internal/event/action", "internal/action/timers", "internal/datadir", "internal/shard", "internal/index", "internal/event", "internal/event/logscan", "internal/resource", "internal/cluster/meta", "internal/entity", "internal/router"},
	// holders finds the features that need, or have copies of, the events to delete.
	"internal/retention/holders": {"internal/event/coverage", "internal/subscription/rowscope", "internal/event/action", "internal/subscription", "internal/retention", "internal/backup", "internal/backup/repository", "internal/cluster", "internal/cluster/meta", "internal/event", "internal/event/logscan", "internal/filter", "internal/resource", "internal/router", "internal/source", "internal/source/derived", "internal/subscription/runner", "internal/subscription/subscriptionadmin"},

	// contract tests
	"internal/gateway/gatewaytest": {"internal/authz", "internal/router", "internal/gateway", "internal/event"},

	// A server imports neither another server nor the packages behind the gateway.
	"internal/server/grpc": {"internal/authz", "internal/admin", "internal/server/rpc", "internal/gateway", "internal/entity", "internal/event"},
	"internal/server/http": {"internal/server/apidocs", "internal/authz", "internal/admin", "internal/gateway", "internal/entity", "internal/event", "internal/event/logscan"},

	// apidocs is the API page that HTTP servers share.
	"internal/server/apidocs": {},

	// console embeds the web console's files. The binary passes them to the node.
	"internal/server/console": {},

	// rpc is the protocol-independent base of all gRPC servers.
	"internal/server/rpc": {"internal/authz", "internal/gateway"},

	// Each compatibility package translates one other product's protocol. The binary passes them to the node.
	"internal/compat/...": {
		"internal/compat/...", "internal/admin/audit", "internal/admin/importspan", "internal/server/apidocs", "internal/schema", "internal/filter/jsonpath",
		"internal/authz", "internal/admin", "internal/server/rpc", "internal/gateway", "internal/entity", "internal/event", "internal/event/logscan", "internal/subscription", "internal/resource", "internal/connector/kafka", "internal/connector/mysql", "internal/base/redact"},

	// transport carries Raft messages between nodes, independently of their senders and recipients.
	"internal/server/transport": {"internal/authz", "internal/server/rpc", "internal/event"},

	// Handlers call user code. Each implements the dispatcher's small interface.
	"internal/entity/handler/remote":  {"internal/entity", "internal/event"},
	"internal/entity/handler/webhook": {"internal/entity", "internal/event", "internal/resource", "internal/schema/declared"},
	// calls user code through api/handling
	"internal/entity/handler/local": {"internal/entity"},

	// Connectors are independent of each other. The binary selects them, and the node sees only their interfaces.
	"internal/subscription/sink/postgres": {"internal/connector/postgres", "internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/base/redact", "internal/subscription", "internal/resource", "internal/filter", "internal/connector/sqltable", "internal/connector/sqltable/pgtable"},
	"internal/subscription/sink/mysql":    {"internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/base/redact", "internal/connector/mysql", "internal/subscription", "internal/resource", "internal/filter", "internal/connector/sqltable", "internal/connector/sqltable/mysqltable"},
	"internal/subscription/sink/sqlite":   {"internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/filter", "internal/connector/sqltable", "internal/connector/sqltable/sqlitetable"},
	"internal/subscription/sink/http":     {"internal/base/redact", "internal/subscription", "internal/resource", "internal/filter"},
	"internal/subscription/sink/redis":    {"internal/subscription/sink/sqlsink", "internal/base/redact", "internal/subscription", "internal/resource", "internal/filter", "internal/connector/sqltable"},
	"internal/subscription/sink/kafka":    {"internal/connector/kafka", "internal/connector/kafka/confluent", "internal/base/redact", "internal/subscription", "internal/resource", "internal/filter"},
	// mirror is the sink that keeps copies of captured tables, and mirrortest the conformance suite for its dialects.
	"internal/mirror":            {"internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/event/tabledef", "internal/connector/sqltable", "internal/connector/sqltext"},
	"internal/mirror/mirrortest": {"internal/connector/sqltable", "internal/mirror", "internal/subscription/sink/sqlsink", "internal/subscription/sink/sqlsink/sqlsinktest", "internal/subscription", "internal/resource", "internal/event/tabledef"},
	// Each dialect of a mirror builds on the sink for the same database.
	"internal/mirror/postgres": {"internal/subscription/sink/postgres", "internal/mirror", "internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/connector/sqltable/pgtable", "internal/connector/sqltable"},
	"internal/mirror/mysql":    {"internal/subscription/sink/mysql", "internal/mirror", "internal/connector/sqltext", "internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/connector/sqltable/mysqltable", "internal/connector/sqltable"},
	"internal/mirror/sqlite":   {"internal/subscription/sink/sqlite", "internal/mirror", "internal/event/tabledef", "internal/subscription/sink/sqlsink", "internal/subscription", "internal/resource", "internal/connector/sqltable/sqlitetable", "internal/connector/sqltable"},
	// sqltext handles the SQL text that the MySQL and SQLite mirrors have in common.
	"internal/connector/sqltext": {"internal/event/tabledef"},
	// sqlsinktest is the conformance suite for the dialects of sqlsink.
	"internal/subscription/sink/sqlsink/sqlsinktest": {"internal/event", "internal/event/tabledef", "internal/subscription", "internal/resource"},
	// sqlsink is the sink for any SQL database. It links no driver.
	"internal/subscription/sink/sqlsink": {"internal/filter/jsonpath", "internal/event/tabledef", "internal/subscription", "internal/resource", "internal/filter", "internal/connector/sqltable"},
	"internal/source/postgres":           {"internal/event/coverage", "internal/connector/postgres", "internal/source/cdc", "internal/base/redact", "internal/source", "internal/resource"},
	"internal/source/kafka":              {"internal/connector/kafka", "internal/connector/kafka/confluent", "internal/source", "internal/resource"},
	"internal/source/mysql":              {"internal/event/coverage", "internal/connector/mysql", "internal/source/cdc", "internal/base/redact", "internal/source", "internal/resource"},
	// cdc maps row changes to events for any SQL database.
	"internal/source/cdc": {"internal/source", "internal/resource", "internal/event", "internal/event/coverage"},
	// removes secrets from errors
	"internal/base/redact": {},
	// kafka is shared by the Kafka sink, the Kafka source and Kafka-backed topics.
	"internal/connector/kafka": {"internal/base/redact", "internal/resource", "internal/event"},
	// confluent converts records through an external schema registry, with the codecs in avro and decimal.
	"internal/connector/kafka/confluent":              {"internal/connector/kafka", "internal/connector/kafka/avro", "internal/connector/kafka/decimal", "internal/base/redact", "internal/resource", "internal/schema", "internal/schema/framing"},
	"internal/connector/kafka/confluent/registrytest": {},
	"internal/connector/kafka/avro":                   {"internal/connector/kafka/decimal"},
	"internal/connector/kafka/decimal":                {},
	// in-memory Kafka for tests
	"internal/connector/kafka/kafkatest":      {"internal/connector/kafka"},
	"internal/source/backed/writer":           {"internal/connector/kafka", "internal/source/backed", "internal/source", "internal/event", "internal/resource"},
	"internal/connector/sqltable":             {"internal/filter", "internal/connector/sqltext", "internal/event/tabledef"},
	"internal/connector/sqltable/pgtable":     {"internal/connector/sqltable", "internal/connector/sqltext", "internal/event/tabledef", "internal/filter"},
	"internal/connector/sqltable/mysqltable":  {"internal/connector/sqltext", "internal/event/tabledef", "internal/connector/sqltable", "internal/filter"},
	"internal/connector/sqltable/sqlitetable": {"internal/connector/sqltable", "internal/connector/sqltext", "internal/event/tabledef", "internal/filter"},
	"internal/connector/mysql":                {"internal/base/redact"}, // shared by the MySQL and MariaDB sink and source
	"internal/connector/postgres":             {"internal/base/redact"},

	// otlp implements the gateway's Tracer and exports spans.
	"internal/server/otlp": {"internal/gateway"},

	// The peer discovery methods are independent of each other. A setting selects one.
	"internal/cluster/discovery":            {"internal/cluster/discovery/static", "internal/cluster/discovery/dns", "internal/cluster/discovery/kubernetes"},
	"internal/cluster/discovery/static":     {},
	"internal/cluster/discovery/dns":        {},
	"internal/cluster/discovery/kubernetes": {},

	// The node constructs, starts and stops all components, so it imports from every lower layer.
	"internal/node": {"internal/schema/evolution", "internal/schema/declared", "internal/entity/statebatch", "internal/node/healthadmin", "internal/admin/audit", "internal/authz", "internal/auth/oidc", "internal/auth/authn", "internal/entity", "internal/entity/handler/local", "internal/entity/handler/remote", "internal/entity/handler/webhook", "internal/admin", "internal/server/rpc", "internal/server/grpc", "internal/server/http", "internal/server/transport", "internal/cluster", "internal/node/clusteradmin", "internal/server/otlp", "internal/cluster/discovery", "internal/gateway", "internal/router", "internal/subscription", "internal/subscription/runner", "internal/subscription/subscriptionadmin", "internal/subscription/commands", "internal/source", "internal/source/derived", "internal/source/backed", "internal/retention", "internal/resource", "internal/filter", "internal/shard", "internal/cluster/meta",
		"internal/event/action", "internal/action/actionadmin", "internal/apply", "internal/constraint", "internal/entity/inbox", "internal/action/outbox", "internal/action/timers", "internal/mirror/verify", "internal/schema/registry", "internal/inspect", "internal/replica", "internal/seglog", "internal/index", "internal/event",
		"internal/backup", "internal/backup/repository", "internal/backup/objects",
		"internal/apply/viewuse", "internal/view/feed", "internal/view/coveragelog", "internal/datadir", "internal/auth/peerauth", "internal/retention/holders", "internal/retention/ownership", "internal/source/placement", "internal/subscription/remotelog"},
	"internal/cli/bench":     {"client"},
	"internal/cli/demo":      {"client"},
	"internal/cli/tabular":   {},
	"internal/cli/candidate": {"internal/cli/localcluster", "internal/entity"},
	// localcluster runs the binary and uses only its public interfaces.
	"internal/cli/localcluster": {"client"},
	"internal/cli/display":      {},
	"internal/cli/command":      {"internal/admin/importspan", "client", "internal/cli/display", "internal/auth/authn"},
	"internal/cli/accesscmd":    {"client", "internal/cli/command", "internal/cli/display", "internal/resource"},
	"internal/cli/backupcmd": {"client", "internal/cli/command", "internal/cli/display", "internal/backup", "internal/backup/objects", "internal/backup/objects/s3",
		"internal/backup/repository", "internal/backup/restore", "internal/event", "internal/inspect", "internal/node", "internal/datadir", "internal/resource", "internal/base/redact", "internal/view/pages"},
	"internal/cli/benchcmd":    {".", "internal/cli/command", "internal/cli/display", "internal/cli/bench", "internal/cli/localcluster"},
	"internal/cli/clustercmd":  {"client", "internal/cli/command", "internal/cli/display", "internal/event/action"},
	"internal/cli/compatcmd":   {"internal/admin/importspan", "client", "internal/cli/command", "internal/cli/display", "internal/cli/servecmd", "internal/compat/...", "internal/node", "internal/auth/authn", "internal/resource"},
	"internal/cli/entitycmd":   {"internal/entity/statediff", "client", "internal/cli/command", "internal/cli/display", "client/conformance", "internal/entity/handler/webhook", "internal/cli/candidate", "internal/entity", "internal/event", "internal/schema", "internal/schema/declared", "internal/schema/evolution", "internal/constraint", "internal/resource"},
	"internal/cli/eventcmd":    {"client", "internal/cli/command", "internal/cli/display", "internal/cli/importcmd", "internal/resource", "internal/filter", "internal/schema"},
	"internal/cli/importcmd":   {"internal/admin/importspan", "client", "internal/cli/command", "internal/cli/display", "internal/cli/tabular", "internal/resource", "internal/schema"},
	"internal/cli/resourcecmd": {"client", "internal/cli/command", "internal/cli/display", "internal/authz", "internal/resource", "internal/schema", "internal/schema/registry"},
	"internal/cli/sqlcmd":      {"client", "internal/cli/command", "internal/cli/display"},
	"internal/cli/servecmd": {"client", "internal/cli/command", "internal/cli/display", "internal/cli/backupcmd", "internal/cli/clustercmd",
		"internal/cli/importcmd", "internal/cli/demo", "internal/cli/localcluster", "internal/node", "internal/auth/authn", "internal/server/console", "internal/resource", "internal/base/redact",
		"internal/source", "internal/source/backed", "internal/source/backed/writer", "internal/source/kafka", "internal/source/mysql", "internal/source/postgres",
		"internal/subscription", "internal/subscription/sink/http", "internal/subscription/sink/kafka", "internal/subscription/sink/mysql",
		"internal/subscription/sink/postgres", "internal/subscription/sink/redis", "internal/subscription/sink/sqlite", "internal/connector/kafka", "internal/compat/...",
		"internal/mirror/postgres", "internal/mirror/mysql", "internal/mirror/sqlite", "internal/node/viewnode"},
	"internal/cli": {"internal/cli/command", "internal/cli/display", "internal/cli/accesscmd", "internal/cli/backupcmd",
		"internal/cli/benchcmd", "internal/cli/clustercmd", "internal/cli/compatcmd", "internal/cli/entitycmd", "internal/cli/eventcmd",
		"internal/cli/importcmd", "internal/cli/resourcecmd", "internal/cli/servecmd", "internal/cli/sqlcmd", "internal/node", "internal/resource"},
	"test/sim": {"internal/cluster", "internal/event/claim", "internal/shard", "internal/cluster/meta", "internal/replica", "internal/seglog", "internal/index", "internal/event",
		"internal/base/vfs/crashfs", "internal/base/vfs/faultfs",
		"internal/backup", "internal/backup/repository", "internal/backup/objects/memstore"},
	"test/sim/simnet":    {}, // simulated network; independent of the nodes
	"test/sim/whole":     {"test/sim", "test/sim/simnet", "internal/entity", "internal/node", "internal/gateway", "internal/inspect", "internal/shard", "internal/event", "internal/base/vfs/crashfs"},
	"test/testcluster":   {"client", "internal/event", "internal/event/coverage", "internal/event/logscan", "internal/resource", "internal/source", "internal/node", "internal/cluster", "internal/cluster/meta", "internal/shard", "internal/seglog", "test/testkit"},
	"test/sim/mutations": {},
	"test/arch":          {},
	"test/doctest":       {}, // documentation tests; use only public interfaces

	// Tests of whole nodes and clusters in one process.
	"test/integration": {"client", "internal/node", "internal/cluster"},

	// Tests of the health model.
	"test/stalls": {"client", "internal/node", "internal/cli/servecmd"},

	// Tests of password rotation.
	"test/rotation": {"client", "internal/cli/servecmd"},

	// Backward compatibility tests.
	"test/compat": {".", "client", "internal/cli/localcluster", "internal/node", "internal/cli"},

	// Chaos tests of the binary.
	"test/chaos": {"client"},
	// Tests that kill the binary, then read back its log and tables.
	"test/chaos/process": {"client", "internal/subscription/sink/sqlite"},
	// Chaos tests of replication between databases.
	"test/chaos/databases": {},
	// The differential test of CDC.
	"test/cdcoracle": {"client", "internal/cli/localcluster"},
	// The comparison of captured views with the states of their databases.
	"test/cdcstates": {},
	// Chaos tests of the Kafka integration.
	"test/chaos/brokers": {},
	// The binary with disk and clock fault injection.
	"test/chaos/faulty": {"internal/cli", "internal/node", "internal/base/vfs/faultfs"},
	// Tests of the examples in other languages.
	"test/sdk": {"client", "client/conformance", "internal/cli/localcluster"},

	"test/system":           {},
	"test/system/typedshop": {"test/system/model"},

	"test/audit":      {},
	"test/builds":     {},
	"test/projection": {},
	"test/queries":    {},
	// Tests of the Committed mode, which use only its HTTP API.
	"test/committed": {},

	// Applications that use another product's protocol, for the documentation and compatibility tests.
	"test/apps/cosbank":    {"internal/compat/chiefofstate/cospb", "internal/cli"},
	"test/apps/driver":     {"client", "client/conformance", "examples/bank/account"},
	"test/apps/shop":       {"client"}, // the application of the restore runbook
	"test/apps/goethecall": {"internal/compat/goethe/goethepb"},
	// cosjournal creates Chief of State journals for tests.
	"test/cosjournal": {"internal/compat/chiefofstate/cospb"},

	"cmd/gesta": {"internal/cli"},

	"bench/compare":  {"client", "internal/cli/localcluster"}, // compares the performance of two builds
	"bench/profile":  {"client", "internal/cli"},              // records the profile for the compiler
	"bench/cosbench": {"internal/compat/chiefofstate/cospb"},  // load generator for Chief of State servers

	"bench/viewbench":      {"client", "internal/view/sqlite"}, // load generator for views and SQL
	"bench/growth":         {"client"},                         // measures how costs depend on the stored data
	"bench/floor":          {},                                 // a minimal gRPC server, as a baseline
	"bench/callbench":      {"client", "bench/floor"},          // load generator for single callers and replicated setups
	"bench/readbench":      {"client", "bench/floor"},          // load generator for stream reads
	"bench/conditionbench": {"client"},                         // load generator for append conditions

	// The root package embeds a node in a Go program. It combines the node and the client.
	".": {"internal/node", "client"},

	"gestatest": {"."}, // an embedded node for tests

	// Other programs import the client, so it depends on api and on nothing internal.
	"client": {"client/internal/warninglog"},

	"client/internal/warninglog": {},

	"client/sqldriver": {"client", "client/internal/warninglog"}, // the driver for database/sql

	// Test support for handler authors: unit tests and protocol conformance tests.
	"client/entitytest":  {"client"},
	"client/conformance": {},

	"examples/...": {".", "client", "gestatest", "views", "examples/bank/account", "examples/tickets/shop"},
}

// connectors lists the packages, including their subpackages, that talk to other products. The binary passes them to
// the node. A program that embeds a node links only those that it imports itself.
var connectors = []string{"internal/subscription/sink", "internal/mirror/postgres", "internal/mirror/mysql", "internal/mirror/sqlite", "internal/source/postgres", "internal/source/mysql", "internal/source/kafka",
	"internal/source/cdc", "internal/source/backed/writer", "internal/connector/kafka", "internal/connector/mysql", "internal/connector/postgres", "internal/compat", "internal/backup/objects/s3", "internal/view/sqlite"}

// restrictedImports maps dependencies to the only packages that may import them, which confines large or far-reaching
// dependencies. A key also matches its subpackages. Tests may import any dependency.
var restrictedImports = map[string][]string{
	"go.etcd.io/raft/v3":            {"internal/replica", "internal/shard", "internal/cluster/meta", "internal/cluster", "internal/inspect", "test/sim", "internal/server/transport", "internal/node"},
	"github.com/cockroachdb/pebble": {"internal/index", "internal/shard", "test/sim", "test/sim/whole", "test/testcluster"},
	"google.golang.org/grpc":        {"api/gesta/v1", "api/gesta/peer/v1", "client", "client/conformance", "internal/cli/candidate", "internal/cli/eventcmd", "internal/admin", "internal/server/rpc", "internal/server/grpc", "internal/server/transport", "internal/compat/...", "internal/node", "test/testcluster", "test/system/typedshop", "test/apps/...", "bench/cosbench", "bench/conditionbench", "bench/floor"},
	"github.com/prometheus":         {"internal/node", "internal/server/otlp", "internal/server/http", "internal/compat/goethe"},
	"go.opentelemetry.io":           {"internal/server/otlp"},
	"github.com/alecthomas/kong":    {"internal/cli", "internal/cli/eventcmd", "internal/cli/servecmd"},
	"go.yaml.in/yaml/v3":            {"internal/node", "internal/datadir", "internal/cli/resourcecmd", "internal/resource", "internal/server/http", "internal/server/apidocs", "internal/base/text/yamltext", "internal/compat/..."},
	"net/http":                      {"client", "client/conformance", "test/testkit", "internal/entity/handler/webhook", "internal/server/http", "internal/server/apidocs", "internal/base/tlsmux", "internal/cluster/discovery/kubernetes", "internal/node", "internal/cli/bench", "internal/cli/demo", "internal/subscription/sink/http", "internal/auth/oidc", "internal/connector/kafka", "internal/connector/kafka/confluent/...", "internal/backup/objects/s3", "test/servers", "test/testcluster", "bench/profile", "bench/growth", "internal/compat/...", "test/apps/shop"},
	// net/http/pprof would expose profiles and heap dumps on the default mux of programs that embed a node.
	"net/http/pprof":                  {},
	"github.com/twmb/franz-go":        {"internal/connector/kafka/...", "internal/subscription/sink/kafka", "internal/source/kafka", "internal/source/backed/writer"},
	"github.com/minio/minio-go":       {"internal/backup/objects/s3"},
	"filippo.io/age":                  {"internal/backup/repository"},
	"cel.dev":                         {"internal/filter"},
	"github.com/santhosh-tekuri":      {"internal/schema"},
	"github.com/bufbuild":             {"internal/schema"},
	"github.com/MicahParks/jwkset":    {"internal/auth/oidc"},
	"github.com/google/pprof":         {"internal/node", "bench/profile"},
	"github.com/golang-jwt/jwt":       {"internal/auth/oidc"},
	"github.com/gomodule/redigo":      {"internal/subscription/sink/redis"},
	"github.com/go-sql-driver/mysql":  {"internal/connector/mysql", "internal/subscription/sink/mysql", "internal/mirror/mysql", "internal/source/mysql", "internal/compat/committed"},
	"github.com/itchyny":              {"internal/compat/committed/jq"},
	"github.com/pelletier/go-toml":    {"internal/compat/committed/document"},
	"github.com/go-mysql-org":         {"internal/source/mysql"},
	"github.com/jackc/pgx":            {"internal/connector/postgres", "internal/subscription/sink/postgres", "internal/mirror/postgres", "internal/source/postgres", "internal/compat/...", "test/cosjournal", "test/apps/shop", "bench/callbench", "bench/readbench", "bench/viewbench"},
	"github.com/sqlc-dev/meyer":       {"internal/view/typing", "internal/view/query"},
	"github.com/cockroachdb/apd":      {"internal/view/sqlite", "internal/view/typing"},
	"modernc.org":                     {"internal/view/sqlite", "internal/subscription/sink/sqlite", "internal/mirror/sqlite", "examples/search"},
	"github.com/anishathalye":         {"test/sim"},
	"testing":                         {"internal/gateway/gatewaytest", "internal/backup/objects/objectstest", "client/entitytest", "gestatest", "test/servers", "test/testkit", "test/testcluster", "test/testbin", "internal/connector/kafka/kafkatest", "internal/connector/kafka/confluent/registrytest", "internal/subscription/sink/sqlsink/sqlsinktest", "internal/mirror/mirrortest"},
	"pgregory.net/rapid":              {},
	"github.com/rogpeppe/go-internal": {"test/testbin"},
	"go.uber.org/goleak":              {},
	"github.com/google/go-cmp":        {},
}

// upwardTestImports lists the packages whose tests may import from higher layers. These tests either run against the
// whole product or run a contract test defined by the package's consumer.
var upwardTestImports = map[string][]string{
	"internal/shard":        {"internal/gateway/gatewaytest"},                     // contract tests
	"internal/router":       {"internal/gateway/gatewaytest", "internal/gateway"}, // in-memory logs and topics
	"internal/cluster/meta": {"internal/gateway/gatewaytest"},
	"client":                {"internal/base/errs", "internal/base/limits"},

	"internal/view": {"internal/entity/statebatch", "internal/node", "client", ".", "gestatest", "views"}, // tests the views of real nodes

	"internal/constraint": {"internal/node", "client"}, // tests constraints on real nodes

	"internal/retention/ownership": {"internal/node", "client"}, // erases owners on real nodes

	// starts nodes in the restored directories
	"internal/backup/restore": {"internal/node", "internal/retention", "internal/retention/ownership", "internal/source", "client"},

	"internal/entity/handler/webhook": {"client/conformance"}, // runs the handler scripts over HTTP

	// tests use a real node and client
	"internal/source/backed/writer": {"internal/node", "client"},

	"internal/compat/chiefofstate/readiness": {"internal/node"}, // tests the probes and delayed servers on a real node
	"internal/compat/chiefofstate/readside":  {"internal/node"}, // tests read sides on a real node
	"internal/compat/chiefofstate/writeside": {"internal/node"}, // tests the server on a real node

	"internal/node": {"internal/entity/statebatch", "client"},

	"internal/compat/chiefofstate/journal": {"test/cosjournal"},

	"internal/compat/goethe": {"internal/cli", "internal/node"}, // uses a real node and kills the binary
	"internal/compat/bkes":   {"internal/cli"},                  // runs the binary with a broker

	"internal/compat/committed/importer": {"client", "internal/node"}, // imports into a real node
	"internal/compat/committed":          {"internal/node"},           // tests the server on a real node
}
