package meta

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// change is a command that waits for its outcome.
type change struct {
	payload []byte
	term    uint64
	done    chan outcome
	// settled is set by whoever is first: the loop, which proposes the change, or its caller, who waits for a leader no longer. So nothing
	// is changed that was said not to be.
	settled atomic.Bool
}

// outcome is what became of a change: the entry that holds it, or why it is not one.
type outcome struct {
	index uint64
	err   error
}

func (c *change) end(index uint64, err error) { c.done <- outcome{index, err} }

// Patience is how long a change waits for a leader: longer than an election takes.
const Patience = 5 * time.Second

// retryEvery is how long a node that is not the leader waits before it looks for another one.
const retryEvery = 50 * time.Millisecond

// PutMember takes a node into the cluster, or changes how it described itself.
func (m *Meta) PutMember(ctx context.Context, member Member) error {
	if member.Joined.IsZero() {
		member.Joined = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutMember: &member})
}

// RemoveMember takes a node out of the cluster for good. It does so only where this replica leads, and tries once: whoever asks has made sure
// that the checked groups can do without the node, which may not be so a moment later, or with replicas in other places than they had then.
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

// DrainMember lets a node lead nothing, or ends that.
func (m *Meta) DrainMember(ctx context.Context, node string, on bool) error {
	return m.propose(ctx, command{Drain: &drain{Node: node, On: on}})
}

// PlaceShard places a shard anew that had these replicas when it was decided: conflict when it has others by now.
func (m *Meta) PlaceShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{PutShard: &s, Was: was})
}

// ReplicateShard is PlaceShard for a shard that shall have another number of replicas from now on.
func (m *Meta) ReplicateShard(ctx context.Context, s Shard, was []uint64) error {
	return m.propose(ctx, command{ReplicateShard: &s, Was: was})
}

// PutShard declares a shard or places it anew. Limit bounds how many there may be.
func (m *Meta) PutShard(ctx context.Context, s Shard, limit int) error {
	if s.Created.IsZero() {
		s.Created = m.o.Clock.Now().UTC()
	}
	return m.propose(ctx, command{PutShard: &s, Limit: limit})
}

// RescueShard says that a shard may lose events, so that what is left of it goes on, and where, once that is known; or that it need not.
func (m *Meta) RescueShard(ctx context.Context, number uint32, lost bool, survivor uint64) error {
	return m.propose(ctx, command{Rescue: &rescue{number, lost, survivor}})
}

// Raise lets the cluster use a feature level.
func (m *Meta) Raise(ctx context.Context, level uint32) error {
	return m.propose(ctx, command{Raise: &level})
}

// propose makes a change wherever the leader is, and returns when it is applied here.
func (m *Meta) propose(ctx context.Context, c command) error {
	if err := m.allowed(ctx, &c); err != nil {
		return err
	}
	payload, err := json.Marshal(c)
	if err != nil {
		return err
	}
	for began := time.Now(); ; {
		index, err := m.Propose(ctx, payload)
		if leader, can := m.elsewhere(err); can {
			index, err = m.o.Forward(ctx, leader, payload)
		}
		if err == nil {
			// The change is made, also when it is seen here only a little later.
			if !m.waitApplied(ctx, index) && m.Stopped() != nil {
				_ = m.borrow(ctx)
			}
			return nil
		}
		if errs.CodeOf(err) != errs.NoLeader || m.o.Forward == nil || time.Since(began) > Patience {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-m.stop:
			return err
		case <-time.After(retryEvery):
		}
	}
}

// Propose makes a change here, where this replica leads: no_leader otherwise, or when there is no leader for long, and then nothing was
// changed, nor will be. It gives the entry that holds the change.
func (m *Meta) Propose(ctx context.Context, payload []byte) (uint64, error) {
	ch := &change{payload: payload, done: make(chan outcome, 1)}
	m.post(func(in *inbox) { in.changes = append(in.changes, ch) })
	late := time.NewTimer(Patience)
	defer late.Stop()
	for {
		select {
		case o := <-ch.done:
			return o.index, o.err
		case <-late.C:
			if !ch.settled.Swap(true) {
				return 0, errLeaderless()
			}
		case <-ctx.Done():
			if !ch.settled.Swap(true) {
				return 0, errLeaderless()
			}
			return 0, errs.New(errs.UnknownOutcome, "stopped waiting for the change (%w); it may still be applied, so check before retrying", ctx.Err())
		}
	}
}

func errLeaderless() error {
	return errs.New(errs.NoLeader, "meta group has no leader: quorum is lost or an election is in progress; nothing was changed, retry when a majority of nodes is running")
}

// waiter waits until an entry is applied here.
type waiter struct {
	index uint64
	done  chan struct{}
}

// waitApplied waits until an entry that is committed is applied here too; false when there was no time for that, or it will never be.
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

func (m *Meta) showApplied(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	// A snapshot may be ahead of what the log knew to be committed when it was opened: what it holds comes again, and changes nothing.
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

// Status is the group as this replica sees it.
type Status struct {
	replica.Status
	// Members are the group's replicas as its leader sees them; nil elsewhere.
	Members []replica.Member
	Conf    replica.Conf
	// Doubt is what this replica may have acknowledged and lost.
	Doubt replica.Doubt
}

// Status tells where the group is.
func (m *Meta) Status() Status { return *m.status.Load() }

func (m *Meta) publish() {
	m.status.Store(&Status{Status: m.rep.Status(), Members: m.rep.Members(), Conf: m.rep.Conf(), Doubt: m.rep.Doubt()})
}

// ChangeConf changes the group's members; only where it leads.
func (m *Meta) ChangeConf(changes ...replica.ConfChange) error {
	return m.do(func(r *replica.Replica) error { return r.ChangeConf(changes...) })
}

// Transfer lets another voter lead.
func (m *Meta) Transfer(to uint64) error {
	return m.do(func(r *replica.Replica) error { r.Transfer(to); return nil })
}

// Unreachable tells that messages to a replica may be lost.
func (m *Meta) Unreachable(id uint64) {
	m.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { r.Unreachable(id) }) })
}

// ReportSnapshot tells this replica, if it leads, how another fared with the state it was offered.
func (m *Meta) ReportSnapshot(id uint64, installed bool) {
	m.post(func(in *inbox) {
		in.calls = append(in.calls, func(r *replica.Replica) { r.ReportSnapshot(id, installed) })
	})
}

// Settled lists the members while nobody changes them; only where it leads.
func (m *Meta) Settled() (ms []replica.Member, err error) {
	err = m.do(func(r *replica.Replica) (err error) { ms, err = r.Settled(); return err })
	return ms, err
}

// do runs f in the loop.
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
