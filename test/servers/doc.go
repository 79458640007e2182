// Package servers starts real third-party servers for tests. Each runs as an unprivileged process on a free local port,
// with its own directory, and is stopped by process ID. The package never uses a server that is already running and
// installs nothing; tools/servers installs the servers.
//
// PostgreSQL, MySQL, MariaDB and Kafka start from a copy of a data directory that is initialized once, and cached in
// gesta-test-servers in the user's cache directory. The databases do not sync their writes unless their settings turn
// that on. The operating system keeps those writes when a test kills a server.
//
// If a server is not installed, Require skips the test, or fails it in CI.
package servers
