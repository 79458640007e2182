package testcluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// quietPeriod exceeds the intervals at which nodes save checkpoints, exchange reports and move leaders.
const quietPeriod = 3 * time.Second

// Await polls until condition returns true. After testkit.Timeout, it fails the test and describes the cluster.
func (c *Cluster) Await(description string, condition func() bool) {
	c.t.Helper()
	await(c.t, c.nodes, description, condition)
}

// Await is like Cluster.Await.
func (n *Node) Await(description string, condition func() bool) {
	n.t.Helper()
	await(n.t, []*Node{n}, description, condition)
}

func await(t testing.TB, nodes []*Node, description string, condition func() bool) {
	t.Helper()
	if !testkit.Poll(condition) {
		t.Fatalf("timed out after %v waiting until %s\n%s", testkit.Timeout, description, describe(nodes))
	}
}

// awaitNoError is like await, but its failure also reports the last error of check.
func awaitNoError(t testing.TB, nodes []*Node, description string, check func() error) {
	t.Helper()
	var err error
	testkit.Poll(func() bool {
		err = check()
		return err == nil
	})
	if err != nil {
		t.Fatalf("timed out after %v waiting until %s: %v\n%s", testkit.Timeout, description, err, describe(nodes))
	}
}

// describe returns each running node's readiness, Raft groups and problems.
func describe(nodes []*Node) string {
	var b strings.Builder
	for _, n := range nodes {
		if n.Node == nil {
			continue
		}
		ready, checks := n.Gateway().Ready()
		fmt.Fprintf(&b, "%s: ready %v %+v\n", n.Name, ready, checks)
		for _, group := range n.Host().Groups() {
			fmt.Fprintf(&b, "    group %+v\n", group)
		}
		for _, problem := range n.Internals().Health.Problems() {
			fmt.Fprintf(&b, "    problem %+v\n", problem)
		}
	}
	return b.String()
}

// Settle waits until no running node has written to its disk for three seconds. Elections, replication, deliveries,
// sealing and rewrites all end in a write. In virtual time, work that only needs the CPU, such as updating a view, has
// then finished too. Work that is scheduled for later, such as a timer or a retry after a long backoff, has not.
func (c *Cluster) Settle() {
	c.t.Helper()
	settle(c.t, c.Running())
}

// Settle is like Cluster.Settle.
func (n *Node) Settle() {
	n.t.Helper()
	settle(n.t, []*Node{n})
}

func settle(t testing.TB, nodes []*Node) {
	t.Helper()
	var seen uint64
	quietSince := time.Now()
	await(t, nodes, "background work has settled", func() bool {
		var changes uint64
		for _, n := range nodes {
			changes += n.disk.changes.Load()
		}
		if changes != seen {
			seen = changes
			quietSince = time.Now()
		}
		return time.Since(quietSince) >= quietPeriod
	})
}

// checkReady returns an error with the failed check if the node is not ready.
func (n *Node) checkReady() error {
	_, checks := n.Gateway().Ready()
	for _, check := range checks {
		if !check.OK {
			return fmt.Errorf("the check %q fails: %s", check.Name, check.Reason)
		}
	}
	return nil
}

// checkFormed returns an error unless the members have registered and are in contact, and every shard has its preferred
// leader.
func (c *Cluster) checkFormed() error {
	for _, n := range c.Running() {
		host := n.Host()
		switch {
		case slices.ContainsFunc(host.Nodes(), func(other cluster.Node) bool { return other.Unresponsive }):
			return fmt.Errorf("%s is not in contact with all members", n.Name)
		case !n.HasShards(1):
			return fmt.Errorf("%s has not opened its shards", n.Name)
		}
		for _, shard := range host.Meta().Shards() {
			leader := c.agreedLeader(shard.Number)
			if leader == "" {
				return fmt.Errorf("the replicas of shard %d do not agree on a leader", shard.Number)
			}
			// Of two replicas, only one votes, so the preferred one may be unable to lead.
			if preferred := host.Name(shard.Leader); shard.Leader != 0 && len(shard.Replicas) != 2 && leader != preferred {
				return fmt.Errorf("the leadership of shard %d has not moved from %s to %s", shard.Number, leader, preferred)
			}
		}
	}
	return nil
}

// HasShards reports whether the node knows at least count shards, and has opened the replicas that are placed on it.
func (n *Node) HasShards(count int) bool {
	host := n.Host()
	shards := host.Meta().Shards()
	for _, shard := range shards {
		if slices.Contains(shard.Replicas, host.Identity().Replica) && host.Local(shard.Number) == nil {
			return false
		}
	}
	return len(shards) >= count
}

// Leader waits until the running replicas of a shard agree on a leader that is running, and returns its name.
func (c *Cluster) Leader(shard uint32) (name string) {
	c.t.Helper()
	c.Await(fmt.Sprintf("all nodes agree on the leader of shard %d", shard), func() bool {
		name = c.agreedLeader(shard)
		return name != ""
	})
	return name
}

func (c *Cluster) agreedLeader(shard uint32) (name string) {
	running := c.Running()
	for _, n := range running {
		replica := n.Host().Local(shard)
		if replica == nil {
			continue
		}
		leader := n.Host().Name(replica.Status().Leader)
		isRunning := slices.ContainsFunc(running, func(n *Node) bool { return n.Name == leader })
		if !isRunning || (name != "" && leader != name) {
			return ""
		}
		name = leader
	}
	return name
}

// PinLeader makes a shard's current leader its preferred leader, so that rebalancing does not move it, and returns it.
func (c *Cluster) PinLeader(shard uint32) (name string) {
	c.t.Helper()
	c.Await(fmt.Sprintf("the leader of shard %d is pinned", shard), func() bool { // the meta group may have no leader yet
		name = c.Leader(shard)
		return c.Host(name).TransferShard(Context(c.t), shard, name) == nil
	})
	c.Await(fmt.Sprintf("%s leads shard %d", name, shard), func() bool { return c.agreedLeader(shard) == name })
	return name
}

// AwaitVoters waits until every running replica of a shard has exactly the named nodes as its voters.
func (c *Cluster) AwaitVoters(shard uint32, names ...string) {
	c.t.Helper()
	c.Await(fmt.Sprintf("the voters of shard %d are %v", shard, names), func() bool {
		replicas := slices.DeleteFunc(c.Running(), func(n *Node) bool { return n.Host().Local(shard) == nil })
		disagrees := func(n *Node) bool { return !n.hasVoters(shard, names) }
		return len(replicas) > 0 && !slices.ContainsFunc(replicas, disagrees)
	})
}

func (n *Node) hasVoters(shard uint32, names []string) bool {
	replica := n.Host().Local(shard)
	if replica == nil {
		return false
	}
	conf := replica.Status().Conf
	found := 0
	for _, member := range n.Host().Meta().Members() {
		if slices.Contains(names, member.Node) && slices.Contains(conf.Voters, member.Replica) {
			found++
		}
	}
	return found == len(names) && len(conf.Voters) == len(names) && len(conf.VotersOutgoing) == 0
}
