package gatewaytest

import (
	"context"

	"github.com/gesta-db/gesta/internal/access"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Guard is a gateway's Authorizer and Authenticator for tests: the token NAME is that of the subject token:NAME.
type Guard struct{ access.Judge }

// Closed returns one of a closed cluster, with these rules.
func Closed(rules ...access.Rule) *Guard {
	g := &Guard{}
	g.Declare(rules...)
	return g
}

// Declare has these rules hold, and no others.
func (g *Guard) Declare(rules ...access.Rule) {
	g.Set(access.NewPolicy(access.Facts{Closed: true, Rules: rules}))
}

// Identify is that of access.Authenticator.
func (g *Guard) Identify(_ context.Context, c access.Credential) (*access.Identity, error) {
	switch {
	case c.Scheme != "":
		return nil, errs.New(errs.Unauthenticated, "unsupported authentication scheme %s; use a bearer token", c.Scheme).With("reason", "scheme")
	case c.Bearer == "wrong":
		return nil, errs.New(errs.Unauthenticated, "unknown token").With("reason", "unknown_token")
	case c.Bearer != "":
		return &access.Identity{Subject: "token:" + string(c.Bearer), Addr: c.Addr}, nil
	}
	return &access.Identity{Addr: c.Addr}, nil
}

// Authorize is that of gateway.Authorizer.
func (g *Guard) Authorize(who gateway.Caller, a gateway.Action, topic []byte) error {
	return g.Allow(who.Identity, a, topic)
}

// Sees is that of gateway.Authorizer.
func (g *Guard) Sees(who gateway.Caller, a gateway.Action, topic []byte) bool {
	return g.May(who.Identity, a, topic)
}

// Grant is that of gateway.Authorizer.
func (g *Guard) Grant(who gateway.Caller, a gateway.Action, topic []byte) (*access.Grant, error) {
	return g.Judge.Grant(who.Identity, a, topic)
}
