package shard

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// leaderTerm returns the term in which this replica serves appends as the leader, or 0 if it does not.
func (c *Core) leaderTerm() uint64 {
	if !c.canValidate() {
		return 0
	}
	return c.rep.Status().Term
}

// checkFencingToken rejects an append whose fencing token (event.FencingToken) is no longer valid, because it was
// issued in another leader term or its worker has stopped.
func (c *Core) checkFencingToken(t *task) error {
	if t.call.FencingToken == nil || t.call.FencingToken.ValidIn(c.leaderTerm()) {
		return nil
	}
	return errs.New(errs.NoLeader, "the write was started in Raft term %d, but this node has since lost the leadership of shard %d or stopped the worker that made the write; nothing was written",
		t.call.FencingToken.Term, c.cfg.Number)
}

// failFencedAppends fails the queued appends whose fencing token (event.FencingToken) is no longer valid. No later
// leader may accept them.
func (c *Core) failFencedAppends() {
	c.queue = slices.DeleteFunc(c.queue, func(t *task) bool {
		err := c.checkFencingToken(t)
		if t == c.held || err == nil {
			return false
		}
		c.fail(t, err)
		return true
	})
}
