// Package seglog implements the segment log, the append-only store for the entries of one shard. It is the only place
// where events are written to disk. Package replica uses it as the Raft log, and package index points into it.
//
// Start with log.go, then append.go for the write path, segmentset.go for the read side and open.go for crash recovery.
// DESIGN.md describes the byte layout and the crash safety of each write path.
//
// # Guarantees
//
// Entry indexes have no gaps. Append returns once the entries are on stable storage (one write and one SyncData per
// batch), or with an error that indicates whether the log is still writable. Open either finds every acknowledged entry
// or fails with errs.Corrupt and names the file and offset. Every byte is verified against a checksum before it is
// returned. Reads never wait for the writer.
//
// The one exception to Open's guarantee is the last batch, unless a mark follows it. A mark is a batch without entries,
// which proves that the earlier batches were written completely. Without one, a torn write is indistinguishable from
// later corruption, so Open truncates an invalid last batch and always reports that. It also reports the highest index
// that the batch may have held, because acknowledged entries up to that index may be lost; see [Recovery].
//
// # Scope
//
// The package knows nothing about events, streams, the meaning of terms, or other replicas. It starts no goroutines and
// reads the clock only for its Listener.
//
// # Storage
//
// A log is a directory of segment files, each named after its first index. A segment ends after the entry that fills
// it. That boundary depends only on the first index, the entry sizes and the recorded segment size, so all replicas of
// a log split it at the same entries.
//
// # Terms
//
//   - An entry is one Raft log entry. It consists of records, each with its own checksum, so that one event can be read
//     and verified alone. A batch is the entries of one write, after a header.
//   - A mark is a batch without entries. It proves that all earlier batches were written completely.
//   - Open truncates an invalid last batch. The lost index is the highest index that such a batch may
//     have held. It stays on disk until the log has grown past it, and tells the replica which entries it may have
//     lost.
//   - The active segment is the last one, and the tail is the writer's state for it. Starting the next segment is a
//     roll. The spare is the zero-filled file that is prepared for it.
//   - A segment's logical size counts only its entries, so it is the same on all replicas.
//   - Sealing makes a full segment immutable. It appends a footer, which holds each entry's position (file offset) and
//     term and ends with a fixed-size trailer, and then writes the seal, a pointer to the footer, to the header page.
//   - Trim removes the oldest segments, Truncate removes the newest entries, and Compact rewrites a sealed segment with
//     less data. A segment's generation increases with each compaction.
//   - Pack compresses a sealed segment. The packed file reads as the same bytes as the plain one.
//   - A log is poisoned after a failed write or sync. It then rejects all writes until it is reopened.
package seglog
