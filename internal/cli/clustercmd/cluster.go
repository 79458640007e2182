package clustercmd

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ClusterCmd is "gesta cluster".
type ClusterCmd struct {
	Status   ClusterStatusCmd   `cmd:"" name:"status" help:"Show the health of each node and how many node failures the cluster tolerates."`
	Add      clusterAddCmd      `cmd:"" name:"add" help:"Add a node: register it in advance, or admit a node that is waiting to join."`
	Remove   clusterRemoveCmd   `cmd:"" name:"remove" help:"Permanently remove a node, whether or not it is running."`
	Drain    clusterDrainCmd    `cmd:"" name:"drain" help:"Drain a node for maintenance: transfer its leaderships and assign it no new replicas."`
	Undrain  clusterUndrainCmd  `cmd:"" name:"undrain" help:"Return a drained node to service."`
	Transfer clusterTransferCmd `cmd:"" name:"transfer" help:"Transfer the leadership of a shard to a node (manual failover)."`
}

// Help returns the detailed help for gesta cluster.
func (ClusterCmd) Help() string {
	return `These commands work through any node of the cluster. A change is recorded immediately, and the command then waits for it to complete.
Ctrl-C stops the wait but does not cancel the change; use "gesta cluster status" to follow its progress.

A node started with "gesta serve --join" joins automatically. If it is also given --join-wait, it joins only after you admit it with
"gesta cluster add".`
}

// waitFlag provides --no-wait for changes that complete asynchronously.
type waitFlag struct {
	NoWait bool `name:"no-wait" help:"Return as soon as the change is recorded, without waiting for it to complete."`
}

// ClusterStatusCmd is "gesta cluster status".
type ClusterStatusCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

type clusterAddCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Node               string `arg:"" name:"id=host:port" help:"Node ID and peer address, for example n4=10.0.0.4:7090."`
}

type clusterRemoveCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Node               string `arg:"" name:"node" help:"Node ID."`
	DryRun             bool   `name:"dry-run" help:"Only list what depends on the node."`
	Lossy              bool   `name:"accept-data-loss" help:"Remove a permanently lost node even though a shard has no quorum without it. The shard continues from the most up-to-date remaining replica, and events stored only on lost nodes are lost. Fails if the node is still reachable."`
}

// Help returns the detailed help for gesta cluster remove.
func (clusterRemoveCmd) Help() string {
	return `The command first lists what depends on the node: shards, subscriptions whose SQLite file is on it, and entity kinds that have no
handler elsewhere. The list does not stop the removal, so review it with --dry-run first.

A running node first transfers its leaderships and votes, so a cluster can shrink to one node. Keep it running until the command returns.`
}

type clusterDrainCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Node               string `arg:"" name:"node" help:"Node ID."`
}

type clusterUndrainCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Node               string `arg:"" name:"node" help:"Node ID."`
}

type clusterTransferCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	waitFlag           `embed:""`
	Shard              uint32 `arg:"" name:"shard" help:"Shard number; 0 is the meta group, which stores cluster metadata."`
	Node               string `arg:"" name:"node" help:"ID of the node that becomes the leader."`
}

