package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
)

// WithSampling makes a node that refolds keep a kind's tables and claims if a new handler computes the same sample of
// states as the last one. It has no effect without Config.Refold.
func WithSampling(limits entity.SampleLimits) Option {
	return func(o *options) { o.sampling = &limits }
}

// WithTerminal is for the node of gesta dev, which logs to a file. notify also receives the messages about the effects
// of an edit.
func WithTerminal(notify func(message string)) Option {
	return func(o *options) { o.terminal = notify }
}

// newFoldChecker returns nil unless the node samples states.
func (n *Node) newFoldChecker(o *options) *entity.FoldChecker {
	if o.sampling == nil || !n.config.Refold {
		return nil
	}
	return entity.NewFoldChecker(entity.FoldCheckOptions{
		Limits: *o.sampling, Read: n.engine.router.Read, Topic: n.engine.topicStatus, Cache: n.cache, Report: n.reportFold,
	})
}

// runNumber counts the starts of a standalone node. Its replica is the only voter, so it begins a Raft term at each.
func (e *engine) runNumber() uint64 { return e.shards.Status(router.FirstShard).Term }

// topicStatus implements entity.FoldCheckOptions.Topic.
func (e *engine) topicStatus(ctx context.Context, kind string) (s entity.TopicStatus, err error) {
	topic, err := e.router.ExistingTopic(ctx, []byte(kind))
	if err != nil {
		return s, err
	}
	for _, shard := range slices.Sorted(slices.Values(topic.Shards())) {
		end, err := e.shardEnd(ctx, shard, true)
		if err != nil {
			return s, err
		}
		s.End = append(s.End, position.Position{Shard: shard, History: end.History, Offset: end.Offset})
		s.Removals += end.Removal
	}
	s.Migrations = e.schemas.View().Fingerprint(func(name string) bool { return name == kind })
	s.Events, err = e.router.TopicEvents(&topic)
	return s, err
}

// rebuildReasons has the verdicts that are reported as a rebuild. That of a small topic is too quick to need a reason.
var rebuildReasons = map[entity.FoldVerdict]string{
	entity.FoldChanged:      "states have changed",
	entity.FoldTypesChanged: "types have changed",
	entity.FoldUnknown:      "no complete sample of the earlier states exists",
	entity.FoldFailed:       "a sampled state cannot be computed",
}

// reportFold implements entity.FoldCheckOptions.Report.
func (n *Node) reportFold(kind string, verdict entity.FoldVerdict, states int) {
	dependents := n.stateDependents(kind)
	if verdict == entity.FoldNotSampled || len(dependents) == 0 {
		return
	}
	message := fmt.Sprintf("%s: %d sampled states are unchanged; tables kept (if you edited fold, restart with --refold)", kind, states)
	if verdict != entity.FoldUnchanged {
		message = fmt.Sprintf("%s: %s; rebuilding %s", kind, rebuildReasons[verdict], strings.Join(dependents, ", "))
	}
	n.log.Info(message)
	if n.terminal != nil {
		n.terminal(message)
	}
}

// stateDependents names the views and constraints that are computed from the states of a kind.
func (n *Node) stateDependents(kind string) (names []string) {
	store := n.engine.host.Meta()
	views, _, _ := store.Resources(resource.KindView)
	for _, r := range views {
		if v, err := r.View(); err == nil && v.Topic == kind && v.WithState && !r.IsUnusedView() {
			names = append(names, resource.PlainViewName(r.Name))
		}
	}
	slices.Sort(names)
	names = slices.Compact(names) // an edited view has two definitions until the build is ready
	constraints, _, _ := store.Resources(resource.KindUnique)
	for _, r := range constraints {
		if u, err := r.Unique(); err == nil && u.Topic == kind {
			names = append(names, "constraint "+r.Name)
		}
	}
	return names
}
