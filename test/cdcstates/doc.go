// Package cdcstates checks the promise of captured views against real PostgreSQL, MariaDB and MySQL servers: unless a
// query warns or fails, it shows one state that the database had within coverage.Window before the requested time. It
// contains only tests.
//
// Two sources capture two tables each, into different shards. The database's rows are saved after each numbered
// transaction. Current, stale and live queries run throughout, and the past is queried afterwards at every position and
// around every recorded time. TEST_SEED selects the transactions, the order of the faults, and the source that each affects.
//
//	states_test.go    the tests
//	faults_test.go    the causes of warnings
//	oracle_test.go    the queries, and the check of their answers
//	upstream_test.go  the databases and their saved states
//	fixture_test.go   the cluster
package cdcstates
