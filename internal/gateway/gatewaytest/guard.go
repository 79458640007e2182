package gatewaytest

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Guard is a gateway Authorizer and Authenticator for tests. The token NAME authenticates as the subject token:NAME.
type Guard struct{ authz.Enforcer }

// NewEnforcingGuard returns a Guard in enforced mode with the given rules.
func NewEnforcingGuard(rules ...authz.Rule) *Guard {
	g := &Guard{}
	g.SetRules(rules...)
	return g
}

// SetRules replaces all rules.
func (g *Guard) SetRules(rules ...authz.Rule) {
	g.Set(authz.NewPolicy(authz.PolicySpec{Enforced: true, Rules: rules}))
}

// Identify implements authz.Authenticator.
func (g *Guard) Identify(_ context.Context, c authz.Credential) (*authz.Identity, error) {
	switch {
	case c.Repeated:
		return nil, errs.New(errs.Unauthenticated, "the request has several Authorization headers").With("reason", "scheme")
	case c.Scheme != "":
		return nil, errs.New(errs.Unauthenticated, "unsupported authentication scheme %s; use a bearer token", c.Scheme).With("reason", "scheme")
	case c.Bearer == "wrong":
		return nil, errs.New(errs.Unauthenticated, "unknown token").With("reason", "unknown_token")
	case c.Bearer != "":
		return &authz.Identity{Subject: "token:" + string(c.Bearer), Addr: c.Addr}, nil
	}
	return &authz.Identity{Addr: c.Addr}, nil
}

// Authorize implements gateway.Authorizer.
func (g *Guard) Authorize(caller gateway.Caller, a gateway.Action, topic []byte) error {
	return g.Allow(caller.Identity, a, topic)
}

// IsAllowed implements gateway.Authorizer.
func (g *Guard) IsAllowed(caller gateway.Caller, a gateway.Action, topic []byte) bool {
	return g.Permits(caller.Identity, a, topic)
}

// WouldAllow reports whether an action would be allowed in enforced mode.
func (g *Guard) WouldAllow(caller gateway.Caller, a gateway.Action, topic []byte) bool {
	return g.RulesAllow(caller.Identity, a, topic)
}

// Grant implements gateway.Authorizer.
func (g *Guard) Grant(caller gateway.Caller, a gateway.Action, topic []byte) (*authz.Grant, error) {
	return g.Enforcer.Grant(caller.Identity, a, topic)
}
