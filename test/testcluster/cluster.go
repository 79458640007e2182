package testcluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// Cluster is a set of named nodes. The methods that take a list of names apply to all nodes if it is empty.
type Cluster struct {
	// Options apply to every node, before its own.
	Options []node.Option

	t        testing.TB
	nodes    []*Node
	launched bool // a node has been started
}

// New configures nodes that bootstrap a cluster when they are started.
func New(t testing.TB, names ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	var initial []string
	for _, name := range names {
		initial = append(initial, name+"="+c.Add(name).Config.Cluster.PeerListen)
	}
	for _, n := range c.nodes {
		n.Config.Cluster.Initial = strings.Join(initial, ",")
	}
	return c
}

// Add configures another node, which replaces any stopped node of that name. The caller sets how it finds the cluster,
// for example with Config.Cluster.Join.
func (c *Cluster) Add(name string) *Node {
	c.t.Helper()
	config := DefaultConfig(c.t)
	config.Cluster.NodeID = name
	config.Cluster.PeerListen = testkit.Addr(c.t)
	n := NewNode(c.t, config)
	n.cluster = c
	c.nodes = slices.DeleteFunc(c.nodes, func(old *Node) bool { return old.Name == name })
	c.nodes = append(c.nodes, n)
	return n
}

// Node returns a node, running or not.
func (c *Cluster) Node(name string) *Node {
	c.t.Helper()
	i := slices.IndexFunc(c.nodes, func(n *Node) bool { return n.Name == name })
	if i < 0 {
		c.t.Fatalf("the cluster has no node %q", name)
	}
	return c.nodes[i]
}

// Nodes returns the named nodes, running or not.
func (c *Cluster) Nodes(names ...string) (nodes []*Node) {
	c.t.Helper()
	if len(names) == 0 {
		return slices.Clone(c.nodes)
	}
	for _, name := range names {
		nodes = append(nodes, c.Node(name))
	}
	return nodes
}

// Running returns the running nodes, in the order in which they were added.
func (c *Cluster) Running() []*Node {
	return slices.DeleteFunc(c.Nodes(), func(n *Node) bool { return n.Node == nil })
}

// Host returns a running node's part of the cluster.
func (c *Cluster) Host(name string) *cluster.Host { return c.Node(name).Host() }

// Start starts nodes concurrently, and waits until they are ready. If they are the first ones and include all initial
// members, it also waits until the cluster has formed and its leaders are where they will stay.
func (c *Cluster) Start(names ...string) {
	c.t.Helper()
	first := !c.launched
	c.Launch(names...)
	running := c.Running()
	if first && len(running) >= len(running[0].Host().Identity().Founders) {
		awaitNoError(c.t, c.nodes, "the cluster has formed", c.checkFormed)
	}
	for _, n := range c.Nodes(names...) {
		awaitNoError(c.t, c.nodes, n.Name+" is ready", n.checkReady)
	}
}

// Launch is like Start, but does not wait. Use it to test a node that is still catching up, or that cannot become ready.
func (c *Cluster) Launch(names ...string) {
	c.t.Helper()
	c.launched = true
	ctx := Context(c.t)
	nodes := c.Nodes(names...)
	failures := make([]error, len(nodes))
	var starting sync.WaitGroup
	for i, n := range nodes {
		starting.Go(func() {
			if err := n.TryStart(ctx); err != nil {
				failures[i] = fmt.Errorf("start node %q: %w", n.Name, err)
			}
		})
	}
	starting.Wait()
	if err := errors.Join(failures...); err != nil {
		c.t.Fatal(err)
	}
}

// Stop shuts nodes down gracefully, one after another.
func (c *Cluster) Stop(names ...string) {
	c.t.Helper()
	for _, n := range c.Nodes(names...) {
		n.Stop()
	}
}

// Crash cuts the power of nodes, all at once.
func (c *Cluster) Crash(names ...string) {
	c.t.Helper()
	crash(c.Nodes(names...)...)
}
