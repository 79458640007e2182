// Package sqlsink maps events to row changes. It holds the logic that the PostgreSQL, MySQL and SQLite sinks share.
// Compile builds a Plan, Plan.Touches maps a batch of events, and Batch.Changes merges the result by row.
//
// # Guarantees
//
//   - A batch becomes one change per row, merged column by column in event order, including deletions. Applying the
//     changes yields the same table as applying the events one by one.
//   - A column keeps its value if the event has none for it or lists it in data.unchanged. A null writes NULL.
//   - With a version column, an event with a lower version than the row has no effect. In a tie, the later event wins.
//   - Deleting a stream deletes its rows, provided that each row has columns that identify the stream.
//   - An event that cannot be mapped is rejected as a whole, with FaultEvent and the name of the column.
//
// The package does not generate SQL and knows nothing about column types or connections. The caller encodes the values.
package sqlsink
