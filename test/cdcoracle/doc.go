// Package cdcoracle is a seeded differential test of change data capture against real PostgreSQL, MySQL and MariaDB
// servers. It contains only tests. DESIGN.md describes how to run them.
//
// A seed generates a script: tables with random types and keys, then writes, schema changes, and kills of the node and
// the databases. At each check in the script, every target must equal the upstream tables value by value, unless the
// source has stopped with a reason. The targets are the fold of the log, and mirrors in PostgreSQL, in MySQL or MariaDB,
// and in SQLite.
//
// The values come from queries that have each database convert them. The package imports none of the connectors' or the
// sinks' code, and reaches the node only through the client and the command line.
//
// Start reading at TestRandomScripts in oracle_test.go.
//
//	outline_test.go, generate_test.go  the outline of a script, and the model of the schema
//	operations_test.go, *dialect_*     column types, keys, writes and migrations, each with a feature name
//	faults_test.go                     open faults, whose features are left out by default
//	run_test.go, check_test.go         execute a script and decide its outcome
//	capture_test.go                    the source's resource, and the tables that it selects
//	database_test.go                   the pool of servers
//	postgres_*, mysql_*, sqlite_*      read the upstream and the targets
//	compare_test.go, fold_test.go      the comparison of rows, and the fold of the log
//	mirror_test.go, mapping_test.go    the comparison of mirrors, and the equivalence of values across engines
//	ledger_test.go                     checks that mirrors apply transactions atomically
//	probe_test.go                      alters the targets, and compacts and expires the log
//	script_test.go, shrink_test.go     the script format, and the reduction of a failing script
//	summary_test.go                    counts the outcomes
package cdcoracle
