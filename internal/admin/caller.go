package admin

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
)

// Caller describes the origin of a request.
type Caller struct {
	// Name is the name authenticated by a certificate or token. It is empty for an anonymous caller.
	Name string
	// Addr is the caller's network address.
	Addr string
	// Identity is the result of authentication. Nil means anonymous.
	Identity *authz.Identity

	// Servers set the following fields for the admin API.

	// Token is the bearer token that the caller presented. It has not been validated.
	Token Token
	// Forwarded is set if the call came through a proxy, so that Addr is not the caller's own address.
	Forwarded bool
	// Local is set for calls from a program that embeds the node.
	Local bool
}

// Token is a secret that is redacted when printed.
type Token = authz.Token

// ReadHeaders sets Token and Forwarded from the request headers. The header function returns all values of a header.
func (c *Caller) ReadHeaders(header func(name string) []string) {
	if credential := authz.NewCredential(header, nil, ""); !credential.Repeated {
		c.Token = credential.Bearer
	}
	c.Forwarded = len(header("Forwarded"))+len(header("X-Forwarded-For"))+len(header("Via")) > 0
}

type callerKey struct{}

// WithCaller returns a context that carries the caller.
func WithCaller(ctx context.Context, caller Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, caller)
}

// CallerOf returns the caller of the admin API call that ctx belongs to.
func CallerOf(ctx context.Context) Caller {
	caller, _ := ctx.Value(callerKey{}).(Caller)
	return caller
}
