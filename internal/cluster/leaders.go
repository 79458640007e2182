package cluster

import "github.com/gesta-db/gesta/internal/replica"

// Alone reports whether this is the only node in the cluster, in which case every leader is local.
func (h *Host) Alone() bool {
	switch h.meta.Size() {
	case 0: // the meta group has no state yet
		founders := h.identity().Founders
		return len(founders) == 0 || len(founders) == 1 && founders[0].Replica == h.id.Replica
	case 1:
		_, self := h.meta.Member(h.id.Replica)
		return self
	}
	return false
}

// Leader returns a shard's leader according to the local replica or, without one, the other nodes' health reports. It
// returns 0 if the leader is unknown.
func (h *Host) Leader(number uint32) uint64 {
	if s := h.Local(number); s != nil && s.Running() {
		return s.Leader()
	}
	return h.remoteLeader(number)
}

// remoteLeader returns a shard's leader according to the other nodes' health reports.
func (h *Host) remoteLeader(number uint32) uint64 { return (*h.leaders.Load())[number] }

// remoteLeaders returns the leader of each shard according to the other nodes' latest reports. It ignores this node's
// own report, which may describe a replica that has since been closed.
func remoteLeaders(nodes []Node) map[uint32]uint64 {
	leaders, terms := map[uint32]uint64{}, map[uint32]uint64{}
	for i := range nodes {
		n := &nodes[i]
		if n.Self {
			continue
		}
		for _, s := range n.Health.Shards {
			if s.Role == replica.Leader.String() && s.Term >= terms[s.Shard] {
				leaders[s.Shard], terms[s.Shard] = n.Member.Replica, s.Term
			}
		}
	}
	return leaders
}
