package node

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// serveBuilds registers the Builds service. It must follow startViews.
func (n *Node) serveBuilds() {
	o := apply.BuildOptions{
		Runtime: n.gateway, Cluster: n.engine.host.Meta(), Audit: n.gateway.Audit(), Tables: n.viewUse,
		ConstraintStatus: n.constraintServer().Status, AwaitFence: n.engine.awaitFence, IsDown: n.engine.isDown,
		StallThreshold: n.health.Threshold(), Limits: &n.config.Limits, Refold: n.config.Refold,
		OnMisread: n.warnOfMisreadEvents,
	}
	if n.views != nil {
		o.ViewProgress = n.views.Progress
	}
	n.gateway.SetBuildStarter(apply.NewBuilds(n.resources, o))
}

// awaitFence implements apply.BuildOptions.AwaitFence.
func (e *engine) awaitFence(ctx context.Context, version uint64, shards []uint32) error {
	log := func(shard uint32) (registry.Loader, error) { return e.router.Shard(shard) }
	if _, left := registry.Await(ctx, version, shards, log); len(left) > 0 {
		return errs.New(errs.Unavailable,
			"shard %d has not confirmed the build's constraints and schemas; see gesta status, and retry", left[0])
	}
	return nil
}

// isDown reports whether another member is unresponsive, or is shutting down.
func (e *engine) isDown(node string) bool {
	return slices.ContainsFunc(e.host.Nodes(), func(other cluster.Node) bool {
		return other.Member.Node == node && !other.Self && (other.Unresponsive || other.Health.Stopping)
	})
}
