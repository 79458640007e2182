// Package servers starts real third-party servers for tests. Each runs as an unprivileged process on a free local port,
// with its own directory, and is stopped by process ID. The package never uses a server that is already running and
// installs nothing; tools/servers installs the servers.
//
// If a server is not installed, Need skips the test, or fails it in CI.
package servers
