package client

import "github.com/gesta-db/gesta/api/handling"

// maxStateBytes limits the states that are attached to a task's decisions only because the kind stores every state. It
// equals the default size limit of a commit.
const maxStateBytes = 4 << 20

// wantedStates describes the snapshots that the server has requested for a task, apart from the states that callers
// request.
type wantedStates struct {
	at     uint64 // the first state at or after this revision; 0 for none
	every  bool   // the state after each event, while the budget lasts
	budget int    // remaining budget in bytes
}

// last reports whether the server wants a snapshot of the state after a decision's last event. events is the number of
// events in the decision, and revision is the entity's revision after them.
func (w *wantedStates) last(events int, revision uint64) bool {
	return w.at != 0 && revision >= w.at || w.every && w.budget > 0 && events > 0
}

// record accounts for an attached state.
func (w *wantedStates) record(s *handling.State, revision uint64) {
	if s == nil {
		return
	}
	if w.budget -= len(s.Data); revision >= w.at {
		w.at = 0
	}
}
