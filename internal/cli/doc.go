// Package cli implements the gesta command line. It assembles the commands into one grammar, parses arguments with
// kong, and generates the help, the man pages, the shell completions and the reference page.
//
// Start reading at app.go, which has the grammar and the entry points. The subpackages whose names end in cmd each
// implement one group of commands, with the support of packages command and display. Each command is a struct whose
// tags define its flags and whose Run method executes it. The struct is named after the command: topicsCreateCmd is
// "gesta topics create". Embedded structs such as command.Remote add shared flags. Commands that talk to a server use
// only the public client API, so any program can do what they do.
//
// A test binary that links the node is slow to build, so all tests that run a command line or start a node are in this
// package, as are the unit tests of the subpackages that import the node.
//
// The commands guarantee the following:
//   - Data goes to standard output, and all other messages go to standard error.
//   - The exit code comes from the error table in package errs. It is 0 on success and 130 after an interrupt.
//     "gesta dev -- COMMAND" passes on the exit code of its command.
//   - Output is a table with one line per row or, with -o json, one JSON object per line.
//   - Event data never reaches a terminal as control characters.
//   - Rows are never omitted without a note on standard error.
package cli
