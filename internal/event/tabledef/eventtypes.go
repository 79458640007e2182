package tabledef

// The types of the events that describe one row of a captured table.
const (
	RowRead     = "RowRead" // a snapshot has read the row
	RowInserted = "RowInserted"
	RowUpdated  = "RowUpdated"
	RowDeleted  = "RowDeleted"
)

// The types of the captured events that describe no row.
const (
	// TableTruncated records that the table was truncated. A deletion for each row precedes it.
	TableTruncated = "TableTruncated"
	// ChangeRefused replaces an upstream change that could not be represented as an event. Sources without tables,
	// such as Kafka topics and derived topics, write it too.
	ChangeRefused = "gesta.refused"
)

// IsRowless reports whether events of a type refer to no row. Sinks with one row per key skip them.
func IsRowless(typ string) bool { return typ == TableTruncated || typ == ChangeRefused }
