package client

import "github.com/gesta-db/gesta/api/handling"

// maxStateBytes limits the states that are attached to a task's decisions only because the kind stores every state. It
// equals the default size limit of a commit.
const maxStateBytes = 4 << 20

// wantedStates describes the snapshots that the server has asked the handler to return with a task's decisions. States
// that callers request with Command.ReturnState are separate.
type wantedStates struct {
	at     uint64 // the first state at or after this revision; 0 for none
	every  bool   // the state after each event, while the budget lasts
	budget int    // remaining budget in bytes
}

// wantsFinalState reports whether the server wants a snapshot of the state after a decision's last event. events is the
// number of events in the decision, and revision is the entity's revision after them.
func (w *wantedStates) wantsFinalState(events int, revision uint64) bool {
	return w.at != 0 && revision >= w.at || w.every && w.budget > 0 && events > 0
}

// record charges a state that was attached at the given revision to the budget. s may be nil.
func (w *wantedStates) record(s *handling.State, revision uint64) {
	if s == nil {
		return
	}
	if w.budget -= len(s.Data); revision >= w.at {
		w.at = 0
	}
}