// Run executes the command.
func (c *ClusterStatusCmd) Run(a *command.App) error {
	server, err := a.ConnectNoWait(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.Cluster(a.Ctx)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(s)
	}
	t := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "node"}, display.Column{Title: "zone"}, display.Column{Title: "version", Min: 8}, display.Column{Title: "address"}, display.Column{Title: "state"},
		display.Column{Title: "leads"}, display.Column{Title: "lag", Right: true}, display.Column{Title: "appends/s", Right: true}, display.Column{Title: "cpu", Right: true}, display.Column{Title: "disk free", Right: true}, display.Column{Title: "clock skew", Right: true}, display.Column{Title: "last seen", Right: true})
	for _, n := range s.Nodes {
		if err := t.Row(nodeRow(n, s)...); err != nil {
			return err
		}
	}
	for _, e := range s.Expected {
		if err := t.Row(e.NodeID, "-", "-", "peer "+e.PeerAddress, "expected", "-", "-", "-", "-", "-", "-", "never"); err != nil {
			return err
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, line := range append([]string{""}, clusterSummary(s)...) {
		if _, err := fmt.Fprintln(a.Out, display.EscapeForTerminal(line)); err != nil {
			return err
		}
	}
	for _, n := range s.Nodes {
		for _, reason := range n.Reasons {
			a.Note("%s: %s", n.NodeID, reason)
		}
	}
	return nil
}

// leastTolerantGroups returns the Raft groups that limit the cluster's fault tolerance, because they tolerate the
// fewest failures.
func leastTolerantGroups(s client.ClusterStatus) (groups []client.ClusterGroup) {
	for _, g := range s.Groups {
		if g.Tolerates == s.Tolerates {
			groups = append(groups, g)
		}
	}
	return groups
}

// clusterSummary returns lines that describe the cluster's fault tolerance, the shards that limit it, and the feature
// level with any nodes that prevent raising it.
func clusterSummary(s client.ClusterStatus) []string {
	lines := []string{"tolerates: " + toleranceText(s.Tolerates)}
	if leastTolerant := leastTolerantGroups(s); len(leastTolerant) < len(s.Groups) {
		for _, g := range leastTolerant {
			text := "  limited by " + GroupText(g.Shard)
			if g.Leader != "" {
				text += ": " + membersText(g)
			}
			lines = append(lines, text)
		}
	}
	for _, g := range s.Groups {
		switch {
		case g.Leader == "":
			lines = append(lines, GroupText(g.Shard)+" has no leader")
		case !g.Settled:
			lines = append(lines, GroupText(g.Shard)+" is being reconfigured: "+membersText(g))
		}
	}
	return append(lines, "feature level: "+display.Number(uint64(s.Feature))+olderNodesText(s))
}

// membersText lists a group's voters and learners.
func membersText(g client.ClusterGroup) string {
	text := "voters " + strings.Join(g.Voters, ", ")
	if len(g.Learners) > 0 {
		text += "; learners " + strings.Join(g.Learners, ", ")
	}
	return text
}

// toleranceText describes how many node failures are tolerated. A negative number means that a shard is unavailable.
func toleranceText(nodes int) string {
	if nodes < 0 {
		return "no failures; a shard has no known leader or cannot commit"
	}
	return display.Count(uint64(nodes), "node")
}

// olderNodesText lists the nodes that support a lower feature level than the newest node. It returns "" if there are
// none.
func olderNodesText(s client.ClusterStatus) string {
	newest, lower := s.Feature, []string(nil)
	for _, n := range s.Nodes {
		newest = max(newest, n.Feature)
	}
	for _, n := range s.Nodes {
		if n.Feature < newest {
			lower = append(lower, n.NodeID)
		}
	}
	if len(lower) == 0 {
		return ""
	}
	return " (latest supported: " + display.Number(uint64(newest)) + "; nodes on an older release: " + strings.Join(lower, ", ") + ")"
}

// nodeRow returns the table row for a node, as seen by the node that responded. Unknown values are shown as a dash.
func nodeRow(n client.ClusterNode, s client.ClusterStatus) []string {
	lastContact, clock := "never", "-"
	switch {
	case n.NodeID == s.NodeID:
		lastContact, clock = "here", "0s"
	case !n.Heard.IsZero():
		lastContact = time.Since(n.Heard).Round(time.Second).String() + " ago"
		clock = milliseconds(n.ClockOffset)
	}
	lag, free, appends, busy := "-", "-", "-", "-"
	if len(n.Replicas) > 0 {
		lag = display.Thousands(maxLag(n.Replicas))
		appends, busy = display.Thousands(uint64(math.Round(n.AppendsPerSecond))), fmt.Sprintf("%.1f", n.Processors)
		free = display.BytesText(n.DiskFreeBytes)
	}
	return []string{n.NodeID, cmp.Or(n.Zone, "-"), n.Version, n.GRPCAddress, strings.ReplaceAll(n.State, "_", " "), ledGroups(n.NodeID, s.Groups), lag, appends, busy, free, clock, lastContact}
}

func milliseconds(d time.Duration) string {
	return d.Round(time.Millisecond).String()
}

// maxLag returns the largest lag among replicas, in Raft entries.
func maxLag(replicas []client.ClusterReplica) (lag uint64) {
	for _, r := range replicas {
		lag = max(lag, r.Lag)
	}
	return lag
}

// ledGroups lists the groups that a node leads. It uses the groups' status, because the node's own last report is stale
// if the node is down.
func ledGroups(node string, groups []client.ClusterGroup) string {
	var names []string
	for _, g := range groups {
		switch {
		case g.Leader != node:
		case g.Shard == 0:
			names = append(names, "meta")
		default:
			names = append(names, display.Number(uint64(g.Shard)))
		}
	}
	return cmp.Or(strings.Join(names, ", "), "-")
}
