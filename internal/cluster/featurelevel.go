package cluster

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/replica"
)

// reconcileFeatureLevel makes the feature level follow the members. That is the task of the meta group's leader, except
// below meta.MinFeatureLevel: a leader that runs release 0.7 would leave the cluster at level 2, and this node would
// never serve clients.
func (r *reconciler) reconcileFeatureLevel() error {
	m := r.roster.meta
	needsRaise := m.HasLeader() && m.FeatureLevel() < meta.MinFeatureLevel
	if m.Status().Role != replica.Leader && !needsRaise {
		return nil
	}
	ctx, cancel := r.life.proposeContext()
	defer cancel()
	return r.raiseFeatureLevel(ctx)
}

// raiseFeatureLevel raises the feature level to the highest one that every member supports, if that is at least
// meta.MinFeatureLevel. It does nothing until all founders have registered, because they are members even before that.
func (r *reconciler) raiseFeatureLevel(ctx context.Context) error {
	if len(r.roster.AbsentFounders()) > 0 {
		return nil
	}
	m := r.roster.meta
	level := min(m.SupportedFeatureLevel(), r.o.Self.Feature)
	if level < meta.MinFeatureLevel || level <= m.FeatureLevel() {
		return nil
	}
	if err := m.RaiseFeatureLevel(ctx, level); err != nil {
		return err
	}
	r.o.Logger.Info("raised the cluster feature level; only releases that support it can join", "feature_level", level)
	return nil
}

// levelReasons explains why this node's metadata is below meta.MinFeatureLevel. It returns nil if it is not.
func (rd *readiness) levelReasons() []string {
	m := rd.roster.meta
	if m.FeatureLevel() >= meta.MinFeatureLevel {
		return nil
	}
	reasons := []string{fmt.Sprintf("waiting for the cluster to reach at least feature level %d", meta.MinFeatureLevel)}

	// Stale metadata would blame the wrong nodes. For example, a joining node starts without any member's record.
	rd.mu.RLock()
	isStale := rd.startup.behind[metaGroup]
	rd.mu.RUnlock()
	if isStale {
		return reasons
	}
	for _, o := range m.Members() {
		if o.Replica != rd.roster.self && o.Feature < meta.MinFeatureLevel {
			reasons = append(reasons, fmt.Sprintf("node %s last ran version %s, which supports only level %d; "+
				"start it with this release, or remove it (gesta cluster remove %s)", o.Node, o.Version, o.Feature, o.Node))
		}
	}
	for _, f := range rd.roster.AbsentFounders() {
		if f.Replica != rd.roster.self {
			reasons = append(reasons, fmt.Sprintf("initial member %s has not registered; "+
				"start it, or remove it (gesta cluster remove %s)", f.Node, f.Node))
		}
	}
	return reasons
}
