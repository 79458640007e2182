// Package sqlite writes events into tables of SQLite files, each exactly once: the cursor is a row of the same file, and moves in the
// transaction that has the effect.
//
// # What it promises
//
//   - A batch begins by taking the file's only lock for writing, so two workers, or another program, never meet within one.
//   - Made tables are STRICT, and their values are what they were: numbers are stored as numbers where those hold all digits, else as their
//     text. Keys are text, since 007 is not 7. Times are RFC 3339 in UTC with six digits of the second, which sort as text.
//   - A file that is locked, full or gone is never an event's failure.
//   - The write-ahead log shrinks when nothing happens, and never stays above a limit once its readers are gone.
//
// Programs in the same process read a file through Reader: file locks belong to the process, and closing a second SQLite library's handle
// would drop those of this one.
//
// # Tables of its own
//
//	gesta_cursors   a row for each lane: counter, cursor, pause, and the table that it stands for
//	gesta_deleted   where a version guards the rows: keys and versions of those that were deleted
//	gesta_columns   the columns that made tables had: one that somebody has removed is not made again
//
// A made table has a comment in its declaration that names it; so a table that was dropped and made anew by somebody is another one.
package sqlite
