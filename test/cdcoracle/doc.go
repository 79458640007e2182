// Package cdcoracle is a seeded differential test of change data capture against real PostgreSQL, MySQL and MariaDB
// servers. It contains only tests. docs/testing.md describes how to run them.
//
// A seed generates a script: tables with random types and keys, then writes, schema changes, and kills of the node and
// the database. At each check in the script, every target must equal the upstream tables value by value, unless the
// source has stopped with a reason. The only target so far is the fold of the log.
//
// The expected values come from queries that have the database convert each value. The package imports none of the
// connectors' code, and reaches the node only through the client.
//
// Start reading at TestRandomScripts in oracle_test.go.
//
//	generate_test.go                 the model of the schema, and the outline of a script
//	operations_test.go, *dialect_*   column types, keys, writes and migrations, each with a feature name
//	faults_test.go                   open faults, whose features are left out by default
//	run_test.go                      executes a script and decides its outcome
//	postgres_test.go, mysql_test.go  the servers and the expected values
//	compare_test.go, fold_test.go    the comparison and the targets
//	script_test.go, shrink_test.go   the script format, and the reduction of a failing script
package cdcoracle
