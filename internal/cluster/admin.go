package cluster

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// admin serves the operator's requests to drain a node and to change a shard's placement or leader. It has no state: it
// validates a request against the health reports and writes the desired state to the meta group.
type admin struct {
	o      *Options
	roster *roster
	health *healthTracker
	rpc    *peerRPC
	groups *groupTracker
}

// transferRequest asks the meta group's leader to transfer that group's leadership to Node. Shard is always 0.
type transferRequest struct {
	Shard uint32 `json:"shard"`
	Node  string `json:"node"`
}

// DrainNode starts or stops draining a node. A draining node leads no group and receives no new replicas.
func (a *admin) DrainNode(ctx context.Context, node string, on bool) error {
	m, err := a.roster.openedMeta()
	if err != nil {
		return err
	}
	return m.DrainMember(ctx, node, on)
}

// TransferShard makes a node the leader of a shard. Shard 0 is the meta group.
func (a *admin) TransferShard(ctx context.Context, number uint32, node string) error {
	m, err := a.roster.openedMeta()
	if err != nil {
		return err
	}
	to, ok := a.roster.memberNamed(node)
	if !ok {
		return errs.New(errs.NotFound, "node %s not found in the cluster", node).With("node", node)
	}
	if number == metaGroup {
		_, err := methodTransfer.Send(ctx, a.rpc.retryAtLeader, transferRequest{number, node})
		return err
	}
	s, ok := m.Shard(number)
	if !ok {
		return errs.New(errs.NotFound, "shard %d not found", number).With("field", "shard")
	}
	if !slices.Contains(s.Replicas, to.Replica) {
		return errs.New(errs.Invalid, "node %s has no replica of shard %d", node, number).With("field", "node")
	}
	if err := a.checkCanLead(ctx, number, to); err != nil {
		return err
	}
	s.Leader, s.Pinned = to.Replica, true
	return m.PlaceShard(ctx, s, s.Replicas)
}

// handleTransfer serves methodTransfer on the meta group's leader: it starts to transfer that group's leadership.
func (a *admin) handleTransfer(ctx context.Context, t transferRequest) (struct{}, error) {
	m, err := a.roster.openedMeta()
	if err != nil {
		return struct{}{}, err
	}
	to, ok := a.roster.memberNamed(t.Node)
	if !ok {
		return struct{}{}, errs.New(errs.NotFound, "node %s not found in the cluster", t.Node).With("node", t.Node)
	}
	if err := a.checkCanLead(ctx, metaGroup, to); err != nil {
		return struct{}{}, err
	}
	return struct{}{}, m.Transfer(to.Replica)
}

// checkCanLead rejects a node that could not become the group's leader, so that the caller does not wait in vain.
func (a *admin) checkCanLead(ctx context.Context, number uint32, to meta.Member) error {
	if to.Draining {
		return errs.New(errs.Conflict, "node %s is draining and cannot become a leader; undrain it first (gesta cluster undrain %s)", to.Node, to.Node).With("node", to.Node)
	}
	err := retryBriefly(ctx, func() error {
		if a.health.inContact(to.Replica) {
			return nil
		}
		return errs.New(errs.Conflict, "node %s is unreachable and cannot lead %s; start it first", to.Node, groupName(number)).With("node", to.Node)
	})
	if err != nil {
		return err
	}
	return a.checkVoter(number, to)
}

// checkVoter rejects a node whose replica is not a voter in the group. The leader's report can be up to a second old,
// so the local replica's configuration is consulted too.
func (a *admin) checkVoter(number uint32, to meta.Member) error {
	rs, known := a.health.reportedReplicas(number)
	if !known || slices.ContainsFunc(rs, func(r ReplicaHealth) bool { return r.Node == to.Node && !r.Learner }) {
		return nil
	}
	if slices.ContainsFunc(a.groups.local(), func(g group) bool { return g.number == number && slices.Contains(g.conf.Voters, to.Replica) }) {
		return nil
	}
	var voters []string
	for _, r := range rs {
		if !r.Learner {
			voters = append(voters, r.Node)
		}
	}
	return errs.New(errs.Conflict, "node %s is not a voter in %s and cannot lead it: its replica is a learner, either because it is catching up or to keep the number of voters odd; choose a voter (%s), or retry later", to.Node, groupName(number), strings.Join(voters, ", ")).
		With("node", to.Node)
}

// AddShard creates a shard with the given replication factor and places it on the nodes with the fewest replicas.
func (a *admin) AddShard(ctx context.Context, factor int) (meta.Shard, error) {
	m, err := a.roster.openedMeta()
	if err != nil {
		return meta.Shard{}, err
	}
	// The first shard is reserved: it is created shortly after bootstrap.
	s := meta.Shard{Number: firstShard + 1, Factor: factor}
	for _, o := range m.Shards() {
		s.Number = max(s.Number, o.Number+1)
	}
	if s, err = a.roster.placeNewShard(s, m.Members()); err != nil {
		return meta.Shard{}, err
	}
	return s, m.PutShard(ctx, s, a.o.Limits.Shards)
}
