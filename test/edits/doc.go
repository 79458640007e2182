// Package edits tests what a development node does after an edit of the application: which tables and claims it keeps,
// and what it reports. The tests run a complete node and the Go client in virtual time.
package edits
