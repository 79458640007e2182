package testcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testkit"
)

// Node is a node with its data directory and addresses, which outlive a restart. Changes to its exported fields take
// effect at the next start. Starting or stopping a node is not safe concurrently with other uses of that node.
type Node struct {
	*node.Node // nil while the node is down

	Name    string
	Config  node.Config
	Options []node.Option
	// WrapFS, if set, wraps the node's file system to inject faults. Unlike node.WithFS, it keeps Crash working.
	WrapFS func(vfs.FS) vfs.FS
	// WrapConn, if set, wraps each connection that the node dials or accepts.
	WrapConn func(net.Conn) net.Conn
	// ConfigureShard, if set, modifies each shard's options. Unlike node.WithShards, it keeps the fixture's own changes.
	ConfigureShard func(*shard.Options)
	// LosesDerivedWrites makes a crash also lose the unsynced writes of the index and the views. It requires virtual time.
	LosesDerivedWrites bool

	t            testing.TB
	cluster      *Cluster // nil for a standalone node
	incarnations func() uint64
	log          logBuffer
	sockets      *sockets
	disk         *disk
}

// DefaultConfig returns the settings of a standalone test node: a new data directory, fixed addresses and small limits.
func DefaultConfig(t testing.TB) node.Config {
	t.Helper()
	c := node.DefaultConfig()
	c.Data = t.TempDir()
	c.GRPC = testkit.Addr(t)
	c.HTTP = testkit.Addr(t)
	c.Limits.SegmentBytes = 4 << 20 // small segments are zero-filled quickly
	c.Limits.EntryBytes = 128 << 10
	c.Limits.CommitBytes = 128 << 10
	c.Limits.CommitEvents = 64
	c.Limits.EventBytes = 64 << 10
	c.Limits.StateBytes = 64 << 10
	return c
}

// NewNode returns a node that has not been started.
func NewNode(t testing.TB, config node.Config, options ...node.Option) *Node {
	n := &Node{Name: config.Cluster.NodeID, Config: config, Options: options, t: t}
	n.incarnations = newIncarnations(t, n.Name)
	t.Cleanup(n.reportLog)
	return n
}

// StartNode starts a standalone node with the default settings.
func StartNode(t testing.TB, options ...node.Option) *Node {
	t.Helper()
	n := NewNode(t, DefaultConfig(t), options...)
	n.Start()
	return n
}

// Start starts the node, which runs until it is stopped or the test ends. A standalone node is serving when Start
// returns. A member of a cluster may still be catching up; Cluster.Start waits for that.
func (n *Node) Start() {
	n.t.Helper()
	if err := n.TryStart(Context(n.t)); err != nil {
		n.t.Fatalf("start node %q: %v", n.Name, err)
	}
}

// TryStart is like Start, but returns the error. It may be called from any goroutine.
func (n *Node) TryStart(ctx context.Context) error { return n.startOn(ctx, newDisk(n.t.TempDir())) }

func (n *Node) startOn(ctx context.Context, d *disk) error {
	if n.Node != nil {
		return fmt.Errorf("node %q is already running", n.Name)
	}
	n.sockets = newSockets(n.t, n.WrapConn)
	n.disk = d
	started, err := node.Start(ctx, n.Config, n.allOptions()...)
	if err != nil {
		if err := n.disk.close(); err != nil {
			n.t.Errorf("revert the unsynced writes of node %q: %v", n.Name, err)
		}
		return err
	}
	n.Node = started
	n.t.Cleanup(func() {
		if n.Node == started {
			n.close(canceledContext())
		}
	})
	return nil
}

// allOptions returns the options of the fixture, the cluster and the node. Later ones take precedence.
func (n *Node) allOptions() []node.Option {
	var fsys vfs.FS = n.disk
	if n.WrapFS != nil {
		fsys = n.WrapFS(fsys)
	}
	options := []node.Option{
		node.WithFS(fsys),
		node.WithNetwork(n.sockets),
		node.WithIncarnations(n.incarnations),
		node.WithLogger(testkit.ScannedLogger(&n.log)),
		node.WithShards(n.configureShard),
	}
	if n.cluster != nil {
		options = append(options, n.cluster.Options...)
	}
	return slices.Concat(options, n.Options)
}

func (n *Node) configureShard(o *shard.Options) {
	if testkit.IsPacked() {
		packEverySegment(o)
	}
	if n.LosesDerivedWrites {
		o.IndexFS = newIndexDisk(n.disk)
	}
	if n.ConfigureShard != nil {
		n.ConfigureShard(o)
	}
}

// Stop shuts the node down gracefully, if it is running: it drains its requests and transfers its leaderships.
func (n *Node) Stop() {
	n.t.Helper()
	if n.Node != nil {
		n.close(context.Background())
	}
}

func (n *Node) close(ctx context.Context) {
	n.t.Helper()
	if err := errors.Join(n.Node.Close(ctx), n.disk.close()); err != nil {
		n.t.Errorf("stop node %q: %v", n.Name, err)
	}
	n.Node = nil
}

// Crash stops the node as a power failure does, if it is running. See the package comment.
func (n *Node) Crash() {
	n.t.Helper()
	crash(n)
}

// CrashWhileStarting starts the node, and cuts its power after a number of writes, syncs and directory changes, or once
// it has started.
func (n *Node) CrashWhileStarting(changes uint64) {
	n.t.Helper()
	d := newDisk(n.t.TempDir())
	d.offAfter = changes
	err := n.startOn(Context(n.t), d)
	if err != nil && d.changes.Load() < changes {
		n.t.Fatalf("start node %q: %v", n.Name, err)
	}
	n.Crash()
}

// crash cuts the power of all the nodes before it waits for any of them.
func crash(nodes ...*Node) {
	nodes = slices.DeleteFunc(nodes, func(n *Node) bool { return n.Node == nil })
	for _, n := range nodes {
		n.log.pause("simulated power failure")
		n.sockets.closeAll() // first, so that no client or peer sees the disk's errors
		n.disk.powerOff()
	}
	for _, n := range nodes {
		revertViews := n.captureViews()
		_ = n.Node.Close(canceledContext()) // only ends the goroutines, and reports the disk's errors
		n.Node = nil
		n.log.resume()
		if err := errors.Join(n.disk.close(), revertViews()); err != nil {
			n.t.Errorf("revert the unsynced writes of node %q: %v", n.Name, err)
		}
	}
}

// Host returns the running node's part of the cluster.
func (n *Node) Host() *cluster.Host { return n.Internals().Host }

func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}
