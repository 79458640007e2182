// Package sqlite is the SQLite dialect of a mirror. Package mirror decides what to write, and package
// subscription/sink/sqlite provides the files and the checkpoints. Start with Open in dialect.go.
//
// Package connector/sqltable/sqlitetable reads the catalog, encodes the values and generates the row statements.
//
// Mirrored tables are not STRICT, so that their columns can have descriptive types. A value is converted according to
// the affinity of its column, and rejected if SQLite would change it. Changes that ALTER TABLE lacks edit the CREATE
// statement and copy the table (alter.go). Triggers that write to mirrored tables are dropped and recreated within each
// transaction. The table gesta_tables has one row per mirrored table.
package sqlite
