package localcluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/gesta-db/gesta/client"
)

// ReadyTimeout is how long nodes may take to become ready. It allows for log recovery after an unclean shutdown.
const ReadyTimeout = time.Minute

// readyPollInterval is how often a node's readiness is polled.
const readyPollInterval = 20 * time.Millisecond

// requestTimeout limits each status request, because the node may exit while handling it.
const requestTimeout = time.Second

// WaitReady waits until the given nodes are ready. It returns an error if ctx is done or one of the nodes exits.
func (f *Fleet) WaitReady(ctx context.Context, nodes ...*Node) error {
	for _, n := range nodes {
		if err := f.waitReady(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (f *Fleet) waitReady(ctx context.Context, n *Node) error {
	c, err := n.pinnedClient()
	if err != nil {
		return err
	}
	defer c.Close()
	tick := time.NewTicker(readyPollInterval)
	defer tick.Stop()
	for {
		// Check that our process is still running. If its port was taken, a node of another cluster may have responded.
		if s, err := callWithTimeout(ctx, c.Status); err == nil && s.Ready && s.NodeID == n.ID && f.Running(n) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready: %w", n.ID, ctx.Err())
		case <-tick.C:
		}
		if !f.Running(n) {
			return f.exitError(n)
		}
	}
}

// pinnedClient returns a client that reaches only this node. A node that waits for the feature level refuses most calls,
// but lists the other nodes. An ordinary client would fail over to one of them, and keep reporting that node's status.
func (n *Node) pinnedClient() (*client.Client, error) {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != n.GRPC {
			return nil, fmt.Errorf("%s is not the address of node %s", addr, n.ID)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	return client.New(client.Options{Addrs: []string{n.GRPC}, Dial: dial})
}

// callWithTimeout makes one request, limited to requestTimeout.
func callWithTimeout[T any](ctx context.Context, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return ask(ctx)
}

// exitError returns the reason why a node is not running.
func (f *Fleet) exitError(n *Node) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n.fault != nil {
		return n.fault
	}
	return fmt.Errorf("%s was stopped before it was ready", n.ID)
}

// WaitStable waits until every running node sees all running nodes as ready, and sees a leader and all running voters
// for each shard.
func (f *Fleet) WaitStable(ctx context.Context) error {
	tick := time.NewTicker(readyPollInterval)
	defer tick.Stop()
	for _, n := range f.nodes {
		for f.Running(n) && !f.seesAllReady(ctx, n) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s does not yet see all other nodes as ready: %w", n.ID, ctx.Err())
			case <-tick.C:
			}
		}
	}
	return nil
}

// seesAllReady reports whether n sees every running member as ready and every Raft group as healthy.
func (f *Fleet) seesAllReady(ctx context.Context, n *Node) bool {
	c, err := n.pinnedClient()
	if err != nil {
		return false
	}
	defer c.Close()
	s, err := callWithTimeout(ctx, c.Cluster)
	ready := map[string]bool{}
	for _, m := range s.Nodes {
		ready[m.NodeID] = m.State == "ready" || m.State == "draining"
	}
	for _, o := range f.nodes {
		if f.Running(o) && !ready[o.ID] && f.isMember(s, o) {
			return false
		}
	}
	return err == nil && !slices.ContainsFunc(s.Groups, func(g client.ClusterGroup) bool { return !f.groupHealthy(g) })
}

// groupHealthy reports whether a group has a leader that is in contact with all of its running voters.
func (f *Fleet) groupHealthy(g client.ClusterGroup) bool {
	run := 0
	for _, n := range f.nodes {
		if f.Running(n) && slices.Contains(g.Voters, n.ID) {
			run++
		}
	}
	return g.Leader != "" && g.Tolerates >= run-len(g.Voters)/2-1
}

// isMember reports whether n is a member of the cluster, from which it may have been removed. If the status lists fewer
// nodes than the Fleet has, n is assumed to be a member that has not registered yet.
func (f *Fleet) isMember(s client.ClusterStatus, n *Node) bool {
	for _, m := range s.Nodes {
		if m.NodeID == n.ID {
			return true
		}
	}
	return len(s.Nodes) < len(f.nodes)
}
