package subscription

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

// PostponedChange is a mirror's schema change that has failed without blocking any rows, such as a new constraint.
type PostponedChange struct {
	Table string
	Cause error
}

// checkPostponed fetches a mirror's postponed changes, and logs the new ones. The log omits the target's message, which
// may quote user data.
func (w *worker) checkPostponed() {
	mirror, ok := w.src.TxSink.(Mirror)
	if !ok {
		return
	}
	current := mirror.Postponed(w.src.Lane)
	for _, c := range current {
		if !slices.ContainsFunc(w.postponed, func(known PostponedChange) bool { return known.Table == c.Table }) {
			w.logger.Warn("failed to complete a schema change in the target; see `gesta subscriptions describe`",
				"table", c.Table, "code", asFailure(c.Cause).Code)
		}
	}
	w.postponed = current
}

// postponedReason describes postponed changes for a lane's status. It returns "" if there are none.
func postponedReason(changes []PostponedChange) string {
	if len(changes) == 0 {
		return ""
	}
	others := ""
	if len(changes) > 1 {
		others = fmt.Sprintf(" (and %d more)", len(changes)-1)
	}
	f := asFailure(changes[0].Cause) // a violated constraint quotes rows of any of the lane's topics
	cause := sensitive.Mark(sensitive.Subject{}, f.summary(), changes[0].Cause.Error())
	return fmt.Sprintf("a schema change of table %s%s is incomplete: %s; fix the cause in the target database, then "+
		"pause and resume the subscription or wait for its next batch", changes[0].Table, others, cause)
}
