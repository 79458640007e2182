package event

import (
	"bytes"

	"github.com/gesta-db/gesta/api/eventwire"
)

// HasCausationID reports whether an encoded gesta.v1.Event has a causation ID, as the events decided by handlers do.
func HasCausationID(event []byte) bool {
	if !bytes.Contains(event, []byte(CausationID)) {
		return false
	}
	var e eventwire.Event
	return eventwire.AliasEvent(event, &e) == nil && e.Metadata[CausationID] != ""
}
