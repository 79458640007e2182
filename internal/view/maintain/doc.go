// Package maintain runs the background work of the views. It decides what to write and when; package tables commits it.
//
// The [Reconciler] makes the tables match the resources, and starts the other goroutines for each file that it opens:
//
//	runner    follows one shard's log (runner.go), and applies its removals (removals.go)
//	indexer   fills new indexes in batches
//	dropper   empties dropped tables and indexes in batches
//	wiper     clears deleted data from the file (wipe.go)
//	analyzer  updates the planner's statistics
//
// It guarantees the following:
//
//   - Once a table has processed a shard up to an offset and a removal record, its rows from that shard equal those that
//     a new build would compute from the retained events.
//   - A table's offset is always the end of a commit.
//   - No shared lock is held while a goroutine waits for the log, another node or a handler.
//   - All goroutines of a file have stopped before the next file is opened.
//
// It knows of queries only through [tables.Waiters] and the callbacks in [Options].
package maintain
