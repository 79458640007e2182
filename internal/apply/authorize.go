package apply

import (
	"context"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/admin/audit"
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

// authorize returns an error unless the caller may manage the views of a topic or, if it is empty, all resources.
func (s *Server) authorize(ctx context.Context, topic string) error {
	return s.Access.AuthorizeView(admin.CallerOf(ctx), authz.ManageResources, topic)
}

// authorizeKind returns an error unless the caller may manage some resources of a kind.
func (s *Server) authorizeKind(ctx context.Context, kind string) error {
	if resource.KindOf(kind).ManagedByTopic {
		return nil
	}
	return s.authorize(ctx, "")
}

// authorizeSpec returns an error unless the caller may manage a resource with a definition. A constraint rejects
// commands, so it also requires the permission of a handler.
func (s *Server) authorizeSpec(ctx context.Context, kind string, spec []byte) error {
	topic := resource.ManagedTopic(kind, spec)
	if err := s.authorize(ctx, topic); err != nil || kind != resource.KindUnique {
		return err
	}
	return s.Access.Authorize(admin.CallerOf(ctx), authz.Serve, []byte(topic))
}

// authorizeDeclared returns an error unless the caller may manage resources with these definitions.
func (s *Server) authorizeDeclared(ctx context.Context, all []*resource.Declaration) error {
	for _, d := range all {
		if err := s.authorizeSpec(ctx, d.Kind, d.Spec); err != nil {
			return err
		}
	}
	return nil
}

// authorizeStored returns an error unless the caller may manage a version of a stored resource. The error does not name
// the view's topic, of which the caller may know nothing.
func (s *Server) authorizeStored(ctx context.Context, r *resource.Resource, v *resource.Version) error {
	err := s.authorizeSpec(ctx, r.Kind, v.Spec)
	if r.Kind == resource.KindUnique && errs.CodeOf(err) == errs.Forbidden {
		return errs.New(errs.Forbidden, "version %d of unique constraint %s requires manage_views and serve on its topic; "+
			"use another name, or ask an admin", v.Change, r.Name).With("constraint", r.Name)
	}
	if r.Kind == resource.KindView && errs.CodeOf(err) == errs.Forbidden {
		return errs.New(errs.Forbidden, "version %d of view %s reads a topic whose views you are not permitted to manage; use another name, or ask an admin",
			v.Change, r.Name).With("action", authz.ManageViews.String()).With("view", r.Name)
	}
	return err
}

// authorizeReplaced returns an error unless the caller may manage the resources that the effects replace or rename.
func (s *Server) authorizeReplaced(ctx context.Context, effects []resource.Effect) error {
	for i := range effects {
		if old := effects[i].Old; old != nil {
			if err := s.authorizeStored(ctx, old, old.Version()); err != nil {
				return err
			}
		}
	}
	return nil
}

// authorizeExposed returns an error if the caller changes a view that others may query, without the permission to read
// its topic. The view's definition decides what they see.
func (s *Server) authorizeExposed(ctx context.Context, effects []resource.Effect) error {
	for i := range effects {
		r := &effects[i].New
		if r.Kind != resource.KindView || effects[i].Action == resource.Unchanged {
			continue
		}
		topic := resource.ViewTopic(r.Kind, r.Version().Spec)
		if s.Access.IsAllowed(admin.CallerOf(ctx), authz.Read, []byte(topic)) {
			continue
		}
		stored, _, _ := s.store.Resources(resource.KindAccess)
		if slices.ContainsFunc(resource.Rules(stored), func(rule authz.Rule) bool { return rule.Exposes(r.Name) }) {
			return errs.New(errs.Forbidden, "an access rule grants query on view %s, so defining it also requires read on "+
				"topic %s; use another name, or ask an admin", r.Name, topic).
				With("action", authz.Read.String()).With("topic", topic).With("view", r.Name)
		}
	}
	return nil
}

// sees reports whether a response may mention a resource of a kind that authorizeKind has accepted.
func (s *Server) sees(ctx context.Context, r *resource.Resource) bool {
	return !resource.KindOf(r.Kind).ManagedByTopic ||
		s.Access.IsAllowed(admin.CallerOf(ctx), authz.ManageViews, []byte(resource.ManagedTopic(r.Kind, r.Version().Spec)))
}

// deleteView deletes a view or a constraint. Unless the caller may manage every view, it expects the resource version at
// which it has checked the topic, because the name could meanwhile pass to a resource of another.
func (s *Server) deleteView(ctx context.Context, q *gestav1.DeleteResourceRequest) error {
	if q.GetKind() == resource.KindView && s.Access.IsAllowed(admin.CallerOf(ctx), authz.ManageViews, nil) {
		return s.store.DeleteResource(ctx, q.GetKind(), q.GetName(), q.Expect)
	}
	return s.deleteChecked(ctx, q)
}

// deleteChecked deletes exactly the version of a resource that it has authorized, and reports that to the audit log.
// A change of another resource never fails the deletion, unless the request expects a resource version.
func (s *Server) deleteChecked(ctx context.Context, q *gestav1.DeleteResourceRequest) error {
	for {
		checked := s.store.ResourceVersion()
		r, err := s.find(ctx, q.GetKind(), q.GetName())
		if err != nil {
			return err
		}
		if q.Expect != nil && q.GetExpect() != checked {
			return errModified(checked, q.GetExpect())
		}
		err = s.store.DeleteResource(ctx, q.GetKind(), q.GetName(), &checked)
		if err == nil {
			audit.RecordChange(ctx, &r, nil)
		}
		if !isConcurrentChange(err) || q.Expect != nil {
			return err
		}
	}
}
