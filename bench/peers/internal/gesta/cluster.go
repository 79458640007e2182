package gesta

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Cluster is a set of `gesta serve` nodes on one machine.
type Cluster struct {
	Nodes []*Server
	dir   string
	peers []string // peer address of each node
}

// StartCluster bootstraps a cluster and waits until it has a leader. flags are passed to every node.
func StartCluster(ctx context.Context, binary, dir string, nodes int, flags ...string) (*Cluster, error) {
	c := &Cluster{dir: dir}
	var members []string
	for i := range nodes {
		if err := c.addNode(binary); err != nil {
			return nil, err
		}
		members = append(members, fmt.Sprintf("n%d=%s", i+1, c.peers[i]))
	}
	flags = append([]string{"--initial-members", strings.Join(members, ",")}, flags...)
	// No node is ready until there is a quorum, so start them concurrently.
	started := make(chan error, nodes)
	for i := range nodes {
		go func() { started <- c.start(ctx, i, flags...) }()
	}
	var err error
	for range nodes {
		err = errors.Join(err, <-started)
	}
	if err == nil {
		_, err = c.Leader(ctx)
	}
	if err != nil {
		c.Stop()
	}
	return c, err
}

func (c *Cluster) addNode(binary string) error {
	s := &Server{Binary: binary, command: []string{"serve"}}
	var peer string
	for _, addr := range []*string{&s.GRPC, &s.HTTP, &peer} {
		var err error
		if *addr, err = freeAddress(); err != nil {
			return err
		}
	}
	c.Nodes, c.peers = append(c.Nodes, s), append(c.peers, peer)
	return nil
}

func (c *Cluster) start(ctx context.Context, i int, flags ...string) error {
	dir := filepath.Join(c.dir, fmt.Sprintf("n%d", i+1))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return c.Nodes[i].start(ctx, dir, append([]string{"--node-id", fmt.Sprintf("n%d", i+1), "--peer-listen", c.peers[i]}, flags...))
}

// Restart restarts a node that has exited.
func (c *Cluster) Restart(ctx context.Context, i int) error { return c.start(ctx, i) }

// Join starts an additional node that joins the cluster.
func (c *Cluster) Join(ctx context.Context, binary string) (*Server, error) {
	others := strings.Join(c.peers, ",")
	if err := c.addNode(binary); err != nil {
		return nil, err
	}
	i := len(c.Nodes) - 1
	return c.Nodes[i], c.start(ctx, i, "--join", others)
}

// Addrs returns the comma-separated gRPC addresses of all nodes.
func (c *Cluster) Addrs() string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.GRPC)
	}
	return strings.Join(all, ",")
}

// Pids returns the process IDs of all nodes.
func (c *Cluster) Pids() []int {
	var all []int
	for _, n := range c.Nodes {
		all = append(all, n.Pid())
	}
	return all
}

// Leader waits until a node leads shard 1 and returns its index.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, startTimeout, fmt.Errorf("the shard had no leader within %v", startTimeout))
	defer cancel()
	for {
		for i, n := range c.Nodes {
			if m, err := n.Metrics(ctx); err == nil && m[`gesta_shard_leader{shard="1"}`] > 0 {
				return i, nil
			}
		}
		select {
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// Stop stops all nodes concurrently.
func (c *Cluster) Stop() {
	done := make(chan struct{})
	for _, n := range c.Nodes {
		go func() {
			if n.Server != nil {
				n.Stop()
			}
			done <- struct{}{}
		}()
	}
	for range c.Nodes {
		<-done
	}
}
