package authz

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Token is a secret that is redacted when printed.
type Token string

// String returns a placeholder instead of the secret.
func (Token) String() string { return "(hidden)" }

// GoString returns a placeholder instead of the secret.
func (Token) GoString() string { return "(hidden)" }

// MarshalText returns a placeholder, so that loggers do not record the secret.
func (Token) MarshalText() ([]byte, error) { return []byte("(hidden)"), nil }

// Identity is the result of authenticating a caller. It is immutable once returned, and concurrent calls may share it.
type Identity struct {
	// Subject is the name that rules use for the caller, such as token:billing, cert:web-1 or user:corp/ann. It is
	// empty for an anonymous caller.
	Subject string
	// Groups are additional subjects, such as group:corp/finance.
	Groups []string
	// GroupsNote, if not empty, explains in denials why the caller may lack the expected groups.
	GroupsNote string
	// AuthMethod describes the authentication method for display, such as "a token".
	AuthMethod string
	// TokenID identifies the secret of the caller's cluster token or is, for an OIDC token, the ID of the issuer resource.
	TokenID string
	// Expires is when the credentials expire, or zero if they do not. See also Policy.Expires.
	Expires time.Time
	// Admin is set if the caller presented this node's admin.token, which allows everything regardless of the rules.
	Admin bool
	// Server is set for the server itself and for a program that embeds the node. Such callers are never denied.
	Server bool
	// AuthErr is the error from validating the caller's credentials. If it is set, even actions granted to anyone are
	// denied. An Unavailable error means that validation was not possible, and is not recorded as a denial.
	AuthErr error
	// Addr and Program are the client's host and User-Agent, for listings and logs.
	Addr, Program string

	cached atomic.Pointer[permissions]
}

// serverIdentity is the identity of the server's own workers.
var serverIdentity = Identity{Subject: "server", AuthMethod: "internal server identity", Server: true}

// Server returns the identity used for the server's internal operations.
func Server() *Identity { return &serverIdentity }

// Anyone is the subject that matches every caller, authenticated or not.
const Anyone = "anyone"

// NewIdentity returns an identity with the given subject and groups, for evaluating rules.
func NewIdentity(subject string, groups ...string) *Identity {
	identity := &Identity{Groups: groups}
	switch {
	case strings.HasPrefix(subject, "group:"):
		identity.Groups = append([]string{subject}, groups...)
	case subject != Anyone:
		identity.Subject = subject
	}
	return identity
}

// HasSubject reports whether rules and blocks for the subject apply to the identity.
func (i *Identity) HasSubject(subject string) bool { return slices.Contains(i.subjects(), subject) }

// subjects returns all subjects that match the identity.
func (i *Identity) subjects() []string {
	all := append([]string{Anyone}, i.Groups...)
	if i.Subject != "" {
		all = append(all, i.Subject)
	}
	return all
}

// String returns the identity's name for use in error messages.
func (i *Identity) String() string {
	switch {
	case i == nil || i.Subject == "" && i.Addr == "":
		return "an anonymous caller"
	case i.Subject == "":
		return "an anonymous caller (" + i.Addr + ")"
	}
	return i.Subject
}

// Credential holds the unvalidated credentials that a caller presented to a server.
type Credential struct {
	// Bearer is the token from the Authorization header. If it is set, the certificate is ignored.
	Bearer Token
	// Scheme is the scheme of an Authorization header that has no bearer token, for example Basic.
	Scheme string
	// Repeated is set if the request has several Authorization headers, which makes the credential invalid. Bearer then
	// holds a token that the cluster may have issued, if there is one.
	Repeated bool
	// Certificate is the name in the client's verified certificate: its first URI or DNS name, else its common name. It
	// is empty if there is no certificate.
	Certificate string
	// CertificateExpires is when the certificate or its chain expires.
	CertificateExpires time.Time
	// Addr and Program are the client's host and User-Agent.
	Addr, Program string
}

// Authenticator authenticates callers. Servers call it once per call or stream.
type Authenticator interface {
	// Identify returns the identity for a credential. An empty credential yields an anonymous identity. In permissive
	// mode, Identify never fails. In enforced mode, it returns Unauthenticated for an invalid credential, and
	// Unavailable if it cannot validate the credential at the moment.
	Identify(ctx context.Context, c Credential) (*Identity, error)
}
