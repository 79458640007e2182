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

// changes are the scenarios in which an operator reconfigures a running cluster.
var changes = []event{
	{name: "a node joins and takes the place of the leader's", bar: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.replaced(r.c.leader()) }},
	{name: "a node joins and takes the place of a follower's", bar: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.replaced(r.c.follower()) }},
	{name: "the leadership is moved and a node drained", spotless: true, bar: 4 * time.Second, do: func(r *round, _ *rand.Rand) {
		to := r.c.leader()
		if len(r.c.shards) == 1 { // with several shards, the leader balancer would undo the transfer
			to = r.c.follower()
			r.changed("move shard 1 to "+to.name, func(ctx context.Context) error { return r.all.TransferShard(ctx, 1, to.name) })
			r.eventually(to.name+" leads", r.leads(to, true))
		}
		r.changed("drain "+to.name, func(ctx context.Context) error { return r.all.DrainNode(ctx, to.name, true) })
		r.eventually(to.name+" leads nothing", r.leads(to, false))
		r.until(100, "while "+to.name+" is drained")
		r.changed("end the draining of "+to.name, func(ctx context.Context) error { return r.all.DrainNode(ctx, to.name, false) })
	}},
}

func (r *round) leads(n *node, does bool) func() error {
	return func() error {
		if leader := r.c.leader(); (leader == n) != does {
			return fmt.Errorf("%s leads", leader.name)
		}
		return nil
	}
}

// applyChange performs a cluster change, retrying until it succeeds.
func (r *round) changed(what string, change func(context.Context) error) {
	r.t.Helper()
	r.c.story.tell("%s", what)
	r.eventually(what, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), heal/2)
		defer cancel()
		return change(ctx)
	})
}

// replaceNode joins the spare node and removes out. It then wipes out's data directory and makes out the spare node.
func (r *round) replaced(out *node) {
	c, in := r.c, r.c.spare
	var peers []string
	for _, n := range c.nodes {
		peers = append(peers, fmt.Sprintf("%s:%d", n.ip, peerPort))
	}
	in.begins = []string{"--join", strings.Join(peers, ",")}
	c.start(in)
	r.until(50, in.name+" has joined")
	r.changed("remove "+out.name, func(ctx context.Context) error {
		if err := r.all.RemoveNode(ctx, out.name); client.CodeOf(err) != client.CodeNotFound {
			return err
		}
		return nil
	})
	const leaves = heal + 15*time.Second // includes the grace period for in-flight requests
	select {
	case <-out.done:
	case <-time.After(leaves):
		r.t.Errorf("%s was removed %v ago and still runs", out.name, leaves)
		out.kill()
	}
	if err := os.RemoveAll(out.data); err != nil {
		r.t.Error(err)
	}
	if err := os.Mkdir(out.data, 0o700); err != nil {
		r.t.Error(err)
	}
	c.nodes[slices.Index(c.nodes, out)], c.spare = in, out
	r.eventually("every node has its replicas", r.whole)
}

// fullyReplicated returns an error unless every node is a caught-up voter in every shard.
func (r *round) whole() error {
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
