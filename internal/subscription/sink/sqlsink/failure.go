package sqlsink

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription"
)

// MappingFailure returns the failure for an event that cannot be mapped.
func MappingFailure(column string, reason error) *subscription.Failure {
	f := subscription.EventFailure(reason)
	f.Column = column
	return f
}

// lostTableFailure returns the failure for a checkpoint whose table has been dropped or replaced. target is the table's
// display name.
func lostTableFailure(table, target string, deleted bool) *subscription.Failure {
	reason := "was replaced"
	if deleted {
		reason = "no longer exists"
	}
	const words = "the table that the checkpoint belongs to %s; restart the subscription to populate %s from the start, " +
		"or resume it to continue with the next event"
	return &subscription.Failure{Fault: subscription.FaultStop, Table: table, Message: fmt.Sprintf(words, reason, target)}
}

// MissingTableFailure returns the failure for a table that does not exist and may not be created.
func MissingTableFailure(table, target string) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultSink, Table: table,
		Message: "table " + target + " does not exist; create it, or remove no_create"}
}

// ValueFailure returns the failure for an error from encoding a column's value, or nil if err is nil.
func ValueFailure(f *Field, err error) error {
	if err == nil {
		return nil
	}
	return MappingFailure(f.Name, err)
}
