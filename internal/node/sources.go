package node

import (
	"context"
	"maps"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/source/derived"
	"github.com/gesta-db/gesta/internal/source/placement"
)

// WithSources sets the available source connectors, keyed by their names in a source resource.
func WithSources(all map[string]source.Factory) Option {
	return func(o *options) { o.sources = maps.Clone(all) }
}

// WithBackedTopics enables Kafka-backed topics. Appends go to Kafka through write, and are ingested through read.
func WithBackedTopics(write backed.Factory, read source.Factory) Option {
	return func(o *options) { o.backedWriter, o.backedReader = write, read }
}

// newSources creates the component that runs and checks sources. It adds the built-in connector for derived topics.
func (n *Node) newSources(o *options) *source.Sources {
	n.openLogins(o)
	group, schemas := n.engine.host.Meta(), n.engine.schemas
	topics, factories := placement.Topics{Meta: group}, map[string]source.Factory{}
	maps.Copy(factories, o.sources)
	factories["events"] = derived.New(derivedInput{n.engine.router, topics})
	return source.NewSources(source.Options{
		Health: n.health, Resources: group.ForWorkers().Resources, Factories: factories, Topics: topics, Limits: &n.config.Limits,
		BackedFactory: o.backedReader, Observer: n.engine.backed.Observer, IsLeader: n.engine.shards.leads, Secrets: o.secrets,
		Logins: o.logins, LoginMonitor: o.loginMonitor,
		BackedUp: func(number uint32) uint64 {
			s, _ := group.Shard(number)
			return n.backups.Covered(repository.ChainID{Shard: number, History: s.History})
		},
		Cluster: func() string { return event.OriginalCluster(n.dataDir.Identity().ClusterID) }, Logger: n.log.With("part", "capture"),
		Validate: schemas.Validate, Encode: schemas.EncodeData, JSON: schemas.Data, SchemaView: func() event.SchemaView { return schemas.View() },
	})
}

// startSources registers the source API, and runs the sources on the shards that this node leads.
func (n *Node) startSources(o *options) {
	n.health.Register(n.sources.HealthCheck())
	n.metrics.sourceMetrics(n.sources.Status)
	n.sourceServer = source.NewServer(n.sources, n.engine.host.Meta(), n.engine.callOthers)
	gestav1.RegisterSourcesServer(n.gateway.Admin(), n.sourceServer)
	n.sourceServer.ServePeers(&n.engine.mux)
	if !o.idleConnectors {
		n.engine.router.RegisterWorker("sources", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
			n.sources.Lead(ctx, lead.Shard, lead)
		})
	}
	n.engine.router.RegisterWorker("kafka-topics", health.WorkerStalled, func(ctx context.Context, lead router.LeaderHandle) {
		n.engine.backed.Lead(ctx, lead.Shard, lead)
	})
}

// derivedInput is the view of the event log from which derived topics read.
type derivedInput struct {
	router *router.Router
	topics placement.Topics
}

// Shards returns the shards of a topic, or all shards if topic is empty.
func (d derivedInput) Shards(topic string) []uint32 {
	if topic == "" {
		return d.router.Shards()
	}
	return d.topics.Shards(topic)
}

// Read reads from a shard, which may be local or remote.
func (d derivedInput) Read(ctx context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	s, err := d.router.Shard(shard)
	if err != nil {
		return nil, err
	}
	return s.Read(ctx, spec)
}
