package authz

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// Token is a secret that is not printed.
type Token string

// String hides it.
func (Token) String() string { return "(hidden)" }

// GoString hides it too.
func (Token) GoString() string { return "(hidden)" }

// MarshalText hides it from loggers.
func (Token) MarshalText() ([]byte, error) { return []byte("(hidden)"), nil }

// Identity is who was found at a door. It is not changed once it was given out, and can be used by many calls at once.
type Identity struct {
	// Subject is the name by which rules know the caller: token:billing, cert:web-1, user:corp/ann. Empty: nobody in particular.
	Subject string
	// Groups are subjects too: group:corp/finance.
	Groups []string
	// By is what proved it, for people: a token, a certificate.
	By string
	// TokenID is that of the token that proved it, if one of the cluster's did; of another issuer's token, that of the issuer's declaration.
	TokenID string
	// Until is when the proof ends; zero: it does not by itself.
	Until time.Time
	// Admin may do everything here, whatever the rules say: it has shown this node's admin.token.
	Admin bool
	// Server is the server itself, or the program that has the node inside. It is never refused.
	Server bool
	// Flaw is what is wrong with what the caller has shown: it is nobody, and not even what anyone may do is allowed.
	// One that is unavailable could not be judged, which is no refusal.
	Flaw error
	// Addr and Program say where calls come from, for lists and logs: a host, and what the client calls itself.
	Addr, Program string

	judged atomic.Pointer[rights]
}

// The server itself. Its own workers are no callers.
var server = Identity{Subject: "server", By: "internal server identity", Server: true}

// Server is the identity of what the server does by itself.
func Server() *Identity { return &server }

// Anyone is the subject of everybody, with and without credentials.
const Anyone = "anyone"

// Named is who a subject names, and is in some groups, as far as rules go.
func Named(subject string, groups ...string) *Identity {
	who := &Identity{Groups: groups}
	switch {
	case strings.HasPrefix(subject, "group:"):
		who.Groups = append([]string{subject}, groups...)
	case subject != Anyone:
		who.Subject = subject
	}
	return who
}

// Is reports whether rules and blocks of a subject are about the identity.
func (i *Identity) Is(subject string) bool { return slices.Contains(i.subjects(), subject) }

// subjects are all that rules and blocks may call the identity by.
func (i *Identity) subjects() []string {
	all := append([]string{Anyone}, i.Groups...)
	if i.Subject != "" {
		all = append(all, i.Subject)
	}
	return all
}

// String is the identity as refusals name it.
func (i *Identity) String() string {
	switch {
	case i == nil || i.Subject == "" && i.Addr == "":
		return "an anonymous caller"
	case i.Subject == "":
		return "an anonymous caller (" + i.Addr + ")"
	}
	return i.Subject
}

// Credential is what a caller has shown at a door. The door judges nothing of it.
type Credential struct {
	// Bearer is the token of the header Authorization: Bearer …. It counts alone when it is there.
	Bearer Token
	// Scheme is that of an Authorization header that is no Bearer: Basic, for instance.
	Scheme string
	// Certificate is the name that the client's certificate proves: its first URI or DNS name, else its common name. Empty: there is none.
	Certificate string
	// Addr is the host that the call comes from, Program what the client calls itself.
	Addr, Program string
}

// Authenticator finds out who a caller is. Doors ask it once for each call, or once for each stream.
type Authenticator interface {
	// Identify gives the identity that a credential proves. In an open cluster it never fails. In a closed one, the error is unauthenticated for
	// a credential that does not hold, and unavailable when that cannot be known now. Who has shown nothing is nobody in particular.
	Identify(ctx context.Context, c Credential) (*Identity, error)
}
