package node

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action/actionadmin"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/holders"
	"github.com/gesta-db/gesta/internal/router"
)

// startRetention registers the erasure API, and enforces retention policies on the shards that this node leads.
func (n *Node) startRetention(o *options, actions *actionadmin.Server) {
	host, group := n.engine.host, n.engine.host.Meta()
	find := holders.New(holders.Options{
		Host: host, Router: n.engine.router, Subscriptions: n.subscriptions, Consumers: n.consumers, Backups: n.backups, SinkResidue: o.sinkResidue, Logger: n.log,
	})
	opts := retention.Options{
		Policies: n.policies.ForShard, Refresh: group.Refresh,
		Readers: find.PendingReaders, CarryCursor: holders.RewriteCheckpoint, IsOrphanedCursor: n.policies.IsOrphaned,
		LoadHeartbeat: holders.LoadHeartbeat,
		DroppedTopics: group.DroppedTopics, TopicClosed: group.TopicClosed, CountActions: actions.CountPending,
		Resources: group.Resource, OtherShard: n.engine.router.Shard, EraseEvery: n.config.EraseEvery,
		Clock: o.clock, Logger: n.log.With("part", "retention"),
	}
	o.retention(&opts)
	here := retention.New(opts)
	n.health.Register(here.Problems)
	n.health.Register(retention.PauseCheck(group))
	n.metrics.retentionMetrics(here)
	n.engine.router.RegisterWorker("retention", health.RetentionStalled, func(ctx context.Context, lead router.LeaderHandle) {
		if replica := n.engine.awaitReplica(ctx, lead.Shard); replica != nil {
			here.RunOnLeader(ctx, lead.Shard, lead, replica)
		}
	})
	server := retention.NewServer(here, n.engine.callOthers)
	server.ServePeers(&n.engine.mux)
	topics := &retention.Topics{
		Meta: group, Router: n.engine.router, Policies: n.policies, Server: server, Reads: host.ReadableStates, FlushBackups: n.backups.Flush,
		CheckDeletion: func(ctx context.Context, log *router.Shard, topic string) error {
			return n.sources.CheckTopicDeletion(ctx, log, topic)
		},
	}
	n.retention = topics
	dropTopic := func(ctx context.Context, name string) error {
		if err := topics.Drop(ctx, name); err != nil {
			return err
		}
		if err := actions.ReplayTo(ctx, name); err != nil {
			n.log.Warn("actions to a deleted topic may stay parked; see gesta actions list", "topic", name, "error", err)
		}
		return nil
	}
	n.erasures = retention.NewErasures(here, retention.ErasureOptions{
		Topic: topics.Place, TopicEvents: topics.Events, DropTopic: dropTopic, UsersOf: n.resources.UsersOf, Removed: group.RemovedNodes,
		Replicas: find.Replicas, ErasedUpTo: find.ErasedUpTo, Readers: find.ErasureReaders, Lineage: find.Lineage(), Files: find.SinkFiles, Backups: find.BackupCopies,
		Views: n.erasedInViews, ViewNodes: n.viewNodes, StalledBackups: find.StalledBackups, Dependents: find.Dependents,
		SinkWarnings:             find.SinkWarnings,
		MayRestoreUnknownStreams: find.MayRestoreUnknownStreams, BackupsWithOldTimelines: find.BackupsWithOldTimelines,
		Repositories:     find.Repositories,
		HasForked:        find.HasForked,
		StoreCheckpoints: find.StoreCheckpoints,
		Reimports:        n.sourceServer.PendingReimports, Self: n.ID(), CallPeers: n.engine.callOthers, Limits: &n.config.Limits,
	})
	gestav1.RegisterErasuresServer(n.gateway.Admin(), n.erasures)
	n.erasures.ServePeers(&n.engine.mux)
}

func (m *metrics) retentionMetrics(r *retention.Retention) {
	m.gaugeFunc("gesta_keep_held_bytes", "Bytes of expired events that cannot be deleted yet because of a retention hold. Covers the shards that this node leads.", func() float64 {
		bytes, _ := r.BlockedUsage()
		return float64(bytes)
	})
	m.gaugeFunc("gesta_keep_hold_used_ratio", "Largest fraction of a retention hold's time limit that any lagging reader has used up. At 1, the expired events are deleted even though the reader has not processed them.", func() float64 {
		_, used := r.BlockedUsage()
		return used
	})
}
