package resource

// The types of CDC events that do not refer to a single row.
const (
	TypeTruncated = "TableTruncated" // the table was truncated; a deletion for each row precedes this event
	TypeRefused   = "gesta.refused"  // an upstream change could not be represented as an event
)

// IsRowless reports whether events of a type refer to no row. Sinks with one row per key skip them.
func IsRowless(typ string) bool { return typ == TypeTruncated || typ == TypeRefused }
