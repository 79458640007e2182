package cli

import (
	"strings"

	"github.com/gesta-db/gesta/client"
)

type shardsReplicateCmd struct {
	remote   `embed:""`
	output   `embed:""`
	waitFlag `embed:""`
	Shard    uint32 `arg:"" name:"shard" help:"Shard number."`
	Replicas uint32 `arg:"" name:"replicas" help:"Replication factor: 1, 3 or 5."`
}

// Help returns the detailed help for gesta shards replicate.
func (shardsReplicateCmd) Help() string {
	return `New replicas catch up before they become voters. If there are too few nodes, the remaining replicas are added as nodes join. When the
factor is reduced, replicas on draining nodes are removed first, then those on unreachable nodes. The command waits for the change to
complete. It fails if the shard is already being reconfigured or has no quorum.`
}

func (c *shardsReplicateCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.ReplicateShard(a.ctx, c.Shard, c.Replicas)
	if err != nil {
		return a.nodeHint(withFlagName(err, "factor", "REPLICAS"))
	}
	if !c.json() {
		a.note("%s is now assigned to %s", groupText(c.Shard), strings.Join(s.NodeIDs, ", "))
	}
	if have := len(s.NodeIDs); have < int(c.Replicas) {
		a.note("not enough nodes are available for %d replicas; the rest are added as nodes join", c.Replicas)
	}
	if until := c.condition(replicatedOn(s)); until != nil {
		if _, err := a.await(server, c.output, until); err != nil {
			return err
		}
	}
	if c.json() {
		return a.printJSON(s)
	}
	return nil
}

// replicatedOn returns a condition that is met when a shard has at least the replicas assigned in s, and no more than
// its replication factor.
func replicatedOn(s client.Shard) func(client.ClusterStatus) (bool, string) {
	return func(now client.ClusterStatus) (bool, string) {
		for _, g := range now.Groups {
			if g.Shard == s.Shard {
				has := len(g.Voters) + len(g.Learners)
				return g.Settled && has >= len(s.NodeIDs) && has <= int(s.Factor), groupStateText(g)
			}
		}
		return false, "the status of " + groupText(s.Shard) + " is not available yet"
	}
}
