// Package sqlsink implements the transactional sink for SQL databases. Delivery is exactly-once, because the checkpoint
// is a row in the same database and is updated in the same transaction as the data. Start with Sink.Commit in sink.go.
//
// The package decides what to write and which DDL to run, and generates the SQL that all databases have in common. It
// links no driver. The sibling packages postgres, mysql and sqlite each implement Dialect, and package sqlsinktest
// checks that they behave alike.
//
// # Writing a batch
//
//  1. The dialect begins a transaction and locks the lane's checkpoint. Meanwhile, Plan.Touches maps the events.
//  2. Any DDL runs in a transaction of its own, after which the checkpoint is locked and checked again; see ddl.go.
//  3. Batch.Changes merges the events by row, and a Writer applies the result.
//  4. The checkpoint is saved, and the Conn sends what it has queued and commits.
//
// # Guarantees
//
//   - A batch proceeds only if the checkpoint's counter, table and pause flag are as expected. If two workers compete,
//     one detects the other, and nothing is written twice.
//   - A batch commits only if the table is as the sink last read it. Otherwise, it is written again.
//   - The custom statements of a subscription run in one transaction at a time, across all shards and lanes.
//   - A batch becomes one change per row, merged column by column in event order, including deletions. Applying the
//     changes yields the same table as applying the events one by one.
//   - A column keeps its value if the event has none for it or lists it in data.unchanged. A null writes NULL, or
//     the JSON value null if a JSON column does not accept NULL.
//   - In a copy of states, the column of a missing field gets its default, or is reported; see clearing.go and resets.go.
//   - A created column that copies a captured column has that column's type, and follows its changes; see copy.go.
//   - With a version column, an event with a lower version than the row has no effect. In a tie, the later event wins.
//   - With split, a list replaces the rows of its parent; see split.go.
//   - Deleting a stream deletes its rows, provided that each row has columns that identify the stream.
//   - If a column can make the keys of two delivered streams equal, Sink.MergedKeys reports it; see spellings.go.
//   - A value that its column would change is rejected; see package sqltable. Times are converted to UTC and
//     truncated to the column's precision.
//   - An event that cannot be mapped is rejected as a whole, with FaultEvent and the name of the column.
//   - Foreign keys are enforced, except where a cycle of them rejects a copy of a captured row; see foreignkeys.go.
//   - A rebuild replaces the live table's rows and checkpoints in one transaction, once it has caught up.
package sqlsink
