package clustercmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

type shardsReplicateCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Shard              uint32 `arg:"" name:"shard" help:"Shard number."`
	Replicas           uint32 `arg:"" name:"replicas" help:"Replication factor: 1, 3 or 5."`
}

// Help returns the detailed help for gesta shards replicate.
func (shardsReplicateCmd) Help() string {
	return `New replicas catch up before they become voters. If there are too few nodes, the remaining replicas are added as nodes join. When the
factor is reduced, replicas on draining nodes are removed first, then those on unreachable nodes. The command waits for the change to
complete. It fails if the shard is already being reconfigured or has no quorum.`
}

func (c *shardsReplicateCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.ReplicateShard(a.Ctx, c.Shard, c.Replicas)
	if err != nil {
		return nodeHint(a, command.WithFlagName(err, "factor", "REPLICAS"))
	}
	if !c.JSON() {
		a.Note("%s is now assigned to %s", GroupText(c.Shard), strings.Join(s.NodeIDs, ", "))
	}
	if have := len(s.NodeIDs); have < int(c.Replicas) {
		a.Note("not enough nodes are available for %d replicas; the rest are added as nodes join", c.Replicas)
	}
	if until := c.condition(replicatedOn(s)); until != nil {
		if _, err := await(a, server, c.OutputFlag, until); err != nil {
			return err
		}
	}
	if c.JSON() {
		return a.PrintJSON(s)
	}
	return nil
}

// replicatedOn returns a condition that is met when a shard has at least the replicas assigned in s, and no more than
// its replication factor.
func replicatedOn(s client.Shard) condition {
	return func(now client.ClusterStatus) (bool, string, error) {
		for _, g := range now.Groups {
			if g.Shard == s.Shard {
				has := len(g.Voters) + len(g.Learners)
				return g.Settled && has >= len(s.NodeIDs) && has <= int(s.Factor), groupStateText(g), nil
			}
		}
		return false, "the status of " + GroupText(s.Shard) + " is not available yet", nil
	}
}
