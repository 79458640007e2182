package authz

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// State is what a cluster keeps beside its rules. It is not changed in place.
type State struct {
	Closed  bool              `json:"closed,omitzero"`
	Changed time.Time         `json:"changed,omitzero"` // when it was closed or opened last
	Tokens  map[string]Issued `json:"tokens,omitempty"` // by name
	Blocked map[string]Block  `json:"blocked,omitempty"`
}

// Block shuts out a subject.
type Block struct {
	Subject string    `json:"subject"`
	Time    time.Time `json:"time"`
	Actor   string    `json:"actor,omitempty"`
}

// Change is one of the State. Exactly one part is set, beside Time.
type Change struct {
	Time  time.Time `json:"time"`
	Close *bool     `json:"close,omitempty"` // false: it is opened
	// First is set for a Close that counts only where nobody has closed or opened the cluster yet.
	First   bool    `json:"first,omitempty"`
	Issue   *Issued `json:"issue,omitempty"`
	Revoke  *string `json:"revoke,omitempty"` // a token's name
	Block   *Block  `json:"block,omitempty"`
	Unblock *string `json:"unblock,omitempty"`
	// Drop revokes all tokens.
	Drop bool `json:"drop,omitempty"`
}

// The limits of what is kept: all of it is in every node's memory.
const (
	mostTokens = 1000
	mostBlocks = 1000
)

// Apply gives the state after a change. It depends on both alone. The error says why nothing changes.
func (s State) Apply(c *Change) (State, error) {
	switch {
	case c.Close != nil:
		if first := s.Changed.IsZero(); first || s.Closed != *c.Close && !c.First {
			s.Closed, s.Changed = *c.Close, c.Time
		}
	case c.Issue != nil:
		return s.issue(c.Issue, c.Time)
	case c.Revoke != nil:
		if _, known := s.Tokens[*c.Revoke]; !known {
			return s, errs.New(errs.NotFound, "token %s not found; see `gesta tokens list`", *c.Revoke).With("token", *c.Revoke)
		}
		s.Tokens = maps.Clone(s.Tokens)
		delete(s.Tokens, *c.Revoke)
	case c.Drop:
		s.Tokens = nil
	case c.Block != nil:
		return s.block(c.Block)
	case c.Unblock != nil:
		if _, known := s.Blocked[*c.Unblock]; !known {
			return s, errs.New(errs.NotFound, "%s is not blocked", *c.Unblock).With("subject", *c.Unblock)
		}
		s.Blocked = maps.Clone(s.Blocked)
		delete(s.Blocked, *c.Unblock)
	}
	return s, nil
}

// issue takes in a token. One whose time is over gives way to another of its name.
func (s State) issue(t *Issued, now time.Time) (State, error) {
	was, known := s.Tokens[t.Name]
	switch {
	case known && !was.Over(now):
		return s, errs.New(errs.Exists, "token %s already exists; revoke it first (`gesta tokens revoke %[1]s`) or choose another name", t.Name).With("token", t.Name)
	case !known && len(s.Tokens) >= mostTokens:
		return s, errs.New(errs.TooLarge, "the cluster has %d tokens, which is a fixed limit; revoke unused tokens", mostTokens).With("limit", "tokens")
	}
	if s.Tokens = maps.Clone(s.Tokens); s.Tokens == nil {
		s.Tokens = map[string]Issued{}
	}
	s.Tokens[t.Name] = *t
	return s, nil
}

func (s State) block(b *Block) (State, error) {
	if _, known := s.Blocked[b.Subject]; known {
		return s, nil
	}
	if len(s.Blocked) >= mostBlocks {
		return s, errs.New(errs.TooLarge, "%d subjects are blocked, which is a fixed limit; revoke their tokens or remove their rules, then unblock them", mostBlocks).
			With("limit", "blocks")
	}
	if s.Blocked = maps.Clone(s.Blocked); s.Blocked == nil {
		s.Blocked = map[string]Block{}
	}
	s.Blocked[b.Subject] = *b
	return s, nil
}

// Over reports whether a token's time has ended.
func (t *Issued) Over(now time.Time) bool { return !t.Expires.IsZero() && !t.Expires.After(now) }

// Facts are those of the state with some rules.
func (s State) Facts(rules []Rule) Facts {
	f := Facts{Closed: s.Closed, Rules: rules, Blocked: slices.Sorted(maps.Keys(s.Blocked))}
	for _, name := range slices.Sorted(maps.Keys(s.Tokens)) {
		f.Tokens = append(f.Tokens, s.Tokens[name])
	}
	return f
}

// Bytes is more than the state takes when it is written.
func (s State) Bytes() (total int) {
	const part = 300 // names of fields, hashes and times
	for name := range s.Tokens {
		total += part + 2*len(name) + len(s.Tokens[name].Actor)
	}
	for subject := range s.Blocked {
		total += part + 2*len(subject) + len(s.Blocked[subject].Actor)
	}
	return total
}
