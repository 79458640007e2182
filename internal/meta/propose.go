package meta

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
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

func (c *proposal) end(index uint64, err error) { c.done <- outcome{index, err} }

// LeaderTimeout is how long a change waits for a leader. It is longer than an election takes.
const LeaderTimeout = 5 * time.Second

// retryInterval is the delay before a follower looks for the leader again.
const retryInterval = 50 * time.Millisecond

// PutMember adds a node to the cluster or updates its description.
func (m *Meta) PutMember(ctx context.Context, member Member) error {
	if member.Joined.IsZero() {
		member.Joined = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutMember: &member})
}

// RemoveMember permanently removes a node. It works only on the leader and makes a single attempt. The caller has
// verified that the checked groups can do without the node, which may no longer hold a moment later, or if the
// placement has changed.
func (m *Meta) RemoveMember(ctx context.Context, node string, replica uint64, places map[uint32][]uint64, checked ...uint32) error {
	payload, err := json.Marshal(command{RemoveMember: &removal{Node: node, Replica: replica, Checked: checked, Places: places}})
	if err != nil {
		return err
	}
	index, err := m.Propose(ctx, payload)
	if err == nil {
		m.waitApplied(ctx, index)
	}
	return err
}

// DrainMember starts or stops draining a node.
func (m *Meta) DrainMember(ctx context.Context, node string, on bool) error {
	return m.propose(ctx, command{Drain: &drain{Node: node, On: on}})
}

// PlaceShard changes a shard's placement. It returns a conflict unless the shard's replicas still equal was.
func (m *Meta) PlaceShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{PutShard: &s, Was: was})
}

// ReplicateShard is like PlaceShard, but also changes the replication factor.
func (m *Meta) ReplicateShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{ReplicateShard: &s, Was: was})
}

// PutShard creates a shard or changes its placement. For a new shard, limit is the maximum number of shards.
func (m *Meta) PutShard(ctx context.Context, s Shard, limit int) error {
	if s.Created.IsZero() {
		s.Created = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutShard: &s, Limit: limit})
}

// RescueShard sets or clears the flag that lets a shard continue from a surviving replica at the risk of losing events.
// survivor is that replica, or 0 until it is chosen.
func (m *Meta) RescueShard(ctx context.Context, number uint32, lost bool, survivor uint64) error {
	return m.propose(ctx, command{Rescue: &rescue{number, lost, survivor}})
}

// Raise raises the cluster's feature level.
func (m *Meta) Raise(ctx context.Context, level uint32) error {
	return m.propose(ctx, command{Raise: &level})
}

// propose commits a command, forwarding it to the leader if necessary, and waits until it is applied locally.
func (m *Meta) propose(ctx context.Context, c command) error {
	if err := m.awaitLevel(ctx, &c); err != nil {
		return err
	}
	payload, err := json.Marshal(c)
	if err != nil {
		return err
	}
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
func (m *Meta) Propose(ctx context.Context, payload []byte) (uint64, error) {
	ch := &proposal{payload: payload, done: make(chan outcome, 1)}
	m.post(func(in *inbox) { in.changes = append(in.changes, ch) })
	late := time.NewTimer(LeaderTimeout)
	defer late.Stop()
	for {
		select {
		case o := <-ch.done:
			return o.index, o.err
		case <-late.C:
			if !ch.claimed.Swap(true) {
				return 0, errLeaderless()
			}
		case <-ctx.Done():
			if !ch.claimed.Swap(true) {
				return 0, errLeaderless()
			}
			return 0, errs.New(errs.UnknownOutcome, "stopped waiting for the change (%w); it may still be applied, so check before retrying", ctx.Err())
		}
	}
}

func errLeaderless() error {
	return errs.New(errs.NoLeader, "meta group has no leader: quorum is lost or an election is in progress; nothing was changed, retry when a majority of nodes is running")
}

// waiter waits for an entry to be applied locally.
type waiter struct {
	index uint64
	done  chan struct{}
}

// waitApplied waits until a committed entry is applied locally. It returns false if ctx is done or the replica stops
// first.
func (m *Meta) waitApplied(ctx context.Context, index uint64) bool {
	w := waiter{index: index, done: make(chan struct{})}
	m.mu.Lock()
	if applied := m.applied >= index; applied || m.stopped != nil {
		m.mu.Unlock()
		return applied
	}
	m.waiters = append(m.waiters, w)
	m.mu.Unlock()
	select {
	case <-w.done:
		return true
	case <-m.ended:
	case <-ctx.Done():
	}
	return false
}

func (m *Meta) markApplied(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// The snapshot may be ahead of the commit index that the log had at open. Its entries are then applied again,
	// without effect.
	m.applied = max(m.applied, index)
	kept := m.waiters[:0]
	for _, w := range m.waiters {
		if w.index <= m.applied {
			close(w.done)
		} else {
			kept = append(kept, w)
		}
	}
	m.waiters = kept
}

// Status is this replica's view of the meta group.
type Status struct {
	replica.Status
	// Members is the leader's view of the group's replicas. It is nil on a follower.
	Members []replica.Member
	Conf    replica.Conf
	// Doubt describes the entries that this replica may have acknowledged and then lost.
	Doubt replica.Doubt
}

// Status returns the group's current status.
func (m *Meta) Status() Status { return *m.status.Load() }

func (m *Meta) publish() {
	m.status.Store(&Status{Status: m.rep.Status(), Members: m.rep.Members(), Conf: m.rep.Conf(), Doubt: m.rep.Doubt()})
}

// ChangeConf changes the group's membership. It works only on the leader.
func (m *Meta) ChangeConf(changes ...replica.ConfChange) error {
	return m.do(func(r *replica.Replica) error { return r.ChangeConf(changes...) })
}

// Transfer transfers leadership to another voter.
func (m *Meta) Transfer(to uint64) error {
	return m.do(func(r *replica.Replica) error { r.Transfer(to); return nil })
}

// Unreachable reports that messages to a replica may have been lost.
func (m *Meta) Unreachable(id uint64) {
	m.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { r.Unreachable(id) }) })
}

// ReportSnapshot reports to the leader whether a replica has installed the offered snapshot.
func (m *Meta) ReportSnapshot(id uint64, installed bool) {
	m.post(func(in *inbox) {
		in.calls = append(in.calls, func(r *replica.Replica) { r.ReportSnapshot(id, installed) })
	})
}

// Settled returns the members if no membership change is in progress. It works only on the leader.
func (m *Meta) Settled() (ms []replica.Member, err error) {
	err = m.do(func(r *replica.Replica) (err error) { ms, err = r.Settled(); return err })
	return ms, err
}

// do runs f in the replica's loop.
func (m *Meta) do(f func(*replica.Replica) error) error {
	done := make(chan error, 1)
	m.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { done <- f(r) }) })
	select {
	case err := <-done:
		return err
	case <-m.ended:
		return errs.New(errs.Unavailable, "meta group is stopped")
	}
}
