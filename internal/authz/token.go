package authz

import (
	"cmp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// IssuedToken is a token that the cluster issued. Its secret is not stored.
type IssuedToken struct {
	ID      string    `json:"id"` // identifies the current secret
	Name    string    `json:"name"`
	Hash    string    `json:"hash"` // SHA-256 of the secret, in hexadecimal
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero if the token never expires
	Actor   string    `json:"actor,omitempty"`  // creator of the token
	Rotated time.Time `json:"rotated,omitzero"` // time of the last rotation
	// Previous lists the replaced secrets that were still valid at the last rotation. All have an expiration time.
	Previous []Secret `json:"previous,omitempty"`
}

// Secret describes one secret of a token. The fields are as in IssuedToken.
type Secret struct {
	ID      string    `json:"id"`
	Hash    string    `json:"hash"`
	Expires time.Time `json:"expires,omitzero"`
}

// Rotation is the change that replaces a token's secret.
type Rotation struct {
	Name string `json:"name"`
	// ID and Hash describe the new secret.
	ID   string `json:"id"`
	Hash string `json:"hash"`
	// Overlap limits how much longer the earlier secrets are valid.
	Overlap time.Duration `json:"overlap,omitempty"`
	// Lifetime is how long the new secret is valid. Zero selects the lifetime of the secret that it replaces.
	Lifetime time.Duration `json:"lifetime,omitempty"`
}

// maxPreviousSecrets limits the replaced secrets of a token that are valid at the same time. It is more than one so
// that a rotation whose response was lost can be repeated without invalidating the secret that clients still use.
const maxPreviousSecrets = 4

// Subject returns the name that rules use for the token.
func (t *IssuedToken) Subject() string { return "token:" + t.Name }

// Expired reports whether the token's current secret has expired at the given time.
func (t *IssuedToken) Expired(now time.Time) bool { return hasExpired(t.Expires, now) }

// hasExpired reports whether an expiration time, which is zero for none, has been reached.
func hasExpired(expires, now time.Time) bool { return !expires.IsZero() && !expires.After(now) }

// secrets returns the token's previous secrets, followed by the current one.
func (t *IssuedToken) secrets() []Secret {
	return append(slices.Clip(t.Previous), Secret{ID: t.ID, Hash: t.Hash, Expires: t.Expires})
}

// OverlapEnd returns the time until which a previous secret is valid, or zero if none is valid now.
func (t *IssuedToken) OverlapEnd(now time.Time) (end time.Time) {
	for _, s := range t.Previous {
		if s.Expires.After(now) && s.Expires.After(end) {
			end = s.Expires
		}
	}
	return end
}

// rotate replaces the current secret. It never extends the validity of an earlier one.
func (t *IssuedToken) rotate(r *Rotation, now time.Time) error {
	var previous []Secret
	for _, s := range t.secrets() {
		if end := now.Add(r.Overlap); !hasExpired(s.Expires, end) {
			s.Expires = end
		}
		if s.Expires.After(now) {
			previous = append(previous, s)
		}
	}
	if len(previous) > maxPreviousSecrets {
		return errs.New(errs.Conflict, "token %s already has %d previous secrets that are still valid; wait until their overlap ends, or invalidate them all with --overlap 0", t.Name, maxPreviousSecrets).
			With("token", t.Name)
	}
	switch {
	case r.Lifetime > 0:
		t.Expires = now.Add(r.Lifetime)
	case !t.Expires.IsZero():
		t.Expires = now.Add(t.Expires.Sub(cmp.Or(t.Rotated, t.Created)))
	}
	t.ID, t.Hash, t.Rotated, t.Previous = r.ID, r.Hash, now, previous
	return nil
}
