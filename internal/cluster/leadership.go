package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// leaderManager decides when a locally led group should get another leader, and which one. It transfers leadership to
// the preferred leader, and away from this node while the node is unfit to lead (see stepDownReason).
type leaderManager struct {
	o        *Options
	life     *lifecycle
	roster   *roster
	health   *healthTracker
	replicas *replicaSet

	leaderships map[uint32]leadership      // by group; used only by the reconciler's goroutine
	lowDisk     atomic.Pointer[errs.Error] // set while the disk is nearly full
}

// minLeadTime is how long a leader waits before it hands leadership back to the preferred leader. The health report
// that shows why that replica lost leadership may be a second late, and the delay keeps leadership from following a
// flapping node.
const minLeadTime = 2 * time.Second

// leadership records when this node became a group's leader.
type leadership struct {
	term  uint64
	since time.Time
}

// ledFor returns how long this node has led a group in the current term. Only reconciler.run may call it.
func (lm *leaderManager) ledFor(g *group) time.Duration {
	now := lm.o.Clock.Now()
	if lm.leaderships[g.number].term != g.status.Term {
		lm.leaderships[g.number] = leadership{g.status.Term, now}
	}
	return now.Sub(lm.leaderships[g.number].since)
}

// transferLeadership hands a locally led group to its preferred leader, or to any eligible voter if this node should
// step down.
func (lm *leaderManager) transferLeadership(g *group) {
	reason, led := lm.stepDownReason(), lm.ledFor(g)
	preferred := uint64(0)
	if s, ok := lm.roster.meta.Shard(g.number); ok && g.number != metaGroup && (led > minLeadTime || reason != "") {
		preferred = s.Leader
	}
	next := g.Leader(preferred, lm.unfitLeaders(reason != "" && reason != reasonSlowDisk), reason != "")
	if next == 0 || !lm.prepareTransfer(g) {
		return
	}
	if next != preferred {
		lm.o.Logger.Warn("transferring leadership", "group", g.number, "to", lm.roster.displayName(next), "reason", reason)
	}
	_ = g.control.Transfer(next)
}

// prepareTransfer stops the work that runs on a group's local leader, and reports whether leadership can be transferred
// now. If not, the next reconciliation retries.
func (lm *leaderManager) prepareTransfer(g *group) bool {
	return g.number == metaGroup || lm.o.Yield == nil || lm.o.Yield(g.number)
}

// successor returns the best voter that is fit to take over, or 0 if this node is not the leader or there is no such
// voter.
func (lm *leaderManager) successor(g *group) uint64 {
	if !g.isLeader() {
		return 0
	}
	return g.Successor(lm.unfitLeaders(true))
}

// maxSuccessorWait limits how long a stopping node waits for a follower to become eligible as its successor.
const maxSuccessorWait = 2 * time.Second

// successorWait measures, for each group, how long a stopping leader has been without an eligible successor.
type successorWait struct {
	limit time.Duration
	since map[uint32]time.Time
}

// newSuccessorWait leaves at least half of the time until ctx's deadline for the rest of the shutdown.
func newSuccessorWait(ctx context.Context) *successorWait {
	w := &successorWait{limit: maxSuccessorWait, since: map[uint32]time.Time{}}
	if deadline, ok := ctx.Deadline(); ok {
		w.limit = min(w.limit, time.Until(deadline)/2)
	}
	return w
}

// reset clears a group's wait because it has an eligible successor. If the transfer fails, the wait starts again.
func (w *successorWait) reset(group uint32) { delete(w.since, group) }

// keepWaiting records that a group has no eligible successor, and reports whether the leader should keep waiting.
func (w *successorWait) keepWaiting(group uint32) bool {
	if _, waiting := w.since[group]; !waiting {
		w.since[group] = time.Now()
	}
	return time.Since(w.since[group]) < w.limit
}

// expectsSuccessor reports whether this node leads a group with another voter that is fit and in contact. Such a voter
// can be ineligible for a moment: it lags under load, and Raft marks every follower inactive at each quorum check.
func (lm *leaderManager) expectsSuccessor(g *group) bool {
	unfit := lm.unfitLeaders(true)
	return g.isLeader() && slices.ContainsFunc(g.Members, func(m replica.Member) bool {
		return m.ID != g.Self && !m.Learner && !m.Snapshot && !unfit[m.ID] && lm.health.inContact(m.ID)
	})
}
