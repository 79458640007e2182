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
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// Options configures Issuers.
type Options struct {
	Now func() time.Time
	// Load and Store read and write an issuer's cached keys, which survive a restart. Store deletes the entry if text
	// is nil. Load returns nil if there is no entry.
	Load   func(name string) ([]byte, error)
	Store  func(name string, text []byte) error
	Logger *slog.Logger
}

// Issuers is the set of configured issuers. It is safe for concurrent use.
type Issuers struct {
	Options
	values func() *filter.Language // built on first use, because that is slow

	mu  sync.Mutex
	all []*issuer // sorted by name

	storeMu sync.Mutex // held while calling Store; never acquire it while holding mu
	closed  bool       // guarded by storeMu

	cache tokenCache
}

// issuer is one configured issuer.
type issuer struct {
	name, id     string
	spec         *resource.Issuer
	user, groups *filter.Value // groups is nil if not configured
	audience     *filter.Value // nil selects the aud claim
	*keyring
}

// VerifiedToken is the identity that a validated token establishes.
type VerifiedToken struct {
	// Issuer is the name of the issuer resource, and ID identifies its current version.
	Issuer, ID string
	// TokenID uniquely identifies the token. It is not secret.
	TokenID string

	groupsNote string // see authz.Identity.GroupsNote
	// Subject and Groups are in the form that rules use.
	Subject string
	Groups  []string
	Expires time.Time

	keysFetched time.Time // fetch time of the keys that verified the token
}

// New returns an empty set of issuers.
func New(o Options) *Issuers { return &Issuers{Options: o, values: sync.OnceValue(filter.NewClaims)} }

// Close ends the calls of Store, which a fetch that is still running would otherwise make later.
func (s *Issuers) Close() {
	s.storeMu.Lock()
	defer s.storeMu.Unlock()
	s.closed = true
}

// Set replaces the configured issuers and starts fetching the keys of new ones.
func (s *Issuers) Set(resources []resource.Resource) {
	removed := s.replace(resources)
	s.storeMu.Lock()
	defer s.storeMu.Unlock()
	for _, name := range removed {
		s.storeKeys(name, nil)
	}
}

