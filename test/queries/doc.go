// Package queries tests SQL queries against nodes that run in process. It is separate from test/integration because it
// links SQLite, which is too slow under the race detector.
package queries
