// Package mirror implements the SQL sink that keeps copies of captured tables. It makes all decisions, and the
// subpackages postgres, mysql and sqlite provide the SQL by implementing Dialect. Package mirrortest checks that they
// behave alike. Connections, checkpoints and fencing are those of package sqlsink, and tables and values those of
// package sqltable. Start with Sink.Commit in sink.go.
//
// # Writing a batch
//
//  1. Each definition that the batch refers to is compared with the table's record in gesta_tables (lane.go). A newer
//     one is applied in a transaction of its own (migrate.go).
//  2. The tables are locked against DDL, and described again if they have been altered (batch.go). The events are
//     parsed (parse.go) and merged into one change per row (merge.go).
//  3. The changes of all tables and the checkpoint are written in one transaction (write.go). If a constraint or an
//     enum type would reject a value that the source had, the transaction is rolled back, the table is altered, and the
//     write is repeated (constraints.go).
//  4. NOT NULL constraints that had to wait for a snapshot are added if no row violates them any longer.
//
// # Schema changes and crashes
//
// MySQL commits each DDL statement, so a migration can be interrupted at any step. The record therefore holds the new
// definition before the first step, and for each column the state that it has reached. A migration only compares the
// record with the catalog and performs what is missing, so it can be repeated. The steps that the catalog alone
// does not reveal, such as adding a column or renaming a table (settings.go), are noted in the record before they run.
//
// Every migration first checks the lane's checkpoint, so a former leader cannot alter a table.
package mirror
