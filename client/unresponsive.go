package client

import (
	"context"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

const (
	// maxUnresponsiveCount limits how often a lane doubles the time that it waits for a reply before failing over. The time
	// doubles after each failover, because all nodes may be slow.
	maxUnresponsiveCount = 3
	// leaderProbeTimeout is how long an unresponsive node has to return the cluster status.
	leaderProbeTimeout = 500 * time.Millisecond
)

// checkUnresponsive probes a node that has pending calls and has not responded in time, because it may be frozen,
// partitioned or gone. If no other node is reachable, the lane keeps waiting as long as the connection works: the node
// may be the last one running and eventually report that it has no leader. l.mu must be held.
func (l *lane) checkUnresponsive(s *session, now time.Time) {
	if s.probing || s.silent || s.idle() {
		return
	}
	if silence := now.Sub(s.lastResponse); silence <= l.rpc.silence<<l.unresponsiveCount {
		// It is too early to leave the node, but a probe distinguishes a dead connection from a slow handler.
		if silence > hedgeDelay && now.Sub(s.lastCheck) > hedgeDelay {
			s.lastCheck = now
			l.client.background.Go(func() { l.client.checkConnection(s.node) })
		}
		return
	}
	s.probing = true
	others := l.client.nodes.others(s.node)
	l.client.background.Go(func() {
		l.resolveUnresponsive(s, len(others) == 0 || l.explainsSilence(s.node, others))
		l.client.checkConnection(s.node)
	})
}

// resolveUnresponsive closes a silent session, unless its calls would merely wait elsewhere. Only its node can
// eventually confirm that nothing was written, so failing over makes the outcomes unknown.
func (l *lane) resolveUnresponsive(s *session, keepWaiting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	s.probing = false
	switch {
	case !slices.Contains(l.sessions, s) || s.idle() || now.Sub(s.lastResponse) <= l.rpc.silence<<l.unresponsiveCount: // closed or responded meanwhile
	case keepWaiting:
		s.lastResponse = now
	default:
		s.silent = true
		l.unresponsiveCount = min(l.unresponsiveCount+1, maxUnresponsiveCount)
		s.cancel()
	}
}

// explainsSilence reports whether an election or a slow handler, rather than a fault of n, can explain why its calls
// are stalled. n must respond, and no other node may know a leader that n does not.
func (l *lane) explainsSilence(n *node, others []*node) bool {
	ctx, cancel := context.WithTimeout(context.WithValue(l.client.ctx, internalCall{}, true), leaderProbeTimeout)
	defer cancel()
	leaders := map[uint32]string{} // of the shards that can explain the silence
	for _, g := range fetchGroups(ctx, n) {
		if g.Leader == "" || l.rpc.awaitsHandlers {
			leaders[g.Shard] = g.Leader
		}
	}
	if len(leaders) == 0 {
		return false
	}
	status := make([][]ClusterGroup, len(others))
	var asking sync.WaitGroup
	for i, m := range others {
		asking.Go(func() { status[i] = fetchGroups(ctx, m) })
	}
	asking.Wait()
	return !slices.ContainsFunc(slices.Concat(status...), func(g ClusterGroup) bool {
		leader, relevant := leaders[g.Shard]
		return relevant && g.Leader != "" && g.Leader != leader
	})
}

// fetchGroups returns n's view of the Raft groups, or nil if the call fails.
func fetchGroups(ctx context.Context, n *node) []ClusterGroup {
	m, err := gestav1.NewClusterClient(n.conn).Status(ctx, &gestav1.ClusterStatusRequest{})
	if err != nil {
		return nil
	}
	return clusterOf(m).Groups
}
