package authn

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
)

// Prefix is what tokens of a cluster begin with.
const Prefix = authz.TokenPrefix

// Identify finds out who a caller is. A token is the caller when there is one, whatever certificate came with it.
func (s *Server) Identify(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if c.Bearer == "" && c.Scheme == "" {
		return s.known.of(key{name: c.Certificate, addr: c.Addr, program: c.Program}, func() *authz.Identity { return unproved(c) }), nil
	}
	who, err := s.bearer(ctx, c)
	if err == nil {
		return who, nil
	}
	flawed := &authz.Identity{Flaw: err, Addr: c.Addr, Program: c.Program}
	if s.Judge.Policy().Closed {
		_ = s.Judge.Allow(flawed, authz.Enter, nil) // which counts it, and has it logged
		return nil, err
	}
	return flawed, nil // an open cluster only notes it
}

// unproved is who has shown no token.
func unproved(c authz.Credential) *authz.Identity {
	who := &authz.Identity{Addr: c.Addr, Program: c.Program}
	if c.Certificate != "" {
		who.Subject, who.By = "cert:"+c.Certificate, "a client certificate"
	}
	return who
}

func (s *Server) bearer(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if c.Bearer == "" && c.Scheme == "Bearer" {
		return nil, errs.New(errs.Unauthenticated, "the Authorization header has an empty Bearer token; check that the token variable or file is not empty").
			With("reason", "scheme")
	}
	if c.Bearer == "" {
		return nil, errs.New(errs.Unauthenticated, "the Authorization header uses the scheme %.20s, but Bearer is required; a proxy may have added the header", c.Scheme).
			With("reason", "scheme")
	}
	hash := hashOf(c.Bearer)
	t := s.Judge.Policy().Token(hash)
	if t == nil { // only then, since it may read a file
		if by := s.Own(c.Bearer); by != "" {
			return &authz.Identity{Subject: "admin", By: by, Admin: true, Addr: c.Addr, Program: c.Program}, nil
		}
		if !strings.HasPrefix(string(c.Bearer), Prefix) {
			return s.issued(ctx, c)
		}
	}
	if t == nil && s.Judge.Policy().Closed { // it may have been made a moment ago, through another node
		if err := s.lookup.do(ctx, s.refresh); err != nil {
			return nil, errs.New(errs.Unavailable, "this node does not know the token and cannot check whether it was just created: %w", err)
		}
		t = s.Judge.Policy().Token(hash)
	}
	if t == nil {
		return nil, errs.New(errs.Unauthenticated, "unknown token: it was revoked or belongs to another cluster").With("reason", "unknown_token")
	}
	return s.known.of(key{name: t.Subject(), id: t.ID, addr: c.Addr, program: c.Program}, func() *authz.Identity {
		return &authz.Identity{Subject: t.Subject(), By: "a token", TokenID: t.ID, Until: t.Expires, Addr: c.Addr, Program: c.Program}
	}), nil
}

// issued finds whom a token of another issuer belongs to. An open cluster waits for nobody's keys.
func (s *Server) issued(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	who, id, err := s.Issuers.Identify(ctx, c.Bearer, s.Judge.Policy().Closed)
	if err != nil {
		return nil, err
	}
	return s.known.of(key{name: who.Subject, id: id, addr: c.Addr, program: c.Program}, func() *authz.Identity {
		who.Addr, who.Program = c.Addr, c.Program
		return who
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

// identities are remembered, since each remembers what was decided about it.
type identities struct {
	mu  sync.Mutex
	all map[key]*authz.Identity
}

type key struct{ name, id, addr, program string }

// mostIdentities bounds them; when there are more, all are made anew.
const mostIdentities = 4096

func (i *identities) of(k key, find func() *authz.Identity) *authz.Identity {
	i.mu.Lock()
	defer i.mu.Unlock()
	if who := i.all[k]; who != nil {
		return who
	}
	if i.all == nil || len(i.all) >= mostIdentities {
		i.all = map[key]*authz.Identity{}
	}
	who := find()
	i.all[k] = who
	return who
}

// lookup does something once for all who wait for it, and have begun to wait before it began.
type lookup struct {
	mu      sync.Mutex
	running *flight
	next    *flight // begins when the one that runs has ended; nil: nobody waits for it
}

type flight struct {
	done chan struct{}
	err  error
}

func (l *lookup) do(ctx context.Context, what func(context.Context) error) error {
	l.mu.Lock()
	f := l.next
	if f == nil {
		f = &flight{done: make(chan struct{})}
		l.next = f
		if l.running == nil {
			l.start(what)
		}
	}
	l.mu.Unlock()
	select {
	case <-f.done:
		return f.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// start runs the next flight, and those that follow. l.mu is held.
func (l *lookup) start(what func(context.Context) error) {
	l.running, l.next = l.next, nil
	go func(f *flight) {
		ctx, cancel := context.WithTimeout(context.Background(), lookupFor)
		f.err = what(ctx)
		cancel()
		close(f.done)
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.running = nil; l.next != nil {
			l.start(what)
		}
	}(l.running)
}
