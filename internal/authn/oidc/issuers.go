package oidc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// Options is what Issuers are made of.
type Options struct {
	Now func() time.Time
	// Load and Keep read and write the text by which keys outlive a restart, by the issuer's name; Keep forgets it for nil. Without such a text,
	// Load gives none.
	Load   func(name string) []byte
	Keep   func(name string, text []byte)
	Logger *slog.Logger
}

// Issuers are those that are declared. They are safe for concurrent use.
type Issuers struct {
	Options
	values func() *filter.Language // which takes long to make

	mu  sync.Mutex
	all []*issuer // in the order of their names

	keeping sync.Mutex // held while Keep is called, and not within mu

	known known
}

// issuer is one as it is declared.
type issuer struct {
	name, id     string
	spec         *resource.Issuer
	user, groups *filter.Value // groups: nil for none
	*ring
}

// Proof is what a token proves.
type Proof struct {
	// Issuer is the name under which it is declared, ID that of the declaration in force.
	Issuer, ID string
	// Token tells the token from all others, and is no secret.
	Token string
	// Subject and Groups are named as rules do.
	Subject string
	Groups  []string
	Until   time.Time

	keys time.Time // when those were fetched that it was judged by
}

// New makes Issuers, of which none is declared.
func New(o Options) *Issuers { return &Issuers{Options: o, values: sync.OnceValue(filter.NewClaims)} }

// Set has other declarations hold, and has the keys of new ones fetched.
func (s *Issuers) Set(declared []resource.Resource) {
	gone := s.replace(declared)
	s.keeping.Lock()
	defer s.keeping.Unlock()
	for _, name := range gone {
		s.Keep(name, nil)
	}
}

// replace gives the names of those that are no longer declared.
func (s *Issuers) replace(declared []resource.Resource) (gone []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*issuer
	for i := range declared {
		r := &declared[i]
		if at := slices.IndexFunc(s.all, func(o *issuer) bool { return o.id == r.IssuerID() }); at >= 0 {
			all = append(all, s.all[at])
			continue
		}
		one, err := s.open(r)
		if err != nil { // of a newer version
			s.Logger.Warn("ignoring an issuer that this version does not support", "issuer", r.Name, "error", err)
			continue
		}
		one.due()
		all = append(all, one)
	}
	for _, was := range s.all {
		if !slices.ContainsFunc(all, func(o *issuer) bool { return o.name == was.name }) {
			gone = append(gone, was.name)
		}
	}
	s.all = all
	return gone
}

func (s *Issuers) open(r *resource.Resource) (*issuer, error) {
	body, err := resource.Parse(resource.KindIssuer, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	i := &issuer{name: r.Name, id: r.IssuerID(), spec: body.(*resource.Issuer)}
	if i.user, err = s.values().Value(string(i.spec.User), "user"); err != nil {
		return nil, err
	}
	if i.spec.Groups != "" {
		if i.groups, err = s.values().Value(string(i.spec.Groups), "groups"); err != nil {
			return nil, err
		}
	}
	i.ring = &ring{
		now:   s.Now,
		fetch: func(ctx context.Context) ([]byte, error) { return fetch(ctx, i.spec) },
		keep: func(k kept) {
			s.keeping.Lock()
			defer s.keeping.Unlock()
			if !slices.Contains(s.declared(), i) {
				return // it was declared anew, or deleted, while they were fetched
			}
			k.Issuer, k.URL = i.spec.Issuer, i.spec.Keys.URL
			text, err := json.Marshal(k)
			if err == nil {
				s.Keep(i.name, text)
			}
		},
		notify: func(err error) {
			if err == nil {
				s.Logger.Info("fetching issuer keys succeeded again", "issuer", i.name)
				return
			}
			s.Logger.Warn("failed to fetch issuer keys; cached keys remain valid for one day", "issuer", i.name, "error", err)
		},
	}
	i.recall(s.Load(i.name))
	return i, nil
}

// recall takes keys that were fetched before a restart, from the same place.
func (i *issuer) recall(text []byte) {
	var k kept
	if json.Unmarshal(text, &k) != nil || k.Issuer != i.spec.Issuer || k.URL != i.spec.Keys.URL || k.Fetched.After(i.now()) {
		return
	}
	if keys, _, err := readKeys(k.Keys); err == nil {
		i.keys, i.fetched = keys, k.Fetched
	}
}

// Tick has keys fetched for which it is time. It is to be called every second or so.
func (s *Issuers) Tick() {
	for _, i := range s.declared() {
		i.due()
	}
}

func (s *Issuers) declared() []*issuer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// Problems lists what is wrong with the keys of issuers.
func (s *Issuers) Problems() (all []string) {
	for _, i := range s.declared() {
		if what := i.problem(); what != "" {
			all = append(all, "issuer "+i.name+" "+what)
		}
	}
	return all
}

// unsafe reports whether an address is reached in plain text, and not on this machine.
func unsafe(address string) bool {
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" {
		return false
	}
	ip := net.ParseIP(at.Hostname())
	return at.Hostname() != "localhost" && (ip == nil || !ip.IsLoopback())
}

