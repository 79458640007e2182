// Package builds tests the Builds service on complete nodes. Its application speaks the protocol without an SDK, so a test
// can stop it between any two steps of a start. The files named client*_test.go test the Go client's part instead.
package builds
