package meta

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// proposal is a command that waits for its outcome.
type proposal struct {
	payload []byte
	term    uint64
	done    chan outcome
	// claimed is set by whichever comes first: the loop, when it proposes the command, or the caller, when it stops
	// waiting for a leader. So a command that was reported as not applied is never proposed.
	claimed atomic.Bool
}

// outcome is the result of a proposal: the index of its entry, or an error.
type outcome struct {
	index uint64
	err   error
}

// complete delivers the outcome. It must be called at most once.
func (c *proposal) complete(index uint64, err error) { c.done <- outcome{index, err} }

// LeaderTimeout is how long a change waits for a leader. It is longer than an election takes.
const LeaderTimeout = 5 * time.Second

// retryInterval is the delay before a follower looks for the leader again.
const retryInterval = 50 * time.Millisecond

// propose commits a command, forwarding it to the leader if necessary, and waits until it is applied locally.
func (m *Meta) propose(ctx context.Context, c command) error {
	payload, err := json.Marshal(c)
	if err != nil {
		return err
	}
	ctx, cancel := outlastRevocation(ctx)
	defer cancel()
	for began := time.Now(); ; {
		index, err := m.Propose(ctx, payload)
		if leader, can := m.forwardTarget(err); can {
			index, err = m.o.Forward(ctx, leader, payload)
		}
		if err == nil {
			// The change is committed, even if it becomes visible locally only later.
			if !m.waitApplied(ctx, index) && m.Stopped() != nil {
				_ = m.fetchFromLeader(ctx)
			}
			return nil
		}
		if errs.CodeOf(err) != errs.NoLeader || m.o.Forward == nil || time.Since(began) > LeaderTimeout {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-m.stop:
			return err
		case <-time.After(retryInterval):
		}
	}
}

// Propose commits a command on this replica and returns the index of its entry. It returns errs.NoLeader if another
// replica leads or no leader is elected in time; the command then was not and will not be applied.
func (n *raftNode) Propose(ctx context.Context, payload []byte) (uint64, error) {
	ch := &proposal{payload: payload, done: make(chan outcome, 1)}
	n.post(func(in *inbox) { in.changes = append(in.changes, ch) })
	timeout := time.NewTimer(LeaderTimeout)
	defer timeout.Stop()
	for {
		select {
		case o := <-ch.done:
			return o.index, o.err
		case <-timeout.C:
			if !ch.claimed.Swap(true) {
				return 0, n.errNotProposed()
			}
		case <-ctx.Done():
			if !ch.claimed.Swap(true) {
				return 0, n.errNotProposed()
			}
			return 0, errs.New(errs.UnknownOutcome, "stopped waiting for the change (%w); it may still be applied, so check before retrying", ctx.Err())
		}
	}
}

// errNotProposed returns the error for a change that timed out before it was proposed.
func (n *raftNode) errNotProposed() error {
	st := n.Status()
	return errs.New(errs.NoLeader, "meta group did not accept the change in time: %s; nothing was changed, retry",
		st.Conf.DelayCause(n.o.Replica, st.Leader))
}

// waiter waits for an entry to be applied locally.
type waiter struct {
	index uint64
	done  chan struct{}
}

// waitApplied waits until a committed entry is applied locally. It returns false if ctx is done or the replica stops
// first.
func (n *raftNode) waitApplied(ctx context.Context, index uint64) bool {
	w := waiter{index: index, done: make(chan struct{})}
	n.mu.Lock()
	if applied := n.applied >= index; applied || n.stopped != nil {
		n.mu.Unlock()
		return applied
	}
	n.waiters = append(n.waiters, w)
	n.mu.Unlock()
	select {
	case <-w.done:
		return true
	case <-n.done:
	case <-ctx.Done():
	}
	return false
}

// markApplied advances the applied index and wakes the callers of waitApplied that it satisfies.
func (n *raftNode) markApplied(index uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	// The snapshot may be ahead of the commit index that the log had at open. Its entries are then applied again,
	// without effect.
	n.applied = max(n.applied, index)
	kept := n.waiters[:0]
	for _, w := range n.waiters {
		if w.index <= n.applied {
			close(w.done)
		} else {
			kept = append(kept, w)
		}
	}
	n.waiters = kept
}
