package node

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// ViewHost holds the components that a node provides to views and queries. See view.Options for most fields.
type ViewHost struct {
	Dir, Node  string
	Cluster    func() string
	Gateway    *gateway.Gateway
	Router     *router.Router
	Meta       *meta.Meta
	Topic      func(name []byte) (router.Topic, bool)
	Feed       *feed.Feed
	Coverage   *coveragelog.Log
	Schemas    func() event.SchemaView
	States     entityStates
	CheckSpace func() error
	Peers      peer.Broadcaster
	QueryPeers *queryPeers
	Mux        *peer.Mux
	Health     *health.Registry
	Logger     *slog.Logger
	// AuthorizeRebuild returns an error unless the caller of a call may rebuild a view of the topic.
	AuthorizeRebuild func(ctx context.Context, topic string) error
	// MayRead reports whether the caller of a call may read the topic.
	MayRead func(ctx context.Context, topic string) bool
}

// ViewService maintains a node's views.
type ViewService interface {
	// Erased reports which removals the views' files reflect.
	Erased() []receipt.ViewProgress
	// Progress returns the state of some views, by their stored names, on each node, without their sizes and lag. A
	// ready view has caught up with the log. The views of a node that does not answer are stalled.
	Progress(ctx context.Context, views []string) []*gestav1.ViewStatus
	// BuildNotes describes the views that this node cannot serve until it has built them. It does not block.
	BuildNotes() []string
	// IsRebuildingForUpgrade reports whether a rolling upgrade must wait for this node's views. It does not block.
	IsRebuildingForUpgrade() bool
	// CheckSummary returns why a view with a plain name cannot have one of its summaries, or nil.
	CheckSummary(view string, spec *resource.View, name string) error
	Close()
}

// ViewEngine starts the views of a node.
type ViewEngine func(*ViewHost) (ViewService, error)

// WithViews makes the node maintain views and answer queries. A nil engine does not.
func WithViews(start ViewEngine) Option { return func(o *options) { o.views = start } }

// startViews serves the feed of removals to the other nodes, and starts this node's views.
func (n *Node) startViews(o *options) (err error) {
	e, dir := n.engine, filepath.Join(n.config.Data, "views")
	removals := e.newFeed()
	removals.ServePeers(&e.mux)
	n.trackViewUse()
	if o.views == nil {
		gestav1.RegisterViewsServer(n.gateway.Admin(), noViews{})
		gestav1.RegisterQueriesServer(n.gateway.Admin(), noViews{})
		// The files of an earlier run would keep erased data. A node on a simulated file system has none.
		if _, err := o.fs.List(dir); err != nil {
			return nil
		}
		return os.RemoveAll(dir)
	}
	states := n.states
	states.Background = true
	// A table may outlast its handler. If the application restarted during a rebuild, the table would otherwise continue
	// with the snapshots of an earlier fold, and then be kept.
	states.RequiresHandler = n.folds != nil
	n.views, err = o.views(&ViewHost{
		Dir: dir, Node: n.ID(), Cluster: func() string { return e.host.Identity().Cluster },
		Gateway: n.gateway, Router: e.router, Meta: e.host.Meta(), Topic: e.shards.Topic, Feed: removals,
		Schemas: func() event.SchemaView { return e.schemas.View() }, States: states, CheckSpace: n.checkViewSpace,
		Peers: e.callOthers, Mux: &e.mux, Health: n.health, Logger: n.log.With("part", "views"),
		QueryPeers: &queryPeers{engine: e, authn: n.authn}, Coverage: e.coverage,
		AuthorizeRebuild: func(ctx context.Context, topic string) error {
			return n.access.AuthorizeView(admin.CallerOf(ctx), authz.RebuildViews, topic)
		},
		MayRead: func(ctx context.Context, topic string) bool {
			return n.gateway.Sees(admin.CallerOf(ctx), authz.Read, []byte(topic))
		},
	})
	return err
}

// trackViewUse tracks the started views of this node's clients, whether or not it maintains views.
func (n *Node) trackViewUse() {
	e := n.engine
	n.viewUse = viewuse.New(e.host.Meta(), e.callMembers)
	n.viewUse.ServePeers(&e.mux)
	e.router.RegisterWorker("views", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		if lead.Shard == router.FirstShard {
			n.viewUse.RunCleanup(ctx)
		}
	})
}

