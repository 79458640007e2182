package olddata

import "github.com/gesta-db/gesta/internal/event"

// CauseOf returns the cause of an erasure record. Releases up to 0.5 stored none, and only the absence of a deadline
// identifies their deletions. A writer that gives such a record a deadline must therefore store the result.
func CauseOf(e *event.Erasure) event.ErasureCause {
	if e.Cause == event.CauseUnknown && e.Due.IsZero() {
		return event.CauseDeletion
	}
	return e.Cause
}

// IsUnexplained reports whether an erasure record covers a whole stream, and has no cause. Even with a deadline, it may
// be a deletion. It also lacks the other keys of a captured row, which no release recorded without a cause.
func IsUnexplained(cause event.ErasureCause, eventID string) bool {
	return cause == event.CauseUnknown && eventID == ""
}

// InputsOf returns the streams whose erasures a record has propagated to a derived topic. A source of release 0.5 recorded
// only its tombstone's ID, so the input of such a copy is zero.
func InputsOf(e *event.Erasure) []event.ErasureInput {
	isCopy := e.Tombstone != "" && (e.Cause == event.CauseCopy || e.Cause == event.CauseUnknown)
	if isCopy && len(e.Inputs) == 0 {
		return []event.ErasureInput{{}}
	}
	return e.Inputs
}
