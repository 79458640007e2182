package meta

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Feature levels. The data that a level introduces is written only once every member supports the level. From then on,
// releases that do not support it are rejected, because they would derive a different state from the same log.
const (
	// FeatureCluster is the first level: members, shards, cursors, and topics on the first shard.
	FeatureCluster = 1
	// FeatureLayouts adds topics on other shards (an older member would look for their events on the first), expected
	// nodes, marking topics before their first event, conditional placement changes, recovery of a shard from a
	// surviving replica, and changing an existing shard's replication factor.
	FeatureLayouts = 2
	// FeatureResources adds resources, access control, topics reserved for their entity handler, commits with a
	// snapshot after each event, and streams that start above revision 1.
	FeatureResources = 3
	// FeatureKafkaBacked adds Kafka-backed topics.
	FeatureKafkaBacked = 4
	// FeatureRemovals adds retention policies and removal records in shard logs.
	FeatureRemovals = 5
	// FeatureMirrors adds mirrors, backups, command receipts, the expiry of one topic in shared segments, and the
	// resource fields that requiredLevel lists. An older member would ignore or misread them.
	FeatureMirrors = 6
	// FeatureActions adds the actions of entities: commands to other entities, and timers. An older member would delete
	// them before they are delivered.
	FeatureActions = 7
	// FeatureViews adds views, transaction records in shard logs, and the commands and fields that requiredLevel lists.
	// An older member would ignore them, or stop at them.
	FeatureViews = 8
	// FeatureDeployments adds views and subscriptions that are pinned to a state version, and views with rules,
	// captured or history. An older member would ignore those fields.
	FeatureDeployments = 9
	// MaxFeatureLevel is the highest level that this release supports.
	MaxFeatureLevel = FeatureDeployments
	// FeatureAutomatic is the highest level that a cluster adopts automatically. A higher level is adopted on the first
	// use of one of its features, so that a downgrade remains possible until then.
	FeatureAutomatic = FeatureLayouts
)

// requiredLevel returns the feature level that a command requires, and a description of the feature.
func (c *command) requiredLevel() (level uint32, what string) {
	switch {
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.PinsStateVersion):
		return FeatureDeployments, "a view or subscription with state_version"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, isAudit):
		return FeatureDeployments, "an audit resource"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, isConstraint):
		return FeatureDeployments, "a unique constraint"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.GrantsQuery):
		return FeatureDeployments, "an access rule with query"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.IsOwnership):
		return FeatureDeployments, "an ownership"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.ExtendsCommitted):
		return FeatureDeployments, "a Committed syncable with a wildcard path, or a source with exact_format"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.ExtendsView):
		return FeatureDeployments, "a view with rules, captured or history"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.IsDescriptors):
		return FeatureDeployments, "a topic's descriptor set"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.ExpectsDelay):
		return FeatureDeployments, "a subscription with expected_delay"
	case c.EnableCompression:
		return FeatureDeployments, "compressing segments"
	case c.Access != nil && c.Access.Rotate != nil:
		return FeatureViews, "rotating a token"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.KeepsStructuredCloudEvents):
		return FeatureViews, "structured_cloudevents: keep"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, isView):
		return FeatureViews, "a view"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.GrantsDataManagement):
		return FeatureViews, "an access rule with erase or manage_views"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, resource.ExtendsTableNames):
		return FeatureViews, "a mirror with tables, or a source with quoted names"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, trustsPrivateCA):
		return FeatureViews, "a backup with to.s3.ca"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, hasConditionsOrConversions):
		return FeatureViews, "a statement with when, or a Committed syncable that fills a table"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, writesToRedis):
		return FeatureViews, "a Redis sink"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, deliversActions):
		return FeatureActions, actionsFeature
	case c.ApplyResources != nil && c.ApplyResources.HasMirrorOrTablePattern():
		return FeatureMirrors, "a mirror or a table pattern"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, isBackup):
		return FeatureMirrors, "a backup"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, confirmsBackedUp):
		return FeatureMirrors, "a source with confirm: backed_up"
	case c.Pause != nil && c.Pause.Retention:
		return FeatureMirrors, "pausing retention"
	case c.ApplyResources != nil && c.ApplyResources.ExtendsKafka():
		return FeatureMirrors, "using Kafka with a schema registry, structured CloudEvents, SASL extensions or MSK IAM"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, extendsStatements):
		return FeatureMirrors, "a catch-all statement or a rebuild of custom statements"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, splitsRows):
		return FeatureMirrors, "a SQL sink with split"
	case c.ApplyResources != nil && slices.ContainsFunc(c.ApplyResources.Items, postsCommits):
		return FeatureMirrors, "a webhook with per_commit"
	case c.ApplyResources != nil && c.ApplyResources.UsesCommitted():
		return FeatureMirrors, "a source with committed or manage_publication"
	case c.ApplyResources != nil && c.ApplyResources.ExtendsAccess():
		return FeatureMirrors, "a limited operate permission, shared cursors or an issuer's audience expression"
	case c.ApplyResources != nil && c.ApplyResources.HasRetention():
		return FeatureRemovals, "a retention policy"
	case c.DropTopic != nil, c.CloseTopic != nil:
		return FeatureRemovals, "deleting a topic with its events"
	case c.ApplyResources != nil && c.ApplyResources.HasKafkaBacked():
		return FeatureKafkaBacked, "a Kafka-backed topic"
	case c.ApplyResources != nil, c.DeleteResource != nil, c.Pause != nil:
		return FeatureResources, "applying resources"
	case c.Access != nil:
		return FeatureResources, "access control"
	case c.UseTopics != nil:
		return FeatureLayouts, "marking a topic as used"
	case c.Layout != nil:
		return FeatureLayouts, "a custom topic layout"
	case c.Rescue != nil:
		return FeatureLayouts, "recovering a shard from its surviving replica"
	case c.Expect != nil:
		return FeatureLayouts, "adding a node before it starts"
	case c.ReplicateShard != nil:
		return FeatureLayouts, "changing the replication factor"
	case c.PutShard != nil && c.PutShard.Pinned:
		return FeatureLayouts, "pinning a shard leader"
	default:
		return FeatureCluster, ""
	}
}

