package sim

import (
	"fmt"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/replica"
)

// desiredGroup is the desired membership, as the meta group would store it. The leader reconciles the group with it,
// using package cluster.
type desiredGroup struct {
	// initial lists the group's first voters. Every replica is opened with them.
	initial  []uint64
	replicas []uint64
	// leader is the preferred leader, or 0 for any.
	leader uint64
	unfit  map[uint64]bool
	// lost is a node whose directory was lost and that is being replaced. No other fault is injected until the group
	// has removed it.
	lost *node
}

// maxReplicas limits the size of the group.
const maxReplicas = 5

// bootstrap starts the group with one to three voters. The other nodes are added later.
func (w *simulation) bootstrap() {
	for i := range 1 + w.rng.IntN(w.cfg.Nodes) {
		w.desired.initial = append(w.desired.initial, uint64(i+1))
	}
	for i := range w.cfg.Nodes {
		w.desired.replicas = append(w.desired.replicas, uint64(i+1))
	}
	w.desired.unfit = map[uint64]bool{}
}

// manageMembership performs one membership action: usually a leader's reconciliation, and sometimes an operator's
// change.
func (w *simulation) manageMembership(n *node) error {
	switch x := w.rng.IntN(100); {
	case x < 40:
		n.observe()
	case x < 80:
		return w.reconcile(n)
	case x < 83:
		return w.add()
	case x < 86:
		w.remove(n)
	case x < 93:
		return w.lose(n)
	case x < 96:
		w.desired.leader = w.desired.replicas[w.rng.IntN(len(w.desired.replicas))]
	default:
		w.desired.unfit[n.id] = !w.desired.unfit[n.id]
	}
	return nil
}

// observe saves the node's view of the group. The node may act on it later, when it is outdated.
func (n *node) observe() {
	n.view = cluster.Group{}
	if n.shard != nil {
		n.view = cluster.Group{Self: n.id, CatchUpIndex: n.shard.Status().Commit, Members: n.shard.Members()}
	}
}

// reconcile performs a leader's next membership step, based on its saved view.
func (w *simulation) reconcile(n *node) error {
	if n.shard == nil || len(n.view.Members) == 0 {
		return nil
	}
	step := n.view.Next(w.desired.replicas, len(w.desired.replicas))
	if step.Transfer == 0 && len(step.Changes) == 0 {
		step.Transfer = n.view.Leader(w.desired.leader, w.desired.unfit, w.desired.unfit[n.id])
	}
	n.view = cluster.Group{}
	if len(step.Changes) > 0 {
		err := n.shard.ChangeConf(step.Changes...)
		w.trace("node %d changes %+v: %v", n.id, step.Changes, err)
		if c := errs.CodeOf(err); err != nil && c != errs.NoLeader && c != errs.Busy {
			return fmt.Errorf("node %d: membership change: %w", n.id, err)
		}
		w.stats.Changes++
	}
	if step.Transfer != 0 {
		w.trace("node %d transfers to %d", n.id, step.Transfer)
		n.shard.Transfer(step.Transfer)
		w.stats.Transfers++
	}
	return w.advance(n)
}

// add adds a node with an empty directory and a new ID.
func (w *simulation) add() error {
	if len(w.desired.replicas) >= maxReplicas || len(w.nodes) >= 9 {
		return nil
	}
	return w.addNode()
}

func (w *simulation) addNode() error {
	n := w.newNode()
	w.desired.replicas = append(w.desired.replicas, n.id)
	w.trace("add node %d", n.id)
	return w.start(n)
}

// remove removes a node as an operator would through the leader. It does nothing if the other voters would have no
// quorum.
func (w *simulation) remove(leader *node) {
	if len(w.desired.replicas) < 2 || w.desired.lost != nil {
		return
	}
	id := w.desired.replicas[w.rng.IntN(len(w.desired.replicas))]
	if leader.shard == nil || leader.shard.Status().Role != replica.Leader || !w.hasQuorumWithout(leader, id) {
		return
	}
	w.trace("remove node %d", id)
	w.dropDesired(id)
	w.stats.Removed++
}

func (w *simulation) dropDesired(id uint64) {
	w.desired.replicas = slices.DeleteFunc(w.desired.replicas, func(r uint64) bool { return r == id })
	if w.desired.leader == id {
		w.desired.leader = 0
	}
}

// hasQuorumWithout reports whether the reachable voters form a quorum without id, using the same check as cluster.Host.
func (w *simulation) hasQuorumWithout(n *node, id uint64) bool {
	conf := n.shard.Conf()
	if !slices.Contains(conf.Voters, id) {
		return true
	}
	g := cluster.Group{Self: n.id}
	for _, v := range conf.Voters {
		o := w.nodes[v-1]
		g.Members = append(g.Members, replica.Member{ID: v, Active: o.shard != nil && w.canReach(n, o)})
	}
	return g.QuorumWithout(id)
}

