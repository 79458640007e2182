package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// firstShard is the number of a cluster's initial shard.
const firstShard = 1

// leaderlessTimeout is how long a starting node waits for a leaderless group after another group has shown that
// elections can succeed. An election takes about a second.
const leaderlessTimeout = 5 * time.Second

// startupProgress tracks the groups that a starting node still has to catch up with.
type startupProgress struct {
	behind map[uint32]bool // groups whose local replica has not caught up yet
	since  time.Time       // when the first group caught up
}

// trackStartup waits in the background until every local replica has caught up once. The node is not ready until then,
// so that a rolling restart does not stop the next node while appends depend on entries that this one lacks.
func (h *Host) trackStartup() {
	numbers := append(slices.Collect(maps.Keys(h.locals())), metaGroup)
	if _, founded := h.meta.Shard(firstShard); !founded {
		numbers = append(numbers, firstShard) // not created yet
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, number := range numbers {
		h.startup.behind[number] = true
		h.running.Go(func() { h.trackCatchUp(number) })
	}
}

func (h *Host) trackCatchUp(number uint32) {
	done, caught := h.waitCaughtUp(number)
	for !done {
		select {
		case <-h.context.Done():
			return
		case <-time.After(reconcileInterval):
		}
		done, caught = h.waitCaughtUp(number)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.startup.behind, number)
	if caught && h.startup.since.IsZero() {
		h.startup.since = h.o.Clock.Now()
	}
}

// waitCaughtUp waits until a group's local replica has every entry that was committed at the time of the call. It does
// not wait for a replica that has moved, has stopped or is not a voter, because no append depends on it.
func (h *Host) waitCaughtUp(number uint32) (done, caught bool) {
	if number == metaGroup {
		caught = h.meta.Refresh(h.context) == nil
		running, _ := h.meta.Ready()
		return caught || !running, caught
	}
	sh, known := h.meta.Shard(number)
	if known && !slices.Contains(sh.Replicas, h.id.Replica) {
		return true, false
	}
	s := h.Local(number)
	if s == nil {
		return h.Stopped(number) != nil, false
	}
	if !slices.Contains(s.Status().Conf.Voters, h.id.Replica) {
		return true, false
	}
	caught = s.Barrier(h.context) == nil
	return caught || h.Local(number) == s && !s.Running(), caught
}

// Ready reports whether this node can serve requests, and if not, why. It considers only this node. A leaderless shard
// does not count, because otherwise no node would be left to serve the other shards.
func (h *Host) Ready() (bool, []string) {
	m, err := h.openedMeta()
	if err != nil {
		return false, []string{err.Error()}
	}
	if reason := h.secededReasons(); len(reason) > 0 {
		return false, reason
	}
	var reason []string
	switch {
	case h.Alone():
		reason = h.groupProblems() // no other node can serve these groups
	case h.isIsolated():
		reason = append(reason, h.isolationReason(m.Size()))
	default:
		reason = append(h.catchUpReasons(), h.stoppedReplicaReasons()...)
		// The next node to restart would dial the old address.
		if o, known := m.Member(h.id.Replica); known && o.Peer != h.o.Self.Peer {
			reason = append(reason, "new peer address "+h.o.Self.Peer+" is not registered with the leader yet")
		}
	}
	return len(reason) == 0, reason
}

// secededReasons describes the members that gesta recover turned into separate clusters. Such a cluster supersedes this
// one, so clients should go there.
func (h *Host) secededReasons() (reason []string) {
	for _, id := range h.others() {
		if node := h.name(id); h.o.Transport.Seceded(id) {
			reason = append(reason, fmt.Sprintf("node %s was split into a new cluster by gesta recover. Stop this node and join it to that cluster with an empty data directory; to keep this cluster instead, stop node %s and remove it here (gesta cluster remove %s)", node, node, node))
		}
	}
	return reason
}

// groupProblems describes the problems of the local groups.
func (h *Host) groupProblems() (reason []string) {
	if err := h.meta.Stopped(); err != nil {
		reason = append(reason, fmt.Sprintf("meta group stopped: %v", err))
	}
	for _, s := range h.locals() {
		_, reasons := s.Ready()
		reason = append(reason, reasons...)
	}
	h.mu.RLock()
	for number, s := range h.stopped {
		reason = append(reason, fmt.Sprintf("shard %d stopped: %v", number, s.reason))
	}
	h.mu.RUnlock()
	slices.Sort(reason)
	return slices.Compact(reason)
}

// stoppedReplicaReasons describes the groups that other nodes serve while the local replica is stopped. A rolling
// restart or replacement must not proceed in that state.
func (h *Host) stoppedReplicaReasons() (reason []string) {
	leaders := *h.leaders.Load()
	groups := []uint32{metaGroup}
	for _, sh := range h.meta.Shards() {
		groups = append(groups, sh.Number)
	}
	for _, number := range groups {
		if err := h.Stopped(number); err != nil && leaders[number] != 0 {
			reason = append(reason, fmt.Sprintf("%s stopped on this node: %v", groupName(number), err))
		}
	}
	return reason
}

// catchUpReasons describes the groups that this node still has to catch up with.
func (h *Host) catchUpReasons() (reason []string) {
	h.mu.RLock()
	behind, since := slices.Sorted(maps.Keys(h.startup.behind)), h.startup.since
	h.mu.RUnlock()
	unserved := !since.IsZero() && h.o.Clock.Now().Sub(since) > leaderlessTimeout
	for _, number := range behind {
		if leader, open := h.leaderOf(number); leader != 0 || !open || !unserved {
			reason = append(reason, "node is still catching up with "+groupName(number))
		}
	}
	return reason
}

// leaderOf returns a group's leader according to the local replica, and whether that replica is open.
func (h *Host) leaderOf(number uint32) (leader uint64, open bool) {
	if number == metaGroup {
		return h.meta.Status().Leader, true
	}
	s := h.Local(number)
	if s == nil {
		return 0, false
	}
	return s.Leader(), true
}

// isolationReason explains why this node is isolated and suggests a remedy.
func (h *Host) isolationReason(size int) string {
	reachable := false
	var causes []string
	for _, n := range h.Nodes() {
		switch {
		case n.Self:
		case n.Link.Reason != "":
			causes = append(causes, fmt.Sprintf("%s at %s: %s", n.Member.Node, n.Link.Addr, n.Link.Reason))
		default:
			reachable = reachable || h.isReachable(n.Member.Replica)
		}
	}
	if reachable {
		return fmt.Sprintf("other nodes are reachable but cannot connect to this node at %s; check its --peer-advertise, its certificate and the network, and see their status for details", h.o.Self.Peer)
	}
	reason := fmt.Sprintf("no leader, and too few of the cluster's %d nodes are reachable; start them, or check the network", size)
	if len(causes) > 0 {
		reason += " (" + strings.Join(causes, "; ") + ")"
	}
	return reason
}

// isIsolated reports whether this node cannot route any request: it is in contact with neither the leader of any group
// nor a majority of nodes, which would soon elect one.
func (h *Host) isIsolated() bool {
	leaders := slices.Collect(maps.Values(*h.leaders.Load()))
	for _, g := range h.groups() {
		leaders = append(leaders, g.status.Leader)
	}
	if slices.ContainsFunc(leaders, h.inContact) {
		return false
	}
	others, near := h.others(), 1
	for _, id := range others {
		if h.inContact(id) {
			near++
		}
	}
	return 2*near <= len(others)+1
}
