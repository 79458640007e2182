package cluster

import (
	"context"
	"net"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// roster identifies this node and the other members of its cluster. It owns the data directory's identity and the
// handle of the meta group, which stores the members.
//
// Host.Open sets meta once. Code that can run earlier, such as an RPC handler, must call openedMeta first.
type roster struct {
	o *Options

	self uint64 // this node's replica ID, which never changes
	meta *meta.Meta

	mu     sync.RWMutex
	id     Identity
	opened bool // whether meta is set
}

// Identity returns the identity of the data directory and its cluster.
func (r *roster) Identity() Identity {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.id
}

// setCluster records in memory the cluster that the data directory now belongs to.
func (r *roster) setCluster(cluster string, founders []Founder, enforced bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.id.Cluster, r.id.Founders, r.id.AccessEnforced = cluster, founders, enforced
}

// selfAsFounder returns this node as a Founder.
func (r *roster) selfAsFounder() Founder { return Founder{r.self, r.o.Self.Node, r.o.Self.Peer} }

// initialVoters returns voters if this node has never had a replica of the group, and nil otherwise. A replica that is
// opened without initial voters never starts as a new one, which would be unsafe if its directory had been lost.
func (r *roster) initialVoters(group uint32, voters []uint64) []uint64 {
	if slices.Contains(r.Identity().Groups, group) {
		return nil
	}
	return slices.Clone(voters)
}

// recordGroup durably records that this node has a replica of a group. At this point the replica's directory is
// complete and it has sent no messages. So even after a power failure, a recorded group without a directory means that
// the replica was lost.
func (r *roster) recordGroup(group uint32) error {
	if slices.Contains(r.Identity().Groups, group) {
		return nil
	}
	if err := r.o.SaveGroup(group); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.id.Groups = append(slices.Clone(r.id.Groups), group)
	return nil
}

// Meta returns the meta group, or nil before Open.
func (r *roster) Meta() *meta.Meta { return r.meta }

// openedMeta returns the meta group, or an error if the node has not joined a cluster yet.
func (r *roster) openedMeta() (*meta.Meta, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if !r.opened {
		return nil, errs.New(errs.Unavailable, "node %s has not joined a cluster yet; retry later", r.o.Self.Node)
	}
	return r.meta, nil
}

// markOpened publishes the meta group to the callers of openedMeta.
func (r *roster) markOpened() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.opened = true
}

// FeatureLevel returns the cluster's feature level.
func (r *roster) FeatureLevel() uint32 {
	m, err := r.openedMeta()
	if err != nil {
		return 0
	}
	return m.FeatureLevel()
}

// AccessEnforced reports whether access control is in enforced mode, according to this node's copy of the metadata.
func (r *roster) AccessEnforced() bool {
	m, err := r.openedMeta()
	return err == nil && m.Access().Enforced
}

// IsSingleNode reports whether this is the only node in the cluster, in which case every leader is local.
func (r *roster) IsSingleNode() bool {
	switch r.meta.MemberCount() {
	case 0: // the meta group has no state yet
		founders := r.Identity().Founders
		return len(founders) == 0 || len(founders) == 1 && founders[0].Replica == r.self
	case 1:
		_, self := r.meta.Member(r.self)
		return self
	}
	return false
}

// memberNamed returns the registered member with the given node name, and whether there is one.
func (r *roster) memberNamed(node string) (meta.Member, bool) {
	for _, m := range r.meta.Members() {
		if m.Node == node {
			return m, true
		}
	}
	return meta.Member{}, false
}

// others returns the replica IDs of all other nodes: the registered members, the founders that have not registered yet,
// and the members listed in state that was salvaged from a corrupt meta group.
func (r *roster) others() (ids []uint64) {
	for _, m := range r.meta.Members() {
		if m.Replica != r.self {
			ids = append(ids, m.Replica)
		}
	}
	for _, id := range founderIDs(r.Identity().Founders) { // some may not have registered yet
		if _, removed := r.meta.RemovedReplica(id); !removed && id != r.self && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	for _, m := range r.meta.SalvagedMembers() {
		if m.Replica != r.self && !slices.Contains(ids, m.Replica) {
			ids = append(ids, m.Replica)
		}
	}
	return ids
}

// OtherReplicas returns the replicas of a shard other than this node's.
func (r *roster) OtherReplicas(number uint32) []uint64 {
	s, _ := r.meta.Shard(number)
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(id uint64) bool { return id == r.self })
}

// isRemoved reports whether the node with this replica ID was removed from the cluster.
func (r *roster) isRemoved(id uint64) bool {
	_, removed := r.meta.RemovedReplica(id)
	return removed
}

// quorumRemoved reports whether the voters that have not been removed from the cluster are too few for a majority.
func (r *roster) quorumRemoved(voters []uint64) bool {
	left := 0
	for _, id := range voters {
		if _, removed := r.meta.RemovedReplica(id); !removed {
			left++
		}
	}
	return len(voters) > 0 && left <= len(voters)/2
}

