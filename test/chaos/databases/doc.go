// Package databases replicates tables from one PostgreSQL database to another through the log while the nodes and both
// databases are killed repeatedly, and then compares the tables row by row. For MySQL and MariaDB it does the same with
// one table, and also replicates values of every type and the tutorial's table. It contains only tests.
//
// The workload includes two-table transactions, full and partial rollbacks, primary key changes, deletions, TOASTed
// values that an update omits, and transactions too large for one commit. The flag -last extends the run.
package databases
