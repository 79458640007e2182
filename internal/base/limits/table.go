package limits

import "time"

// field returns r with Get and Set derived from a field accessor.
func field[T ~int | ~int64](r Row, at func(*Limits) *T) Row {
	r.Get = func(l *Limits) int64 { return int64(*at(l)) }
	r.Set = func(l *Limits, v int64) { *at(l) = T(v) }
	return r
}

// Table returns all limits, in documentation order.
func Table() []Row {
	return append(append(messageRows(), storeRows()...), windowRows()...)
}

// messageRows returns the limits on a single request.
func messageRows() []Row {
	return []Row{
		field(Row{Name: "event_bytes", Description: "maximum size of an event, including payload and metadata", Unit: Bytes, Default: 1 * MiB, Min: 1 * KiB, Max: 16 * MiB,
			Reason: "events are held in memory whole; store larger objects elsewhere and refer to them"},
			func(l *Limits) *int { return &l.EventBytes }),
		field(Row{Name: "commit_bytes", Description: "maximum size of a commit", Unit: Bytes, Default: 4 * MiB, Min: 4 * KiB, Max: 64 * MiB,
			Reason: "a commit is written and replicated as one Raft entry, which delays other writes to its shard"},
			func(l *Limits) *int { return &l.CommitBytes }),
		field(Row{Name: "commit_events", Description: "maximum number of events per commit", Unit: Count, Default: 4096, Min: 1, Max: 65536,
			Reason: "other writes to the shard wait while the events of a commit are validated"},
			func(l *Limits) *int { return &l.CommitEvents }),
		field(Row{Name: "commit_streams", Description: "maximum number of streams per commit", Unit: Count, Default: 256, Min: 1, Max: 4096,
			Reason: "validating a commit may need one index read per stream"},
			func(l *Limits) *int { return &l.CommitStreams }),
		field(Row{Name: "entry_bytes", Description: "maximum size of a batch of commits in one Raft entry", Unit: Bytes, Default: 1 * MiB, Min: 4 * KiB, Max: 64 * MiB,
			Reason: "larger batches would add latency for little gain in throughput; a single commit may exceed this limit"},
			func(l *Limits) *int { return &l.EntryBytes }),
		field(Row{Name: "key_bytes", Description: "maximum length of a key", Unit: Bytes, Default: 1 * KiB, Min: 64, Max: 4 * KiB,
			Reason: "keys are stored in full with every event and in the index"},
			func(l *Limits) *int { return &l.KeyBytes }),
		field(Row{Name: "topic_bytes", Description: "maximum length of a topic name", Unit: Bytes, Default: 128, Min: 16, Max: 128,
			Reason: "names are stored with every event and shown in tables"},
			func(l *Limits) *int { return &l.TopicBytes }),
		field(Row{Name: "id_bytes", Description: "maximum length of an event ID or command ID", Unit: Bytes, Default: 256, Min: 36, Max: 1 * KiB,
			Reason: "fits a UUID or a URN; IDs are compared on every append"},
			func(l *Limits) *int { return &l.IDBytes }),
		field(Row{Name: "type_bytes", Description: "maximum length of an event type", Unit: Bytes, Default: 256, Min: 16, Max: 1 * KiB,
			Reason: "fits a reverse domain name; types are compared on every filtered read"},
			func(l *Limits) *int { return &l.TypeBytes }),
		field(Row{Name: "metadata_entries", Description: "maximum number of metadata entries per event", Unit: Count, Default: 64, Min: 4, Max: 1024,
			Reason: "metadata is a map, sorted on every encoding"},
			func(l *Limits) *int { return &l.MetadataEntries }),
		field(Row{Name: "metadata_bytes", Description: "maximum total size of an event's metadata names and values", Unit: Bytes, Default: 16 * KiB, Min: 1 * KiB, Max: 256 * KiB,
			Reason: "metadata is for routing and tracing; content belongs in the payload"},
			func(l *Limits) *int { return &l.MetadataBytes }),
		field(Row{Name: "tags", Description: "maximum number of tags per event", Unit: Count, Default: 32, Min: 1, Max: 256,
			Reason: "every tag is an index entry"},
			func(l *Limits) *int { return &l.Tags }),
		field(Row{Name: "tag_bytes", Description: "maximum length of a tag", Unit: Bytes, Default: 256, Min: 16, Max: 1 * KiB,
			Reason: "tags are index keys"},
			func(l *Limits) *int { return &l.TagBytes }),
		field(Row{Name: "state_bytes", Description: "maximum size of an entity snapshot", Unit: Bytes, Default: 1 * MiB, Min: 1 * KiB, Max: 16 * MiB,
			Reason: "a snapshot is read whole whenever an uncached entity is loaded"},
			func(l *Limits) *int { return &l.StateBytes }),
		field(Row{Name: "reply_bytes", Description: "maximum size of a command reply", Unit: Bytes, Default: 256 * KiB, Min: 1 * KiB, Max: 4 * MiB,
			Reason: "replies are stored in the log for the deduplication window"},
			func(l *Limits) *int { return &l.ReplyBytes }),
	}
}

