package client

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

const (
	// discoveryRetryInterval is the initial delay between refreshes while a shard has no leader. It is a fraction of an
	// election.
	discoveryRetryInterval = 100 * time.Millisecond
	// discoveryInterval is the delay between refreshes while the client is in use, since leadership can move without a
	// failure.
	discoveryInterval = 2 * time.Second
	// discoveryTimeout limits one refresh.
	discoveryTimeout = time.Second
	// maxNodes limits the number of known nodes.
	maxNodes = 64
)

// runDiscovery refreshes the client's view of the cluster on request, and periodically while the client is in use.
func (c *Client) runDiscovery() {
	tick := time.NewTimer(discoveryInterval)
	defer tick.Stop()
	rest, again := discoveryInterval, false
	for {
		wanted, used := false, false
		select {
		case <-c.ctx.Done():
			return
		case <-c.nodes.refresh:
			wanted = true
		case <-tick.C:
			used = c.busy()
		}
		switch {
		case wanted:
			again, rest = c.refreshCluster(), discoveryRetryInterval
		case again, used:
			again, rest = c.refreshCluster(), min(2*rest, discoveryInterval)
		}
		if !again {
			rest = discoveryInterval
		}
		again = again && rest < discoveryInterval // an idle client eventually stops retrying
		tick.Reset(rest)
	}
}

// busy reports whether the client has sent appends or commands since the previous call of busy.
func (c *Client) busy() bool {
	appends, executes := c.appends.busy(), c.executes.busy()
	return appends || executes
}

// refreshCluster fetches the cluster's status and updates the nodes and routes. It returns true if it should be retried
// soon, because a leader is unknown or not yet reachable.
func (c *Client) refreshCluster() (again bool) {
	if rehearsing() {
		return false
	}
	c.refreshing <- struct{}{}
	defer func() { <-c.refreshing }()
	ctx, cancel := context.WithTimeout(context.WithValue(c.ctx, internalCall{}, true), discoveryTimeout)
	defer cancel()
	n := c.nodes.current()
	m, err := gestav1.NewClusterClient(n.conn).Status(ctx, &gestav1.ClusterStatusRequest{})
	if err != nil {
		e, _ := errorOf(n.addr, err)
		if e.retryable() {
			c.nodes.stopUsing(n)
		}
		return e.retryable()
	}
	s := clusterOf(m)
	c.affinity.pin(s.ClusterID)
	if len(s.Nodes) < 2 {
		return false // for a single node, the configured address is more reliable than the advertised one
	}
	dropped := c.nodes.update(s, c.dial)
	for _, n := range dropped {
		n.conn.Close() // fails only if already closed
	}
	c.verifyNodes(ctx, s)
	leaders, all := c.nodes.updateLeaders(s)
	c.appends.updateRoutes(ctx, n, leaders)
	return !all
}

// dial returns a node for a discovered address, or nil if this client cannot use the address.
func (c *Client) dial(addr string) *node {
	host, _, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err != nil || host == "" || ip != nil && ip.IsUnspecified() {
		return nil
	}
	if _, may := c.tokens.sentTo(host, c.opts.TLS != nil); !may {
		return nil
	}
	conn, err := newConnection(addr, c.opts, c.affinity, c.tokens)
	if err != nil {
		return nil
	}
	return &node{addr: addr, conn: conn, discovered: true}
}

// update reconciles the known nodes with the cluster's members. It returns the nodes that are no longer members.
func (ns *nodes) update(status ClusterStatus, dial func(addr string) *node) (dropped []*node) {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.closed {
		return nil
	}
	member := map[string]bool{}
	for _, t := range status.Nodes {
		member[t.GRPCAddress] = true
		if ns.find(t.GRPCAddress) == nil && len(ns.all) < maxNodes {
			if n := dial(t.GRPCAddress); n != nil {
				ns.all = append(ns.all, n)
			}
		}
	}
	ns.all = slices.DeleteFunc(ns.all, func(n *node) bool {
		gone := n.discovered && !member[n.addr]
		if gone {
			n.removed.Store(true)
			dropped = append(dropped, n)
		}
		return gone
	})
	for _, n := range dropped {
		if ns.inUse == n {
			ns.inUse = ns.all[0]
		}
		if ns.leader == n {
			ns.leader = nil
		}
	}
	for _, n := range ns.all {
		n.conn.Connect() // connect in advance, for fast failover
	}
	return dropped
}

