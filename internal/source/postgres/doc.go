// Package postgres is the CDC connector for PostgreSQL. It captures table changes through logical replication with the
// pgoutput plugin.
//
// # Terms
//
//   - The log is Gesta's event log, and the stream is the database's logical replication stream.
//   - A feed is a running capture, from Connector.Open until an error or Close. A reconnect opens a new feed.
//   - The checkpoint (type position) is stored in the log with the events, and is updated with JSON merge patches.
//   - Two kinds of error halt the source. A gap (source.GapError) means that changes may have been lost. A stop
//     (source.StopError) means that an operator must fix something.
//   - A snapshot reads a table's existing rows, one query (chunk) at a time. A table needs a snapshot until its last
//     chunk is stored.
//   - A watermark is a logical message, written after a chunk's query, that marks the chunk's place in the stream. The
//     fence is a transaction ID: chunk queries wait until all older transactions have ended.
//   - A note records that a streamed transaction changed a row, so that a chunk does not overwrite it with older data.
//   - A part is one of the commits into which a transaction is split, if it is too large or alters a table.
//   - A layout is a table's columns and key in the catalog. A definition (package tabledef) is that shape in the log.
//   - A table is polled if it has no replica identity: it is read again when statistics show updates or deletes.
//   - A lineage follows a table's columns through renames, so that excluded columns stay excluded. An entry is a
//     column name that is listed in the exclude_columns setting.
//   - An outbox is a table whose inserted rows are the events themselves.
//
// # Guarantees
//
//   - Only committed changes become events, one transaction at a time and in commit order.
//   - A replication slot is created only if there is no source position yet. A slot that is missing, is ahead of the
//     checkpoint, or belongs to a different history is reported as a gap.
//   - Only committed positions are confirmed to the server, so it retains exactly the WAL that is still needed.
//   - The connector does not block the application's writes, with one exception: if a published table loses its
//     replica identity or gets a partition without one, PostgreSQL rejects updates and deletes until the publication
//     is limited to inserts. From version 18 on, an identity that includes an unpublished generated column counts as
//     none.
//
// # Upstream failures
//
// Each row of this table is tested against a real server.
//
//	situation                                           behavior
//	the log accepts no writes for a long time           the session stays alive; the slot is released after ten minutes
//	only other tables are written                       the checkpoint advances and is confirmed every 16 MiB
//	the server shuts down                               the source confirms what it has stored, or disconnects after 5 s
//	the database rejects connections for maintenance    the source retries and continues from its slot
//	the server crashes and resends changes              changes that are already committed are skipped
//	an older session holds the slot                     it is terminated, or reported if that is not permitted
//	the slot is dropped, advanced, recreated or lost    a gap
//	an older backup of the database is restored         a gap
//	a standby is promoted                               the source continues; a gap if captured changes were lost
//	the old primary is still running                    rejected until the address points to the new primary
//	a major version upgrade                             a gap, until an operator accepts the new history
//	a transaction stays open                            it is reported; it delays slot creation; an existing slot is kept
//	the slot retains too much WAL or catalog data       a warning; then a gap, if slotGuard drops the slot
//	the source is treated as a synchronous standby      it disconnects
//	a table has or gets no replica identity             only its inserts are published, so that updates keep working;
//	                                                    updates and deletes cause a new snapshot
//	a table comes to match a pattern                    a new feed takes its snapshot
//	a table is recreated or published again             a new snapshot; a gap for an outbox
//	a table is dropped                                  the others are captured; a new snapshot when it returns
//	a column's values or type change                    a new snapshot
//	a column is renamed, or added with a default        a new snapshot, unless only mirrors read the table
//	an enum label is renamed, a composite type altered  a new snapshot
//	a publication's options change, even briefly        a new snapshot, except for an outbox
//	an outbox's inserts are seen to be unpublished      a gap
//	a partition is attached, detached or truncated      a new snapshot
//	a change arrives under another table's name         a new snapshot of each selected one, except for an outbox
//	a partitioned table arrives under a former name     a new snapshot, if the table is still selected
//	the publication contains other tables               their changes are skipped
//	an excluded column is renamed                       it stays excluded; the source stops if it cannot identify it
//	the publication is dropped                          a gap
//	a value repeatedly breaks the stream                after three attempts, the source stops and reports the position
//	permissions, wal_level, table kinds, poolers        rejected with a remedy when the source is applied
//
// # Excluded columns
//
// The source stops before it writes a value if it cannot tell whether the column is excluded:
//
//   - A table is replaced by one in which an excluded column is missing or has moved.
//   - A table with excluded columns is renamed to another name that a pattern matches.
//   - A pattern selects a new table, such as a detached partition, that has a column named like any excluded one.
//   - Columns are dropped and added while the source is lagging.
//
// # Design
//
// A feed has a replication session for the change stream and ordinary sessions for the catalog. Start reading at
// connector.go, open.go and feed.go. decode.go parses pgoutput messages, transactions.go assembles them into batches,
// pipeline.go prepares each change, and package cdc turns it into events.
//
// A feed captures a fixed set of tables (tableset.go). When that set changes, the watcher (watch.go and compare.go)
// ends the feed, and the next one continues from the checkpoint.
//
// The search for new tables runs every 2 seconds. It is delayed while the feed works through a backlog or reads a table
// without a key, and while another session locks the table.
//
// The stream reports no schema changes. tablestate.go and fingerprint.go compare the catalog with the checkpoint, and
// request a new snapshot unless a difference is known to leave existing rows alone. statetracker.go keeps those states
// current, and checks streamed rows against them to find changes that the catalog no longer shows.
//
// catalog.go holds the tables' layouts, from which all definitions derive. annotate.go applies them to streamed rows,
// and definitions.go defines the tables that get no rows.
//
// Existing rows are read concurrently with the stream (snapshotter.go), in chunks that resume after a crash. chunks.go
// runs the queries, and watermark.go orders each chunk among the streamed changes. A table without a key is read in one
// transaction while the stream is paused (keyless.go), and polling.go repeats the snapshots of polled tables. An outbox
// is read in a single snapshot before streaming starts, because each of its rows must become exactly one event.
package postgres
