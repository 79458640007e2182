package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

type removeRequest struct {
	Node string `json:"node"`
	// AcceptLoss allows a shard that has no quorum without the node to lose events that exist only on lost nodes.
	AcceptLoss bool `json:"accept_loss,omitempty"`
}

// Remove permanently removes a node, running or not, or cancels the addition of a node that has not joined yet. It
// fails if a group would lose its quorum. With acceptLoss, that check applies only to the meta group, and shards
// continue from their surviving replicas.
func (h *Host) Remove(ctx context.Context, node string, acceptLoss bool) error {
	return h.retryAtLeader(ctx, methodRemove, removeRequest{node, acceptLoss})
}

func (h *Host) handleRemove(ctx context.Context, body []byte) (any, error) {
	n, err := decode[removeRequest](body)
	if err != nil {
		return nil, err
	}
	m, err := h.openedMeta()
	if err != nil {
		return nil, err
	}
	select { // Serialize removals. Otherwise each of two concurrent checks would count on the other node.
	case h.removing <- struct{}{}:
		defer func() { <-h.removing }()
	case <-ctx.Done():
		return nil, errs.New(errs.Busy, "another node removal is in progress; retry later")
	}
	member, ok := h.member(n.Node)
	if _, expected := m.IsExpected(n.Node); expected && !ok {
		return struct{}{}, m.RemoveMember(ctx, n.Node, 0, nil)
	}
	founder, absent := h.absent(n.Node)
	if absent && !ok {
		member = meta.Member{Node: n.Node, Replica: founder.Replica}
	} else if !ok {
		return nil, errs.New(errs.NotFound, "node %s not found in the cluster", n.Node).With("node", n.Node)
	}
	check := h.checkRemoval
	if n.AcceptLoss {
		check = h.checkLossyRemoval
	}
	places := map[uint32][]uint64{}
	for _, s := range m.Shards() {
		places[s.Number] = s.Replicas
	}
	checked, err := check(ctx, member)
	if err != nil {
		return nil, err
	}
	// Continue even if the caller stops waiting: the next removal must not be checked until this one is decided.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*meta.LeaderTimeout)
	defer cancel()
	if !ok {
		return struct{}{}, h.removeAbsentFounder(ctx, founder, places, checked...)
	}
	return struct{}{}, m.RemoveMember(ctx, n.Node, member.Replica, places, checked...)
}

func (h *Host) absent(node string) (Founder, bool) {
	absent := h.Absent()
	i := slices.IndexFunc(absent, func(f Founder) bool { return f.Node == node })
	if i < 0 {
		return Founder{}, false
	}
	return absent[i], true
}

// removeAbsentFounder removes a founder that never registered. Only members can be removed, so it registers the founder
// first.
func (h *Host) removeAbsentFounder(ctx context.Context, f Founder, places map[uint32][]uint64, checked ...uint32) error {
	if err := h.meta.PutMember(ctx, meta.Member{Node: f.Node, Replica: f.Replica, Peer: f.Peer, Feature: h.meta.Feature()}); err != nil {
		return err
	}
	return h.meta.RemoveMember(ctx, f.Node, f.Replica, places, checked...)
}

// checkRemoval rejects a removal that would leave a group without a quorum. A removed node stops participating at once,
// so the others must form a quorum of the configuration that still includes it. It returns the groups that passed the
// check.
func (h *Host) checkRemoval(ctx context.Context, member meta.Member) ([]uint32, error) {
	if len(h.meta.Members()) == 1 {
		return nil, errs.New(errs.Conflict, "cannot remove node %s: it is the only node in the cluster; stop it instead", member.Node).With("node", member.Node)
	}
	began, groups := h.o.Clock.Now(), h.groupsWith(member)
	err := forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error { return h.checkGroup(ctx, number, member) })
	if err == nil && h.o.Clock.Now().Sub(began) > removalLockTimeout/2 {
		err = errs.New(errs.Busy, "checking the Raft groups of node %s took too long, and their membership may have changed; retry", member.Node).With("node", member.Node)
	}
	if err == nil {
		return groups, nil
	}
	_ = forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		_, _ = h.requestRemovalLock(ctx, number, 0) // release the removal locks early
		return nil
	})
	return nil, err
}

// checkLossyRemoval is like checkRemoval, but for a permanently lost node: a shard that has no quorum without the node
// continues from its surviving replicas. It fails while the node is reachable, because data loss is then avoidable.
func (h *Host) checkLossyRemoval(ctx context.Context, member meta.Member) ([]uint32, error) {
	if h.isReachable(member.Replica) {
		return nil, errs.New(errs.Conflict, "node %s is reachable, so data loss is avoidable; run gesta cluster remove without --accept-data-loss, or stop the node first if its disk was lost", member.Node).With("node", member.Node)
	}
	if err := h.checkGroup(ctx, metaGroup, member); err != nil {
		return nil, err
	}
	groups := h.groupsWith(member)
	// The first entry is the meta group.
	return groups, forEachGroup(ctx, groups[1:], func(ctx context.Context, number uint32) error {
		err := h.checkGroup(ctx, number, member)
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Conflict {
			return err
		}
		h.o.Logger.Warn("removing a node that the shard needs for quorum; continuing from the surviving replicas, which may lose events", "shard", number, "node", member.Node)
		return h.meta.RescueShard(ctx, number, true, 0)
	})
}

