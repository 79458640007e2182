// Package compatcmd implements the "gesta as" commands, which start a server that replaces another product: Chief of
// State, Goethe, BKES or Committed.
//
// It also implements "gesta import-journal" (journal*.go), which migrates Chief of State's data. In its terms, the
// journal is its event table in PostgreSQL, a read side is a projection, and a tag is one of the partitions that a read
// side processes in parallel. "gesta import-committed" is in committedimport.go.
package compatcmd
