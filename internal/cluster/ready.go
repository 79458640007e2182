package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// leaderlessTimeout is how long a starting node waits for a leaderless group after another group has shown that
// elections can succeed. An election takes about a second.
const leaderlessTimeout = 5 * time.Second

// readiness decides whether this node can serve requests. It owns the progress of catching up after a start.
type readiness struct {
	o        *Options
	life     *lifecycle
	roster   *roster
	health   *healthTracker
	replicas *replicaSet
	groups   *groupTracker
	stalls   *stallTracker

	mu      sync.RWMutex
	startup startupProgress
}

// startupProgress tracks the groups that a starting node still has to catch up with.
type startupProgress struct {
	behind map[uint32]bool // groups whose local replica has not caught up yet
	since  time.Time       // when the first group caught up
}

// trackStartup waits in the background until every local replica has caught up once. The node is not ready until then,
// so that a rolling restart does not stop the next node while appends depend on entries that this one lacks.
func (rd *readiness) trackStartup() {
	numbers := append(slices.Collect(maps.Keys(rd.replicas.openReplicas())), metaGroup)
	if _, bootstrapped := rd.roster.meta.Shard(firstShard); !bootstrapped {
		numbers = append(numbers, firstShard) // not created yet
	}
	rd.mu.Lock()
	defer rd.mu.Unlock()
	for _, number := range numbers {
		rd.startup.behind[number] = true
		rd.life.running.Go(func() { rd.trackCatchUp(number) })
	}
}

// trackCatchUp waits until a group's local replica has caught up, or no longer needs to, and records that in the
// startup progress.
func (rd *readiness) trackCatchUp(number uint32) {
	done, caughtUp := rd.waitCaughtUp(number)
	for !done {
		if retry.Sleep(rd.life.ctx, reconcileInterval) != nil {
			return
		}
		done, caughtUp = rd.waitCaughtUp(number)
	}
	rd.mu.Lock()
	defer rd.mu.Unlock()
	delete(rd.startup.behind, number)
	if caughtUp && rd.startup.since.IsZero() {
		rd.startup.since = rd.o.Clock.Now()
	}
}

// waitCaughtUp waits until a group's local replica has every entry that was committed at the time of the call, and then
// returns true for both results. It does not wait for a replica that has moved, has stopped or is not a voter, because
// no append depends on it; only done is true then. If done is false, the caller should retry.
func (rd *readiness) waitCaughtUp(number uint32) (done, caughtUp bool) {
	if number == metaGroup {
		caughtUp = rd.roster.meta.Refresh(rd.life.ctx) == nil
		running, _ := rd.roster.meta.Ready()
		return caughtUp || !running, caughtUp
	}
	sh, known := rd.roster.meta.Shard(number)
	if known && !slices.Contains(sh.Replicas, rd.roster.self) {
		return true, false
	}
	s := rd.replicas.Local(number)
	if s == nil {
		return rd.replicas.Stopped(number) != nil, false
	}
	if !slices.Contains(s.Status().Conf.Voters, rd.roster.self) {
		return true, false
	}
	caughtUp = s.Barrier(rd.life.ctx) == nil
	return caughtUp || rd.replicas.Local(number) == s && !s.Running(), caughtUp
}

// Ready reports whether this node can serve requests, and if not, why. It considers only this node. A leaderless shard
// does not count, because otherwise no node would be left to serve the other shards.
func (rd *readiness) Ready() (bool, []string) {
	m, err := rd.roster.openedMeta()
	if err != nil {
		return false, []string{err.Error()}
	}
	if reason := rd.recoveredMemberReasons(); len(reason) > 0 {
		return false, reason
	}
	var reason []string
	switch {
	case rd.roster.IsSingleNode():
		reason = rd.replicas.groupProblems() // no other node can serve these groups
	case rd.isIsolated() && !rd.outlivedQuorum():
		reason = append(reason, rd.isolationReason(m.MemberCount()))
	default:
		reason = slices.Concat(rd.catchUpReasons(), rd.stoppedReplicaReasons(), rd.stalls.unreadableReasons())
		// The next node to restart would dial the old address.
		if o, known := m.Member(rd.roster.self); known && o.Peer != rd.o.Self.Peer {
			reason = append(reason, "new peer address "+rd.o.Self.Peer+" is not registered with the leader yet")
		}
	}
	reason = append(reason, rd.levelReasons()...)
	return len(reason) == 0, reason
}