// LevelOf returns the feature level that applying an item needs in a cluster whose members support a given level.
func LevelOf(item resource.Item, supported uint32) uint32 {
	c := command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{item}}}
	level, _ := c.requiredLevel()
	if supported >= FeatureReceipts && sendsCommands(item) { // see enableReceipts
		return max(level, FeatureReceipts)
	}
	return level
}

// extendsStatements reports whether an item is a subscription with a catch-all statement, or the rebuild of one with
// custom statements. An older member would skip the events of the former, and run the latter against the live tables.
func extendsStatements(item resource.Item) bool {
	statements := tableOf(item).Statements
	return len(statements["*"]) > 0 || len(statements) > 0 && strings.HasSuffix(item.Name, "@rebuild")
}

// splitsRows reports whether an item is a subscription that writes one row per list item. An older member would ignore
// the field split, and fail to compile the expressions that depend on it.
func splitsRows(item resource.Item) bool { return tableOf(item).Split != "" }

// postsCommits reports whether an item is a webhook that receives whole commits. An older member would send single
// events.
func postsCommits(item resource.Item) bool {
	webhook := sinkOf(item).HTTP
	return webhook != nil && webhook.PerCommit
}

// writesToRedis reports whether an item is a subscription with a Redis sink. An older member would take it for a
// consumer group.
func writesToRedis(item resource.Item) bool { return sinkOf(item).Redis != nil }

// hasConditionsOrConversions reports whether an item is a SQL sink with fields that an older member would ignore.
func hasConditionsOrConversions(item resource.Item) bool {
	table := tableOf(item)
	return table.HasConditionsOrConversions()
}

// tableOf returns the table mapping of an item. It is empty unless the item is a subscription with a SQL sink.
func tableOf(item resource.Item) resource.Table {
	if table := sinkOf(item).TableMapping(); table != nil {
		return *table
	}
	return resource.Table{}
}

// sinkOf returns the sink of an item. It is empty unless the item is a subscription with a sink.
func sinkOf(item resource.Item) *resource.To {
	if item.Kind == resource.KindSubscription {
		body, _ := resource.Parse(item.Kind, item.Spec)
		if s, is := body.(*resource.Subscription); is && s.To != nil {
			return s.To
		}
	}
	return &resource.To{}
}

// awaitLevel waits until the cluster has the feature level that a command requires. If a member does not support it, it
// returns errs.Unsupported and names that member.
func (m *Meta) awaitLevel(ctx context.Context, c *command) error {
	level, what := c.requiredLevel()
	return m.RequireFeatureLevel(ctx, level, what)
}

// RequireFeatureLevel waits until the cluster has a feature level, raising it if necessary. It is for features that are
// not meta commands.
func (m *Meta) RequireFeatureLevel(ctx context.Context, level uint32, what string) error {
	for level > FeatureCluster && m.FeatureLevel() < level {
		for _, o := range m.Members() {
			if o.Feature < level {
				return errs.New(errs.Unsupported, "%s requires cluster feature level %d, but node %s (version %s) supports only level %d; upgrade or remove that node", what, level, o.Node, o.Version, o.Feature).
					With("node", o.Node)
			}
		}
		if level > FeatureAutomatic && len(m.Members()) > 0 && (m.o.FoundersRegistered == nil || m.o.FoundersRegistered()) {
			if err := m.RaiseFeatureLevel(ctx, level); err != nil {
				return err
			}
			continue
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "%s requires cluster feature level %d, but the cluster is at level %d; the level rises once every initial member has started and a leader is elected, so retry later", what, level, m.FeatureLevel())
		case <-m.stop:
			return errs.New(errs.Unavailable, "node is shutting down")
		case <-time.After(retryInterval):
		}
	}
	return nil
}

// RaiseFeatureLevel raises the cluster's feature level.
func (m *Meta) RaiseFeatureLevel(ctx context.Context, level uint32) error {
	return m.propose(ctx, command{RaiseFeatureLevel: &level})
}
