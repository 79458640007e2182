package authn

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"

	"golang.org/x/sync/singleflight"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Prefix starts every token that the cluster issues.
const Prefix = authz.TokenPrefix

// Identify authenticates a caller. A token takes precedence over a client certificate.
func (s *Server) Identify(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if !c.HasAuthorization() {
		key := identityKey{name: c.Certificate, addr: c.Addr, program: c.Program, expires: c.CertificateExpires.Unix()}
		return s.identities.getOrCreate(key, func() *authz.Identity { return identityWithoutToken(c) }), nil
	}
	identity, err := s.identifyBearer(ctx, c)
	if err == nil {
		return identity, nil
	}
	invalid := &authz.Identity{AuthErr: err, Addr: c.Addr, Program: c.Program}
	if s.Enforcer.Policy().Enforced {
		_ = s.Enforcer.Allow(invalid, authz.Authenticate, nil) // records the denial for logging
		return nil, err
	}
	return invalid, nil // permissive mode only records the error
}

// identityWithoutToken returns the identity of a caller that presented only a certificate, or nothing.
func identityWithoutToken(c authz.Credential) *authz.Identity {
	identity := &authz.Identity{Addr: c.Addr, Program: c.Program}
	if c.Certificate != "" {
		identity.Subject, identity.AuthMethod, identity.Expires = "cert:"+c.Certificate, "a client certificate", c.CertificateExpires
	}
	return identity
}

func (s *Server) identifyBearer(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if c.Repeated {
		return nil, errs.New(errs.Unauthenticated, "the request has more than one Authorization header; send only one (a proxy may have added its own)").
			With("reason", "scheme")
	}
	if c.Bearer == "" && c.Scheme == "Bearer" {
		return nil, errs.New(errs.Unauthenticated, "the Authorization header has an empty Bearer token; check that the token variable or file is not empty").
			With("reason", "scheme")
	}
	if c.Bearer == "" {
		return nil, errs.New(errs.Unauthenticated, "the Authorization header uses the scheme %.20s, but Bearer is required; a proxy may have added the header", c.Scheme).
			With("reason", "scheme")
	}
	hash := hashOf(c.Bearer)
	t := s.Enforcer.Policy().Token(hash)
	if t == nil { // check admin.token only now, because that may read a file
		if by := s.AdminTokenSource(c.Bearer); by != "" {
			return &authz.Identity{Subject: "admin", AuthMethod: by, Admin: true, Addr: c.Addr, Program: c.Program}, nil
		}
		if !strings.HasPrefix(string(c.Bearer), Prefix) {
			return s.identifyOIDC(ctx, c)
		}
	}
	if t == nil && s.Enforcer.Policy().Enforced { // another node may have just created the token
		if err := s.lookup.do(ctx, s.refresh); err != nil {
			return nil, errs.New(errs.Unavailable, "token not found on this node, which cannot check whether it was just created on another node: %w; retry, or use another node", err)
		}
		t = s.Enforcer.Policy().Token(hash)
	}
	if t == nil {
		return nil, errs.New(errs.Unauthenticated, "unknown token: it was revoked, was replaced by a rotation, or belongs to another cluster").With("reason", "unknown_token")
	}
	return s.identities.getOrCreate(identityKey{name: t.Token.Subject(), id: t.ID, addr: c.Addr, program: c.Program}, func() *authz.Identity {
		return &authz.Identity{Subject: t.Token.Subject(), AuthMethod: "a token", TokenID: t.ID, Expires: t.Expires, Addr: c.Addr, Program: c.Program}
	}), nil
}

// identifyOIDC authenticates a token from an external issuer. In permissive mode, it does not wait for keys to be
// fetched.
func (s *Server) identifyOIDC(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	identity, id, err := s.Issuers.Identify(ctx, c.Bearer, s.Enforcer.Policy().Enforced)
	if err != nil {
		return nil, err
	}
	return s.identities.getOrCreate(identityKey{name: identity.Subject, id: id, addr: c.Addr, program: c.Program}, func() *authz.Identity {
		identity.Addr, identity.Program = c.Addr, c.Program
		return identity
	}), nil
}

func (s *Server) refresh(ctx context.Context) error {
	if err := s.Store.Refresh(ctx); err != nil {
		return err
	}
	s.Update()
	return nil
}

func hashOf(t authz.Token) string {
	sum := sha256.Sum256([]byte(t))
	return hex.EncodeToString(sum[:])
}

// identityCache reuses identities, because each one caches its own access decisions.
type identityCache struct {
	mu  sync.Mutex
	all map[identityKey]*authz.Identity
}

type identityKey struct {
	name, id, addr, program string
	expires                 int64 // distinguishes a renewed certificate from its predecessor
}

// maxIdentities limits the cache. When it is full, it is cleared.
const maxIdentities = 4096

func (i *identityCache) getOrCreate(k identityKey, find func() *authz.Identity) *authz.Identity {
	i.mu.Lock()
	defer i.mu.Unlock()
	if identity := i.all[k]; identity != nil {
		return identity
	}
	if i.all == nil || len(i.all) >= maxIdentities {
		i.all = map[identityKey]*authz.Identity{}
	}
	identity := find()
	i.all[k] = identity
	return identity
}

// coalescer shares one run of a function among concurrent callers. A caller only joins a run that starts after its own
// call, so the result is never older than the call. Runs do not overlap. The zero value is ready to use.
type coalescer struct {
	// group holds the run that has not started yet. The run removes itself just before it starts.
	group singleflight.Group
	// lastDone is closed when the latest run ends. Only the run that is in group accesses the field.
	lastDone chan struct{}
}

// do returns the result of the next run of fn, or ctx.Err() if ctx is done first. The run does not depend on ctx.
func (l *coalescer) do(ctx context.Context, fn func(context.Context) error) error {
	result := l.group.DoChan("", func() (any, error) {
		if l.lastDone != nil {
			<-l.lastDone
		}
		l.lastDone = make(chan struct{})
		defer close(l.lastDone)
		l.group.Forget("")
		ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
		defer cancel()
		return nil, fn(ctx)
	})
	select {
	case r := <-result:
		return r.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}
