package admin

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
)

// Caller is who asks.
type Caller struct {
	// Name is what was proved by a certificate or token; empty: nobody in particular.
	Name string
	// Addr is where the call comes from.
	Addr string
	// Identity is who was found at the door; nil: nobody in particular.
	Identity *authz.Identity

	// What the doors say of callers of the admin API alone:

	// Token is what the caller has shown, whoever it is of.
	Token Token
	// Forwarded: the call came by way of a proxy, so Addr is not the caller's.
	Forwarded bool
	// Local: it is the program that has the node inside.
	Local bool
}

// Token is a secret that is not printed.
type Token = authz.Token

// Evidence adds what a call's headers say of its caller. Get returns the first value of a header.
func (c *Caller) Evidence(get func(name string) string) {
	if kind, token, _ := strings.Cut(get("Authorization"), " "); strings.EqualFold(kind, "Bearer") {
		c.Token = Token(strings.TrimSpace(token))
	}
	c.Forwarded = get("Forwarded") != "" || get("X-Forwarded-For") != "" || get("Via") != ""
}

type callerKey struct{}

// WithCaller returns a context for the calls of who.
func WithCaller(ctx context.Context, who Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, who)
}

// CallerOf returns who asks, to whoever serves a call of the admin API.
func CallerOf(ctx context.Context) Caller {
	who, _ := ctx.Value(callerKey{}).(Caller)
	return who
}
