package clustercmd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ShardsCmd is "gesta shards".
type ShardsCmd struct {
	List shardsListCmd `cmd:"" name:"list" help:"List shards and their replica placement."`
	Add  shardsAddCmd  `cmd:"" name:"add" help:"Add a shard."`
	Move shardsMoveCmd `cmd:"" name:"move" help:"Move a shard replica to another node."`

	Replicate shardsReplicateCmd `cmd:"" name:"replicate" help:"Change the replication factor of a shard."`
}

type shardsMoveCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Shard              uint32 `arg:"" name:"shard" help:"Shard number."`
	From               string `arg:"" name:"from" help:"ID of the node that has the replica."`
	To                 string `arg:"" name:"to" help:"ID of the destination node."`
}

// Help returns the detailed help for gesta shards move.
func (shardsMoveCmd) Help() string {
	return `The new replica catches up and becomes a voter before the old one is removed, so fault tolerance is never reduced. The command waits for
the move to complete. It fails if the shard is already being reconfigured or would lose its quorum.`
}

func (c *shardsMoveCmd) Run(a *command.App) error {
	return change(a, c.Remote, c.OutputFlag, clusterChange{NodeID: c.To, Done: "moved", Shard: &c.Shard}, GroupText(c.Shard)+" is moving from node "+c.From+" to node "+c.To,
		func(s *client.Client) error { return s.MoveShard(a.Ctx, c.Shard, c.From, c.To) }, c.condition(movedTo(c.Shard, c.From, c.To)))
}

// movedTo returns a condition that is met when a shard has a replica on the destination node and none on the source.
func movedTo(shard uint32, from, to string) func(client.ClusterStatus) (bool, string) {
	return func(s client.ClusterStatus) (bool, string) {
		for _, g := range s.Groups {
			if g.Shard == shard {
				has := slices.Concat(g.Voters, g.Learners)
				return g.Settled && slices.Contains(has, to) && !slices.Contains(has, from), groupStateText(g)
			}
		}
		return false, "the status of shard " + display.Number(uint64(shard)) + " is not available yet"
	}
}

type shardsListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

type shardsAddCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Replicas           uint32 `name:"replicas" placeholder:"N" help:"Replication factor: 1, 3 or 5 (default: the server's replication setting)."`
}

func (c *shardsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	shards, err := server.Shards(a.Ctx)
	if err != nil {
		return err
	}
	return printPlacement(a, c.OutputFlag, shards)
}

func printPlacement(a *command.App, o command.OutputFlag, shards []client.Shard) error {
	l := command.NewListing(a, o, 0, "shards", display.Column{Title: "shard", Right: true}, display.Column{Title: "leader"}, display.Column{Title: "replicas"}, display.Column{Title: "desired", Right: true}, display.Column{Title: "created"})
	for _, s := range shards {
		if _, err := l.Add(s, display.Number(uint64(s.Shard)), cmp.Or(s.Leader, "-"), strings.Join(s.NodeIDs, ", "), display.Number(uint64(s.Factor)), display.TimeText(s.Created)); err != nil {
			return err
		}
	}
	return l.End("", "no shards yet: the cluster is bootstrapping")
}

func (c *shardsAddCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.AddShard(a.Ctx, c.Replicas)
	if err != nil {
		return command.WithFlagName(err, "factor", "--replicas")
	}
	if err := printPlacement(a, c.OutputFlag, []client.Shard{s}); err != nil {
		return err
	}
	if has := len(s.NodeIDs); has < int(s.Factor) {
		a.Note("%s has %d of %d replicas because there are too few nodes; the rest are added as nodes join", GroupText(s.Shard), has, s.Factor)
	}
	return nil
}
