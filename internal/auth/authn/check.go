package authn

import (
	"context"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/resource"
)

// CheckAccess reports whether a subject would be allowed an action in enforced mode.
func (s *Server) CheckAccess(ctx context.Context, q *gestav1.CheckAccessRequest) (*gestav1.CheckAccessResponse, error) {
	for _, one := range append([]string{q.GetSubject()}, q.GetGroups()...) {
		if err := s.checkNotSecret("subject", one); err != nil {
			return nil, err
		}
		if problem := resource.CheckSubject(one); problem != "" {
			return nil, errs.New(errs.Invalid, "subject is %.80q, %s", one, problem).With("field", "subject")
		}
	}
	action := authz.ParseAction(q.GetAction())
	if action == 0 {
		all := authz.Actions()
		return nil, errs.New(errs.Invalid, "unknown action %.60q; valid actions are %s%s", q.GetAction(), strings.Join(all, ", "), suggest.DidYouMean(q.GetAction(), all)).With("field", "action")
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	p := s.Enforcer.Policy()
	r := &gestav1.CheckAccessResponse{Closed: p.Enforced}
	if !s.exists(q.GetSubject()) {
		r.By = "the token does not exist or has expired"
		return r, nil
	}
	target := q.GetTopic()
	if action == authz.Operate {
		target = operateTarget(p, target)
	}
	d := p.Decide(authz.NewIdentity(q.GetSubject(), q.GetGroups()...), action, []byte(target))
	r.Allowed, r.By = d.Allowed, d.Reason
	return r, nil
}

// operateTarget resolves a name without a prefix to the subscription, source or topic that it most likely refers to.
func operateTarget(p *authz.Policy, name string) string {
	if name == "" || strings.Contains(name, "/") {
		return name
	}
	for _, target := range []string{authz.SubscriptionTarget + name, authz.SourceTarget + name} {
		if _, exists := p.Workers[target]; exists {
			return target
		}
	}
	return authz.TopicTarget + name
}

// WhoAmI returns the caller's identity and permissions.
func (s *Server) WhoAmI(ctx context.Context, _ *gestav1.WhoAmIRequest) (*gestav1.WhoAmIResponse, error) {
	p := s.Enforcer.Policy()
	r := &gestav1.WhoAmIResponse{Closed: p.Enforced}
	identity := admin.CallerOf(ctx).Identity
	if identity == nil {
		return r, nil
	}
	r.Subject, r.Groups, r.By, r.Until = identity.Subject, identity.Groups, identity.AuthMethod, timestampOrNil(s.Enforcer.Policy().Expires(identity))
	r.Rules, r.Actions = p.RulesOf(identity), p.ActionsOf(identity)
	for _, scope := range p.ScopesOf(identity) {
		r.Permissions = append(r.Permissions, &gestav1.Permission{
			Action: scope.Action.String(), Cluster: scope.Cluster, Topics: scope.Topics, Subscriptions: scope.Subscriptions, Sources: scope.Sources,
			Views: scope.Views,
		})
	}
	if identity.AuthErr != nil {
		r.Problem = identity.AuthErr.Error()
	}
	return r, nil
}