// replace installs the issuers and returns the names of those that were removed.
func (s *Issuers) replace(resources []resource.Resource) (removed []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*issuer
	for i := range resources {
		r := &resources[i]
		if at := slices.IndexFunc(s.all, func(o *issuer) bool { return o.id == r.IssuerID() }); at >= 0 {
			all = append(all, s.all[at])
			continue
		}
		one, err := s.open(r)
		if err != nil { // written by a newer version
			s.Logger.Warn("ignoring an issuer that this version does not support", "issuer", r.Name, "error", err)
			continue
		}
		one.refreshIfDue()
		all = append(all, one)
	}
	for _, was := range s.all {
		if !slices.ContainsFunc(all, func(o *issuer) bool { return o.name == was.name }) {
			removed = append(removed, was.name)
		}
	}
	s.all = all
	return removed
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
	if i.spec.Audience != "" {
		if i.audience, err = s.values().Value(string(i.spec.Audience), "audience"); err != nil {
			return nil, err
		}
	}
	i.keyring = &keyring{
		now:   s.Now,
		fetch: func(ctx context.Context) ([]byte, error) { return fetch(ctx, i.spec) },
		store: func(k storedKeys) {
			s.storeMu.Lock()
			defer s.storeMu.Unlock()
			if !slices.Contains(s.configured(), i) {
				return // the issuer was changed or deleted during the fetch
			}
			k.Issuer, k.URL = i.spec.Issuer, i.spec.Keys.URL
			text, err := json.Marshal(k)
			if err == nil {
				s.storeKeys(i.name, text)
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
	text, err := s.Load(i.name)
	if err != nil {
		s.Logger.Warn("failed to read the cached keys of an OIDC issuer; fetching them again", "issuer", i.name, "error", err)
	}
	i.restoreKeys(text)
	return i, nil
}

// storeKeys calls Store and logs its error. s.storeMu must be held.
func (s *Issuers) storeKeys(name string, text []byte) {
	if s.closed {
		return
	}
	if err := s.Store(name, text); err != nil {
		s.Logger.Warn("failed to cache the keys of an OIDC issuer; after a restart they are unavailable until the issuer responds", "issuer", name, "error", err)
	}
}

// restoreKeys loads keys that were cached before a restart, if they came from the same issuer and URL.
func (i *issuer) restoreKeys(text []byte) {
	var k storedKeys
	if json.Unmarshal(text, &k) != nil || k.Issuer != i.spec.Issuer || k.URL != i.spec.Keys.URL || k.Fetched.After(i.now()) {
		return
	}
	if keys, _, err := readKeys(k.Keys); err == nil {
		i.keys, i.fetched = keys, k.Fetched
	}
}

// Tick starts the key fetches that are due. Call it about once a second.
func (s *Issuers) Tick() {
	for _, i := range s.configured() {
		i.refreshIfDue()
	}
}

func (s *Issuers) configured() []*issuer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// Problems returns a description of each issuer whose keys cannot be fetched.
func (s *Issuers) Problems() (all []string) {
	for _, i := range s.configured() {
		if problem := i.problem(); problem != "" {
			all = append(all, "issuer "+i.name+" "+problem)
		}
	}
	return all
}

// isInsecureURL reports whether a URL uses plain HTTP to a host other than this machine.
func isInsecureURL(address string) bool {
	at, err := url.Parse(address)
	if err != nil || at.Scheme != "http" {
		return false
	}
	ip := net.ParseIP(at.Hostname())
	return at.Hostname() != "localhost" && (ip == nil || !ip.IsLoopback())
}

// CheckIssuer tests an issuer's configuration by fetching its keys, and returns any warnings. It returns an Invalid
// error if the configuration is wrong.
func CheckIssuer(ctx context.Context, spec *resource.Issuer) (notes []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	set, err := fetch(ctx, spec)
	if err != nil {
		return nil, err
	}
	_, skipped, err := readKeys(set)
	if err != nil {
		return nil, errs.New(errs.Unavailable, "%w", err)
	}
	if from := cmp.Or(spec.Keys.URL, spec.Issuer); isInsecureURL(from) {
		notes = append(notes, "keys are fetched without TLS from "+from+", so an attacker on the network could impersonate any user; use https")
	}
	if skipped > 0 {
		notes = append(notes, fmt.Sprintf("skipped %d keys that are not signing keys or have an unsupported type", skipped))
	}
	return notes, nil
}

// Verify validates a token. It returns Unauthenticated for an invalid token, and Unavailable if keys are missing. If
// wait is false, it does not wait for keys to be fetched.
func (s *Issuers) Verify(ctx context.Context, t authz.Token, wait bool) (*VerifiedToken, error) {
	hash := sha256.Sum256([]byte(t))
	if p := s.cache.get(hash); p != nil && s.stillValid(p) {
		return p, nil
	}
	parsed, err := parseToken(t)
	if err != nil {
		return nil, err
	}
	i, err := s.signer(ctx, parsed, wait)
	if err != nil {
		return nil, err
	}
	p, err := i.validateClaims(parsed, s.Now())
	if err != nil {
		return nil, err
	}
	p.keysFetched, p.TokenID = parsed.keysFetched, hex.EncodeToString(hash[:16])
	s.cache.put(hash, p)
	return p, nil
}

// stillValid reports whether a cached proof is unexpired and its issuer's configuration and keys are unchanged.
func (s *Issuers) stillValid(p *VerifiedToken) bool {
	now := s.Now()
	return now.Before(p.Expires) && slices.ContainsFunc(s.configured(), func(i *issuer) bool {
		keys, at := i.current()
		return i.id == p.ID && keys != nil && at.Equal(p.keysFetched)
	})
}

// signer returns the issuer that signed a token.
func (s *Issuers) signer(ctx context.Context, t *parsedToken, wait bool) (*issuer, error) {
	if i := s.claimedIssuer(t); i != nil {
		return i, i.verifySignature(ctx, t, wait)
	}
	for _, i := range s.configured() { // the iss claim may differ from the configured value
		if signed, _ := i.check(t); signed {
			return i, nil
		}
	}
	return nil, errInvalidToken("issuer", "the token's issuer (iss) %.200q is not configured in this cluster", t.Issuer)
}

// claimedIssuer returns the issuer that a token's iss claim names. Several resources may configure the same issuer for
// different audiences.
func (s *Issuers) claimedIssuer(t *parsedToken) (found *issuer) {
	for _, i := range s.configured() {
		switch {
		case i.spec.Issuer != t.Issuer:
		case i.acceptsAudience(t):
			return i
		case found == nil:
			found = i
		}
	}
	return found
}

// check verifies a token with the cached keys, and records their fetch time in t.
func (i *issuer) check(t *parsedToken) (signed, named bool) {
	keys, at := i.current()
	t.keysFetched = at
	return t.signedBy(keys)
}

// verifySignature returns an error unless the issuer signed the token. It may fetch keys if the token's key is unknown.
func (i *issuer) verifySignature(ctx context.Context, t *parsedToken, wait bool) error {
	signed, named := i.check(t)
	if signed {
		return nil
	}
	signatureErr := errInvalidToken("signature", "invalid token signature: no key of issuer %.200q matches", t.Issuer)
	if named && t.key != "" {
		return signatureErr
	}
	asked, err := i.fetchOnDemand(ctx, wait)
	if err != nil {
		return err
	}
	signed, named = i.check(t)
	keys, _ := i.current()
	switch {
	case signed:
		return nil
	case keys == nil:
		return errs.New(errs.Unavailable, "cannot validate the token: the keys of issuer %.200q are unavailable; see the node's log", t.Issuer).
			With("reason", "issuer_unavailable")
	case named:
		return signatureErr
	case asked && i.problem() == "":
		return errInvalidToken("signature", "the token is signed with key %.80q, which issuer %.200q does not have; get a new token, or check the issuer's keys", t.key, t.Issuer)
	}
	return errs.New(errs.Unavailable, "the token is signed with unknown key %.80q; keys are refreshed at most once a minute, retry later", t.key)
}
