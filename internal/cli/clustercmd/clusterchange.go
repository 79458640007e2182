package clustercmd

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// clusterChange is the JSON output of the commands that change the cluster.
type clusterChange struct {
	NodeID string  `json:"node_id"`
	Done   string  `json:"done"`
	Shard  *uint32 `json:"shard,omitempty"`
	// Dependents lists what depended on a removed node.
	Dependents []client.NodeDependent `json:"dependents,omitempty"`
}

// condition reports whether a change is complete and, if not, what is pending. It returns an error if the change will
// never complete.
type condition func(client.ClusterStatus) (done bool, pending string, err error)

// change makes a cluster change by calling do, and prints message or, with -o json, result. If until is not nil, change
// then polls the cluster status until that function reports completion.
func change(a *command.App, r command.Remote, o command.OutputFlag, result *clusterChange, message string, do func(*client.Client) error, until condition) error {
	server, err := a.Connect(r)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := do(server); err != nil {
		return nodeHint(a, err)
	}
	if !o.JSON() {
		a.Note("%s", message)
	}
	if until != nil {
		last, err := await(a, server, o, until)
		switch removed := result.Done == "removed" && last == result.NodeID; {
		// the node stopped because it was removed
		case err != nil && removed && client.CodeOf(err) == client.CodeUnavailable && a.Ctx.Err() == nil:
			a.Note("node %s has stopped and no other node is reachable. The change continues in the background; to check its progress, run: gesta cluster status --addr HOST:PORT", last)
		case err != nil:
			return err
		}
	}
	if o.JSON() {
		return a.PrintJSON(result)
	}
	return nil
}

// awaitInterval is how often the cluster status is polled. Nodes report their health once a second.
const awaitInterval = 200 * time.Millisecond

// await polls until a change is complete, and prints the pending condition whenever it changes. It returns the ID of
// the node that responded last.
func await(a *command.App, server *client.Client, o command.OutputFlag, until condition) (last string, err error) {
	tick := time.NewTicker(awaitInterval)
	defer tick.Stop()
	for lastPending := ""; ; {
		s, err := server.Cluster(a.Ctx)
		if err != nil {
			return last, command.WithHint(err, "the change is recorded and continues in the background")
		}
		last = s.NodeID
		done, pending, err := until(s)
		if err != nil {
			return last, err
		}
		if done {
			if tolerance := settledTolerance(a, server, s); !o.JSON() {
				a.Note("done; the cluster tolerates: %s", toleranceText(tolerance))
			}
			return last, nil
		}
		if pending != lastPending {
			lastPending = pending
			a.Note("waiting: %s", pending)
		}
		select {
		case <-a.Ctx.Done():
			return last, command.WithHint(a.Ctx.Err(), "the change is recorded and continues in the background")
		case <-tick.C:
		}
	}
}

// toleranceTimeout limits the wait for a new leader to hear from its followers. Nodes report their health once a
// second.
const toleranceTimeout = 3 * time.Second

// settledTolerance returns the number of node failures that the cluster tolerates after a change. A new leader or a new
// voter can make healthy followers appear lost or behind, so it briefly waits for a status without such followers.
func settledTolerance(a *command.App, server *client.Client, s client.ClusterStatus) int {
	ctx, cancel := context.WithTimeout(a.Ctx, toleranceTimeout)
	defer cancel()
	for hasDegradedGroup(s) && retry.Sleep(ctx, awaitInterval) == nil {
		if next, err := server.Cluster(ctx); err == nil {
			s = next
		}
	}
	return s.Tolerates
}

// hasDegradedGroup reports whether some Raft group has no leader, or tolerates fewer failures than its size allows.
func hasDegradedGroup(s client.ClusterStatus) bool {
	for _, g := range s.Groups {
		if g.Leader == "" || g.Tolerates < (len(g.Voters)-1)/2 {
			return true
		}
	}
	return false
}

// replicasReplaced returns a condition that is met when node has no replicas and every group's membership has settled.
func replicasReplaced(node string) condition {
	return func(s client.ClusterStatus) (bool, string, error) {
		for _, g := range s.Groups {
			if !g.Settled || slices.Contains(g.Voters, node) || slices.Contains(g.Learners, node) {
				return false, groupStateText(g), nil
			}
		}
		return len(s.Groups) > 0, "shard status is not available yet", nil
	}
}

