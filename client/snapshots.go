package client

import "github.com/gesta-db/gesta/api/handling"

// maxStateBytes limits the total size of the snapshots that a task returns when the server asks for the state after
// every event. It equals the default size limit of a commit.
const maxStateBytes = 4 << 20

// defaultSnapshotInterval is the server's default for Entity.SnapshotEvery.
const defaultSnapshotInterval = 100

// incompleteState follows the type of a state that the server must not use as a snapshot. Older servers pass it on to
// the caller.
const incompleteState = ":incomplete"

// wantedStates describes the snapshots that the server has asked the handler to return with a task's decisions. States
// that callers request with Command.ReturnState are separate.
type wantedStates struct {
	fromRevision uint64 // return the first state at or after this revision; 0 for none
	everyEvent   bool   // return the state after each event, while the budget lasts
	budget       int    // remaining budget in bytes
}

// wantsFinalState reports whether the server wants a snapshot of the state after a decision's last event. events is the
// number of events in the decision, and revision is the entity's revision after them.
func (w *wantedStates) wantsFinalState(events int, revision uint64) bool {
	return w.fromRevision != 0 && revision >= w.fromRevision || w.everyEvent && w.budget > 0 && events > 0
}

// record subtracts the size of snapshot s from the budget, and clears the request for a snapshot at fromRevision if
// revision has reached it. It does nothing if s is nil.
func (w *wantedStates) record(s *handling.State, revision uint64) {
	if s == nil {
		return
	}
	if w.budget -= len(s.Data); revision >= w.fromRevision {
		w.fromRevision = 0
	}
}
