package shard

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// followerBarrier is a barrier on a follower. It asks the leader for the commit index and waits until that index is
// applied locally.
type followerBarrier struct {
	query     *query
	confirm   uint64 // the first confirmation round requested for it
	ticks     int    // ticks since the last request
	index     uint64 // once confirmed, the index that must be applied
	confirmed bool
}

// confirmRetryTicks is the number of ticks after which a confirmation is requested again, since the request or the
// response may have been lost.
const confirmRetryTicks = 3

// Query queues a barrier, which completes once every previously acknowledged write is applied locally.
func (c *Core) Query(q *query) { c.parked = append(c.parked, q) }

// unpark starts to confirm the read barriers that were waiting for a leader (parked): locally on a serving leader, or
// through the leader on a follower. While there is no leader, they keep waiting.
func (c *Core) unpark() {
	if len(c.parked) == 0 || !c.canValidate() && !c.follows() {
		return
	}
	qs := c.parked
	c.parked = nil // a role change below may park barriers again
	if c.canValidate() {
		for _, q := range qs {
			c.queueReply(q, func(err error) { q.err = err }, q.deadline)
		}
		return
	}
	c.confirm++
	for _, q := range qs {
		c.followerBarriers = append(c.followerBarriers, &followerBarrier{query: q, confirm: c.confirm})
	}
	c.rep.Confirm(c.confirm)
	c.ready()
}

// follows reports whether this replica is a follower that knows its leader.
func (c *Core) follows() bool {
	s := c.rep.Status()
	return s.Role == replica.Follower && s.Leader != 0 && s.Leader != c.cfg.Replica
}

// parkFollowerBarriers makes the unconfirmed barriers wait for a leader again, after the leader has changed. Confirmed
// ones remain valid.
func (c *Core) parkFollowerBarriers() {
	c.followerBarriers = slices.DeleteFunc(c.followerBarriers, func(r *followerBarrier) bool {
		if !r.confirmed {
			c.parked = append(c.parked, r.query)
		}
		return !r.confirmed
	})
}

// confirmFollowerBarriers records that the leader answered confirmation round n with the commit index index. Barriers
// of that and earlier rounds then wait only for the index to be applied.
func (c *Core) confirmFollowerBarriers(n, index uint64) {
	for _, r := range c.followerBarriers {
		if !r.confirmed && r.confirm <= n {
			r.confirmed, r.index = true, index
		}
	}
}

// releaseFollowerBarriers completes the confirmed barriers whose commit index is now applied on this replica.
func (c *Core) releaseFollowerBarriers() {
	applied := c.rep.Status().Applied
	c.followerBarriers = slices.DeleteFunc(c.followerBarriers, func(r *followerBarrier) bool {
		if !r.confirmed || r.index > applied {
			return false
		}
		c.out.Done = append(c.out.Done, r.query)
		return true
	})
}

// retryConfirm requests one new confirmation round for all requests that have waited too long. A response to any round
// will do, since all were requested after the barrier arrived; with a distant leader, the next round starts before the
// first returns. A leader retries too, because a replica that it was waiting for may no longer be a voter.
func (c *Core) retryConfirm() {
	again := false
	waits := func(ticks *int) {
		if *ticks++; *ticks >= confirmRetryTicks {
			*ticks, again = 0, true
		}
	}
	for _, r := range c.followerBarriers {
		if !r.confirmed {
			waits(&r.ticks)
		}
	}
	for _, a := range c.replies {
		if !a.confirmed && a.confirm != 0 {
			waits(&a.ticks)
		}
	}
	if again {
		c.confirm++
		c.rep.Confirm(c.confirm)
	}
}

// expireQueries fails the read barriers for whose deadline late returns true.
func (c *Core) expireQueries(late func(time.Time) bool) {
	expire := func(q *query) bool {
		if !late(q.deadline) {
			return false
		}
		q.err = errs.New(errs.NoLeader, "deadline exceeded before a leader confirmed the read; retry")
		c.out.Done = append(c.out.Done, q)
		return true
	}
	c.parked = slices.DeleteFunc(c.parked, expire)
	c.followerBarriers = slices.DeleteFunc(c.followerBarriers, func(r *followerBarrier) bool { return expire(r.query) })
}

// queries returns the read barriers that are waiting for a leader to be elected or to respond.
func (c *Core) queries() []*query {
	qs := slices.Clone(c.parked)
	for _, r := range c.followerBarriers {
		qs = append(qs, r.query)
	}
	return qs
}
