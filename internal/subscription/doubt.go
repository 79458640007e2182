package subscription

import (
	"bytes"
	"strings"
)

// doubt is a delivery to a Ledger that had no answer: the row says what became of it.
type doubt struct {
	delivery *Delivery
	err      error
}

// same reports whether nobody has written the row since it was known: then a transaction without an answer is not there, and
// all that the core has decided still holds.
func (r *Row) same(now *Row) bool {
	return now.Counter == r.Counter && bytes.Equal(now.Cursor, r.Cursor) && !now.Paused && !now.Lost
}

// failure is that of a transaction which was not committed. It may be that an event ends the receiver's session each time.
func (d *doubt) failure() *Failure {
	return &Failure{Lost: true, Code: "no answer", Words: strings.TrimPrefix(d.err.Error(), ErrUnknown.Error()+": ")}
}
