// Package seglog implements the segment log, the append-only store for the entries of one shard. It is the only place
// where events are written to disk. Package replica uses it as the Raft log, and package index points into it.
//
// Start with log.go for the API, append.go for the write path and open.go for crash recovery. DESIGN.md describes the
// byte layout and the crash safety of each write path.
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
// that the batch may have held, because acknowledged entries up to that index may be lost. The code calls this index
// the doubt.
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
// a log split it at the same entries. An entry consists of records and is written as part of a batch.
package seglog
