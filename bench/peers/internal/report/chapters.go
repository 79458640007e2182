package report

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
	Cluster      = "cluster"
	Entities     = "entities"
	Keep         = "keep"

	ChiefOfState = "chief-of-state"
)

// chapters lists the sections in display order, each with its targets.
var chapters = []chapter{
	{Growth, "Log growth",
		"Single-event commits of 256 bytes go to 2,000,000 uniformly chosen streams until the log has 20,000,000 " +
			"events. The rate in the last five seconds is compared with the five seconds after event 100,000. To " +
			"cancel out changes in disk speed, the large server also alternates with one that has 100,000 events. " +
			"RssAnon is sampled every second. Startup time runs from process start until /ready succeeds, with a warm" +
			" page cache. Index size covers index/ and the per-segment tables, counting each file once.", []row{
			{what: "events", work: "events in the log", unit: "events"},
			{what: "rate", work: "overall append rate", unit: "events/s"},
			{what: "first", work: "append rate at 100,000 events", unit: "events/s"},
			{what: "last", work: "append rate at the end", unit: "events/s", over: "first", than: "the rate at 100,000", bar: limit{least: 0.85}},
			{what: "grown", work: "append rate, alternating with a small log", unit: "events/s", over: "small", than: "the small log", bar: limit{least: 0.85}},
			{what: "anon", work: "peak RssAnon", unit: "MiB", bar: limit{most: 512}},
			{what: "ready clean", work: "startup after a clean shutdown", unit: "s", bar: limit{most: 1}},
			{what: "ready killed", work: "startup after kill -9 under load", unit: "s", bar: limit{most: 5}},
			{what: "log", work: "log size", unit: "MiB"},
			{what: "index", work: "index size, including IDs", unit: "MiB", over: "log", than: "the log", bar: limit{most: 0.1}},
			{what: "ready no index", work: "startup after deleting index/", unit: "s", bar: limit{most: 60}},
			{what: "ready no tables", work: "startup after also deleting the per-segment tables", unit: "s", bar: limit{most: 60}},
			{what: "progress lines", work: "progress messages during the rebuild", unit: "lines", bar: limit{least: 1}},
			{what: "anon ready", work: "RssAnon after the rebuild", unit: "MiB"},
		}},
	{Restart, "Restart with many segments",
		"A server with about 500 segments is killed with SIGKILL and restarted. It immediately appends to new " +
			"streams, alternating with an empty server that has the same settings. Small segments and a small head " +
			"cache simulate a log 100 times as large. With --large, the log has 100,000,000 events.", []row{
			{what: "ready", work: "startup after kill -9", unit: "s", bar: limit{most: 5}},
			{what: "restarted", work: "appends to new streams", unit: "events/s", over: "small", than: "an empty log", bar: limit{least: 0.8}},
			{what: "anon", work: "RssAnon after the appends", unit: "MiB", bar: limit{most: 512}},
			{what: "load p50", work: "load a stream of 10 events, far apart: p50", unit: "ms"},
		}},
	{Delivery, "Subscriptions",
		"The log contains JSON orders of about 150 bytes for 50,000 keys. Each round times a subscription from " +
			"apply to the last delivery. The SQL baselines upsert the same rows with pgx or Gesta's SQLite driver, " +
			"1,000 per transaction. The webhook baseline posts the same bodies to the same endpoint. Consumers " +
			"acknowledge each 256-byte event. JetStream uses a shared durable consumer with explicit acknowledgments," +
			" file storage and its default sync.", []row{
			{what: "postgres", work: "upserts in PostgreSQL", unit: "events/s", over: "postgres bare", than: "direct upserts", bar: limit{least: 0.6}},
			{what: "sqlite", work: "upserts in SQLite", unit: "events/s", over: "sqlite bare", than: "direct upserts", bar: limit{least: 0.6}},
			{what: "webhook", work: "webhooks, batches of 100, 8 in flight", unit: "events/s", over: "webhook bare", than: "direct requests", bar: limit{least: 0.7}},
			{what: "consumers", work: "8 consumers, each event acknowledged", unit: "events/s", over: "consumers jetstream", than: "JetStream", bar: limit{least: 1}},
			{what: "delivered p99", work: "append-to-consumer latency, idle server: p99", unit: "ms", bar: limit{most: 20}},
			{what: "idle cpu", work: "1,000 idle subscriptions: CPU", unit: "% of a core", bar: limit{most: 2}},
			{what: "idle memory", work: "1,000 idle subscriptions: additional resident memory", unit: "MiB", bar: limit{most: 100}},
			{what: "idle writes", work: "1,000 idle subscriptions: writes to the log", unit: "writes", bar: limit{most: 0.5}},
			{what: "appends beside", work: "appends during delivery to a table, 64 callers", unit: "events/s", over: "appends alone", than: "appends alone", bar: limit{least: 0.7}},
			{what: "table beside", work: "delivery to a table during appends", unit: "events/s", over: "table alone", than: "delivery alone", bar: limit{least: 0.2}},
		}},
	{Capture, "PostgreSQL CDC",
		"The source takes a snapshot of a table and then reads a backlog of changes: one single-row transaction " +
			"per table row, plus the same number of rows in transactions of 100. Debezium's embedded engine reads the" +
			" same server and discards the events, whereas Gesta stores them. Both are timed from the first event to " +
			"the last. The large transaction has five times as many rows as the table.", []row{
			{what: "read", work: "initial snapshot", unit: "rows/s", over: "read debezium", than: "Debezium", bar: limit{least: 2}},
			{what: "stream", work: "change streaming", unit: "rows/s", over: "stream debezium", than: "Debezium", bar: limit{least: 2}},
			{what: "row p50", work: "table-to-table latency, idle: p50", unit: "ms"},
			{what: "row p99", work: "table-to-table latency, idle: p99", unit: "ms", bar: limit{most: 150}},
			{what: "large memory", work: "memory for a large transaction", unit: "MiB", bar: limit{most: 256}},
		}},
	{CaptureMySQL, "MySQL and MariaDB CDC",
		"The method is the same as for PostgreSQL, with the corresponding Debezium connectors.", []row{
			{what: "mysql read", work: "MySQL initial snapshot", unit: "rows/s", over: "mysql read debezium", than: "Debezium", bar: limit{least: 2}},
			{what: "mysql stream", work: "MySQL change streaming", unit: "rows/s", over: "mysql stream debezium", than: "Debezium", bar: limit{least: 2}},
			{what: "mariadb read", work: "MariaDB initial snapshot", unit: "rows/s", over: "mariadb read debezium", than: "Debezium", bar: limit{least: 2}},
			{what: "mariadb stream", work: "MariaDB change streaming", unit: "rows/s", over: "mariadb stream debezium", than: "Debezium", bar: limit{least: 2}},
		}},
	{CaptureKafka, "Kafka source",
		"A topic with 4 partitions contains 256-byte JSON records for 100,000 keys. Gesta orders, indexes and " +
			"syncs them, with one stream per key. The baseline is a plain consumer that counts and discards the " +
			"records, using franz-go as Gesta does. Both are timed from the first record to the last.", []row{
			{what: "records", work: "ingestion", unit: "records/s", over: "records bare", than: "plain consumer", bar: limit{least: 0.6}},
			{what: "records bare", work: "plain consumer", unit: "records/s"},
		}},
	{Filters, "Filtered reads and idle followers",
		"1,000,000 events of 256 bytes are distributed round-robin over 1,000 topics. One in 1,000 has the " +
			"requested type, and another has the requested tag. Each round reads the whole shard and then each " +
			"subset, with a warm page cache. Each follower is a server-sent events stream on its own connection.", []row{
			{what: "all", work: "full scan", unit: "ms"},
			{what: "type", work: "1 in 1,000 by type", unit: "ms"},
			{what: "type faster", work: "… speedup over a full scan", unit: "×", bar: limit{least: 100}},
			{what: "tag", work: "1 in 1,000 by tag", unit: "ms"},
			{what: "tag faster", work: "… speedup over a full scan", unit: "×", bar: limit{least: 100}},
			{what: "topic", work: "one topic of 1,000", unit: "ms"},
			{what: "topic cost", work: "… cost per byte relative to a full scan", unit: "×", bar: limit{most: 3}},
			{what: "sse memory", work: "1,000 idle followers: additional resident memory", unit: "MiB", bar: limit{most: 100}},
			{what: "sse cpu", work: "1,000 idle followers: CPU", unit: "% of a core", bar: limit{most: 2}},
			{what: "sse deliver", work: "fan-out of one event to 1,000 followers", unit: "ms"},
		}},
	{Schemas, "Schema validation",
		"256 callers append an event of about 250 bytes, alternating between topics with and without an enforced " +
			"schema. The event contains a list of objects, numbers and a date, in JSON or Protobuf. The repeated run " +
			"without a schema shows the measurement noise.", []row{
			{what: "json enforced", work: "JSON, schema enforced", unit: "events/s", over: "json", than: "no schema", bar: limit{least: 0.9}},
			{what: "json", work: "JSON without a schema", unit: "events/s"},
			{what: "json again", work: "… repeated", unit: "events/s", over: "json", than: "the first run"},
			{what: "protobuf enforced", work: "Protobuf, schema enforced", unit: "events/s", over: "protobuf", than: "no schema", bar: limit{least: 0.9}},
			{what: "protobuf", work: "Protobuf without a schema", unit: "events/s"},
		}},
	{Cluster, "Three nodes",
		"Three nodes share one machine and disk, and alternate with a three-member etcd cluster and a single " +
			"Gesta node. Acknowledged events are synced on a majority. Clients know all three addresses. Failover " +
			"time is the longest gap in acknowledgments to 16 callers after the leader is killed, and acknowledged " +
			"events are verified afterwards. Catch-up is measured from when a new node joins two others until it " +
			"becomes a voter.", []row{
			{what: "gesta 64", work: "single appends, 64 callers", unit: "events/s", over: "etcd 64", than: "etcd with 3 nodes", bar: limit{least: 3}},
			{what: "etcd 64", work: "etcd, 3 nodes, 64 callers", unit: "events/s"},
			{what: "gesta 256", work: "single appends, 256 callers", unit: "events/s", over: "single 256", than: "one node", bar: limit{least: 0.3}},
			{what: "gesta 256 p99", work: "… p99", unit: "ms"},
			{what: "single 256", work: "one node, 256 callers", unit: "events/s"},
			{what: "etcd 256", work: "etcd, 3 nodes, 256 callers", unit: "events/s"},
			{what: "partitions 8", work: "a topic of 8 partitions, 256 callers", unit: "events/s", over: "partitions 1", than: "one partition", bar: limit{least: 0.6}},
			{what: "idle cpu 8", work: "8 idle shards: CPU per node", unit: "% of a core"},
			{what: "idle cpu 1", work: "1 idle shard: CPU per node", unit: "% of a core"},
			{what: "idle cpu 8", less: "idle cpu 1", work: "difference between 8 idle shards and 1", unit: "% of a core", bar: limit{most: 1}},
			{what: "idle writes", work: "8 idle shards: writes to the logs", unit: "/s"},
			{what: "failover", work: "failover after kill -9 of the leader", unit: "s", bar: limit{median: 1, most: 2}},
			{what: "catch-up", work: "catch-up during appends", unit: "MiB/s", over: "plain write", than: "plain file writes", bar: limit{least: 0.3}},
			{what: "catch-up alone", work: "catch-up without appends", unit: "MiB/s", over: "plain write", than: "plain file writes", bar: limit{least: 0.3}},
			{what: "plain write", work: "plain writes to a file, synced at the end", unit: "MiB/s"},
			{what: "log caught up", work: "catch-up size", unit: "MiB"},
			{what: "appends meanwhile", work: "appends during catch-up, 64 callers", unit: "events/s", over: "appends before", than: "appends before catch-up", bar: limit{least: 0.6}},
			{what: "appends before", work: "appends before catch-up", unit: "events/s"},
		}},
	{Entities, "Entities",
		"Commands go through a handler attached by one stream. Each produces one 256-byte event, which is durable" +
			" before the reply. Server, handler and callers share the machine. In the embedded case they share one " +
			"process, and the baseline appends arrive over a connection.", []row{
			{what: "attach", work: "commands through Attach, 256 callers, 10,000 entities, hot", unit: "/s", over: "appends", than: "plain appends", bar: limit{least: 0.5}},
			{what: "attach p99", work: "… p99", unit: "ms"},
			{what: "appends", work: "plain appends", unit: "events/s"},
			{what: "in process", work: "commands, embedded handler", unit: "/s", over: "in process appends", than: "plain appends", bar: limit{least: 0.75}},
			{what: "in process appends", work: "plain gRPC appends to the embedded node", unit: "events/s"},
			{what: "one entity", work: "one entity, 64 callers", unit: "/s", bar: limit{least: 5000}},
			{what: "cold p50", work: "cold load, 10,000 events, snapshot every 100: p50", unit: "ms"},
			{what: "cold p99", work: "cold load: p99", unit: "ms", bar: limit{most: 5}},
			{what: "touched", work: "entities accessed once", unit: "entities"},
			{what: "touched over", work: "… RssAnon above the 256 MiB cache budget", unit: "MiB", bar: limit{most: 256}},
		}},
	{Keep, "Erasure and compaction",
		"Erasing a stream that has events in every segment forces a rewrite of all segments. This is measured " +
			"when idle and with 64 callers appending 256-byte events. The baseline copies and syncs the same files. " +
			"Another erased stream is in only one segment. Finally, 10,000 keys in a compacted topic with no grace " +
			"period are updated in commits of 100 events, and the log's files are measured after compaction. Server " +
			"and callers share one process.", []row{
			{what: "rewrite", work: "rewriting segments", unit: "MiB/s", over: "copy", than: "copying", bar: limit{least: 0.4}},
			{what: "copy", work: "copying segments", unit: "MiB/s"},
			{what: "beside", work: "appends while segments are rewritten, 64 callers", unit: "events/s", over: "alone", than: "appends alone", bar: limit{least: 0.8}},
			{what: "alone", work: "appends alone", unit: "events/s"},
			{what: "beside p99", work: "appends while segments are rewritten: p99", unit: "ms", over: "alone p99", than: "appends alone", bar: limit{most: 2}},
			{what: "alone p99", work: "appends alone: p99", unit: "ms"},
			{what: "segments", work: "segments in the log", unit: "segments"},
			{what: "touched", work: "… rewritten to erase a single-segment stream", unit: "segments", bar: limit{most: 1}},
			{what: "updates", work: "updates of 10,000 keys", unit: "events/s"},
			{what: "left", work: "log size after compaction", unit: "MiB", over: "newest", than: "the newest events", bar: limit{most: 3}},
			{what: "open", work: "startup after compaction", unit: "s", bar: limit{most: 1}},
		}},
	{ChiefOfState, "Chief of State compatibility",
		"Commands of 256 bytes go to 10,000 entities, each producing one durable event. The baseline is a proxy " +
			"that makes the same two write handler calls and stores nothing. Node, proxy, echo handler and callers " +
			"are separate processes on one machine. A read side then receives the stored events with their states, " +
			"one call per event, sequentially within each of 16 tags (COS_NUM_SHARDS=16).", []row{
			{what: "node 64", work: "commands, 64 callers", unit: "/s", over: "proxy 64", than: "the proxy", bar: limit{least: 0.6}},
			{what: "node 64 p99", work: "… p99", unit: "ms"},
			{what: "proxy 64", work: "proxy, 64 callers", unit: "/s"},
			{what: "node 256", work: "commands, 256 callers", unit: "/s", over: "proxy 256", than: "the proxy", bar: limit{least: 0.6}},
			{what: "node 256 p99", work: "… p99", unit: "ms"},
			{what: "proxy 256", work: "proxy, 256 callers", unit: "/s"},
			{what: "read side", work: "read side with 16 tags", unit: "events/s", bar: limit{least: 10_000}},
		}},
}
