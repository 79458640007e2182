// Package cli implements the gesta command line. It parses arguments with kong, calls the client library (or package
// node, for the commands that run a server), and formats the results. It also supplies the source and sink connectors
// to the node. Commands that talk to a server use only the public client API, so any program can do what they do.
//
// Start reading at app.go, which has the command grammar and the entry points. Each command is a struct whose tags
// define its flags and whose Run method executes it.
//
// The package guarantees the following:
//   - Data goes to standard output, and all other messages go to standard error.
//   - The exit code comes from the error table in package errs. It is 0 on success and 130 after an interrupt.
//   - Output is a table with one line per row or, with -o json, one JSON object per line.
//   - Event data never reaches a terminal as control characters.
//   - Rows are never omitted without a note on standard error.
package cli