// storeRows returns the limits on a node's storage and memory.
func storeRows() []Row {
	return []Row{
		field(Row{Name: "segment_bytes", Description: "size at which a segment file is sealed and a new one is started. A shard keeps the value that it was created with, so a change affects only new shards", Unit: Bytes, Default: 64 * MiB, Min: 4 * MiB, Max: 1 * GiB,
			Reason: "a segment is sealed, indexed and copied between nodes as a whole; it must be at least 4 times the largest Raft entry, so that little space is left unused at its end"},
			func(l *Limits) *int64 { return &l.SegmentBytes }),
		field(Row{Name: "uncommitted_bytes", Description: "maximum size of the data that is proposed but not yet committed, per shard", Unit: Bytes, Default: 64 * MiB, Min: 1 * MiB, Max: 1 * GiB,
			Reason: "bounds the memory that a leader uses while it cannot reach a quorum; beyond the limit, appends fail with busy"},
			func(l *Limits) *int64 { return &l.UncommittedBytes }),
		field(Row{Name: "in_flight_bytes", Description: "maximum total size of in-flight requests, per connection", Unit: Bytes, Default: 16 * MiB, Min: 64 * KiB, Max: 1 * GiB,
			Reason: "keeps one client from exhausting memory; above the limit, the server stops reading from the connection"},
			func(l *Limits) *int64 { return &l.InFlightBytes }),
		field(Row{Name: "shards", Description: "maximum number of shards per cluster", Unit: Count, Default: 64, Min: 1, Max: 1024,
			Reason: "each shard is a log with its own fsyncs and memory"},
			func(l *Limits) *int { return &l.Shards }),
		field(Row{Name: "topics", Description: "maximum number of topics per cluster", Unit: Count, Default: 10_000, Min: 1, Max: 100_000,
			Reason: "every node holds all topics in memory; use keys for high-cardinality data"},
			func(l *Limits) *int { return &l.Topics }),
		field(Row{Name: "heads_cache_bytes", Description: "maximum size of the cache of current stream revisions", Unit: Bytes, Default: 128 * MiB, Min: 64 * KiB, Max: 64 * GiB,
			Reason: "a cache hit saves an index read when an append's expected revision is checked"},
			func(l *Limits) *int64 { return &l.HeadsCacheBytes }),
		field(Row{Name: "block_cache_bytes", Description: "maximum size of the cache of index blocks", Unit: Bytes, Default: 64 * MiB, Min: 1 * MiB, Max: 64 * GiB,
			Reason: "this cache is allocated on the Go heap; blocks that do not fit are read through the operating system's page cache"},
			func(l *Limits) *int64 { return &l.BlockCacheBytes }),
		field(Row{Name: "entity_cache_bytes", Description: "maximum size of the cache of the events and states of hot entities", Unit: Bytes, Default: 256 * MiB, Min: 1 * MiB, Max: 64 * GiB,
			Reason: "a cache hit saves loading an entity from the log before its handler processes a command"},
			func(l *Limits) *int64 { return &l.EntityCacheBytes }),
	}
}

// windowRows returns the limits of the deduplication window.
func windowRows() []Row {
	return []Row{
		field(Row{Name: "id_window_events", Description: "maximum number of events in a shard's deduplication window. A shard keeps the value that it was created with, so a change affects only new shards", Unit: Count, Default: 10_000_000, Min: 1000, Max: 1_000_000_000,
			Reason: "the index stores every ID in the window; the window ends at this limit or id_window, whichever comes first"},
			func(l *Limits) *int64 { return &l.IDWindowEvents }),
		field(Row{Name: "id_window", Description: "maximum duration of the deduplication window. A shard keeps the value that it was created with, so a change affects only new shards", Unit: Duration, Default: int64(24 * time.Hour), Min: int64(time.Second), Max: int64(366 * 24 * time.Hour),
			Reason: "should exceed how long clients retry; the window ends at this limit or id_window_events, whichever comes first"},
			func(l *Limits) *time.Duration { return &l.IDWindow }),
	}
}
