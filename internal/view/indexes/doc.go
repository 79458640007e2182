// Package indexes defines, writes and counts the indexes of a view's table. It receives names and columns, and knows
// nothing of the table's progress or of the lock of package tables.
//
// [Table.All] lists the indexes that a table needs. An [Index] is a b-tree or the full-text index. That of a small
// table is created at once, and a [Build] fills that of a large one in batches. [Count] provides the planner's
// statistics, and [ClearSearch] removes erased terms.
//
// It guarantees the following:
//
//   - An index that is being built has no entry of a deleted row after any commit, so an erasure need not wait for it.
//   - Counts contain no values.
package indexes
