// Package mysql writes events into tables of MySQL and MariaDB, each exactly once: the cursor is a row of the same
// server, and moves in the transaction that has the effect.
//
// # What it promises
//
//   - A batch begins by locking the cursor's row, and goes on only where the row's counter, its table and its pause are
//     as they were known. So of two workers one finds out, and nothing is written twice.
//   - After a COMMIT without an answer the outcome is unknown; Load then waits for the old session's lock.
//   - After any error the whole transaction is rolled back: the server itself often undoes one statement only.
//   - A row is written by the columns that name it, and by no other unique index. Keys that differ are rows that differ,
//     also where a column's collation takes them for one: then the second is refused.
//   - Tables are made before a batch, never within one, since definitions end a transaction here.
//   - Whose fault a failure is, the error's number decides, never its words.
//
// # How a batch is written
//
// Two round trips: one locks the row, one has all statements and COMMIT. Values are literals in the text of the
// statements; each is written so that it means the same in every mode of the server. A statement has as many rows as
// fit, and each packet stays below half of max_allowed_packet. Where an insert would be held against more than types
// and the key, the keys are looked up first.
//
// # Tables of its own
//
//	gesta_cursors   a row for each lane: counter, cursor, pause, and the table that it stands for
//	gesta_deleted   where a version guards the rows: keys and versions of those that were deleted
//
// They lie in the database of the declared table. Tables have no number that outlives a change of theirs, so a made one
// is known by a word in its comment; of others the name alone is known. Made columns have a comment too, so that one
// that was removed does not come back.
package mysql
