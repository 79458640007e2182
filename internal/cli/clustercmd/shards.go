package clustercmd

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ShardsCmd is "gesta shards".
type ShardsCmd struct {
	List shardsListCmd `cmd:"" name:"list" help:"List shards and their replica placement."`
	Add  shardsAddCmd  `cmd:"" name:"add" help:"Add a shard."`
	Move shardsMoveCmd `cmd:"" name:"move" help:"Move a shard replica to another node."`

	Cancel    shardsCancelCmd    `cmd:"" name:"cancel" help:"Cancel the move of a shard replica, for example if the destination node has failed."`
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
the move to complete. It fails if the shard is already being reconfigured or would lose its quorum. If the destination fails,
the move waits for it; "gesta shards cancel" ends the move.`
}

func (c *shardsMoveCmd) Run(a *command.App) error {
	return change(a, c.Remote, c.OutputFlag, &clusterChange{NodeID: c.To, Done: "moved", Shard: &c.Shard}, GroupText(c.Shard)+" is moving from node "+c.From+" to node "+c.To,
		func(s *client.Client) error { return s.MoveShard(a.Ctx, c.Shard, c.From, c.To) }, c.condition(movedTo(c.Shard, c.From, c.To)))
}

// movedTo returns a condition that is met when a shard has a replica on the destination node and none on the source. It
// fails if the shard starts to change and then settles with the replica still on the source.
func movedTo(shard uint32, from, to string) condition {
	started := false // until then, the responding node may not know of the move
	return func(s client.ClusterStatus) (bool, string, error) {
		i := slices.IndexFunc(s.Groups, func(g client.ClusterGroup) bool { return g.Shard == shard })
		if i < 0 {
			return false, "the status of " + GroupText(shard) + " is not available yet", nil
		}
		g := s.Groups[i]
		has, pending := slices.Concat(g.Voters, g.Learners), groupStateText(g)
		if started && g.Settled && slices.Contains(has, from) && !slices.Contains(has, to) {
			return false, "", errs.New(errs.Conflict, "the move was cancelled; %s", pending)
		}
		started = started || g.Leader != "" && !g.Settled
		if slices.ContainsFunc(s.Nodes, func(n client.ClusterNode) bool { return n.NodeID == to && n.State == "silent" }) {
			pending += "; node " + to + " is unreachable; to cancel the move, run: gesta shards cancel " + display.Number(uint64(shard))
		}
		return g.Settled && slices.Contains(has, to) && !slices.Contains(has, from), pending, nil
	}
}

type shardsCancelCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Shard              uint32 `arg:"" name:"shard" help:"Shard number."`
}

// Help returns the detailed help for gesta shards cancel.
func (shardsCancelCmd) Help() string {
	return `The source node keeps its replica, and the incomplete one on the destination is discarded. A move can be cancelled until the new replica
has become a voter.`
}

func (c *shardsCancelCmd) Run(a *command.App) error {
	result := &clusterChange{Done: "cancelled", Shard: &c.Shard}
	var destination string
	return change(a, c.Remote, c.OutputFlag, result, "cancelled the move of "+GroupText(c.Shard),
		func(s *client.Client) (err error) {
			result.NodeID, destination, err = s.CancelShardMove(a.Ctx, c.Shard)
			return err
		}, c.condition(func(s client.ClusterStatus) (bool, string, error) {
			return movedTo(c.Shard, destination, result.NodeID)(s)
		}))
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
	if err := printPlacement(a, c.OutputFlag, shards); err != nil || c.JSON() {
		return err
	}
	status, _ := server.Cluster(a.Ctx) // the list is complete without the notes
	for _, note := range unfinishedMoves(shards, status.Groups) {
		a.Note("%s", note)
	}
	return nil
}

// unfinishedMoves describes the shards that still have a voter outside their desired placement.
func unfinishedMoves(shards []client.Shard, groups []client.ClusterGroup) (notes []string) {
	for _, g := range groups {
		i := slices.IndexFunc(shards, func(s client.Shard) bool { return s.Shard == g.Shard })
		if i >= 0 && slices.ContainsFunc(g.Voters, func(node string) bool { return !slices.Contains(shards[i].NodeIDs, node) }) {
			notes = append(notes, GroupText(g.Shard)+" is still moving to the listed replicas; it now has "+membersText(g))
		}
	}
	return notes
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