// forEachGroup calls fn for all groups concurrently, since a node may have many replicas and their leaders may be far
// away. The first error cancels the other calls.
func forEachGroup(ctx context.Context, groups []uint32, fn func(context.Context, uint32) error) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var wg sync.WaitGroup
	var once sync.Once
	for _, number := range groups {
		wg.Go(func() {
			if e := fn(ctx, number); e != nil {
				once.Do(func() { err = e })
				stop()
			}
		})
	}
	wg.Wait()
	return err
}

func (h *Host) checkGroup(ctx context.Context, number uint32, member meta.Member) error {
	ms, err := h.lockForRemoval(ctx, number, member.Replica)
	switch {
	case errs.CodeOf(err) == errs.NoLeader:
		return errs.New(errs.Conflict, "%s has no leader, which is required to remove its replica on node %s. %s", groupName(number), member.Node, quorumLossHint(number)).
			With("node", member.Node).With("group", fmt.Sprint(number))
	case err != nil:
		return err
	case !slices.ContainsFunc(ms, func(m replica.Member) bool { return m.ID == member.Replica }):
		return nil
	case isOnlyReplica(ms, member.Replica):
		return errs.New(errs.Conflict, "node %s has the only replica of %s; move it to another node first (gesta shards move). %s", member.Node, groupName(number), quorumLossHint(number)).
			With("node", member.Node).With("group", fmt.Sprint(number))
	case !h.quorumWithout(ctx, number, ms, member.Replica):
		return errs.New(errs.Conflict, "without node %s, %s would lose quorum: too few other voters are reachable and caught up; restore them or add a node first. %s", member.Node, groupName(number), quorumLossHint(number)).
			With("node", member.Node).With("group", fmt.Sprint(number))
	}
	return nil
}

// groupsWith returns the groups that include a node's replica, or are about to. A group from which the replica has
// moved may still count it, and may currently have no leader; the last leader's report is used then. Recently placed
// shards are always included, because their reports may be out of date.
func (h *Host) groupsWith(member meta.Member) []uint32 {
	h.digestReports()
	h.reportsMu.Lock()
	defer h.reportsMu.Unlock()
	numbers := []uint32{metaGroup}
	for _, s := range h.meta.Shards() {
		recent := h.o.Clock.Now().Sub(h.placements[s.Number].at) < 2*silenceTimeout
		if slices.Contains(s.Replicas, member.Replica) || recent ||
			slices.ContainsFunc(h.leaderReports[s.Number].Replicas, func(r ReplicaHealth) bool { return r.Node == member.Node }) {
			numbers = append(numbers, s.Number)
		}
	}
	for _, g := range h.groups() {
		if g.conf.Counts(member.Replica) && !slices.Contains(numbers, g.number) {
			numbers = append(numbers, g.number)
		}
	}
	return numbers
}

// leaderReport is a leader's report on its group, with the time at which it arrived.
type leaderReport struct {
	ShardHealth
	at time.Time
}

// reportedReplicas returns a group's replicas as reported by its newest leader, and whether that report is recent.
func (h *Host) reportedReplicas(number uint32) (rs []ReplicaHealth, known bool) {
	h.digestReports()
	h.reportsMu.Lock()
	defer h.reportsMu.Unlock()
	w := h.leaderReports[number]
	return w.Replicas, len(w.Replicas) > 0 && h.o.Clock.Now().Sub(w.at) <= silenceTimeout
}

// isOnlyReplica reports whether id is the group's only replica.
func isOnlyReplica(ms []replica.Member, id uint64) bool { return len(ms) == 1 && ms[0].ID == id }

// quorumWithout reports whether a group has a quorum if the given voter stops participating but remains in the
// configuration. Voters on nodes that were removed earlier do not participate either.
func (h *Host) quorumWithout(ctx context.Context, group uint32, ms []replica.Member, id uint64) bool {
	voters, active := 0, 0
	for _, m := range ms {
		if m.Learner {
			continue
		}
		if voters++; m.ID != id && h.probeReplica(ctx, m.ID, group) {
			active++
		}
	}
	return active > voters/2
}

func (h *Host) isReachable(id uint64) bool {
	return id == h.id.Replica || id != 0 && h.o.Transport.Connected(id)
}

// inContact reports whether a node is reachable and sends health reports. A node that has removed this one stops
// sending them, although the connection stays up.
func (h *Host) inContact(id uint64) bool {
	h.mu.RLock()
	at := h.peerReports[id].at
	h.mu.RUnlock()
	return h.isReachable(id) && (id == h.id.Replica || h.o.Clock.Now().Sub(at) <= silenceTimeout)
}

// quorumLossHint returns the remedy for a group that has permanently lost its quorum.
func quorumLossHint(number uint32) string {
	if number == metaGroup {
		return "If a majority of nodes is permanently lost, see gesta recover"
	}
	return "If a majority of its nodes is permanently lost, remove them with --accept-data-loss"
}

func groupName(number uint32) string {
	if number == metaGroup {
		return "the meta group"
	}
	return fmt.Sprintf("shard %d", number)
}
