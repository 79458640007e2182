// Package sqlsink says what events do to the rows of SQL tables, as far as it is the same for every database.
//
// # What it promises
//
//   - A batch becomes one change for each row, column by column and in the order of the events, deletions included: applying the changes
//     gives the same table as applying the events one by one.
//   - A column for which an event has no value, or which it names in data.unchanged, keeps what it has; null writes NULL.
//   - Where a version guards the rows, an event whose version is lower than the row's changes nothing. In a tie the later one counts.
//   - A stream that was removed has no rows any more, as far as its name is in columns that each of them has.
//   - An event that cannot be mapped is refused as a whole, as its own fault, with the name of the column.
//
// It knows no SQL, no types of columns and no connections. How a value is written in a column is its user's to say.
package sqlsink
