package sqlsink

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Refuse returns the failure for an event that cannot be mapped.
func Refuse(column string, why error) *subscription.Failure {
	f := subscription.EventFailure(why)
	f.Column = column
	return f
}

// lost returns the failure for a checkpoint whose table has been dropped or replaced. target is the table's display
// name.
func lost(table, target string, gone bool) *subscription.Failure {
	what := "was replaced"
	if gone {
		what = "no longer exists"
	}
	const words = "the table that the checkpoint belongs to %s; restart the subscription to populate %s from the start, " +
		"or resume it to continue with the next event"
	return &subscription.Failure{Fault: subscription.FaultStop, Table: table, Message: fmt.Sprintf(words, what, target)}
}

// Missing returns the failure for a table that does not exist and may not be created.
func Missing(table, target string) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultSink, Table: table,
		Message: "table " + target + " does not exist; create it, or remove no_create"}
}