// isReachable reports whether id is this node or a node to which the transport is connected. See also
// healthTracker.inContact.
func (r *roster) isReachable(id uint64) bool {
	return id == r.self || id != 0 && r.o.Transport.Connected(id)
}

// Admit rejects a peer that was removed from the cluster or that uses another node's name. The code is always
// Unavailable, because the peer may be forwarding a client's request, and a code such as Exists would be mistaken for
// the result of that request.
func (r *roster) Admit(node string, replica uint64) error {
	m, err := r.openedMeta()
	if err != nil {
		return nil // membership is not known yet
	}
	if name, removed := m.RemovedReplica(replica); removed {
		return errs.New(errs.Unavailable, "node %s was removed from the cluster; use another node. It can rejoin as a new node with an empty data directory", name).With("node", name)
	}
	if previous, ok := r.memberNamed(node); ok && previous.Replica != replica {
		return errs.New(errs.Unavailable, "node %s already exists with a different data directory; remove it first (gesta cluster remove %s), or use a different --node-id", node, node).With("node", node)
	}
	return nil
}

// AbsentFounders returns the founders that have neither registered nor been removed.
func (r *roster) AbsentFounders() (absent []Founder) {
	for _, f := range r.Identity().Founders {
		_, known := r.meta.Member(f.Replica)
		if _, removed := r.meta.RemovedReplica(f.Replica); !known && !removed {
			absent = append(absent, f)
		}
	}
	return absent
}

// absentFounder returns the founder with the given name, if it has neither registered nor been removed.
func (r *roster) absentFounder(node string) (Founder, bool) {
	absent := r.AbsentFounders()
	i := slices.IndexFunc(absent, func(f Founder) bool { return f.Node == node })
	if i < 0 {
		return Founder{}, false
	}
	return absent[i], true
}

// removeAbsentFounder removes a founder that never registered. Only members can be removed, so it registers the founder
// first. The quorum check covered the groups in checked, with the given shard placements; see
// meta.Meta.RemoveMember.
func (r *roster) removeAbsentFounder(ctx context.Context, f Founder, placements map[uint32][]uint64, checked ...uint32) error {
	if err := r.meta.PutMember(ctx, meta.Member{Node: f.Node, Replica: f.Replica, Peer: f.Peer, Feature: r.meta.FeatureLevel()}); err != nil {
		return err
	}
	return r.meta.RemoveMember(ctx, f.Node, f.Replica, placements, checked...)
}

// displayName returns a node's name for messages and health reports. Unlike Name, it also covers removed nodes and
// unregistered founders. It returns "" only for id 0.
func (r *roster) displayName(id uint64) string {
	if n := r.Name(id); n != "" || id == 0 {
		return n
	}
	if n, removed := r.meta.RemovedReplica(id); removed {
		return n + " (removed)"
	}
	for _, f := range r.Identity().Founders {
		if f.Replica == id && f.Node != "" {
			return f.Node
		}
	}
	return "unknown"
}

// NameIfJoined is like Name, but is safe to call before the node has joined a cluster.
func (r *roster) NameIfJoined(id uint64) string {
	if _, err := r.openedMeta(); err != nil {
		return ""
	}
	return r.Name(id)
}

// Name returns the name of a replica's node, or "" if it is unknown.
func (r *roster) Name(id uint64) string {
	if id == r.self {
		return r.o.Self.Node
	}
	m, _ := r.meta.Member(id)
	return m.Node
}

// PeerHosts returns the hosts on which the cluster has or expects nodes: those of members, founders, initial members
// and added nodes.
func (r *roster) PeerHosts() []string {
	var addrs []string
	if m, err := r.openedMeta(); err == nil {
		for _, o := range m.Members() {
			addrs = append(addrs, o.Peer)
		}
		for _, e := range m.ExpectedNodes() {
			addrs = append(addrs, e.Peer)
		}
	}
	for _, f := range r.Identity().Founders {
		addrs = append(addrs, f.Peer)
	}
	for _, s := range r.o.Bootstrap.Initial {
		addrs = append(addrs, s.Addr)
	}
	return HostsOf(addrs)
}

// HostsOf returns the distinct hosts of the addresses.
func HostsOf(addrs []string) (hosts []string) {
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil && host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// OwnsFiles reports whether files assigned to the given node ID are stored on this node. An empty ID was applied in a
// single-node cluster, and continues to refer to that node after others join.
func (r *roster) OwnsFiles(node string) bool {
	if node != "" {
		return node == r.o.Self.Node
	}
	return ownsUnassignedFiles(r.self, r.meta.Members())
}

// AccessKnown reports whether this node has received the cluster's access-control state. A joining node has none at
// first. A bootstrapping node always has it, because its log starts with the creation of the cluster.
func (r *roster) AccessKnown() bool {
	founders := r.Identity().Founders
	return len(founders) == 0 || slices.ContainsFunc(founders, func(f Founder) bool { return f.Replica == r.self }) ||
		slices.ContainsFunc(r.meta.Members(), func(m meta.Member) bool { return m.Replica == r.self })
}
