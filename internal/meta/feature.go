package meta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// The feature levels. What a level brings is written only once every member of the cluster can follow it, and from then on no release
// that cannot is let in: it would fold the same log to another state.
const (
	// FeatureCluster is the first level: members, shards, cursors, and topics on the first shard.
	FeatureCluster = 1
	// FeatureLayouts brings topics elsewhere than on the first shard (an older member would look for their events there), members that
	// are expected before they join, topics that are marked before their first event is written, places that are judged against what they were
	// decided on, shards that go on with what is left of them, and other numbers of replicas for shards that are there.
	FeatureLayouts = 2
	// FeatureResources brings what is declared beside topics, who may do what, topics that are reserved for their entities' handler,
	// commits that carry the state after each of their events, and streams that begin above revision 1.
	FeatureResources = 3
	// FeatureTruths brings topics that have their truth in another system.
	FeatureTruths = 4
	// FeatureRemovals brings topics that do not keep everything, and removals in the logs of shards.
	FeatureRemovals = 5
	// Feature is the highest that this release can follow.
	Feature = FeatureRemovals
	// FeatureUnasked is the highest that a cluster follows by itself. What is above comes with the first use of what it brings, so that a
	// release without it can take over again until then.
	FeatureUnasked = FeatureLayouts
)

// needs tells which level a command is of, and what of it.
func (c *command) needs() (level uint32, what string) {
	switch {
	case c.Declare != nil && c.Declare.Removes():
		return FeatureRemovals, "a retention policy"
	case c.DropTopic != nil, c.CloseTopic != nil:
		return FeatureRemovals, "deleting a topic with its events"
	case c.Declare != nil && c.Declare.Truths():
		return FeatureTruths, "a Kafka-backed topic"
	case c.Declare != nil, c.Withdraw != nil, c.Pause != nil:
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

// allowed waits until the cluster follows the level of a command. Where a member holds the level back there is nothing to wait for:
// unsupported, and the error names it.
func (m *Meta) allowed(ctx context.Context, c *command) error {
	level, what := c.needs()
	return m.Require(ctx, level, what)
}

// Require waits until the cluster follows a level, for something that needs it and is no command.
func (m *Meta) Require(ctx context.Context, level uint32, what string) error {
	for level > FeatureCluster && m.Feature() < level {
		for _, o := range m.Members() {
			if o.Feature < level {
				return errs.New(errs.Unsupported, "%s requires cluster feature level %d, but node %s (version %s) supports only level %d; upgrade or remove that node", what, level, o.Node, o.Version, o.Feature).
					With("node", o.Node)
			}
		}
		if level > FeatureUnasked && len(m.Members()) > 0 && (m.o.Complete == nil || m.o.Complete()) {
			if err := m.Raise(ctx, level); err != nil {
				return err
			}
			continue
		}
		select {
		case <-ctx.Done():
			return errs.New(errs.Unavailable, "%s requires cluster feature level %d, but the cluster is at level %d; the level rises once every initial member has started and a leader is elected, so retry later", what, level, m.Feature())
		case <-m.stop:
			return errs.New(errs.Unavailable, "node is shutting down")
		case <-time.After(retryEvery):
		}
	}
	return nil
}

// Lowest is the highest feature level that every member knows; 0 without members.
func (m *Meta) Lowest() uint32 {
	members := m.Members()
	if len(members) == 0 {
		return 0
	}
	return slices.MinFunc(members, func(a, b Member) int { return cmp.Compare(a.Feature, b.Feature) }).Feature
}
