// Package mysql is the MySQL and MariaDB dialect of a mirror. Package mirror decides what to write, and package
// subscription/sink/mysql provides the connections, the checkpoints and the type mapping. Start with Open in
// dialect.go.
//
// Package connector/sqltable/mysqltable reads the catalog, encodes the values and generates the row statements.
//
// Mirrors have their own connection pool, on which foreign keys are disabled. Each schema change is one atomic
// statement (alter.go), and a user-level lock excludes other leaders while DDL has ended the transaction. A value is
// converted according to the actual type of its column, and rejected if the server would round or truncate it. Triggers
// cannot be disabled, so triggers.go determines what they change, and triggerrepair.go reverts that within the
// transaction. The table gesta_tables has one row per mirrored table.
package mysql
