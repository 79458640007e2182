package view

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/resource"
)

// An upgraded node discards a file of the previous format, and forwards its queries while it builds the views again. If it
// were ready meanwhile, a rolling upgrade would stop the next node, and soon no node would have the views.
//
// A node that starts in a partly upgraded cluster is therefore not ready until each view is built or stalled. The rule
// does not ask whether this run has discarded the file, so it also covers a restart during the rebuild. It ends in two ways:
//
//   - The views have been built or stalled once. A view that is applied later must not make all nodes unready.
//   - The cluster is upgraded. No node remains to be stopped, so the last node of a rolling upgrade does not wait. Neither
//     do a single node and nodes that were all stopped, whose handlers may connect only to ready nodes.

const (
	// rebuildPollInterval is how often the rebuild is checked.
	rebuildPollInterval = 200 * time.Millisecond
	// minRebuildStall is how long a view must be stalled before the node stops waiting for it. Just after a start, a view of
	// states is stalled until the node has learned of the handlers on the other nodes.
	minRebuildStall = 10 * time.Second
)

// IsRebuildingForUpgrade implements node.ViewService.
func (s *Store) IsRebuildingForUpgrade() bool {
	if s.rebuilt.Load() || s.o.Meta.IsUpgraded() {
		return false
	}
	views, _, _ := s.o.Meta.Resources(resource.KindView)
	return len(views) > 0
}

// watchRebuild sets s.rebuilt once each view is built or stalled. It returns early if the cluster is upgraded, or ctx is done.
func (s *Store) watchRebuild(ctx context.Context) {
	refreshed := false
	stalledSince := map[string]time.Time{}
	for !s.o.Meta.IsUpgraded() {
		// Until the first refresh, this node may not have replayed the creation of a view.
		refreshed = refreshed || refreshMeta(ctx, s.o.Meta) == nil
		if refreshed && !s.hasPendingBuild(stalledSince) {
			s.rebuilt.Store(true)
			return
		}
		if retry.Sleep(ctx, rebuildPollInterval) != nil {
			return
		}
	}
}

// hasPendingBuild reports whether a view that is in use is neither built nor stalled. It updates stalledSince.
func (s *Store) hasPendingBuild(stalledSince map[string]time.Time) (pending bool) {
	views, _, _ := s.o.Meta.Resources(resource.KindView)
	needed := s.reporter.neededViews(views)
	for i := range views {
		view := &views[i]
		if !needed[view.Name] || s.isBuilt(view) {
			continue
		}
		status, _ := s.reporter.state(view)
		if _, wasStalled := stalledSince[view.Name]; status.State != stateStalled {
			delete(stalledSince, view.Name)
		} else if !wasStalled {
			stalledSince[view.Name] = time.Now()
		}
		since, isStalled := stalledSince[view.Name]
		pending = pending || !isStalled || time.Since(since) < minRebuildStall
	}
	return pending
}

// isBuilt reports whether a view has a complete table, or nothing to build one from.
//
// A captured view that was applied before its source has no table on any node. It is building, and not stalled, until the
// source has written the table's definition, so it would block the upgrade.
func (s *Store) isBuilt(view *resource.Resource) (built bool) {
	if t := s.Catalog().Tables[view.Name]; t != nil {
		return t.IsBuilt()
	}
	s.tables.Inspect(func() {
		for _, t := range s.tables.All() {
			built = built || t.Def.Resource == view.ID && t.AwaitsSource()
		}
	})
	return built
}
