// Package mysql is the MySQL and MariaDB dialect of the SQL sink. Package sqlsink implements the delivery protocol and
// maps events to row changes. Start with Pools.Open in txsink.go. The other exported names are for package
// mirror/mysql, which shares the connections, the checkpoints and the type mapping.
//
// Package connector/sqltable/mysqltable reads the catalog, encodes the values and generates the row statements.
//
// # Guarantees
//
//   - If COMMIT gets no response, the outcome is unknown. Load then waits for the old session's lock.
//   - Any error rolls back the whole transaction, since the server often undoes only the failed statement.
//   - A row is matched only by its key columns, never by another unique index. Different keys are different rows. If
//     a column's collation treats two keys as equal, the second is rejected.
//   - Failures are classified by error number, never by message text.
//
// # Writing a batch
//
// A batch takes two round trips: one locks the row, and one sends all statements and COMMIT. Values are SQL literals,
// written to have the same meaning in every SQL mode. A statement holds as many rows as fit, and each packet stays
// below half of max_allowed_packet. If an insert would be checked against more than the column types and the key, the
// keys are looked up first.
//
// # Internal tables
//
//	gesta_cursors   one row per lane: counter, checkpoint, pause flag and target table
//	gesta_deleted   keys and versions of deleted rows, for tables with a version column
//
// They are in the database of the target table. MySQL has no table ID that survives ALTER TABLE, so a managed table
// (one that this package created) is identified by a random mark in its comment. Other tables are known only by name.
// Managed columns have a comment too, so that a dropped column is not recreated.
package mysql
