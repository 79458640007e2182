// Package tables holds the tables of the views, the one lock that guards them, and the catalog that queries see. It
// commits rows and changes of the schema. It starts no goroutine, and does not read the log.
//
// It has three groups of types:
//
//   - A [Set] has one [Table] for each build of a view. Packages view and maintain read them under the lock.
//   - A [Writer] changes the open file. Package maintain passes it an [Update] for rows, and an [Assignment] for the schema.
//   - A [Catalog] has one [Entry] for each table that statements can name. Package query reads it without the lock.
//
// It guarantees the following:
//
//   - Memory agrees with the file. A commit and its change of the tables are one step under the write lock, so a read
//     transaction that begins under the read lock sees exactly what the tables' cursors describe.
//   - Rows and cursors change in one transaction, so a table resumes correctly after a crash.
//   - [Set.Erased] reports a removal only once the file has no copy of its data.
//
// The lock is not exported. [Set.Inspect] calls a function under the "read lock", and [Set.Update] and [Set.Publish]
// under the "write lock". It is not reentrant, and is acquired after the file lock of package dbfile; see "Locks" in
// ../DESIGN.md.
//
// [Definition] and progress are stored as JSON. Only a release with the same format of package dbfile reads them.
package tables
