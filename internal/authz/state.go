package authz

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
)

// State is a cluster's access control state, apart from its rules. It is never modified in place.
type State struct {
	Enforced    bool                     `json:"closed,omitzero"`
	ModeChanged time.Time                `json:"changed,omitzero"` // time of the last mode change
	Tokens      ordered.Map[IssuedToken] `json:"tokens,omitzero"`  // by name
	Blocked     ordered.Map[Block]       `json:"blocked,omitzero"`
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
	Rotate      *Rotation    `json:"rotate,omitempty"`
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
	case c.Rotate != nil:
		t, err := s.Token(c.Rotate.Name)
		if err == nil {
			err = t.rotate(c.Rotate, c.Time)
		}
		if err != nil {
			return s, err
		}
		s.Tokens.Set(t.Name, t)
	case c.Revoke != nil:
		if _, err := s.Token(*c.Revoke); err != nil {
			return s, err
		}
		s.Tokens.Delete(*c.Revoke)
	case c.RevokeAll:
		s.Tokens = ordered.Map[IssuedToken]{}
	case c.Block != nil:
		return s.block(c.Block)
	case c.Unblock != nil:
		if !s.Blocked.Has(*c.Unblock) {
			return s, errs.New(errs.NotFound, "cannot unblock %s: it is not blocked", *c.Unblock).With("subject", *c.Unblock)
		}
		s.Blocked.Delete(*c.Unblock)
	}
	return s, nil
}

// Token returns the token with the given name, or a NotFound error.
func (s State) Token(name string) (IssuedToken, error) {
	t, known := s.Tokens.Get(name)
	if !known {
		return t, errs.New(errs.NotFound, "token %s not found; see `gesta tokens list`", name).With("token", name)
	}
	return t, nil
}

// issue adds a token. It may replace an expired token with the same name.
func (s State) issue(t *IssuedToken, now time.Time) (State, error) {
	previous, known := s.Tokens.Get(t.Name)
	switch {
	case known && !previous.Expired(now):
		return s, errs.New(errs.Exists, "token %s already exists; replace its secret (`gesta tokens rotate %[1]s`), revoke it first, or choose another name", t.Name).With("token", t.Name)
	case !known && s.Tokens.Len() >= maxTokens:
		return s, errs.New(errs.TooLarge, "the cluster has %d tokens, which is a fixed limit; revoke unused tokens", maxTokens).With("limit", "tokens")
	}
	s.Tokens.Set(t.Name, *t)
	return s, nil
}

func (s State) block(b *Block) (State, error) {
	if s.Blocked.Has(b.Subject) {
		return s, nil
	}
	if s.Blocked.Len() >= maxBlocks {
		return s, errs.New(errs.TooLarge, "%d subjects are blocked, which is a fixed limit; revoke their tokens or remove their rules, then unblock them", maxBlocks).
			With("limit", "blocks")
	}
	s.Blocked.Set(b.Subject, *b)
	return s, nil
}

// PolicySpec combines the state with the given rules.
func (s State) PolicySpec(rules []Rule) PolicySpec {
	f := PolicySpec{Enforced: s.Enforced, Rules: rules, Blocked: s.Blocked.Keys()}
	for _, t := range s.Tokens.All() {
		f.Tokens = append(f.Tokens, t)
	}
	return f
}

// Growth returns by how many bytes the upper bound on the state's encoded size exceeds that of an earlier state.
func (s State) Growth(since State) (bytes int) {
	const part = 300 // field names, hashes and times
	ordered.Diff(since.Tokens, s.Tokens, func(name string, t *IssuedToken, sign int) {
		bytes += sign * (part*(1+len(t.Previous)) + 2*len(name) + len(t.Actor))
	})
	ordered.Diff(since.Blocked, s.Blocked, func(subject string, b *Block, sign int) {
		bytes += sign * (part + 2*len(subject) + len(b.Actor))
	})
	return bytes
}
