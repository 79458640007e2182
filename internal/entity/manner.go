package entity

import "github.com/gesta-db/gesta/internal/errs"

// Handlers that attach in this process say by further methods how they are to be treated.
type (
	// Stateless is a Handler that keeps no sessions.
	Stateless interface{ Stateless() }
	// OneByOne is a Handler that takes one command of an entity at a time: callers do not wait for what others asked.
	OneByOne interface{ OneByOne() }
	// FoldsOnce is a Handler that folds an event when it decides it, and never again. So each event's state is stored
	// with it, or none of a decision is; and no state is made of stored events.
	FoldsOnce interface{ FoldsOnce() }
)

// manner is how a seat's handler is to be treated.
type manner struct{ oneByOne, foldsOnce bool }

func (s *seat) treat(h Handler) {
	_, s.stateless = h.(Stateless)
	_, s.oneByOne = h.(OneByOne)
	_, s.foldsOnce = h.(FoldsOnce)
}

// whole reports whether a commit has the state after each of its events.
func (w *write) whole() bool {
	return w.commit.State != nil && len(w.commit.EarlierStates) == len(w.append[0].Events)-1
}

// errIncomplete refuses a decision whose events would be stored without their states.
func (c *Core) errIncomplete() error {
	if c.cfg.EveryState == nil || !c.cfg.EveryState() {
		return errs.New(errs.Unavailable, "cannot store a state for each event of a multi-event decision until all nodes are upgraded; retry after the upgrade")
	}
	return errs.New(errs.TooLarge, "the decision's events and their states do not fit in one commit (commit_bytes is %d, state_bytes is %d)",
		c.cfg.Limits.CommitBytes, c.cfg.Limits.StateBytes).With("limit", "commit_bytes")
}