// groupStateText describes a Raft group's members, or says that it has no leader.
func groupStateText(g client.ClusterGroup) string {
	if g.Leader == "" {
		return GroupText(g.Shard) + " has no leader"
	}
	return GroupText(g.Shard) + ": " + membersText(g)
}

// hasNoLeadership returns a condition that is met when node leads no group that another node could lead.
func hasNoLeadership(node string) condition {
	return func(s client.ClusterStatus) (bool, string, error) {
		for _, g := range s.Groups {
			if g.Leader == node && len(g.Voters) > 1 || g.Leader == "" {
				return false, GroupText(g.Shard) + " is led by " + cmp.Or(g.Leader, "no node") + noSuccessorReason(g, s.Nodes), nil
			}
		}
		return len(s.Groups) > 0, "shard status is not available yet", nil
	}
}

// noSuccessorReason explains why no other node can lead a group, and how to fix that. It returns "" if another node
// can, or if the group has no leader.
func noSuccessorReason(g client.ClusterGroup, nodes []client.ClusterNode) string {
	var reason []string
	draining := ""
	for _, n := range nodes {
		switch {
		case g.Leader == "" || n.NodeID == g.Leader || !slices.Contains(g.Voters, n.NodeID):
			continue
		case n.State == "draining":
			draining = cmp.Or(draining, n.NodeID)
		case n.State != "silent" && n.State != "stopping":
			return ""
		}
		reason = append(reason, n.NodeID+" is "+n.State)
	}
	switch {
	case len(reason) == 0:
		return ""
	case draining != "":
		return ", and no other node can take over: " + strings.Join(reason, ", ") + "; to make one eligible, run: gesta cluster undrain " + draining
	}
	return ", and no other node can take over: " + strings.Join(reason, ", ") + "; restart one of these nodes"
}

// condition returns until, or nil if --no-wait was given.
func (w waitFlag) condition(until condition) condition {
	if w.NoWait {
		return nil
	}
	return until
}

func (c *clusterAddCmd) Run(a *command.App) error {
	node, addr, ok := strings.Cut(c.Node, "=")
	if !ok || node == "" || addr == "" {
		return errs.New(errs.Invalid, "invalid node %q: expected ID=HOST:PORT with the node's peer address, for example n4=10.0.0.4:7090", c.Node).With("field", "node")
	}
	wantText := "node " + node + " is registered at " + addr + "; unless it is already waiting to join, start it there with --node-id " + node + " and --join"
	return change(a, c.Remote, c.OutputFlag, &clusterChange{NodeID: node, Done: "expected"}, wantText,
		func(s *client.Client) error { return s.AddNode(a.Ctx, node, addr) }, nil)
}

// nodeHint adds advice to a not-found error for a node or shard.
func nodeHint(a *command.App, err error) error {
	if client.CodeOf(err) == client.CodeNotFound {
		return command.WithHint(err, `run "gesta cluster status" to list nodes, or "gesta shards list" to list shards`)
	}
	return err
}

func (c *clusterRemoveCmd) Run(a *command.App) error {
	if c.DryRun {
		return c.listDependents(a)
	}
	var missing string
	result := &clusterChange{NodeID: c.Node, Done: "removed"}
	err := change(a, c.Remote, c.OutputFlag, result, "removed node "+c.Node,
		func(s *client.Client) error {
			result.Dependents = c.noteDependents(a, s)
			missing = removalWarning(a, s, c.Node)
			if c.Lossy {
				return s.RemoveLostNode(a.Ctx, c.Node)
			}
			return s.RemoveNode(a.Ctx, c.Node)
		}, c.condition(replicasReplaced(c.Node)))
	if err == nil && missing != "" {
		a.Note("warning: %s", missing)
	}
	return err
}

// listDependents prints what depends on the node, and fails if a quorum would prevent the removal.
func (c *clusterRemoveCmd) listDependents(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.NodeDependents(a.Ctx, c.Node)
	if err != nil {
		return nodeHint(a, err)
	}
	l := command.NewListing(a, c.OutputFlag, 0, "dependents", display.Column{Title: "kind"}, display.Column{Title: "name"}, display.Column{Title: "effect"}, display.Column{Title: "remedy"})
	for _, d := range all {
		if more, err := l.Add(d, d.Kind, d.Name, d.Effect, cmp.Or(d.Remedy, "-")); !more || err != nil {
			return err
		}
	}
	if err := l.End("", "nothing depends on node "+c.Node); err != nil {
		return err
	}
	if slices.ContainsFunc(all, func(d client.NodeDependent) bool { return d.Kind == "quorum" && (!c.Lossy || d.Name == "meta") }) {
		return errs.New(errs.Conflict, "node %s cannot be removed now, because a quorum needs it; restore the other replicas, or add a node first", c.Node)
	}
	return nil
}