// Try looks whether an issuer would work as it is declared. The error is invalid for what the declaration says.
func Try(ctx context.Context, spec *resource.Issuer) (notes []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchFor)
	defer cancel()
	set, err := fetch(ctx, spec)
	if err != nil {
		return nil, err
	}
	_, passed, err := readKeys(set)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "%w", err)
	}
	if from := cmp.Or(spec.Keys.URL, spec.Issuer); unsafe(from) {
		notes = append(notes, "keys are fetched without TLS from "+from+", so an attacker on the network could impersonate any user; use https")
	}
	if passed > 0 {
		notes = append(notes, fmt.Sprintf("skipped %d keys that are not signing keys or have an unsupported type", passed))
	}
	return notes, nil
}

// Find says whose a token is. The error is unauthenticated for one that does not hold, and unavailable when keys are missing. Without wait,
// nothing is waited for.
func (s *Issuers) Find(ctx context.Context, t authz.Token, wait bool) (*Proof, error) {
	hash := sha256.Sum256([]byte(t))
	if p := s.known.get(hash); p != nil && s.holds(p) {
		return p, nil
	}
	shown, err := read(t)
	if err != nil {
		return nil, err
	}
	i, err := s.signer(ctx, shown, wait)
	if err != nil {
		return nil, err
	}
	p, err := i.judge(shown, s.Now())
	if err != nil {
		return nil, err
	}
	p.keys, p.Token = shown.keys, hex.EncodeToString(hash[:16])
	s.known.put(hash, p)
	return p, nil
}

// holds reports whether what was proved would be again: by the same declaration and keys, before the token ends.
func (s *Issuers) holds(p *Proof) bool {
	now := s.Now()
	return now.Before(p.Until) && slices.ContainsFunc(s.declared(), func(i *issuer) bool {
		keys, at := i.current()
		return i.id == p.ID && keys != nil && at.Equal(p.keys)
	})
}

// signer finds the issuer that has signed a token.
func (s *Issuers) signer(ctx context.Context, t *shown, wait bool) (*issuer, error) {
	if i := s.named(t); i != nil {
		return i, i.signed(ctx, t, wait)
	}
	for _, i := range s.declared() { // it may call itself otherwise than it was declared
		if signed, _ := i.check(t); signed {
			return i, nil
		}
	}
	return nil, refuse("issuer", "the token's issuer (iss) %.200q is not configured in this cluster", t.Issuer)
}

// named finds the issuer that a token names. Several declarations may be of the same one, for other audiences.
func (s *Issuers) named(t *shown) (found *issuer) {
	for _, i := range s.declared() {
		switch {
		case i.spec.Issuer != string(t.Issuer):
		case i.isFor(t):
			return i
		case found == nil:
			found = i
		}
	}
	return found
}

// check holds a token against the keys that are there, and notes which those are.
func (i *issuer) check(t *shown) (signed, named bool) {
	keys, at := i.current()
	t.keys = at
	return t.signedBy(keys)
}

// signed reports why an issuer has not signed a token; nil: it has.
func (i *issuer) signed(ctx context.Context, t *shown, wait bool) error {
	signed, named := i.check(t)
	if signed {
		return nil
	}
	wrong := refuse("signature", "invalid token signature: no key of issuer %.200q matches", t.Issuer)
	if named && t.key != "" {
		return wrong
	}
	asked, err := i.more(ctx, wait)
	if err != nil {
		return err
	}
	signed, named = i.check(t)
	keys, _ := i.current()
	switch {
	case signed:
		return nil
	case keys == nil:
		return errs.New(errs.Unavailable, "cannot validate the token: the keys of issuer %.200q are unavailable; see the node's log", t.Issuer)
	case named:
		return wrong
	case asked && i.problem() == "":
		return refuse("signature", "the token is signed with key %.80q, which issuer %.200q does not have", t.key, t.Issuer)
	}
	return errs.New(errs.Unavailable, "the token is signed with unknown key %.80q; keys are refreshed at most once a minute, retry later", t.key)
}
