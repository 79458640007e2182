// Package postgres writes events into tables of PostgreSQL, each exactly once: the cursor is a row of the same database, and moves in the
// transaction that has the effect.
//
// # What it promises
//
//   - A batch begins by locking the cursor's row, and goes on only where the row's counter, its table and its pause are as they were known.
//     So of two workers one finds out, and nothing is written twice.
//   - Only the answer COMMIT is success. Where there is none, the outcome is unknown; Load then waits for the old session's lock.
//   - Tables are made before a batch, never within one. A made column has the declared type, or that of its first value.
//   - Whose fault a failure is, codes decide (SQLSTATE), never words.
//   - Nothing outlives a transaction in a session, so it works behind poolers of transactions: no prepared statements, no settings.
//
// # How a batch is written
//
// Two round trips: one locks the row, one has all statements and COMMIT. Each column goes out as one array of texts, which the server
// casts to the column's type, so digits stay as they are whatever the type is. Rows that exist are updated first, since an insert would be
// held against constraints that the row fulfils and the change alone does not; then come the keys that were not there.
//
// # Tables of its own
//
//	gesta_cursors   a row for each lane: counter, cursor, pause, and the table that it stands for, with its oid
//	gesta_deleted   where a version guards the rows: keys and versions of those that were deleted
//
// They lie in the schema of the declared table, or in the one where the user's new tables go.
package postgres
