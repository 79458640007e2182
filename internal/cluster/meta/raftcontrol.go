package meta

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// Status is this replica's view of the meta group.
type Status struct {
	replica.Status
	// Members is the leader's view of the group's replicas. It is nil on a follower.
	Members []replica.Member
	Conf    replica.Conf
	// VotingRestriction describes the entries that this replica may have acknowledged and then lost.
	VotingRestriction replica.VotingRestriction
}

// Status returns the group's current status.
func (n *raftNode) Status() Status { return *n.status.Load() }

// publish updates the value that Status returns.
func (n *raftNode) publish() {
	n.status.Store(&Status{Status: n.rep.Status(), Members: n.rep.Members(), Conf: n.rep.Conf(), VotingRestriction: n.rep.VotingRestriction()})
}

// Ready reports whether the local replica is usable, and if not, why.
func (n *raftNode) Ready() (bool, string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.stopped != nil:
		return false, fmt.Sprintf("meta group stopped: %v", n.stopped)
	case n.status.Load().VotingRestriction.StaleCopy:
		return false, "the meta group directory on this node is a stale copy; it rejoins the quorum after catching up"
	case n.repairing.Load():
		return false, "the meta group log on this node was corrupt and is being restored from other members"
	}
	return true, ""
}

// Stopped returns the error that stopped the local replica, or nil if it is running or was closed.
func (n *raftNode) Stopped() error {
	select {
	case <-n.stop:
		return nil
	default:
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.stopped
}

// ChangeConf changes the group's membership. It works only on the leader.
func (n *raftNode) ChangeConf(changes ...replica.ConfChange) error {
	return n.do(func(r *replica.Replica) error { return r.ChangeConf(changes...) })
}

// Transfer transfers leadership to another voter.
func (n *raftNode) Transfer(to uint64) error {
	return n.do(func(r *replica.Replica) error { r.Transfer(to); return nil })
}

// Unreachable reports that messages to a replica may have been lost.
func (n *raftNode) Unreachable(id uint64) {
	n.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { r.Unreachable(id) }) })
}

// ReportSnapshot reports to the leader whether a replica has installed the offered snapshot.
func (n *raftNode) ReportSnapshot(id uint64, installed bool) {
	n.post(func(in *inbox) {
		in.calls = append(in.calls, func(r *replica.Replica) { r.ReportSnapshot(id, installed) })
	})
}

// StableMembers returns the members if no membership change is in progress. It works only on the leader.
func (n *raftNode) StableMembers() (ms []replica.Member, err error) {
	err = n.do(func(r *replica.Replica) (err error) { ms, err = r.StableMembers(); return err })
	return ms, err
}

// do runs f in the replica's loop.
func (n *raftNode) do(f func(*replica.Replica) error) error {
	done := make(chan error, 1)
	n.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { done <- f(r) }) })
	select {
	case err := <-done:
		return err
	case <-n.done:
		return errs.New(errs.Unavailable, "meta group is stopped on this node; use another node")
	}
}
