package node

import (
	"context"
	"maps"
	"math"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/source/derived"
)

// serveErasures registers the erasure API.
func (n *Node) serveErasures(work *retention.Retention) {
	group := n.engine.host.Meta()
	server := retention.NewErasures(work, retention.ErasureOptions{
		Topic: n.topicPlacement, Removed: group.Removed, Replicas: n.replicas, Self: n.ID(), ErasedUpTo: n.erasedUpTo, Readers: n.erasureReaders, Limits: &n.config.Limits,
		TopicEvents: n.topicEvents, UsersOf: group.UsersOf, DropTopic: n.dropTopic, Lineage: n.lineage(), Files: n.sinkFiles,
		Reimports: n.sourceServer.Reimports, Backups: n.backupCopies,
		Allow: func(ctx context.Context) error {
			return group.Require(ctx, meta.FeatureRemovals, "deleting events")
		},
		Others: n.engine.callOthers,
	})
	n.erasures = server
	gestav1.RegisterErasuresServer(n.gate.Admin(), server)
	server.ServePeers(&n.engine.mux)
}

// lineage returns the view of the cluster from which erasures find derived topics.
func (n *Node) lineage() retention.Lineage {
	group := n.engine.host.Meta()
	return retention.Lineage{
		Read: n.engine.router.Read, InputOf: derived.InputOf,
		Sources: func() []resource.Resource {
			all, _, _ := group.Declared(resource.KindSource)
			return all
		},
		Topics: func() []string {
			all, _ := group.TopicShards()
			return slices.Collect(maps.Keys(all))
		},
	}
}

func (n *Node) topicPlacement(ctx context.Context, topic string) (retention.Place, error) {
	t, err := n.engine.router.Existing(ctx, []byte(topic))
	if err != nil {
		return retention.Place{}, err
	}
	shardOf := func(key string) uint32 { return t.ShardOf([]byte(key)) }
	return retention.Place{ShardOf: shardOf, Shards: t.Shards(), Kafka: t.Kafka, Reads: n.readableStates(topic)}, nil
}

// readableStates returns the snapshot type and versions from which a topic's entities are loaded, or nil if they are
// unknown. If no handler reports them, it falls back to the state that the topic's retention policy keeps, which every
// handler must be able to read.
func (n *Node) readableStates(topic string) *event.States {
	if reads := n.engine.host.Reads(topic); reads != nil {
		return reads
	}
	if kept := n.compactionOf(topic); kept.State != "" {
		return &event.States{Type: kept.State, Versions: []uint32{kept.Version}}
	}
	return nil
}

func (n *Node) topicEvents(ctx context.Context, topic string) (uint64, error) {
	t, err := n.engine.router.Existing(ctx, []byte(topic))
	if err != nil {
		return 0, err
	}
	return n.engine.router.TopicEvents(&t)
}

// dropTopic deletes a topic with its events, unless a source writes to it.
func (n *Node) dropTopic(ctx context.Context, topic string) error {
	group := n.engine.host.Meta()
	t, err := n.engine.router.Existing(ctx, []byte(topic))
	if err != nil {
		return err
	}
	log, err := n.engine.router.Shard(t.Shard)
	if err != nil {
		return err
	}
	if err := n.sources.CheckTopicDeletion(ctx, log, topic); err != nil {
		return err
	}
	n.backups.Flush(ctx)
	return group.DropTopic(ctx, topic)
}

// replicas returns, for each shard, the IDs of the nodes that host a replica.
func (n *Node) replicas() map[uint32][]string {
	all := map[uint32][]string{}
	for _, s := range n.engine.host.Meta().Shards() {
		for _, id := range s.Replicas {
			all[s.Number] = append(all[s.Number], n.engine.host.Name(id))
		}
	}
	return all
}

// erasedUpTo returns, for each local replica, the log index up to which erasures have been applied to its files. It
// omits shards whose progress is currently unknown.
func (n *Node) erasedUpTo() map[uint32]uint64 {
	all := map[uint32]uint64{}
	for _, s := range n.engine.host.Meta().Shards() {
		replica := n.engine.host.Local(s.Number)
		if replica == nil {
			continue
		}
		if entry, known, err := replica.ErasedUpTo(); known && err == nil {
			all[s.Number] = entry
		}
	}
	return all
}

// erasureReaders returns the subscriptions and derived topics that may have read erased events. The list is incomplete
// if some subscriptions cannot be queried.
func (n *Node) erasureReaders(ctx context.Context, shards []uint32) (all []retention.Reader) {
	list, err := n.consumers.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{})
	if err != nil {
		n.log.Warn("cannot list subscriptions; the erasure receipt is incomplete", "error", err)
	}
	restarts := n.consumers.RestartTimes(ctx) // after the list, so that it includes any restart that moved a listed lane
	for _, l := range list.GetLanes() {
		r, ok := n.engine.host.Meta().Resource(resource.KindSubscription, l.GetSubscription())
		if !ok {
			continue
		}
		spec, err := r.Subscription()
		if err != nil {
			continue
		}
		all = append(all, retention.Reader{
			Kind: retention.HolderSubscription, Name: r.Name, Shard: l.GetShard(), Offset: l.GetOffset(), Reads: spec.Reads, Remains: residualData(r.Name, spec),
			Restarted: restarts[r.Name][l.GetShard()], Remedy: skippedDeletionRemedy(r.Name, spec),
			Holds: func(topic, key string) bool {
				return slices.ContainsFunc(l.GetHeld(), func(h *gestav1.HeldStream) bool { return !h.GetAlone() && h.GetTopic() == topic && h.GetKey() == key })
			},
		})
	}
	subscriptions, _, _ := n.engine.host.Meta().Declared(resource.KindSubscription)
	for i := range subscriptions {
		all = append(all, formerSinks(&subscriptions[i], shards)...)
	}
	declared, _, _ := n.engine.host.Meta().Declared(resource.KindSource)
	for i := range declared {
		s, err := declared[i].Source()
		if err != nil || s.Events == nil {
			continue
		}
		for _, shard := range shards {
			// Progress is irrelevant if the erasure does not propagate.
			scopes := []derivedScope{{reads: s.Events.Reads, offset: math.MaxUint64}}
			if !isRekeyed(s) {
				if scopes, err = n.derivedScopes(ctx, &declared[i], s, shard); err != nil {
					scopes = []derivedScope{{reads: s.Events.Reads}}
				}
			}
			for _, scope := range scopes {
				all = append(all, retention.Reader{
					Kind: retention.HolderSource, Name: declared[i].Name, Shard: shard, Offset: scope.offset, Reads: scope.reads, Remains: derivedResidualData(s),
				})
			}
		}
	}
	return all
}
