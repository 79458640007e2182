package shard

import (
	"github.com/gesta-db/gesta/internal/replica"
)

// ChangeConf changes the group's membership. It works only on the leader.
func (s *Shard) ChangeConf(changes ...replica.ConfChange) error {
	return s.runOnLoop(func(r *replica.Replica) error { return r.ChangeConf(changes...) })
}

// StableMembers returns the members of the Raft group if its membership is stable. It fails with errs.Busy during a
// membership change, and with errs.NoLeader unless this replica is the leader.
func (s *Shard) StableMembers() (ms []replica.Member, err error) {
	err = s.runOnLoop(func(r *replica.Replica) (err error) { ms, err = r.StableMembers(); return err })
	return ms, err
}

// Transfer asks Raft to transfer leadership to the voter with the given replica ID. It does not wait for the transfer.
func (s *Shard) Transfer(to uint64) error {
	return s.runOnLoop(func(r *replica.Replica) error { r.Transfer(to); return nil })
}

// Unreachable reports that messages to a replica may have been lost.
func (s *Shard) Unreachable(id uint64) {
	s.mail.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { r.Unreachable(id) }) })
}

// runOnLoop runs f on the main loop, which owns the Raft replica, and returns its result. It fails if the shard has
// stopped.
func (s *Shard) runOnLoop(f func(*replica.Replica) error) error {
	done := make(chan error, 1)
	s.mail.post(func(in *inbox) { in.calls = append(in.calls, func(r *replica.Replica) { done <- f(r) }) })
	select {
	case err := <-done:
		return err
	case <-s.mail.halted:
		return s.errClosed()
	}
}

// Leader returns the replica ID of the leader as known to this replica, or 0 if there is none.
func (s *Shard) Leader() uint64 { return s.status.Load().Leader }

// Running reports whether the shard has not stopped.
func (s *Shard) Running() bool {
	select {
	case <-s.mail.halted:
		return false
	default:
		return true
	}
}
