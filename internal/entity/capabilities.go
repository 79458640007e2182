package entity

import "github.com/gesta-db/gesta/internal/base/errs"

// A Handler can declare capabilities by implementing these marker interfaces.
type (
	// Stateless is a Handler that keeps no sessions.
	Stateless interface{ Stateless() }
	// SingleCommand is a Handler that accepts one command per task, so that a caller does not wait for the commands of
	// others.
	SingleCommand interface{ SingleCommand() }
	// FoldsOnce is a Handler that folds an event only when deciding it. A decision is stored only with a state for each
	// of its events, and states are never recomputed from stored events.
	FoldsOnce interface{ FoldsOnce() }
)

// capabilities records which of the marker interfaces a handler implements.
type capabilities struct{ alwaysStateless, singleCommand, foldsOnce bool }

// detectCapabilities records which of the marker interfaces Stateless, SingleCommand and FoldsOnce h implements.
func (b *binding) detectCapabilities(h Handler) {
	_, b.alwaysStateless = h.(Stateless)
	b.stateless = b.alwaysStateless
	_, b.singleCommand = h.(SingleCommand)
	_, b.foldsOnce = h.(FoldsOnce)
}

// hasAllStates reports whether the commit stores a snapshot with each of its events.
func (w *write) hasAllStates() bool {
	return w.append[0].State != nil && len(w.append[0].EarlierStates) == len(w.append[0].Events)-1
}

// errIncomplete returns the error for a decision of a FoldsOnce handler that cannot be stored with a snapshot for each
// event, because the commit would be too large.
func (cb *commitBuilder) errIncomplete() error {
	return errs.New(errs.TooLarge, "the command's events and the snapshot after each event do not fit in one commit (commit_bytes is %d, state_bytes is %d)",
		cb.cfg.Limits.CommitBytes, cb.cfg.Limits.StateBytes).With("limit", "commit_bytes")
}

// ReasonFoldsOnce is the reason of the error for a request to replay events to a FoldsOnce handler.
const ReasonFoldsOnce = "folds_once"

func errFoldsOnce(kind string) error {
	return errs.New(errs.Invalid, "the handler of %s receives each event only once, so a state cannot be recomputed from "+
		"events; read the state that is stored with each event instead", kind).With("reason", ReasonFoldsOnce)
}
