package shard

import (
	"github.com/gesta-db/gesta/internal/replica"
)

// QueueBarrier queues a barrier, which completes once every previously acknowledged write is applied locally.
func (c *Core) QueueBarrier(q *readBarrier) { c.confirms.parked = append(c.confirms.parked, q) }

// unpark starts to confirm the read barriers that were waiting for a leader (parked): locally on a serving leader, or
// through the leader on a follower. While there is no leader, they keep waiting.
func (c *Core) unpark() {
	if len(c.confirms.parked) == 0 || !c.canValidate() && !c.followsLeader() {
		return
	}
	qs := c.confirms.parked
	c.confirms.parked = nil // a role change below may park barriers again
	if c.canValidate() {
		for _, q := range qs {
			c.confirms.queueReply(q, func(err error) { q.err = err }, q.deadline)
		}
		return
	}
	c.confirms.requestCommitIndex(qs)
	c.ready()
}

// settled reports whether this replica is the serving leader and only member of its group, and has applied everything
// that it proposed. No other replica can then have newer data.
func (c *Core) settled() bool {
	conf := c.rep.Conf()
	alone := len(conf.Voters) == 1 && conf.Voters[0] == c.cfg.Replica && len(conf.VotersOutgoing)+len(conf.Learners) == 0
	return alone && c.canValidate() && c.rep.Status().Applied == c.confirms.lastProposed()
}

// followsLeader reports whether this replica is a follower that knows its leader.
func (c *Core) followsLeader() bool {
	s := c.rep.Status()
	return s.Role == replica.Follower && s.Leader != 0 && s.Leader != c.cfg.Replica
}

// Confirmed is called by the Raft replica when confirmation round n has succeeded with the commit index index.
func (c *Core) Confirmed(n, index uint64) { c.confirms.roundSucceeded(n, index) }
