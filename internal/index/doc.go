// Package index implements the secondary index of one shard's log. It locates events by stream and revision, topic,
// type, tag, offset, recorded time and ID, locates snapshots by stream and revision, and counts events over time. The
// index is derived data: if its directory is deleted, the shard rebuilds it from the log.
//
// Each unsealed log segment has an active table in memory (table.go). When the segment is sealed, the table is written
// to an SSTable (build.go) and ingested into Pebble (ingest.go). In the background, merged tables summarize the streams
// of many segments (merge.go). Start with index.go and view.go. DESIGN.md describes the format, crash safety and
// performance.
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
