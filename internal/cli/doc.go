// Package cli implements the gesta command line. It parses arguments with kong, calls the client library (or package
// node, for the commands that run a server), and formats the results. It also supplies the source and sink connectors
// to the node. Commands that talk to a server use only the public client API, so any program can do what they do.
//
// Start reading at app.go, which has the command grammar and the entry points. Each command is a struct whose tags
// define its flags and whose Run method executes it. The struct is named after the command: topicsCreateCmd is "gesta
// topics create". Embedded structs such as remote and output add shared flags.
//
// The "gesta as" commands (compat*.go) start a server that replaces another product: Chief of State, Goethe, BKES or
// Committed.
// "gesta import-journal" (journal*.go) migrates Chief of State's data. In its terms, the journal is its event table in
// PostgreSQL, a read side is a projection, and a tag is one of the partitions that a read side processes in parallel.
//
// A note is a line on standard error, and a hint is a line of advice that follows an error message.
//
// The package guarantees the following:
//   - Data goes to standard output, and all other messages go to standard error.
//   - The exit code comes from the error table in package errs. It is 0 on success and 130 after an interrupt.
//   - Output is a table with one line per row or, with -o json, one JSON object per line.
//   - Event data never reaches a terminal as control characters.
//   - Rows are never omitted without a note on standard error.
package cli
