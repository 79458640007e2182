package admin

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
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

	// Relay is set if the server passes on writes whose event.Caller it has already determined.
	Relay bool
}

// Subject returns the name under which the caller's requests are recorded.
func (c *Caller) Subject() string {
	switch {
	case c.Identity == nil && c.Local:
		return event.ServerSubject
	case c.Identity == nil || c.Identity.Subject == "":
		return event.AnonymousSubject
	}
	return strings.ToValidUTF8(c.Identity.Subject, "\uFFFD") // readers could not decode the event otherwise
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
