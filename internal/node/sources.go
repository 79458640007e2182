package node

import (
	"context"
	"errors"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
)

// WithSources sets the available source connectors, keyed by their names in a source resource.
func WithSources(all map[string]source.Factory) Option {
	return func(o *options) { o.sources = maps.Clone(all) }
}

// WithBackedTopics enables Kafka-backed topics. Appends go to Kafka through write, and are ingested through read.
func WithBackedTopics(write backed.Factory, read source.Factory) Option {
	return func(o *options) { o.backedWriter, o.backedReader = write, read }
}

// startSources registers the source API, and runs the sources on the shards that this node leads.
func (n *Node) startSources(o *options) {
	n.sources = source.NewSources(source.Options{
		Declared: n.engine.host.Meta().Declared, Factories: o.sources, Topics: sourceTopics{n.engine.host.Meta()}, Limits: &n.config.Limits,
		BackedFactory: o.backedReader, Observer: n.engine.backed.Observer, Leads: n.engine.shards.leads, Secrets: o.secrets, BackedUp: n.backedUp,
		Cluster: func() string { return event.FoundedCluster(n.dataDir.Identity().ClusterID) }, Logger: n.log.With("part", "capture"),
		Validate: n.engine.schemas.Validate, Encode: n.engine.schemas.EncodeData, JSON: n.engine.schemas.Data, Reading: n.reading,
	})
	n.metrics.sourceMetrics(n.sources.Status)
	server := source.NewServer(n.sources, n.engine.host.Meta(), n.engine.callOthers)
	n.sourceServer = server
	gestav1.RegisterSourcesServer(n.gate.Admin(), server)
	server.ServePeers(&n.engine.mux)
	n.engine.router.Leads(func(ctx context.Context, lead router.Lead) { n.sources.Lead(ctx, lead.Shard, lead) })
	n.engine.router.Leads(func(ctx context.Context, lead router.Lead) { n.engine.backed.Lead(ctx, lead.Shard, lead) })
}

// sourceTopics provides topic placement to sources.
type sourceTopics struct{ meta *meta.Meta }

// Shards returns the shards that store a topic, or nil if the topic does not exist.
func (t sourceTopics) Shards(topic string) []uint32 { return t.meta.ShardsOf(topic) }

// Has reports whether a stream is stored on the given shard.
func (t sourceTopics) Has(topic, key string, shard uint32) bool {
	shards := t.Shards(topic)
	return len(shards) > 0 && shards[partition.Of([]byte(key), len(shards))] == shard
}

// Ensure creates a topic on a shard if it does not exist. It returns an error if a source on that shard cannot write to
// the topic.
func (t sourceTopics) Ensure(ctx context.Context, topic string, shard uint32, whole bool) error {
	if _, err := t.meta.EnsureTopic(ctx, topic, meta.Layout{Shards: []uint32{shard}}); err != nil {
		return err
	}
	if t.meta.Reserved([]byte(topic)) {
		return errs.New(errs.Conflict, "topic %s accepts appends only from its entity handler; choose another topic for the source", topic).With("topic", topic)
	}
	if shards := t.Shards(topic); !slices.Contains(shards, shard) || whole && len(shards) > 1 {
		return errs.New(errs.Conflict, "topic %s is on different shards than the source, which writes to shard %d; make the source write to a new topic, and fill %s from that one as a derived topic", topic, shard, topic).
			With("topic", topic)
	}
	return nil
}

// checkBackedTopic checks that the Kafka topic behind a Kafka-backed topic is usable.
func (n *Node) checkBackedTopic(ctx context.Context, open source.Factory, r *resource.Resource) ([]string, error) {
	t, err := r.Topic()
	if err != nil {
		return nil, err
	}
	if open == nil {
		return nil, errs.New(errs.Invalid, "this binary was built without Kafka support")
	}
	return n.checkUpstream(ctx, open, r, &resource.Source{Topic: r.Name, From: resource.FromStart}, t.Kafka, nil)
}

// checkSource creates a source's connector as its worker would and, if the connector supports it, checks the upstream.
func (n *Node) checkSource(ctx context.Context, open source.Factory, r *resource.Resource, s *resource.Source, by event.Reading) ([]string, error) {
	if open == nil {
		return nil, errs.New(errs.Invalid, "this binary was built without the %q source connector", s.Kind())
	}
	return n.checkUpstream(ctx, open, r, s, nil, by)
}

func (n *Node) checkUpstream(ctx context.Context, open source.Factory, r *resource.Resource, s *resource.Source, backing *resource.KafkaTopic, by event.Reading) ([]string, error) {
	at := n.sourceEnvironment(r)
	if at.Backing = backing; by != nil {
		at.Reading = by
	}
	origin, err := open(at, s)
	if err != nil {
		return nil, err
	}
	remote, ok := origin.(source.Checker)
	if !ok {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	notes, err := remote.Check(ctx)
	var unknown source.UnknownColumns
	if errors.As(err, &unknown) {
		var warnings []string
		warnings, err = unknown.Except(n.storedExclusions(r.ID))
		notes = append(notes, warnings...)
	}
	if err != nil && errs.CodeOf(err) != errs.Invalid {
		err = errs.New(errs.Unavailable, "upstream check failed: %w", err)
	}
	return notes, err
}

// sourceEnvironment returns the environment for a connector that only inspects its upstream system.
func (n *Node) sourceEnvironment(r *resource.Resource) source.Environment {
	schemas := n.engine.schemas
	return source.Environment{
		ID: r.ID, Name: r.Name, Shard: r.Shard, From: r.From, Limits: &n.config.Limits,
		Has:      func(string, string) bool { return true },
		Validate: schemas.Validate, Encode: schemas.EncodeData, JSON: schemas.Data, Reading: n.reading(),
	}
}

// storedExclusions returns the exclude_columns of the stored source with the given ID, or nil if there is none.
func (n *Node) storedExclusions(id string) []string {
	all, _, _ := n.engine.host.Meta().Declared(resource.KindSource)
	i := slices.IndexFunc(all, func(r resource.Resource) bool { return r.ID == id })
	if i < 0 {
		return nil
	}
	switch s, err := all[i].Source(); {
	case err == nil && s.Postgres != nil:
		return s.Postgres.ExcludeColumns
	case err == nil && s.MySQL != nil:
		return s.MySQL.ExcludeColumns
	}
	return nil
}
