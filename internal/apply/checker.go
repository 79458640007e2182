package apply

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// checker holds the rules of one resource kind that depend on the cluster. It embeds baseChecker, and has only the
// dependencies that its rules need. Its checks of a whole plan are listed in newPipeline.
//
// Depending on the kind's description (resource.Kind), it also implements the interfaces below.
type checker interface {
	// checkExpression validates the expression in a field of a resource.
	checkExpression(c *compiler, d *resource.Declaration, field, text string) error
	// completeItem adds to a change's item what depends on its effect, such as starting positions.
	completeItem(ctx context.Context, c *change) error
	// affectsWorkers reports whether a change alters the behavior of running subscriptions or sources.
	affectsWorkers(c *change) bool

	// planDeletion describes what the deletion of a resource does to others.
	planDeletion(ctx context.Context, r *resource.Resource, p *deletionPlan)
	// checkDeletion returns an error if a resource must not be deleted.
	checkDeletion(ctx context.Context, r *resource.Resource, force bool) error
	// delete deletes a resource that checkDeletion has accepted.
	delete(ctx context.Context, d *deletion) error
}

// readerChecker is the checker of a kind that ReadsTopics.
type readerChecker interface {
	// usage describes how a resource uses a topic that it reads.
	usage(d *resource.Declaration, topic string) usage
}

// consumerChecker is the checker of a kind that ConsumesEvents.
type consumerChecker interface {
	// addEvidence records what a resource reveals about the entities in topics.
	addEvidence(d *resource.Declaration, all *declaredReaders)
	// checkCaptured compares a modified resource with the tables that are captured into the topics that it reads.
	checkCaptured(c *change, tables func() []*tabledef.Table) resource.Problems
}

// connectorChecker is the checker of a kind that MayBeExternal. Backups are the exception; see backupChecker.
type connectorChecker interface {
	// connection returns nil if a resource has nothing to try.
	connection(d *resource.Declaration) *connection
	// try checks on this node that a resource would work; see Options.TrySource.
	try(ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration) (notes []string, err error)
}

// delegatedChecker is the checker of a kind that is ManagedByTopic.
type delegatedChecker interface {
	// extraPermissions returns what a caller needs on the topic in addition to manage_views.
	extraPermissions() []authz.Action
	// errForbidden returns the error for a stored version that the caller may not manage. It does not name the topic, of
	// which the caller may know nothing.
	errForbidden(r *resource.Resource, v *resource.Version) error
}

// baseChecker implements checker for a kind without rules.
type baseChecker struct{}

func (baseChecker) checkExpression(c *compiler, d *resource.Declaration, field, text string) error {
	_, err := c.compile(d.Environment(field), field, text)
	return err
}

func (baseChecker) completeItem(context.Context, *change) error                     { return nil }
func (baseChecker) affectsWorkers(*change) bool                                     { return false }
func (baseChecker) planDeletion(context.Context, *resource.Resource, *deletionPlan) {}
func (baseChecker) checkDeletion(context.Context, *resource.Resource, bool) error   { return nil }

func (baseChecker) delete(ctx context.Context, d *deletion) error { return d.deleteByName(ctx) }

// checkers maps each resource kind to its checker.
type checkers map[string]checker

// completeItems calls completeItem for each change.
func (k checkers) completeItems(ctx context.Context, p *plan) error {
	for _, c := range p.changes {
		if err := k[c.Kind].completeItem(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (k checkers) affectsWorkers(c *change) bool { return k[c.Kind].affectsWorkers(c) }
