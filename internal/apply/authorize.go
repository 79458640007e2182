package apply

import (
	"context"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Authorizer completes the gateway's check, which admits admins and callers that may manage the views of any topic.
type Authorizer interface {
	// AuthorizeView returns an error unless the caller may make a call that requires the given action for a view of
	// the topic. An empty topic stands for a resource that is not a view.
	AuthorizeView(caller admin.Caller, admitted authz.Action, topic string) error
	// Authorize returns an error unless the caller may perform an action.
	Authorize(caller admin.Caller, action authz.Action, topic []byte) error
	// IsAllowed reports whether the caller may perform an action, without recording a denial.
	IsAllowed(caller admin.Caller, action authz.Action, topic []byte) bool
}

// permissions decides which resources a caller may manage.
type permissions struct {
	checkers checkers
	access   Authorizer
}

// authorize returns an error unless the caller may manage the views of a topic or, if it is empty, all resources.
func (ps permissions) authorize(ctx context.Context, topic string) error {
	return ps.access.AuthorizeView(admin.CallerOf(ctx), authz.ManageResources, topic)
}

// authorizeKind returns an error unless the caller may manage some resources of a kind.
func (ps permissions) authorizeKind(ctx context.Context, kind string) error {
	if resource.KindOf(kind).ManagedByTopic {
		return nil
	}
	return ps.authorize(ctx, "")
}

// authorizeSpec returns an error unless the caller may manage a resource with a definition.
func (ps permissions) authorizeSpec(ctx context.Context, kind string, spec []byte) error {
	topic := resource.ManagedTopic(kind, spec)
	if err := ps.authorize(ctx, topic); err != nil {
		return err
	}
	if k, is := ps.checkers[kind].(delegatedChecker); is {
		for _, action := range k.extraPermissions() {
			if err := ps.access.Authorize(admin.CallerOf(ctx), action, []byte(topic)); err != nil {
				return err
			}
		}
	}
	return nil
}

// authorizeDeclared returns an error unless the caller may manage resources with these definitions.
func (ps permissions) authorizeDeclared(ctx context.Context, all []*resource.Declaration) error {
	for _, d := range all {
		if err := ps.authorizeSpec(ctx, d.Kind, d.Spec); err != nil {
			return err
		}
	}
	return nil
}

// authorizeStored returns an error unless the caller may manage a version of a stored resource.
func (ps permissions) authorizeStored(ctx context.Context, r *resource.Resource, v *resource.Version) error {
	err := ps.authorizeSpec(ctx, r.Kind, v.Spec)
	if k, is := ps.checkers[r.Kind].(delegatedChecker); is && errs.CodeOf(err) == errs.Forbidden {
		return k.errForbidden(r, v)
	}
	return err
}

// authorizeReplaced returns an error unless the caller may manage the resources that the effects replace or rename.
func (ps permissions) authorizeReplaced(ctx context.Context, p *plan) error {
	if p.started { // see buildPlan.authorizeStored
		return nil
	}
	for _, c := range p.changes {
		if old := c.Old; old != nil {
			if err := ps.authorizeStored(ctx, old, old.Version()); err != nil {
				return err
			}
		}
	}
	return nil
}

// sees reports whether a response may mention a resource of a kind that authorizeKind has accepted.
func (ps permissions) sees(ctx context.Context, r *resource.Resource) bool {
	return !resource.KindOf(r.Kind).ManagedByTopic ||
		ps.access.IsAllowed(admin.CallerOf(ctx), authz.ManageViews, []byte(resource.ManagedTopic(r.Kind, r.Version().Spec)))
}
