package meta

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// confirmRetryInterval is how long to wait for the leader before asking again, since the request or the response may be
// lost.
const confirmRetryInterval = 150 * time.Millisecond

// Refresh waits until every change committed before the call is applied locally. It returns immediately on a sole
// replica.
func (m *Meta) Refresh(ctx context.Context) error {
	if m.IsSoleVoter() {
		return nil
	}
	index := make(chan uint64, 1) // a response to any of the requests will do
	for {
		m.post(func(in *inbox) {
			in.calls = append(in.calls, func(r *replica.Replica) { m.requestCommitIndex(r, index) })
		})
		select {
		case i := <-index:
			if !m.waitApplied(ctx, i) && m.fetchFromLeader(ctx) != nil {
				return errs.New(errs.Unavailable, "this node's cluster metadata is not up to date; retry, or use another node")
			}
			return nil
		case <-ctx.Done():
			return errs.New(errs.NoLeader, "meta group leader is unreachable, so this node's metadata may be stale: %w", ctx.Err())
		case <-m.done:
			return m.fetchFromLeader(ctx)
		case <-time.After(confirmRetryInterval):
		}
	}
}

// IsSoleVoter reports whether this node is the group's only voter, so that its metadata is always current.
func (m *Meta) IsSoleVoter() bool {
	conf := m.status.Load().Conf
	return len(conf.Voters) == 1 && conf.Voters[0] == m.o.Replica && len(conf.VotersOutgoing) == 0
}

// HasLeader reports whether this node knows the group's leader.
func (m *Meta) HasLeader() bool { return m.status.Load().Leader != 0 }

// requestCommitIndex asks the leader for the commit index. It runs in the loop.
func (n *raftNode) requestCommitIndex(r *replica.Replica, index chan uint64) {
	n.confirmRound++
	n.confirmations[n.confirmRound] = index
	r.Confirm(n.confirmRound)
}

// Confirmed delivers the commit index to the requests up to the given confirmation round.
func (n *raftNode) Confirmed(round, index uint64) {
	for k, to := range n.confirmations {
		if k <= round {
			select {
			case to <- index:
			default: // an earlier request was already answered
			}
			delete(n.confirmations, k)
		} else if k+maxConfirmations < n.confirmRound {
			delete(n.confirmations, k) // the caller has since retried or given up
		}
	}
}

// maxConfirmations limits the outstanding requests that are remembered.
const maxConfirmations = 10_000
