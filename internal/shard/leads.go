package shard

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
)

// reportLeads has whoever listens hear of a change in what this replica leads. Only the loop calls it.
func (s *Shard) reportLeads(term uint64) {
	if term == s.led {
		return
	}
	s.led = term
	if s.o.Leads != nil {
		s.o.Leads(s, term)
	}
}

// leadsIn is the term in which this replica serves appends as the leader; 0: it does not.
func (c *Core) leadsIn() uint64 {
	if !c.canJudge() {
		return 0
	}
	return c.rep.Status().Term
}

// tenureOver refuses an append that was for another term, or for a worker that has ended.
func (c *Core) tenureOver(t *task) error {
	if t.call.Tenure == nil || t.call.Tenure.Lasts(c.leadsIn()) {
		return nil
	}
	return errs.New(errs.NoLeader, "this node no longer leads in term %d of shard %d; nothing was written",
		t.call.Tenure.Term, c.cfg.Number)
}

// endTenures fails the appends that were for a term which is over: no later leader may take them.
func (c *Core) endTenures() {
	c.queue = slices.DeleteFunc(c.queue, func(t *task) bool {
		err := c.tenureOver(t)
		if t == c.held || err == nil {
			return false
		}
		c.fail(t, err)
		return true
	})
}