// lose permanently deletes a node's directory while the group is healthy. The machine rejoins as a new, empty replica.
func (w *simulation) lose(leader *node) error {
	if leader.shard == nil || w.desired.lost != nil || len(w.desired.replicas) < 3 || !w.healthy(leader) {
		return nil
	}
	n := w.nodes[w.desired.replicas[w.rng.IntN(len(w.desired.replicas))]-1]
	w.trace("lose node %d", n.id)
	n.removed, w.desired.lost = true, n
	w.stats.Lost++
	if err := w.down(n); err != nil {
		return err
	}
	w.dropDesired(n.id)
	return w.addNode()
}

// healthy reports whether every replica is a member, is up and has no doubt, and no change is in progress.
func (w *simulation) healthy(leader *node) bool {
	conf := leader.shard.Conf()
	members := leader.shard.Members()
	if len(members) != len(w.desired.replicas) || len(conf.VotersOutgoing) > 0 || len(conf.Voters) < 3 {
		return false
	}
	for _, m := range members {
		n := w.nodes[m.ID-1]
		if n.shard == nil || !slices.Contains(w.desired.replicas, m.ID) {
			return false
		}
		if _, doubt := n.shard.LastStored(); doubt {
			return false
		}
		if c := n.shard.Conf(); !slices.Equal(c.Voters, conf.Voters) {
			return false
		}
	}
	return true
}

// faultsSuspended reports whether fault injection is off: either the fault phase is over, or a node was lost and not
// all others have removed it yet.
func (w *simulation) faultsSuspended() bool {
	if w.faultsStopped || w.desired.lost == nil {
		return w.faultsStopped
	}
	for _, id := range w.desired.replicas {
		n := w.nodes[id-1]
		if n.shard == nil {
			return true
		}
		conf := n.shard.Conf()
		if slices.Contains(conf.Voters, w.desired.lost.id) || slices.Contains(conf.VotersOutgoing, w.desired.lost.id) || slices.Contains(conf.Learners, w.desired.lost.id) {
			return true
		}
	}
	w.desired.lost = nil
	return false
}

// canTolerateLoss reports whether the group can survive the loss of n's acknowledged entries, which requires that
// another voter in the newest configuration has stored all known committed entries.
func (w *simulation) canTolerateLoss(n *node) bool {
	if !w.cfg.Members {
		return true
	}
	if w.faultsSuspended() {
		return false
	}
	committed := uint64(0)
	for i := range w.seen {
		committed = max(committed, i)
	}
	conf := w.newestConf()
	if len(conf.Voters) < 2 || slices.Equal(conf.VotersOutgoing, []uint64{n.id}) {
		return false // only a sole voter may have the entries; the doubt rule then requires an operator
	}
	for _, v := range conf.Voters {
		o := w.nodes[v-1]
		if o == n || o.shard == nil {
			continue
		}
		if last, doubt := o.shard.LastStored(); !doubt && last >= committed {
			return true
		}
	}
	return false
}

func (w *simulation) newestConf() (newest replica.Conf) {
	at := int64(-1)
	for _, n := range w.nodes {
		if n.shard == nil {
			continue
		}
		if i := int64(n.shard.ConfIndex()); i > at {
			newest, at = n.shard.Conf(), i
		}
	}
	return newest
}

// reconciled reports whether the group has its desired membership.
func (w *simulation) reconciled() bool {
	for _, n := range w.finalNodes() {
		if n.shard.Status().Role != replica.Leader {
			continue
		}
		n.observe()
		conf := n.shard.Conf()
		step := n.view.Next(w.desired.replicas, math.MaxInt)
		return len(step.Changes) == 0 && step.Transfer == 0 && len(n.view.Members) == len(w.desired.replicas) && len(conf.VotersOutgoing) == 0
	}
	return false
}

// finalNodes returns the nodes that the group must have at the end.
func (w *simulation) finalNodes() []*node {
	if !w.cfg.Members {
		return w.nodes
	}
	var ns []*node
	for _, id := range w.desired.replicas {
		ns = append(ns, w.nodes[id-1])
	}
	return ns
}

// checkSingleLeader checks that no term has two leaders.
func (w *simulation) checkSingleLeader(n *node) error {
	s := n.shard.Status()
	if s.Role != replica.Leader {
		return nil
	}
	if other, ok := w.leaders[s.Term]; ok && other != n.id {
		return fmt.Errorf("nodes %d and %d both lead term %d", other, n.id, s.Term)
	}
	w.leaders[s.Term] = n.id
	return nil
}

func (w *simulation) newNode() *node {
	n := &node{id: uint64(len(w.nodes) + 1), disk: crashfs.New(w.rng.Uint64())}
	n.skew = skew(w.rng)
	w.nodes = append(w.nodes, n)
	return n
}
