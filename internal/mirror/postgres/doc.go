// Package postgres is the PostgreSQL dialect of a mirror. Package mirror decides what to write, and package
// subscription/sink/postgres provides the connections and the checkpoints. Start with Open in dialect.go.
//
// Package connector/sqltable/pgtable reads the catalog, encodes the values and generates the row statements.
//
// A value is converted according to the actual type of its column, and rejected if the server would change it
// (exactvalues.go). Foreign keys and triggers are suspended with session_replication_role. The table gesta_tables, in
// the user's default schema, has one row per mirrored table.
package postgres
