// Package sqlite is the SQLite dialect of the SQL sink. Package sqlsink implements the delivery protocol and maps
// events to row changes. Start with Files.Open in txsink.go. Dialect, Session and the SQL helpers are exported for
// package mirror/sqlite.
//
// Package connector/sqltable/sqlitetable reads the catalog, encodes the values and generates the row statements.
//
// # Guarantees
//
//   - A batch first takes the file's write lock, so it never interleaves with another worker or program.
//   - Tables that this package creates are STRICT and preserve values. A number is stored as a number if that keeps
//     all its digits, and as text otherwise. Keys are text, because 007 is not 7. Times are RFC 3339 in UTC with six
//     fractional digits, so that they sort as text.
//   - A locked, full or missing file is never attributed to an event.
//   - The write-ahead log is truncated when the file is idle, and returns to its size limit once readers finish.
//   - After a stream has been deleted or a table rebuilt, the file is purged of the deleted rows' contents (purge.go).
//
// Code in the same process must read a file through Files.Reader. File locks belong to the process, so closing a handle
// of a second SQLite library would release the locks of this one.
//
// # Internal tables
//
//	gesta_cursors   one row per lane: counter, checkpoint, pause flag and target table
//	gesta_deleted   keys and versions of deleted rows, for tables with a version column
//	gesta_columns   every column ever created in a managed table, so that a dropped one is not recreated
//	gesta_purge     exists while a purge is pending
//
// A managed table (one that this package created) has a comment with a random mark in its definition. This
// distinguishes it from a table that was dropped and recreated under the same name.
package sqlite
