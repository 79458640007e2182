// Package wiretext recognizes the facts that released protocols and stored records carry only as text. Nodes, SDKs and
// data of earlier releases have no field for them, so this wording is frozen. A new fact needs a type or a field.
package wiretext

import (
	"regexp"
	"strings"
)

// ParkedByOperator is the stored reason of an event that an operator has parked.
const ParkedByOperator = "parked by an operator"

// IsParkedByOperator reports whether an operator has parked the event that is held for this reason.
func IsParkedByOperator(reason string) bool { return strings.HasPrefix(reason, ParkedByOperator) }

// HandlerUnreachable is part of every transient failure of a Chief of State read side, even for a caller who may not see
// its message.
const HandlerUnreachable = "the handler cannot be reached"

// IsHandlerUnreachable reports whether the last error of a read side's lane was transient.
func IsHandlerUnreachable(lastError string) bool {
	return strings.Contains(lastError, HandlerUnreachable)
}

// ResyncCommand is part of the reason of a source that only a new snapshot can repair.
const ResyncCommand = "gesta sources resync"

// NeedsResync reports whether a source that has stopped for this reason needs a new snapshot.
func NeedsResync(reason string) bool { return strings.Contains(reason, ResyncCommand) }

// DivergenceRemedy follows the cause in the reason of a diverged backup.
const DivergenceRemedy = ". This cluster, or another one that writes to the repository, is a clone or an old copy. " +
	"To continue, run gesta backup resume --new-timeline"

// DivergenceCause returns the reason of a diverged backup without the remedy.
func DivergenceCause(reason string) string { return strings.TrimSuffix(reason, DivergenceRemedy) }

var dataField = regexp.MustCompile(`\bdata\.[A-Za-z_]\w{0,63}`)

// UndecodedField returns the field that an SDK's decoding error names, or "". The rest of the message may quote data.
func UndecodedField(message string) string { return dataField.FindString(message) }
