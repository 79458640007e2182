package authz

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// State is a cluster's access control state, apart from its rules. It is never modified in place.
type State struct {
	Enforced    bool                   `json:"closed,omitzero"`
	ModeChanged time.Time              `json:"changed,omitzero"` // time of the last mode change
	Tokens      map[string]IssuedToken `json:"tokens,omitempty"` // by name
	Blocked     map[string]Block       `json:"blocked,omitempty"`
}

// Block denies a subject all access.
type Block struct {
	Subject string    `json:"subject"`
	Time    time.Time `json:"time"`
	Actor   string    `json:"actor,omitempty"`
}

// Change is a modification of State. Apart from Time and OnlyIfUnset, exactly one field is set.
type Change struct {
	Time    time.Time `json:"time"`
	Enforce *bool     `json:"close,omitempty"` // true selects enforced mode, and false permissive mode
	// OnlyIfUnset makes Enforce take effect only if the mode has never been set.
	OnlyIfUnset bool         `json:"first,omitempty"`
	Issue       *IssuedToken `json:"issue,omitempty"`
	Revoke      *string      `json:"revoke,omitempty"` // name of the token to revoke
	Block       *Block       `json:"block,omitempty"`
	Unblock     *string      `json:"unblock,omitempty"`
	// RevokeAll revokes all tokens.
	RevokeAll bool `json:"drop,omitempty"`
}

// Limits on the state, all of which every node keeps in memory.
const (
	maxTokens = 1000
	maxBlocks = 1000
)

// Apply returns the state after a change. It is deterministic. If it returns an error, the state is unchanged.
func (s State) Apply(c *Change) (State, error) {
	switch {
	case c.Enforce != nil:
		if first := s.ModeChanged.IsZero(); first || s.Enforced != *c.Enforce && !c.OnlyIfUnset {
			s.Enforced, s.ModeChanged = *c.Enforce, c.Time
		}
	case c.Issue != nil:
		return s.issue(c.Issue, c.Time)
	case c.Revoke != nil:
		if _, known := s.Tokens[*c.Revoke]; !known {
			return s, errs.New(errs.NotFound, "token %s not found; see `gesta tokens list`", *c.Revoke).With("token", *c.Revoke)
		}
		s.Tokens = maps.Clone(s.Tokens)
		delete(s.Tokens, *c.Revoke)
	case c.RevokeAll:
		s.Tokens = nil
	case c.Block != nil:
		return s.block(c.Block)
	case c.Unblock != nil:
		if _, known := s.Blocked[*c.Unblock]; !known {
			return s, errs.New(errs.NotFound, "cannot unblock %s: it is not blocked", *c.Unblock).With("subject", *c.Unblock)
		}
		s.Blocked = maps.Clone(s.Blocked)
		delete(s.Blocked, *c.Unblock)
	}
	return s, nil
}

// issue adds a token. It may replace an expired token with the same name.
func (s State) issue(t *IssuedToken, now time.Time) (State, error) {
	previous, known := s.Tokens[t.Name]
	switch {
	case known && !previous.Expired(now):
		return s, errs.New(errs.Exists, "token %s already exists; revoke it first (`gesta tokens revoke %[1]s`) or choose another name", t.Name).With("token", t.Name)
	case !known && len(s.Tokens) >= maxTokens:
		return s, errs.New(errs.TooLarge, "the cluster has %d tokens, which is a fixed limit; revoke unused tokens", maxTokens).With("limit", "tokens")
	}
	if s.Tokens = maps.Clone(s.Tokens); s.Tokens == nil {
		s.Tokens = map[string]IssuedToken{}
	}
	s.Tokens[t.Name] = *t
	return s, nil
}

func (s State) block(b *Block) (State, error) {
	if _, known := s.Blocked[b.Subject]; known {
		return s, nil
	}
	if len(s.Blocked) >= maxBlocks {
		return s, errs.New(errs.TooLarge, "%d subjects are blocked, which is a fixed limit; revoke their tokens or remove their rules, then unblock them", maxBlocks).
			With("limit", "blocks")
	}
	if s.Blocked = maps.Clone(s.Blocked); s.Blocked == nil {
		s.Blocked = map[string]Block{}
	}
	s.Blocked[b.Subject] = *b
	return s, nil
}

// Expired reports whether the token has expired at the given time.
func (t *IssuedToken) Expired(now time.Time) bool {
	return !t.Expires.IsZero() && !t.Expires.After(now)
}

// PolicySpec combines the state with the given rules.
func (s State) PolicySpec(rules []Rule) PolicySpec {
	f := PolicySpec{Enforced: s.Enforced, Rules: rules, Blocked: slices.Sorted(maps.Keys(s.Blocked))}
	for _, name := range slices.Sorted(maps.Keys(s.Tokens)) {
		f.Tokens = append(f.Tokens, s.Tokens[name])
	}
	return f
}

// Bytes returns an upper bound on the state's encoded size.
func (s State) Bytes() (total int) {
	const part = 300 // field names, hashes and times
	for name := range s.Tokens {
		total += part + 2*len(name) + len(s.Tokens[name].Actor)
	}
	for subject := range s.Blocked {
		total += part + 2*len(subject) + len(s.Blocked[subject].Actor)
	}
	return total
}
