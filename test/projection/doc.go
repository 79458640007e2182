// Package projection tests client.Project against a real node and SQLite.
//
// These tests are not in the client package because "go mod tidy" in a program that imports the client also downloads
// the dependencies of the client's tests.
package projection