// recoveredMemberReasons describes the members that gesta recover turned into separate clusters. Such a cluster
// supersedes this one, so clients should go there.
func (rd *readiness) recoveredMemberReasons() (reason []string) {
	for _, id := range rd.roster.others() {
		if node := rd.roster.displayName(id); rd.o.Transport.LeftByRecovery(id) {
			reason = append(reason, fmt.Sprintf("node %s was split into a new cluster by gesta recover. Stop this node and join it to that cluster with an empty data directory; to keep this cluster instead, stop node %s and remove it here (gesta cluster remove %s)", node, node, node))
		}
	}
	return reason
}

// stoppedReplicaReasons describes the groups that other nodes serve while the local replica is stopped. A rolling
// restart or replacement must not proceed in that state.
func (rd *readiness) stoppedReplicaReasons() (reason []string) {
	leaders := rd.health.reportedLeaders()
	groups := []uint32{metaGroup}
	for _, sh := range rd.roster.meta.Shards() {
		groups = append(groups, sh.Number)
	}
	for _, number := range groups {
		if err := rd.replicas.Stopped(number); err != nil && leaders[number] != 0 {
			reason = append(reason, fmt.Sprintf("%s stopped on this node: %v", groupName(number), err))
		}
	}
	return reason
}

// catchUpReasons describes the groups that this node still has to catch up with.
func (rd *readiness) catchUpReasons() (reason []string) {
	rd.mu.RLock()
	behind, since := slices.Sorted(maps.Keys(rd.startup.behind)), rd.startup.since
	rd.mu.RUnlock()
	unserved := !since.IsZero() && rd.o.Clock.Now().Sub(since) > leaderlessTimeout
	for _, number := range behind {
		if leader, open := rd.replicas.leaderOf(number); leader != 0 || !open || !unserved {
			reason = append(reason, "node is still catching up with "+groupName(number))
		}
	}
	return reason
}

// isolationReason explains why this node is isolated and suggests a remedy.
func (rd *readiness) isolationReason(size int) string {
	reachable := false
	var causes []string
	for _, n := range rd.health.Nodes() {
		switch {
		case n.Self:
		case n.Link.Reason != "":
			causes = append(causes, fmt.Sprintf("%s at %s: %s", n.Member.Node, n.Link.Addr, n.Link.Reason))
		default:
			reachable = reachable || rd.roster.isReachable(n.Member.Replica)
		}
	}
	if reachable {
		return fmt.Sprintf("other nodes are reachable but cannot connect to this node at %s; check its --peer-advertise, its certificate and the network, and see their status for details", rd.o.Self.Peer)
	}
	reason := fmt.Sprintf("no leader, and too few of the cluster's %d nodes are reachable; start them, or check the network", size)
	if len(causes) > 0 {
		reason += " (" + strings.Join(causes, "; ") + ")"
	}
	return reason
}

// isIsolated reports whether this node cannot route any request: it is in contact with neither the leader of any group
// nor a majority of nodes, which would soon elect one.
func (rd *readiness) isIsolated() bool {
	leaders := slices.Collect(maps.Values(rd.health.reportedLeaders()))
	for _, g := range rd.groups.local() {
		leaders = append(leaders, g.status.Leader)
	}
	if slices.ContainsFunc(leaders, rd.health.inContact) {
		return false
	}
	others, inContact := rd.roster.others(), 1
	for _, id := range others {
		if rd.health.inContact(id) {
			inContact++
		}
	}
	return 2*inContact <= len(others)+1
}

// outlivedQuorum reports whether this node had caught up, and so many members are known to have stopped that the rest
// are no majority. Its isolation then has no local cause, and no other node would serve its clients better.
func (rd *readiness) outlivedQuorum() bool {
	rd.mu.RLock()
	caughtUp := len(rd.startup.behind) == 0 && !rd.startup.since.IsZero()
	rd.mu.RUnlock()
	others, stopped := rd.roster.others(), 0
	for _, id := range others {
		if rd.o.Transport.PeerStopped(id) {
			stopped++
		}
	}
	return caughtUp && 2*stopped >= len(others)+1
}
