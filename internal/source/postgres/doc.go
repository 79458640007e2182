// Package postgres brings what happens in tables of a PostgreSQL database into the log, by logical replication.
//
// # What it promises
//
//   - Only what was committed becomes events, a transaction at a time and in the order of the commits.
//   - A slot begins only where there is no cursor yet. A slot that is missing, stands beyond the cursor, or has another
//     history than the cursor is a gap, which is reported.
//   - The server is told only of positions that the log has, so it keeps what the log lacks, and nothing longer.
//   - Nothing here stops the application's writes.
//
// # What can go wrong over there
//
// Each line has a test on a real server.
//
//	situation                                          what happens
//	the log takes nothing for long                     the session lives, nothing is confirmed; after ten minutes the slot is let go
//	other tables write, ours are quiet                 the cursor moves and is confirmed once for each 16 MiB
//	the server stops                                   it gets its answer at once, or after 5 s the connection ends
//	the server crashes, and sends again                what the log has is left out
//	an older session holds the slot                    it is ended; where that is refused, it is named
//	the slot is gone, moved, made anew, given up       a gap
//	an older copy of the database was restored         a gap
//	a standby takes over                               the source goes on; a gap, if the standby lacked something that the log has
//	the old primary still runs                         refused, until the address is that of the new one
//	an upgrade                                         a gap, until a person accepts the new history
//	a transaction stays open                           it is named; a new slot waits for it, and the old one is not given up for it
//	too much log or catalog is kept for the source      the slot is given up, which is a gap
//	commits wait for the source, as for a standby      it disconnects
//	a table has no identity, or loses it               its new rows alone are published, so that updates work
//	a table is made anew, or published anew            it is read again; of an outbox: a gap
//	a table is dropped                                 the others are captured; it is read when it is there again
//	a column has other values, type or name            the table is read again
//	a partition comes with rows, goes, or is emptied   the table is read again
//	the publication has other tables                   their changes are skipped
//	an excluded column is renamed                      it stays excluded; the source stops if it cannot identify the column
//	the publication is dropped                         a gap
//	a value makes the stream fail at the same place    after three times the place is named, and a person asked
//	rights, wal_level, kinds of table, poolers         refused when the source is declared, with what to do
//
// # How it is made
//
// The feed has a replication session, which gives transactions, and an ordinary one for the catalog. decode.go knows the
// bytes of pgoutput, relation.go what they say of rows, and rows.go what becomes of these.
//
// What is in the tables already is read beside the stream, in chunks that go on after any crash: merge.go says how a row that
// was read finds its place among the changes, and chunks.go makes the queries. An outbox is read in one snapshot before its
// stream, since each of its rows is an event, once.
package postgres
