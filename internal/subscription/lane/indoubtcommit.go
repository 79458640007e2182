package lane

import (
	"bytes"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

// inDoubt is a delivery to a TxSink whose commit was not acknowledged. Reloading the row reveals the outcome.
type inDoubt struct {
	delivery *Delivery
	err      error
}

// sameRow reports whether the row is unchanged since r was read. If so, an unacknowledged transaction did not commit,
// and the core's state is still valid.
func sameRow(r *subscription.Row, now *subscription.Row) bool {
	return now.Counter == r.Counter && bytes.Equal(now.Cursor, r.Cursor) && !now.Paused && !now.Lost
}

// failure returns the failure for a transaction that did not commit. The event may be the cause, for example if it
// terminates the database session every time.
func (d *inDoubt) failure() *subscription.Failure {
	return &subscription.Failure{Lost: true, Code: subscription.CodeNoResponse, Message: strings.TrimPrefix(d.err.Error(), subscription.ErrOutcomeUnknown.Error()+": ")}
}
