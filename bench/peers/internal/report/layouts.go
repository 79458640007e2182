package report

import "strings"

// The names of the sections other than the single-node results.
const (
	Growth       = "growth"
	Restart      = "restart"
	Delivery     = "delivery"
	Filters      = "filters"
	Schemas      = "schemas"
	Capture      = "capture"
	CaptureMySQL = "capture-mysql"
	CaptureKafka = "capture-kafka"
	Mirror       = "mirror"
	Cluster      = "cluster"
	Entities     = "entities"
	Transactions = "transactions"
	Keep         = "keep"
	Releases     = "releases"

	ChiefOfState = "chief-of-state"
)

// The releases that this build is compared with. bench/run has their commits.
const (
	FirstRelease = "v0.1"
	LastRelease  = "v0.6"
)

// SmallMemory holds the flags of a node with small caches.
var SmallMemory = []string{"--memory-limit=192MiB", "--limits-heads-cache-bytes=8MiB", "--limits-block-cache-bytes=8MiB"}

// layouts lists the sections in display order, each with its targets.
var layouts = []sectionLayout{
	{Releases, "Comparison with earlier releases",
		"Each binary runs its own client and server, and the binaries alternate. Resident memory includes the mapped " +
			"pages of the binary, which the kernel can drop at any time; RssAnon does not.", []row{
			{key: "batches", workload: "batches of 1,000, 8 in flight", unit: "events/s", baseline: "batches before", baselineName: LastRelease, target: target{lower: 0.95}, ratioOnly: true},
			{key: "reader", workload: "one reader, whole shard", unit: "events/s", baseline: "reader before", baselineName: LastRelease, target: target{lower: 0.95}, ratioOnly: true},
			{key: "reuse", workload: "… with `ReadOptions.Reuse`", unit: "events/s", baseline: "reuse before", baselineName: LastRelease, target: target{lower: 0.95}},
			{key: "memory", workload: "idle server, resident memory", unit: "MiB", baseline: "memory before", baselineName: FirstRelease, target: target{upper: 1.2}},
			{key: "anon", workload: "… RssAnon", unit: "MiB", baseline: "anon before", baselineName: FirstRelease},
			{key: "start", workload: "`gesta version`", unit: "ms", baseline: "start before", baselineName: FirstRelease, target: target{upper: 1.3}},
			{key: "size", workload: "binary size", unit: "MiB", target: target{upper: 70}},
		}},
	readsLayout,
	{Growth, "Log growth",
		"Single-event commits of 256 bytes go to 2,000,000 uniformly chosen streams until the log has " +
			"20,000,000 events. The rate in the last five seconds is compared with the five seconds after event " +
			"100,000. To cancel out changes in disk speed, the load then alternates between this server and one " +
			"with a new log of 100,000 events. Each turn fills four segments, and its CPU time includes indexing " +
			"them. RssAnon (resident memory, excluding mapped files) is sampled every " +
			"second. Startup time runs from process start until /ready succeeds, with a warm page cache. Index size " +
			"covers the `index/` directory and the segment index files (`*.idx`); a file that is hard-linked in " +
			"both places counts once. The server rebuilds `index/` from the segment index files or, if those are " +
			"deleted too, by reading the whole log.", []row{
			{key: "events", workload: "events in the log", unit: "events"},
			{key: "rate", workload: "overall append rate", unit: "events/s"},
			{key: "last", workload: "append rate at the end", unit: "events/s", baseline: "first", baselineName: "the rate at 100,000 events", target: target{lower: 0.85}},
			{key: "grown", workload: "append rate, alternating with a small log", unit: "events/s", baseline: "small", baselineName: "the small log", target: target{lower: 0.95}},
			{key: "grown cpu", workload: "… server CPU time per event", unit: "µs", baseline: "small cpu", baselineName: "the small log"},
			{key: "anon", workload: "peak RssAnon", unit: "MiB", target: target{upper: 512}},
			{key: "ready clean", workload: "startup after a clean shutdown", unit: "s", target: target{upper: 1}},
			{key: "ready killed", workload: "startup after kill -9 under load", unit: "s", target: target{upper: 5}},
			{key: "log", workload: "log size", unit: "MiB"},
			{key: "index", workload: "index size, including event IDs for deduplication", unit: "MiB", baseline: "log", baselineName: "the log", target: target{upper: 0.1}},
			read1Row, read64Row,
			{key: "index read", workload: "index size with the posting tables that these reads cause", unit: "MiB", baseline: "log", baselineName: "the log"},
			{key: "ready no index", workload: "startup after deleting index/", unit: "s", target: target{upper: 60}},
			{key: "ready no tables", workload: "startup after also deleting the segment index files", unit: "s", target: target{upper: 60}},
			{key: "progress lines", workload: "progress messages logged during the index rebuild", unit: "lines", target: target{lower: 1}},
			{key: "anon ready", workload: "RssAnon after the rebuild", unit: "MiB"},
		}},
	{Restart, "Restart with many segments",
		"A server with about 500 segments is killed with SIGKILL and restarted. It immediately appends to new " +
			"streams, alternating with an empty server that has the same settings. Small segments and a small head " +
			"cache simulate a log 100 times as large. With --large, the log has 100,000,000 events.", []row{
			{key: "ready", workload: "startup after kill -9", unit: "s", target: target{upper: 5}},
			{key: "restarted", workload: "appends to new streams", unit: "events/s", baseline: "small", baselineName: "an empty log", target: target{lower: 0.8}},
			{key: "anon", workload: "RssAnon after the appends", unit: "MiB", target: target{upper: 512}},
			{key: "load p50", workload: "load a stream of 10 events, far apart: p50", unit: "ms"},
		}},
	{Delivery, "Subscriptions",
		"The log contains JSON orders of about 150 bytes for 50,000 keys. Each round times a subscription from " +
			"its creation to the last delivery. The SQL baselines (direct upserts) write the same rows with pgx or " +
			"Gesta's SQLite driver, 1,000 per transaction. The webhook baseline (direct requests) posts the same " +
			"bodies to the same endpoint. Consumers acknowledge each 256-byte event. JetStream uses a shared " +
			"durable consumer with explicit acknowledgments, file storage and its default sync.", []row{
			{key: "postgres", workload: "upserts in PostgreSQL", unit: "events/s", baseline: "postgres bare", baselineName: "direct upserts", target: target{lower: 0.6}},
			{key: "sqlite", workload: "upserts in SQLite", unit: "events/s", baseline: "sqlite bare", baselineName: "direct upserts", target: target{lower: 0.6}},
			{key: "webhook", workload: "webhooks, batches of 100, 8 in flight", unit: "events/s", baseline: "webhook bare", baselineName: "direct requests", target: target{lower: 0.4}},
			{key: "consumers", workload: "8 consumers, each event acknowledged", unit: "events/s", baseline: "consumers jetstream", baselineName: "JetStream", target: target{lower: 1.2}},
			{key: "delivered p99", workload: "append-to-consumer latency, idle server: p99", unit: "ms", target: target{upper: 20}},
			{key: "idle cpu", workload: "1,000 idle subscriptions: CPU", unit: "% of a core", target: target{upper: 2}},
			{key: "idle memory", workload: "1,000 idle subscriptions: additional resident memory", unit: "MiB", target: target{upper: 100}},
			{key: "idle writes", workload: "1,000 idle subscriptions: writes to the log", unit: "writes", target: target{upper: 0.5}},
			{key: "appends concurrent", workload: "appends during delivery to a table, 64 callers", unit: "events/s", baseline: "appends alone", baselineName: "appends alone", target: target{lower: 0.7}},
			{key: "table concurrent", workload: "delivery to a table during appends", unit: "events/s", baseline: "table alone", baselineName: "delivery alone", target: target{lower: 0.2}},
		}},
	{Capture, "PostgreSQL CDC",
		"The source takes a snapshot of a table and then reads a backlog of changes: one single-row transaction " +
			"per table row, plus the same number of rows in transactions of 100. Debezium's embedded engine reads " +
			"the same server and discards the events, whereas Gesta stores them. Both are timed from the first " +
			"event to the last. Table-to-table latency is the time for a change to pass through Gesta into a " +
			"destination table. The memory figure is the peak increase while Gesta ingests one transaction with " +
			"five times as many rows as the table.", []row{
			{key: "read", workload: "initial snapshot", unit: "rows/s", baseline: "read debezium", baselineName: "Debezium", target: target{lower: 2}},
			{key: "stream", workload: "change streaming", unit: "rows/s", baseline: "stream debezium", baselineName: "Debezium", target: target{lower: 2}},
			{key: "row p50", workload: "table-to-table latency, idle: p50", unit: "ms"},
			{key: "row p99", workload: "table-to-table latency, idle: p99", unit: "ms", target: target{upper: 150}},
			{key: "large memory", workload: "memory for a large transaction", unit: "MiB", target: target{upper: 256}},
		}},
	{CaptureMySQL, "MySQL and MariaDB CDC",
		"The method is the same as for PostgreSQL, with the corresponding Debezium connectors.", []row{
			{key: "mysql read", workload: "MySQL initial snapshot", unit: "rows/s", baseline: "mysql read debezium", baselineName: "Debezium", target: target{lower: 2}},
			{key: "mysql stream", workload: "MySQL change streaming", unit: "rows/s", baseline: "mysql stream debezium", baselineName: "Debezium", target: target{lower: 2}},
			{key: "mariadb read", workload: "MariaDB initial snapshot", unit: "rows/s", baseline: "mariadb read debezium", baselineName: "Debezium", target: target{lower: 2}},
			{key: "mariadb stream", workload: "MariaDB change streaming", unit: "rows/s", baseline: "mariadb stream debezium", baselineName: "Debezium", target: target{lower: 2}},
		}},
	{Mirror, "Database replication",
		"A source and a mirror copy a PostgreSQL database into an empty one on the same server. The time runs from " +
			"`gesta apply` until the last row is in the target, and includes storing every row in Gesta's log. The " +
			"baseline copies the same database with `pg_dump | psql`. The memory figures are the node's peak increase " +
			"over idle. The large transaction has 50 times as many rows as one table. It is streamed, but its rows fill " +
			"the node's caches, so it runs again with `" + strings.Join(SmallMemory, " ") + "`.", []row{
			{key: "load", workload: "initial load", unit: "rows/s", baseline: "load pg_dump", baselineName: "pg_dump and psql", target: target{lower: 0.4}},
			{key: "many time", workload: "initial load of 500 tables of 100 rows", unit: "s"},
			{key: "many memory", workload: "memory for 500 tables", unit: "MiB", target: target{upper: 256}},
			{key: "transaction memory", workload: "memory for a large transaction", unit: "MiB", target: target{upper: 128}},
			{key: "limited memory", workload: "… with small caches", unit: "MiB", target: target{upper: 128}},
		}},
	{CaptureKafka, "Kafka source",
		"A topic with 4 partitions contains 256-byte JSON records for 100,000 keys. Gesta orders, indexes and " +
			"syncs them, with one stream per key. The baseline is a plain consumer that counts and discards the " +
			"records, using franz-go as Gesta does. Both are timed from the first record to the last.", []row{
			{key: "records", workload: "ingestion", unit: "records/s", baseline: "records bare", baselineName: "plain consumer", target: target{lower: 0.3}},
			{key: "records bare", workload: "plain consumer", unit: "records/s"},
		}},
	{Filters, "Filtered reads and idle followers",
		"1,000,000 events of 256 bytes are distributed round-robin over 1,000 topics. One event in 1,000 has " +
			"the requested type, and another one in 1,000 has the requested tag. Each round reads the whole shard " +
			"and then each subset, with a warm page cache. A follower here is a client that waits for new events, " +
			"using server-sent events on its own connection. Fan-out is the time from an append until every " +
			"follower has the event.", []row{
			{key: "all", workload: "full scan", unit: "ms"},
			{key: "type", workload: "1 in 1,000 by type", unit: "ms"},
			{key: "type faster", workload: "… speedup over a full scan", unit: "×", target: target{lower: 100}},
			{key: "tag", workload: "1 in 1,000 by tag", unit: "ms"},
			{key: "tag faster", workload: "… speedup over a full scan", unit: "×", target: target{lower: 100}},
			{key: "topic", workload: "one topic of 1,000", unit: "ms"},
			{key: "topic cost", workload: "… cost per byte relative to a full scan", unit: "×", target: target{upper: 3}},
			{key: "sse memory", workload: "1,000 idle followers: additional resident memory", unit: "MiB", target: target{upper: 100}},
			{key: "sse cpu", workload: "1,000 idle followers: CPU", unit: "% of a core", target: target{upper: 2}},
			{key: "sse deliver", workload: "fan-out of one event to 1,000 followers", unit: "ms"},
		}},
	viewsLayout,
	pagilaLayout,
	statesLayout,
	historyLayout,
	libraryLayout,
	conditionsLayout,
	compressionLayout,
	{Schemas, "Schema validation",
		"256 callers append an event of about 250 bytes, alternating between topics with and without an enforced " +
			"schema. The event contains a list of objects, numbers and a date, in JSON or Protobuf. The repeated run " +
			"without a schema shows the measurement noise.", []row{
			{key: "json enforced", workload: "JSON, schema enforced", unit: "events/s", baseline: "json", baselineName: "no schema", target: target{lower: 0.9}},
			{key: "json", workload: "JSON without a schema", unit: "events/s"},
			{key: "json again", workload: "… repeated", unit: "events/s", baseline: "json", baselineName: "the first run"},
			{key: "protobuf enforced", workload: "Protobuf, schema enforced", unit: "events/s", baseline: "protobuf", baselineName: "no schema", target: target{lower: 0.9}},
			{key: "protobuf", workload: "Protobuf without a schema", unit: "events/s"},
		}},
	{Cluster, "Three nodes",
		"Three nodes share one machine and disk. Their runs alternate with runs of a three-member etcd cluster " +
			"and of a single Gesta node. Acknowledged events are synced on a majority. Clients know all three addresses. " +
			"Failover time is the longest gap in acknowledgments to 16 callers after the leader is killed, and " +
			"acknowledged events are verified afterwards. Catch-up is the rate at which a new node copies the log, " +
			"from when it joins two others until it becomes a voter.", []row{
			{key: "gesta 64", workload: "single appends, 64 callers", unit: "events/s", baseline: "etcd 64", baselineName: "etcd with 3 nodes", target: target{lower: 3}},
			{key: "etcd 64", workload: "etcd, 3 nodes, 64 callers", unit: "events/s"},
			{key: "gesta 256", workload: "single appends, 256 callers", unit: "events/s", baseline: "single 256", baselineName: "one node", target: target{lower: 0.3}},
			{key: "gesta 256 p99", workload: "… p99", unit: "ms"},
			{key: "etcd 256", workload: "etcd, 3 nodes, 256 callers", unit: "events/s"},
			{key: "idle cpu 8", workload: "8 idle shards: CPU per node", unit: "% of a core"},
			{key: "idle cpu 1", workload: "1 idle shard: CPU per node", unit: "% of a core"},
			{key: "idle cpu 8", subtract: "idle cpu 1", workload: "CPU difference between 8 idle shards and 1", unit: "% of a core", target: target{upper: 1}},
			{key: "idle writes", workload: "8 idle shards: writes to the logs", unit: "/s"},
			{key: "failover", workload: "failover after kill -9 of the leader", unit: "s", target: target{median: 1, upper: 2}},
			{key: "catch-up", workload: "catch-up during appends", unit: "MiB/s", baseline: "plain write", baselineName: "plain file writes", target: target{lower: 0.3}},
			{key: "catch-up alone", workload: "catch-up without appends", unit: "MiB/s", baseline: "plain write", baselineName: "plain file writes", target: target{lower: 0.3}},
			{key: "plain write", workload: "plain writes to a file, synced at the end", unit: "MiB/s"},
			{key: "log caught up", workload: "data copied during catch-up", unit: "MiB"},
			{key: "appends meanwhile", workload: "appends during catch-up, 64 callers", unit: "events/s", baseline: "appends before", baselineName: "appends before catch-up", target: target{lower: 0.6}},
		}},
	partitionsLayout,
	scaleOutLayout,
	{Entities, "Entities",
		"Commands go to a handler that is connected by one gRPC stream (`Attach`). Each command produces one " +
			"256-byte event, which is durable before the reply. Server, handler and callers share the machine. In " +
			"the embedded case they share one process. For the baseline (*plain appends*), the same number of callers " +
			"append events over gRPC, without a handler. A cold load is the loading of an entity that is not in memory.", []row{
			{key: "attach", workload: "commands through Attach, 256 callers, 10,000 cached entities", unit: "/s", baseline: "appends", baselineName: "plain appends", target: target{lower: 0.7}},
			{key: "attach p99", workload: "… p99", unit: "ms"},
			{key: "in process", workload: "commands, embedded handler", unit: "/s", baseline: "in process appends", baselineName: "plain appends", target: target{lower: 0.8}},
			{key: "one entity", workload: "one entity, 64 callers", unit: "/s", target: target{lower: 5000}},
			{key: "cold p50", workload: "cold load, 10,000 events, snapshot every 100: p50", unit: "ms"},
			{key: "cold p99", workload: "cold load: p99", unit: "ms", target: target{upper: 5}},
			{key: "touched", workload: "entities accessed once", unit: "entities"},
			{key: "touched over", workload: "… RssAnon afterwards, in excess of the 256 MiB entity cache", unit: "MiB", target: target{upper: 256}},
		}},
	{Transactions, "Transactions",
		"A transfer sends one command to each of two accounts, and each produces a 256-byte event. PostgreSQL locks and " +
			"updates two rows and inserts two events in one stored function, with fsync and one connection per caller. " +
			"Server, handler and callers share the machine, and a failed call fails the run. For the baseline " +
			"(*single commands*), the same number of callers send one command at a time, as under [Entities](#entities).", []row{
			{key: "many", workload: "transfers among 10,000 accounts, 256 callers", unit: "/s", baseline: "single", baselineName: "single commands", target: target{lower: 0.35}},
			{key: "many", workload: "… compared with PostgreSQL", unit: "/s", baseline: "many postgres", baselineName: "PostgreSQL", target: target{lower: 2}},
			{key: "few", workload: "transfers among 10 accounts, 256 callers", unit: "/s", baseline: "few postgres", baselineName: "PostgreSQL", target: target{lower: 1}},
			{key: "three p50", workload: "three entities, one caller: p50", unit: "ms", baseline: "single p50", baselineName: "a single command", target: target{upper: 2}},
			{key: "single p50", workload: "single command, one caller: p50", unit: "ms"},
			{key: "many postgres", workload: "PostgreSQL, 10,000 accounts", unit: "/s"},
			{key: "few postgres", workload: "PostgreSQL, 10 accounts", unit: "/s"},
		}},
	applicationsLayout,
	javaLayout,
	productionLayout,
	sustainedLayout,
	leaderChangesLayout,
	floorLayout,
	{Keep, "Erasure and compaction",
		"Erasing a stream that has events in every segment forces a rewrite of all segments. This is measured " +
			"when idle and with 64 callers appending 256-byte events. The baseline copies and syncs the same files. " +
			"A second erasure, of a stream that is in only one segment, shows how many segments are rewritten for " +
			"it. Finally, 10,000 keys in a compacted topic with no compaction delay are updated in commits of 100 " +
			"events, and the size of the log after compaction is compared with the size of the newest event of each " +
			"key. Server and callers share one process.", []row{
			{key: "rewrite", workload: "rewriting segments", unit: "MiB/s", baseline: "copy", baselineName: "copying", target: target{lower: 0.4}},
			{key: "copy", workload: "copying segments", unit: "MiB/s"},
			{key: "concurrent", workload: "appends while segments are rewritten, 64 callers", unit: "events/s", baseline: "alone", baselineName: "appends alone", target: target{lower: 0.8}},
			{key: "concurrent p99", workload: "appends while segments are rewritten: p99", unit: "ms", baseline: "alone p99", baselineName: "appends alone", target: target{upper: 2}},
			{key: "segments", workload: "segments in the log", unit: "segments"},
			{key: "touched", workload: "… rewritten to erase a single-segment stream", unit: "segments", target: target{upper: 1}},
			{key: "updates", workload: "updates of 10,000 keys", unit: "events/s"},
			{key: "left", workload: "log size after compaction", unit: "MiB", baseline: "newest", baselineName: "the newest events", target: target{upper: 3}},
			{key: "open", workload: "startup after compaction", unit: "s", target: target{upper: 1}},
		}},
	{ChiefOfState, "Chief of State compatibility",
		"Gesta runs as a replacement for the Chief of State server. Commands of 256 bytes go to 10,000 " +
			"entities, each producing one durable event. The baseline is a proxy that makes the same two calls to " +
			"the application's write handler (one for the command, one for its event) and stores nothing. Node, " +
			"proxy, handler and callers are separate processes on one machine. A read side (Chief of State's term " +
			"for an event consumer) then receives the stored events with their states, one call per event. The " +
			"entities are divided into 16 partitions, called tags (COS_NUM_SHARDS=16), and the calls within a tag " +
			"are sequential.", []row{
			{key: "node 64", workload: "commands, 64 callers", unit: "/s", baseline: "proxy 64", baselineName: "the proxy", target: target{lower: 0.6}},
			{key: "node 64 p99", workload: "… p99", unit: "ms"},
			{key: "proxy 64", workload: "proxy, 64 callers", unit: "/s"},
			{key: "node 256", workload: "commands, 256 callers", unit: "/s", baseline: "proxy 256", baselineName: "the proxy", target: target{lower: 0.6}},
			{key: "node 256 p99", workload: "… p99", unit: "ms"},
			{key: "proxy 256", workload: "proxy, 256 callers", unit: "/s"},
			{key: "read side", workload: "read side with 16 tags", unit: "events/s", target: target{lower: 10_000}},
		}},
}