// noteDependents reports and returns what depends on the node. A failure must not prevent the removal: a node that
// is not ready may refuse this call but accept the removal, which itself reports any other cause.
func (c *clusterRemoveCmd) noteDependents(a *command.App, server *client.Client) []client.NodeDependent {
	all, _ := server.NodeDependents(a.Ctx, c.Node)
	if len(all) == 0 || c.JSON() {
		return all
	}
	a.Note("these depend on node %s:", c.Node)
	for _, d := range all {
		a.Note("  %s", strings.TrimSuffix(d.Kind+" "+d.Name+" "+d.Effect+"; "+d.Remedy, "; "))
	}
	return all
}

// removalWarning describes the fault tolerance that the cluster loses without node. It returns "" if the other nodes
// can take over its replicas, or if the status is unavailable.
func removalWarning(a *command.App, server *client.Client, node string) string {
	s, err := server.Cluster(a.Ctx)
	if err != nil || !slices.ContainsFunc(s.Nodes, func(n client.ClusterNode) bool { return n.NodeID == node }) {
		return ""
	}
	shards, err := server.Shards(a.Ctx)
	if err != nil {
		return ""
	}
	return underReplicationWarning(len(s.Nodes)-1, shards)
}

// underReplicationWarning describes the shards whose replication factor exceeds the number of remaining nodes. It
// returns "" if there are none.
func underReplicationWarning(left int, shards []client.Shard) string {
	var short []string
	for _, s := range shards {
		if int(s.Factor) > left {
			short = append(short, GroupText(s.Shard))
		}
	}
	if len(short) == 0 {
		return ""
	}
	tolerance := "no failures"
	if left > 2 {
		tolerance = "the failure of at most " + display.Count(uint64(left-1)/2, "node")
	}
	return display.Count(uint64(left), "node") + " left, which is too few for all replicas of " + strings.Join(short, ", ") + ". The cluster tolerates " + tolerance + " until you add a node"
}

func (c *clusterDrainCmd) Run(a *command.App) error {
	return change(a, c.Remote, c.OutputFlag, &clusterChange{NodeID: c.Node, Done: "draining"}, "node "+c.Node+" is draining: it transfers its leaderships and is assigned no new replicas",
		func(s *client.Client) error { return s.DrainNode(a.Ctx, c.Node, true) }, c.condition(hasNoLeadership(c.Node)))
}

func (c *clusterUndrainCmd) Run(a *command.App) error {
	return change(a, c.Remote, c.OutputFlag, &clusterChange{NodeID: c.Node, Done: "undrained"}, "node "+c.Node+" is no longer draining",
		func(s *client.Client) error { return s.DrainNode(a.Ctx, c.Node, false) }, nil)
}

func (c *clusterTransferCmd) Run(a *command.App) error {
	return change(a, c.Remote, c.OutputFlag, &clusterChange{NodeID: c.Node, Done: "transferred", Shard: &c.Shard}, "transferring leadership of "+GroupText(c.Shard)+" to node "+c.Node,
		func(s *client.Client) error { return s.TransferShard(a.Ctx, c.Shard, c.Node) }, c.condition(ledBy(c.Shard, c.Node)))
}

// ledBy returns a condition that is met when node leads shard.
func ledBy(shard uint32, node string) condition {
	return func(s client.ClusterStatus) (bool, string, error) {
		for _, g := range s.Groups {
			if g.Shard == shard {
				return g.Leader == node, GroupText(shard) + " is led by " + cmp.Or(g.Leader, "no node"), nil
			}
		}
		return false, "the status of " + GroupText(shard) + " is not available yet", nil
	}
}

// GroupText names the Raft group of a shard. Shard 0 is the meta group.
func GroupText(shard uint32) string {
	if shard == 0 {
		return "the meta group"
	}
	return "shard " + display.Number(uint64(shard))
}
