package localcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/client"
)

// readyAgain is how often a node is asked whether it is ready.
const readyAgain = 20 * time.Millisecond

// answerWithin is how long a node may take for one answer: it may end while it is asked.
const answerWithin = time.Second

// Ready waits until nodes are ready, or ctx or one of them ends.
func (f *Fleet) Ready(ctx context.Context, nodes ...*Node) error {
	for _, n := range nodes {
		if err := f.ready(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (f *Fleet) ready(ctx context.Context, n *Node) error {
	c, err := client.New(client.Options{Addrs: []string{n.GRPC}})
	if err != nil {
		return err
	}
	defer c.Close()
	tick := time.NewTicker(readyAgain)
	defer tick.Stop()
	for {
		// It must still run: if its address was taken meanwhile, another cluster's node answers there.
		if s, err := within(ctx, c.Status); err == nil && s.Ready && s.NodeID == n.ID && f.Running(n) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", n.ID, ctx.Err())
		case <-tick.C:
		}
		if !f.Running(n) {
			return f.faultOf(n)
		}
	}
}

// within asks once.
func within[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	return ask(ctx)
}

// faultOf is why a node does not run.
func (f *Fleet) faultOf(n *Node) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n.fault != nil {
		return n.fault
	}
	return fmt.Errorf("%s was stopped before it was ready", n.ID)
}

// Settled waits until each node that runs has heard of all that run that they are ready, and of a leader and all running voters of each shard.
func (f *Fleet) Settled(ctx context.Context) error {
	tick := time.NewTicker(readyAgain)
	defer tick.Stop()
	for _, n := range f.nodes {
		for f.Running(n) && !f.hears(ctx, n) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s does not yet see all other nodes as ready: %w", n.ID, ctx.Err())
			case <-tick.C:
			}
		}
	}
	return nil
}

// hears tells whether a node knows of all that run that they are ready.
func (f *Fleet) hears(ctx context.Context, n *Node) bool {
	c, err := client.New(client.Options{Addrs: []string{n.GRPC}})
	if err != nil {
		return false
	}
	defer c.Close()
	s, err := within(ctx, c.Cluster)
	ready := map[string]bool{}
	for _, m := range s.Nodes {
		ready[m.NodeID] = m.State == "ready" || m.State == "draining"
	}
	for _, o := range f.nodes {
		if f.Running(o) && !ready[o.ID] && f.member(s, o) {
			return false
		}
	}
	return err == nil && !slices.ContainsFunc(s.Groups, func(g client.ClusterGroup) bool { return !f.whole(g) })
}

// whole tells whether a group has a leader, which hears of all its voters that run.
func (f *Fleet) whole(g client.ClusterGroup) bool {
	run := 0
	for _, n := range f.nodes {
		if f.Running(n) && slices.Contains(g.Voters, n.ID) {
			run++
		}
	}
	return g.Leader != "" && g.Tolerates >= run-len(g.Voters)/2-1
}

// member tells whether a node is one of the cluster: it may have been removed. Before any has described itself, all are.
func (f *Fleet) member(s client.ClusterStatus, n *Node) bool {
	for _, m := range s.Nodes {
		if m.NodeID == n.ID {
			return true
		}
	}
	return len(s.Nodes) < len(f.nodes)
}
