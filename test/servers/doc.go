// Package servers starts real servers of other products for tests: as plain processes on a free port of this machine, each in a folder of its
// own and as a user that is not root, and ends them by their own process ids. It uses no server that runs already, and installs nothing:
// tools/servers does.
//
// Where a server is not installed, Need skips the test and says so; in continuous integration it fails.
package servers
