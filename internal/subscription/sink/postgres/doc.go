// Package postgres is the PostgreSQL dialect of the SQL sink. Package sqlsink implements the delivery protocol and maps
// events to row changes. Start with Pools.Open in txsink.go. The other exported names are for package mirror/postgres,
// which shares the connections, the checkpoints and the type mapping.
//
// Package connector/sqltable/pgtable reads the catalog, encodes the values and generates the row statements.
//
// # Guarantees
//
//   - Only the command tag COMMIT is a success. Without a response, the outcome is unknown, and Load waits for the old
//     session's lock.
//   - A new column has its configured type, or else the type of its first value.
//   - A batch fails if row-level security could hide one of the rows that it changes; see rowsecurity.go.
//   - Failures are classified by SQLSTATE, never by message text.
//   - No session state (prepared statements or settings) outlives a transaction, so transaction poolers are supported.
//
// # Writing a batch
//
// A batch takes two round trips: one locks the row, and one sends all statements and COMMIT. Each column is sent as a
// text array that the server casts to the column's type, which preserves all digits for any type. If an insert would be
// checked against constraints that the full row satisfies but a partial change does not, existing rows are updated
// first and the remaining keys are inserted afterwards. Writing to a GENERATED ALWAYS identity column outside the key
// takes another round trip; see identity.go.
//
// # Internal tables
//
//	gesta_cursors   one row per lane: counter, checkpoint, pause flag, and the target table with its OID
//	gesta_deleted   keys and versions of deleted rows, for tables with a version column
//
// They are in the schema of the target table, or else in the user's default schema.
package postgres
