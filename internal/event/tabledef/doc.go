// Package tabledef describes captured database tables independently of the database engine. CDC sources write these
// definitions to the log, and SQL sinks read them to create tables and to interpret values.
//
// # Definitions in the log
//
// A definition is an event of type [EventType] in the system topic @tables of the source's shard. Its stream key is
// [Table.StreamKey], and its data is a [Table] in JSON. Readers of the table's topic do not see it.
//
//   - A definition precedes the row events in its commit, and describes the table's row events from there until the
//     next definition.
//   - A row may lack a column of its definition only if the value is NULL or unchanged, or the row is a deletion.
//   - Row events that a release wrote before definitions existed have none.
//   - Definitions are never compacted. Before retention deletes the newest one, it appends a copy without metadata. Row
//     events that precede a table's earliest retained definition are described by its [MetadataPrevious] entry or, if
//     it has none, by the definition itself.
//
// # Values
//
// A value is in the JSON format of row events, which the source references in docs/reference document. The [Kind] of a
// column determines that format.
package tabledef
