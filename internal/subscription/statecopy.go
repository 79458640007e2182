package subscription

// StateCopy describes the states of one kind and version to a sink that must hold the current state. Such a sink clears
// the column of a field that a state lacks. In a path, filter.ElementStep stands for an index.
type StateCopy interface {
	// WhyKeep returns the reason to keep the value of a column that lacks one because of the given missing fields, or "".
	WhyKeep(fields [][]string) string
	// FieldsAt returns the declared fields of the object at a path, as far as they are known.
	FieldsAt(path []string) []string
	// ReportKept reports that a committed delivery has not cleared a column. The reason must not quote data.
	ReportKept(column, reason string)
}