// find returns the node with the given address, or nil. ns.mu must be held.
func (ns *nodes) find(addr string) *node {
	if i := slices.IndexFunc(ns.all, func(n *node) bool { return n.addr == addr }); i >= 0 {
		return ns.all[i]
	}
	return nil
}

// verifyNodes checks the identity of discovered nodes, because an advertised address may lead to a different server
// from the client's network.
func (c *Client) verifyNodes(ctx context.Context, status ClusterStatus) {
	var asking sync.WaitGroup
	for _, t := range status.Nodes {
		n := c.nodes.unverified(t.GRPCAddress)
		if n == nil || t.State == "silent" {
			continue
		}
		asking.Go(func() {
			m, err := gestav1.NewNodeClient(n.conn).Status(ctx, &gestav1.StatusRequest{})
			if err == nil && m.GetClusterId() == status.ClusterID && m.GetNodeId() == t.NodeID && c.tokens.validAt(m) {
				c.nodes.mu.Lock()
				n.verified = true
				c.nodes.mu.Unlock()
			}
		})
	}
	asking.Wait()
}

// unverified returns the discovered node at addr if its identity has not been verified yet, and nil otherwise.
func (ns *nodes) unverified(addr string) *node {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if n := ns.find(addr); n != nil && n.discovered && !n.verified {
		return n
	}
	return nil
}

// updateLeaders records the shard leaders and returns the usable ones. all is false if any shard's leader is unknown or
// unusable.
func (ns *nodes) updateLeaders(status ClusterStatus) (leaders map[uint32]*node, all bool) {
	led := leadersOf(status)
	ns.mu.Lock()
	was := ns.leader
	moved := false
	leaders, all = map[uint32]*node{}, len(led) > 0
	for shard, addr := range led {
		n := ns.find(addr)
		if n == nil || !n.usable() {
			all = false
			continue
		}
		leaders[shard] = n
		moved = moved || !n.isLeader
		n.isLeader = true
	}
	for _, n := range ns.all {
		n.isLeader = n.isLeader && contains(leaders, n)
	}
	if n := ns.find(mainLeader(led)); n != nil && n.usable() {
		ns.leader = n
	}
	moved = moved || ns.leader != was
	ns.mu.Unlock()
	if moved {
		ns.onLeaderChange()
	}
	return leaders, all
}

func contains(leaders map[uint32]*node, n *node) bool {
	for _, l := range leaders {
		if l == n {
			return true
		}
	}
	return false
}

// leadersOf returns the address of each shard's leader, or "" if it is unknown. It trusts the replica with the highest
// term, since other reports may be stale.
func leadersOf(s ClusterStatus) map[uint32]string {
	newest, addrs := map[uint32]ClusterReplica{}, map[string]string{}
	for _, n := range s.Nodes {
		if n.State != "silent" {
			addrs[n.NodeID] = n.GRPCAddress
		}
		for _, r := range n.Replicas {
			if was, ok := newest[r.Shard]; r.Shard > 0 && (!ok || r.Term > was.Term || r.Term == was.Term && was.Leader == "") {
				newest[r.Shard] = r
			}
		}
	}
	led := map[uint32]string{}
	for shard, r := range newest {
		led[shard] = addrs[r.Leader]
	}
	return led
}

// mainLeader returns the address of the node that leads the most shards, or "" if no leader is known. The lowest shard
// number breaks ties.
func mainLeader(led map[uint32]string) (best string) {
	count, first := map[string]int{}, map[string]uint32{}
	for shard, addr := range led {
		count[addr]++
		if f, ok := first[addr]; !ok || shard < f {
			first[addr] = shard
		}
	}
	for addr, n := range count {
		if addr != "" && (best == "" || n > count[best] || n == count[best] && first[addr] < first[best]) {
			best = addr
		}
	}
	return best
}
