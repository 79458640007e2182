package meta

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/resource"
)

// The feature levels, which package feature describes.
const (
	FeatureCluster       = feature.Cluster
	FeatureLayouts       = feature.Layouts
	FeatureResources     = feature.Resources
	FeatureKafkaBacked   = feature.KafkaBacked
	FeatureRemovals      = feature.Removals
	FeatureMirrors       = feature.Mirrors
	FeatureActions       = feature.Actions
	FeatureViews         = feature.Views
	FeatureDeployments   = feature.Deployments
	FeatureDeclaredTypes = feature.DeclaredTypes
	FeatureSummaries     = feature.Summaries

	// MinFeatureLevel is the level that a cluster needs before this release serves clients.
	MinFeatureLevel = feature.MinLevel
	// MaxFeatureLevel is the highest level that this release supports.
	MaxFeatureLevel = feature.MaxLevel
)

// requiredLevel returns the highest feature level that any part of a command requires, and a description of that part.
func (c *command) requiredLevel() (level uint32, what string) {
	highest := feature.None
	require := func(isUsed bool, r feature.Requirement) {
		if isUsed {
			highest = feature.Max(highest, r)
		}
	}
	require(c.UseTopics != nil, feature.Requires(FeatureLayouts, "marking a topic as used"))
	require(c.Layout != nil, feature.Requires(FeatureLayouts, "a custom topic layout"))
	require(c.Rescue != nil, feature.Requires(FeatureLayouts, "recovering a shard from its surviving replica"))
	require(c.Expect != nil, feature.Requires(FeatureLayouts, "adding a node before it starts"))
	require(c.ReplicateShard != nil, feature.Requires(FeatureLayouts, "changing the replication factor"))
	require(c.PutShard != nil && c.PutShard.Pinned, feature.Requires(FeatureLayouts, "pinning a shard leader"))
	require(c.Access != nil, feature.Requires(FeatureResources, "access control"))
	require(c.ApplyResources != nil || c.DeleteResource != nil || c.Pause != nil, resource.AnyResource)
	require(c.DropTopic != nil || c.CloseTopic != nil, feature.Requires(FeatureRemovals, "deleting a topic with its events"))
	require(c.Pause != nil && c.Pause.Retention, feature.Requires(FeatureMirrors, "pausing retention"))
	require(c.Access != nil && c.Access.Rotate != nil, feature.Requires(FeatureViews, "rotating a token"))
	require(c.EnableCompression, feature.Requires(FeatureDeployments, "compressing segments"))
	require(c.ViewUse != nil, feature.Requires(feature.DeclaredTypes, "a build's own view"))
	require(c.ConstraintOutcome != nil, resource.StartedBuilds)
	if c.ApplyResources != nil {
		require(c.ApplyResources.Service != "", resource.StartedBuilds)
		for _, item := range c.ApplyResources.Items {
			highest = feature.Max(highest, item.Requirement())
		}
	}
	return highest.Level, highest.What
}

// LevelOf returns the feature level that applying an item needs, given whether all members support receipts.
func LevelOf(item resource.Item, supportsReceipts bool) uint32 {
	level := item.Requirement().Level
	if supportsReceipts && sendsCommands(item) { // see enableReceipts
		return max(level, FeatureReceipts)
	}
	return level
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
		if err := m.CheckFeatureLevel(level, what); err != nil {
			return err
		}
		registered := m.SupportedFeatureLevel() >= level && (m.o.FoundersRegistered == nil || m.o.FoundersRegistered())
		if registered {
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

// CheckFeatureLevel returns errs.Unsupported, with the member's name, if a member prevents a feature level.
func (m *Meta) CheckFeatureLevel(level uint32, what string) error {
	if o, found := m.olderMember(level); found {
		return errs.New(errs.Unsupported, "%s requires cluster feature level %d, but node %s (version %s) supports only level %d; upgrade or remove that node", what, level, o.Node, o.Version, o.Feature).
			With("node", o.Node)
	}
	return nil
}

// RaiseFeatureLevel raises the cluster's feature level.
func (m *Meta) RaiseFeatureLevel(ctx context.Context, level uint32) error {
	return m.propose(ctx, command{RaiseFeatureLevel: &level})
}
