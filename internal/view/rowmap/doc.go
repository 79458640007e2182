// Package rowmap computes the rows of a view from events and states. It performs no I/O and takes no lock.
//
// [Compile] turns a view into a [Plan]. A [Mapper] applies the plan to one batch, and returns a [Change] for each
// event. A row is a slice with one value for each of [Plan.Columns], in the form that SQLite stores; values.go converts
// to that form. A [Layout] describes the columns of a captured table.
//
// It guarantees the following:
//
//   - A row depends only on the events of its own stream, and not on where batches end.
//   - Bad data never fails a batch. A value that cannot be computed is NULL, and the column _error has the cause.
//
// Layout, Observations and StateOrigins are stored as JSON in the file of the views.
package rowmap
