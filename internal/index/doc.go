// Package index implements the secondary index of one shard's log. It locates events by stream and revision, topic,
// type, tag, offset, recorded time and ID, locates snapshots by stream and revision, and counts events over time. The
// index is derived data: if its directory is deleted, the shard rebuilds it from the log.
//
// Each unsealed log segment has an active table in memory (table.go). When the segment is sealed, the table is written
// to an SSTable (build.go) and ingested into Pebble (ingest.go). In the background, merged tables summarize the streams
// or the types and tags of many segments (merge.go). Start with index.go and view.go. DESIGN.md describes the format,
// crash safety and performance.
//
// # Terms
//
//   - A segment is one file of the log, identified by the index of its first entry. An entry holds the records of one
//     or more events.
//   - An offset is an event's position in the shard, and a revision its position in its stream. A stream is the events
//     with one topic and key. Its head is the revision and offset of its last event.
//   - A posting is a reference to one event: its offset, its revision and the location of its record. A run is a range
//     of consecutive offsets. A location ([Loc]) is the position of a record in the log.
//   - A term is an event type or a tag, as in a search index. It is unrelated to Raft terms.
//   - A state is a snapshot of an entity, stored in the log with its events.
//   - An active table is the in-memory index of one segment. It is frozen once it receives no more events. Names with
//     "sealed" refer to ingested segments, whose tables are in Pebble.
//   - A segment's summary holds its offset range, time range and event count; see [SegmentSummary].
//   - A merged table is a file that maps each stream of several adjacent segments to its head and its segments. Its
//     streams are grouped in buckets, and each bucket has a line: 64 bytes with its location and a Bloom filter.
//   - A tag table is a merged table that maps terms, instead of streams, to their segments.
//   - A posting table is a merged table that maps short streams to their postings.
//   - A view is an immutable list of the tables that readers can see.
//   - The ID window is an in-memory filter over the IDs of the most recent events, used to detect duplicates.
//   - Retention drops whole segments from the start of the log; the front is the first offset that remains. Compaction
//     rewrites a segment without some of its events, and increases its generation. A removal record is the log entry
//     that orders either.
//
// # Guarantees
//
//   - Every added event is found by every kind of lookup, in log order, whether its segment is active, ingested or
//     moving from one to the other. A reader may span that move at any point.
//   - ActiveHead and ActiveIDs read only memory. SealedHead and SealedIDs may read the disk, but an unknown ID or
//     stream costs about a microsecond and no disk access.
//   - As long as Merge is called, the cost of a lookup neither grows with the log nor depends on earlier lookups.
//   - Memory use has a budget that is independent of the number of streams and ingested events. The active tables are
//     in addition to it (see Options).
//   - Ingested is accurate after any crash: a segment is ingested completely or not at all.
//   - Equal segments produce byte-identical tables.
//
// # Scope
//
// The index does not interpret entries, records or checksums; it returns each Loc as it was given. It stores only
// hashes of IDs, types and tags, so SealedIDs, ActiveIDs and Find return candidates that the caller must check against
// the record. It knows nothing about commits, time windows, leadership or durability. The caller adds only committed
// and applied events.
package index
