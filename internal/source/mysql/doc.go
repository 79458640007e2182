// Package mysql brings what happens in tables of MySQL and MariaDB into the log, by the rows in their binlogs.
//
// # What it promises
//
//   - Only what was committed becomes events, a transaction at a time and in the order of the binlog.
//   - Nothing is made or written over there, and no lock is taken. The source needs to read the tables and the binlog.
//   - Transactions are known by their GTIDs, so the place holds on each server that has them. Where a server lacks what the log has, or has
//     forgotten what the log lacks, there is a gap, which is reported.
//   - A value has one text, whether it comes from the binlog or from a query.
//
// # What can go wrong over there
//
// Each line has a test on real servers of both products, where both can come to it.
//
//	situation                                          what happens
//	the binlog that is needed was removed              a gap, which names the transactions
//	the server was reset, or an older copy restored    a gap, also when it gives the same numbers again
//	a replica takes over                               the source goes on; a gap, if the replica lacked something that the log has
//	a transaction is larger than a commit              it comes in ordered parts, and memory stays bounded
//	a transaction is compressed                        it is opened piece by piece
//	an XA transaction is prepared                      its rows come when it is committed, after any crash too
//	rows were rolled back to a savepoint               they are no events
//	a session logs statements in place of rows         the table is read again; of an outbox: a gap
//	a session logs parts of rows                       what is missing is read from the table
//	a column has other values, type or name            the table is read again
//	a copy of the table is renamed into place          the source goes on; another table of that name is read
//	an excluded column is renamed                      it stays excluded; the source stops if it cannot identify the column
//	a partition goes, or is exchanged                  the table is read again
//	a key changes, or a table is emptied               there are deletions for the rows that are gone
//	settings, rights, engines, proxies                 refused when the source is declared, with what to do
//
// # How it is made
//
// The feed has a session that gives the binlog, and others that ask. listener.go makes changes of the binlog's events, transactions.go puts
// them together, xa.go holds those back that nobody has decided, and definitions.go reads statements. What is in the tables already is read
// beside the binlog, in chunks that go on after any crash: beside.go says how a row that was read finds its place among the changes, and
// chunks.go makes the queries.
package mysql