// losses returns the reader of the causes of removals.
func (e *engine) losses() retention.Losses {
	return retention.Losses{Router: e.router, Resources: e.host.Meta().Resource, Removed: e.newFeed().Removed}
}

// newestRemoval implements ownership.Options.NewestRemoval.
func (e *engine) newestRemoval(ctx context.Context, shard uint32) (receipt.RemovalMark, error) {
	end, err := e.newFeed().End(ctx, shard, false)
	return receipt.RemovalMark{History: end.History, Removal: end.Removal}, err
}

func (e *engine) placementOf(shard uint32) (meta.Shard, bool) { return e.host.Meta().Shard(shard) }

func (e *engine) newFeed() *feed.Feed {
	return &feed.Feed{Local: e.runningReplica, Others: e.replicaSenders}
}

// noViews implements the Views and Queries services on a node without views.
type noViews struct {
	gestav1.UnimplementedViewsServer
	gestav1.UnimplementedQueriesServer
}

func (noViews) ListTables(context.Context, *gestav1.ListTablesRequest) (*gestav1.ListTablesResponse, error) {
	return nil, errNoViews()
}

func (noViews) ListViews(context.Context, *gestav1.ListViewsRequest) (*gestav1.ListViewsResponse, error) {
	return nil, errNoViews()
}

func (noViews) RebuildView(context.Context, *gestav1.RebuildViewRequest) (*gestav1.RebuildViewResponse, error) {
	return nil, errNoViews()
}

func errNoViews() error {
	return errs.New(errs.Unsupported, "this node does not maintain views; enable them in the program that embeds it, or use another node")
}

func (n *Node) closeViews() {
	if n.views != nil {
		n.views.Close()
	}
}

// viewBuildNotes returns the notes about views for this node's status.
func (n *Node) viewBuildNotes() []string {
	if n.views == nil {
		return nil
	}
	return n.views.BuildNotes()
}

// viewUpgradeReasons returns why a rolling upgrade must not stop the next node yet, or nil.
func (n *Node) viewUpgradeReasons() []string {
	switch {
	case n.engine.host.Meta().IsUpgraded():
		return nil
	case n.starting.gateway.Load() == nil: // n.views may not be set, but the other nodes already report this one's state
		return []string{"the node is starting"}
	case n.views == nil || !n.views.IsRebuildingForUpgrade():
		return nil
	}
	const reason = "this node is rebuilding its views after an upgrade, and forwards their queries; " +
		"wait until it is ready before you stop another node"
	return append([]string{reason}, n.views.BuildNotes()...)
}

// erasedInViews reports which removals the files of this node's views reflect.
func (n *Node) erasedInViews() []receipt.ViewProgress {
	if n.views == nil {
		return nil
	}
	return n.views.Erased()
}

// viewNodes returns the nodes that may have views of a topic. A node that is down may still have those that were deleted
// meanwhile.
func (n *Node) viewNodes(topic string) (nodes []string) {
	if group := n.engine.host.Meta(); group.HasHadView(topic) {
		for _, m := range group.Members() {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// viewMargin is the free space above min_free_disk at which views stop. It exceeds what they write between two checks.
const viewMargin = 128 << 20

// checkViewSpace returns an error while the remaining disk space is reserved for the log.
func (n *Node) checkViewSpace() error {
	if d := n.disk.last.Load(); d != nil && d.Free < d.Floor+viewMargin {
		return errs.New(errs.NoSpace, "only %d MiB is free on the data volume, and views stop below %d MiB; free up disk space and they resume automatically",
			d.Free>>20, (d.Floor+viewMargin)>>20)
	}
	return nil
}

// runningReplica returns the local replica of a shard if it is running and has copied the log.
func (e *engine) runningReplica(shard uint32) feed.Replica {
	if l := e.host.Readable(shard); l != nil && l.Running() {
		return l
	}
	return nil
}

// replicaSenders returns the connected nodes that have a replica of a shard, starting with the leader.
func (e *engine) replicaSenders(shard uint32) (all []peer.Sender) {
	for _, id := range e.host.OtherReplicas(shard) {
		if e.peers == nil || !e.peers.transport.Connected(id) {
			continue
		}
		at := len(all)
		if id == e.host.Leader(shard) {
			at = 0
		}
		all = slices.Insert(all, at, peer.To(otherNodes{e}, id))
	}
	return all
}
