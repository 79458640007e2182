package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// reconfigurationScenarios are the scenarios in which an operator reconfigures a running cluster.
var reconfigurationScenarios = []scenario{
	{name: "replace the leader's node", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.replaceNode(r.c.leader()) }},
	{name: "replace a follower's node", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.replaceNode(r.c.follower()) }},
	{name: "transfer leadership and drain a node", noFailures: true, maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) {
		to := r.c.leader()
		if len(r.c.shards) == 1 { // with several shards, the leader balancer would undo the transfer
			to = r.c.follower()
			r.applyChange("move shard 1 to "+to.name, func(ctx context.Context) error { return r.all.TransferShard(ctx, 1, to.name) })
			r.eventually(to.name+" leads", r.leadershipIs(to, true))
		}
		r.applyChange("drain "+to.name, func(ctx context.Context) error { return r.all.DrainNode(ctx, to.name, true) })
		r.eventually(to.name+" gives up leadership", r.leadershipIs(to, false))
		r.awaitAppends(100, "while "+to.name+" is drained")
		r.applyChange("undrain "+to.name, func(ctx context.Context) error { return r.all.DrainNode(ctx, to.name, false) })
	}},
}

func (r *round) leadershipIs(n *node, does bool) func() error {
	return func() error {
		if leader := r.c.leader(); (leader == n) != does {
			return fmt.Errorf("%s leads", leader.name)
		}
		return nil
	}
}

// applyChange performs a cluster change, retrying until it succeeds.
func (r *round) applyChange(what string, change func(context.Context) error) {
	r.t.Helper()
	r.c.timeline.logf("%s", what)
	r.within(readyTimeout, what, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), healTimeout/2)
		defer cancel()
		return change(ctx)
	})
}

// replaceNode joins the spare node and removes out. It then wipes out's data directory and makes out the spare node.
func (r *round) replaceNode(out *node) {
	c, in := r.c, r.c.spare
	var peers []string
	for _, n := range c.nodes {
		peers = append(peers, fmt.Sprintf("%s:%d", n.ip, peerPort))
	}
	in.joinFlags = []string{"--join", strings.Join(peers, ",")}
	c.start(in)
	r.awaitAppends(50, in.name+" has joined")
	r.applyChange("remove "+out.name, func(ctx context.Context) error {
		if err := r.all.RemoveNode(ctx, out.name); client.CodeOf(err) != client.CodeNotFound {
			return err
		}
		return nil
	})
	select {
	case <-out.done:
	case <-time.After(readyTimeout): // its replicas move first
		r.t.Errorf("%s was removed %v ago and still runs", out.name, readyTimeout)
		out.kill()
	}
	if err := os.RemoveAll(out.data); err != nil {
		r.t.Error(err)
	}
	if err := os.Mkdir(out.data, 0o700); err != nil {
		r.t.Error(err)
	}
	c.nodes[slices.Index(c.nodes, out)], c.spare = in, out
	r.awaitReplicas()
}

// fullyReplicated returns an error unless every node is a caught-up voter in every shard.
func (r *round) fullyReplicated() error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	s, err := r.all.Cluster(ctx)
	if err != nil {
		return err
	}
	for _, n := range r.c.nodes {
		i := slices.IndexFunc(s.Nodes, func(m client.ClusterNode) bool { return m.NodeID == n.name })
		if i < 0 {
			return fmt.Errorf("%s is not known", n.name)
		}
		for _, shard := range r.c.shards {
			has := slices.ContainsFunc(s.Nodes[i].Replicas, func(p client.ClusterReplica) bool {
				return p.Shard == shard && p.Stopped == "" && (p.Role == "leader" || p.Role == "follower") && p.Lag < 1000
			})
			if !has {
				return fmt.Errorf("%s does not vote in shard %d: %+v", n.name, shard, s.Nodes[i].Replicas)
			}
		}
	}
	return nil
}
