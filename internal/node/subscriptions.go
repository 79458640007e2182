package node

import (
	"context"
	"slices"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/retention/holders"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
	"github.com/gesta-db/gesta/internal/subscription/subscriptionadmin"
)

// Subscriptions learn of erasures through these optional interfaces.
var (
	_ router.RemovalSource   = (*shard.Shard)(nil)
	_ runner.RemovalReporter = router.LeaderHandle{}
)

// WithSinks sets the available sink connectors, keyed by their names in a subscription's `to` field.
func WithSinks(all map[string]subscription.Factory) Option {
	return func(o *options) { o.sinks = all }
}

// WithSink adds one sink connector, replacing any earlier one with the same name.
func WithSink(name string, open subscription.Factory) Option {
	return func(o *options) {
		all := map[string]subscription.Factory{name: open}
		for other, factory := range o.sinks {
			if other != name {
				all[other] = factory
			}
		}
		o.sinks = all
	}
}

// SinkUsage describes the database connections and disk space that sinks use.
type SinkUsage struct {
	// Connections counts open PostgreSQL connections, and MySQLConnections those to MySQL and MariaDB.
	Connections, MySQLConnections int
	// FileBytes is the total size of the SQLite files and their write-ahead logs.
	FileBytes int64
}

// WithSinkUsage sets the function that supplies the sink resource metrics.
func WithSinkUsage(taken func() SinkUsage) Option { return func(o *options) { o.sinkUsage = taken } }

// WithSinkResidue sets the function that supplies the files that erasure receipts list.
func WithSinkResidue(residue holders.SinkResidue) Option {
	return func(o *options) { o.sinkResidue = residue }
}

// startSubscriptions registers the subscription API, and runs the subscriptions on the shards that this node leads.
func (n *Node) startSubscriptions(o *options) {
	language := sync.OnceValue(filter.New)
	actions, openEntitySink := n.entitySinks()
	n.outbox = actions
	outputStates := n.states
	outputStates.ForExpressions = false
	n.subscriptions = runner.NewSubscriptions(runner.Options{
		Health: n.health, NodeState: n.nodeState, IsLocalNode: n.engine.host.OwnsFiles, IsLeader: n.engine.shards.leads, Secrets: o.secrets, Migrations: o.migrations,
		Resources: n.engine.host.Meta().Resources, Topics: n.engine.host.Meta().SubscribedTopics, Factories: o.sinks, ShardState: n.engine.shards.load, Logger: n.log.With("part", "delivery"),
		Store: n.engine.host.Meta(), Nodes: otherNodes{n.engine}, Memory: n.config.memoryLimit() / deliveryShare,
		Compile: func(text string) (runner.Condition, error) { return language().Compile(text) },
		JSON:    n.engine.schemas.Data, SchemaView: func() event.SchemaView { return n.engine.schemas.View() },
		WaitOtherWorkers: func(ctx context.Context) { n.sources.WaitApplied(ctx) },
		LoginMonitor:     o.loginMonitor,
		StateType:        (&stateTypes{node: n}).lookUp,
		OutputStates:     outputStates,
		States:           n.states, Commands: openEntitySink, Cluster: func() string { return event.OriginalCluster(n.dataDir.Identity().ClusterID) },
	})
	n.health.Register(n.subscriptions.HealthCheck())
	n.metrics.subscriptionMetrics(n.subscriptions.Summaries)
	n.metrics.sinkUsageMetrics(o.sinkUsage)
	server := subscriptionadmin.NewServer(n.subscriptions, n.engine.host.Meta(), n.engine.callOthers)
	n.consumers = server
	n.verifier = n.newVerifier(o)
	gestav1.RegisterSubscriptionsServer(n.gateway.Admin(), subscriptionsAPI{server, n.verifier})
	server.ServePeers(&n.engine.mux)
	n.verifier.ServePeers(&n.engine.mux)
	if !o.idleConnectors {
		n.engine.router.RegisterWorker("subscriptions", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
			n.subscriptions.Lead(ctx, lead.Shard, lead)
		})
	}
}

// nodeState returns the state of the node with the given ID.
func (n *Node) nodeState(id string) runner.NodeState {
	nodes := n.engine.host.Nodes()
	i := slices.IndexFunc(nodes, func(other cluster.Node) bool { return other.Member.Node == id })
	switch {
	case i < 0:
		return runner.NodeAbsent
	case nodes[i].Unresponsive:
		return runner.NodeDown
	}
	return runner.NodeUp
}
