// Package dbfile opens, commits and checkpoints the SQLite file of the views. It knows nothing of views or their rows.
//
// A [Dir] creates and finds files. A [File] has one write connection, a [Conn], which it lends to a callback under the
// file lock. A function that receives a Conn therefore holds that lock. Queries use connections of their own, and
// register with [Readers] so that they can be ended.
//
// It guarantees the following:
//
//   - A transaction is atomic, but only a checkpoint makes it durable. A power failure can lose the newest commits.
//   - A file of another cluster, format or tokenizer is never used. Neither is one in which corruption was found:
//     [File.Check] then fails, and the caller replaces the file.
//   - A new file has a new name, so connections to its predecessor cannot affect it.
//
// The file lock is acquired before the lock of package tables; see "Locks" in ../DESIGN.md.
package dbfile
