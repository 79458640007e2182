package shard

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// confirmations holds the results that a Core may deliver only once leadership is confirmed: read barriers, and replies
// that write nothing (see the package comment). It requests numbered confirmation rounds from Raft, and completes each
// result when its round has succeeded and its entries are applied. Only the Core's goroutine uses it.
type confirmations struct {
	rep *replica.Replica
	out *Step // receives the completed results

	term             uint64             // the term of the last role change
	confirm          uint64             // number of the newest round requested
	parked           []*readBarrier     // barriers waiting for a leader
	followerBarriers []*followerBarrier // barriers that this follower has sent to the leader
	replies          []*pendingReply    // replies and barriers that this leader has to confirm
}

// pendingReply is a result that wrote nothing, such as a conflict or a duplicate. It is held until the entries that it
// was validated against are applied and this replica's leadership has been confirmed after the validation.
type pendingReply struct {
	to        completion  // delivers the result
	fail      func(error) // replaces the result with an error
	deadline  time.Time
	after     uint64 // last proposed index at validation time
	confirm   uint64 // the confirmation round that covers it, or 0 if none is requested yet
	ticks     int    // ticks since that round was requested
	applied   uint64 // once confirmed, the index that must be applied
	confirmed bool
}

// waiting returns the number of results that are not delivered yet.
func (c *confirmations) waiting() int {
	return len(c.parked) + len(c.followerBarriers) + len(c.replies)
}

// startRound requests the next confirmation round from Raft.
func (c *confirmations) startRound() {
	c.confirm++
	c.rep.Confirm(c.confirm)
}

// roundSucceeded records that round n has confirmed the commit index index. The replies and barriers of that and
// earlier rounds then wait only for their entries to be applied.
func (c *confirmations) roundSucceeded(n, index uint64) {
	for _, a := range c.replies {
		if !a.confirmed && a.confirm != 0 && a.confirm <= n {
			a.confirmed, a.applied = true, max(a.after, index)
		}
	}
	c.confirmFollowerBarriers(n, index)
}

// leaderChanged fails the pending replies, which may depend on entries that will never commit, and makes the
// unconfirmed follower barriers wait for the next leader. A deposed leader's barriers wait too if a peer has started a
// new term. Otherwise this replica may be isolated, and its callers should try another node.
func (c *confirmations) leaderChanged(term uint64) {
	isNewTerm := term > c.term
	c.term = term
	for _, a := range c.replies {
		if q, isBarrier := a.to.(*readBarrier); isBarrier && isNewTerm {
			c.parked = append(c.parked, q)
			continue
		}
		a.fail(errs.New(errs.NoLeader, "leadership changed before the result was confirmed; nothing was written, retry"))
		c.out.Done = append(c.out.Done, a.to)
	}
	c.replies = nil
	c.parkFollowerBarriers()
}

// expire fails the barriers and replies for whose deadline late returns true.
func (c *confirmations) expire(late func(time.Time) bool) {
	c.expireBarriers(late)
	c.replies = slices.DeleteFunc(c.replies, func(a *pendingReply) bool {
		if !late(a.deadline) {
			return false
		}
		a.fail(errs.New(errs.NoLeader, "deadline exceeded while confirming leadership; nothing was written, retry"))
		c.out.Done = append(c.out.Done, a.to)
		return true
	})
}

// queueReply delays the result to, which wrote nothing, until it is safe to deliver; see pendingReply. If leadership is
// lost or the deadline passes first, fail is called to replace the result with an error.
func (c *confirmations) queueReply(to completion, fail func(error), deadline time.Time) {
	c.replies = append(c.replies, &pendingReply{to: to, fail: fail, deadline: deadline, after: c.lastProposed()})
}

// lastProposed returns the index of the last entry that this leader has proposed, including membership changes.
func (c *confirmations) lastProposed() uint64 { return c.rep.Next() - 1 }

// confirmNeeded assigns to the next confirmation round the pending replies that no round and no later entry covers. It
// reports whether there are any.
func (c *confirmations) confirmNeeded() bool {
	need := false
	for _, a := range c.replies {
		if a.confirm == 0 && !a.confirmed && a.after >= c.lastProposed() {
			a.confirm, need = c.confirm+1, true
		}
	}
	return need
}

// confirmBy confirms the pending replies that were validated before this leader proposed the applied entry at index.
func (c *confirmations) confirmBy(index uint64) {
	for _, a := range c.replies {
		if !a.confirmed && a.after < index {
			a.confirmed, a.applied = true, index
		}
	}
}

// releaseReplies completes the pending replies that are confirmed and whose entries are applied.
func (c *confirmations) releaseReplies() {
	applied := c.rep.Status().Applied
	c.replies = slices.DeleteFunc(c.replies, func(a *pendingReply) bool {
		if !a.confirmed || a.applied > applied {
			return false
		}
		c.out.Done = append(c.out.Done, a.to)
		return true
	})
}

// failReplies fails the pending replies from position first in c.replies on.
func (c *confirmations) failReplies(first int, err error) {
	for _, a := range c.replies[first:] {
		a.fail(err)
		c.out.Done = append(c.out.Done, a.to)
	}
	c.replies = c.replies[:first]
}

// requestCommitIndex starts a round in which this follower asks the leader for the commit index, on behalf of the
// barriers qs.
func (c *confirmations) requestCommitIndex(qs []*readBarrier) {
	for _, q := range qs {
		c.followerBarriers = append(c.followerBarriers, &followerBarrier{query: q, confirm: c.confirm + 1})
	}
	c.startRound()
}

// followerBarrier is a barrier on a follower. It asks the leader for the commit index and waits until that index is
// applied locally.
type followerBarrier struct {
	query     *readBarrier
	confirm   uint64 // the first confirmation round requested for it
	ticks     int    // ticks since the last request
	index     uint64 // once confirmed, the index that must be applied
	confirmed bool
}

// confirmRetryTicks is the number of ticks after which a confirmation is requested again, since the request or the
// response may have been lost.
const confirmRetryTicks = 3

// parkFollowerBarriers makes the unconfirmed barriers wait for a leader again, after the leader has changed. Confirmed
// ones remain valid.
func (c *confirmations) parkFollowerBarriers() {
	c.followerBarriers = slices.DeleteFunc(c.followerBarriers, func(r *followerBarrier) bool {
		if !r.confirmed {
			c.parked = append(c.parked, r.query)
		}
		return !r.confirmed
	})
}

// confirmFollowerBarriers records that the leader answered confirmation round n with the commit index index. Barriers
// of that and earlier rounds then wait only for the index to be applied.
func (c *confirmations) confirmFollowerBarriers(n, index uint64) {
	for _, r := range c.followerBarriers {
		if !r.confirmed && r.confirm <= n {
			r.confirmed, r.index = true, index
		}
	}
}

// releaseFollowerBarriers completes the confirmed barriers whose commit index is now applied on this replica.
func (c *confirmations) releaseFollowerBarriers() {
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
func (c *confirmations) retryConfirm() {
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
		c.startRound()
	}
}

// expireBarriers fails the read barriers for whose deadline late returns true.
func (c *confirmations) expireBarriers(late func(time.Time) bool) {
	expire := func(q *readBarrier) bool {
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

// barriers returns the read barriers that are waiting for a leader to be elected or to respond.
func (c *confirmations) barriers() []*readBarrier {
	qs := slices.Clone(c.parked)
	for _, r := range c.followerBarriers {
		qs = append(qs, r.query)
	}
	return qs
}
