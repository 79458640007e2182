package authn

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// CreateToken creates a token and returns its secret.
func (s *Server) CreateToken(ctx context.Context, q *gestav1.CreateTokenRequest) (*gestav1.CreateTokenResponse, error) {
	caller := admin.CallerOf(ctx)
	if err := s.AuthorizeChange(caller); err != nil {
		return nil, err
	}
	if err := s.checkNotSecret("name", q.GetName()); err != nil {
		return nil, err
	}
	if err := event.CheckTopic(q.GetName()); err != nil {
		return nil, errs.New(errs.Invalid, "invalid token name (the rules for topic names apply): %w", err).With("field", "name")
	}
	if !isLifetime(q.GetLifetime()) {
		return nil, errs.New(errs.Invalid, "lifetime must be positive; omit it for a token that is valid until revoked").With("field", "lifetime")
	}
	secret, id := newSecret()
	now := s.Clock.Now().UTC()
	t := authz.IssuedToken{ID: id, Name: q.GetName(), Hash: hashOf(secret), Created: now, Actor: nameOf(caller)}
	if q.GetLifetime() != nil {
		t.Expires = now.Add(q.GetLifetime().AsDuration())
	}
	unreachable, err := s.change(ctx, authz.Change{Issue: &t})
	if err != nil {
		return nil, err
	}
	return &gestav1.CreateTokenResponse{Secret: string(secret), Token: s.tokenMessage(&t), SilentNodes: unreachable}, nil
}

// newSecret returns a random secret and its ID.
func newSecret() (secret authz.Token, id string) {
	return authz.Token(Prefix + strings.ToLower(rand.Text()+rand.Text())), strings.ToLower(rand.Text()[:12])
}

// isLifetime reports whether a duration is unset or positive.
func isLifetime(d *durationpb.Duration) bool {
	return d == nil || d.CheckValid() == nil && d.AsDuration() > 0
}

// defaultOverlap is how long the previous secret remains valid after a rotation, unless the request specifies it.
const defaultOverlap = 24 * time.Hour

// RotateToken replaces a token's secret and returns the new one. A token may not rotate itself unless it is an admin's,
// because a stolen token could then renew itself forever and lock out its owner.
func (s *Server) RotateToken(ctx context.Context, q *gestav1.RotateTokenRequest) (*gestav1.RotateTokenResponse, error) {
	if err := s.AuthorizeChange(admin.CallerOf(ctx)); err != nil {
		return nil, err
	}
	overlap := cmp.Or(q.GetOverlap(), durationpb.New(defaultOverlap))
	if overlap.CheckValid() != nil || overlap.AsDuration() < 0 {
		return nil, errs.New(errs.Invalid, "overlap must not be negative; use zero to invalidate the previous secret at once").With("field", "overlap")
	}
	if !isLifetime(q.GetLifetime()) {
		return nil, errs.New(errs.Invalid, "lifetime must be positive; omit it to keep the lifetime of the previous secret").With("field", "lifetime")
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	t, err := s.Store.Access().Token(q.GetName())
	if err != nil {
		return nil, cmp.Or(s.checkNotSecret("name", q.GetName()), err)
	}
	secret, id := newSecret()
	r := authz.Rotation{Name: q.GetName(), ID: id, Hash: hashOf(secret), Overlap: overlap.AsDuration(), Lifetime: q.GetLifetime().AsDuration()}
	unreachable, err := s.change(ctx, authz.Change{Rotate: &r})
	if err != nil {
		return nil, err
	}
	if rotated, exists := s.Store.Access().Tokens.Get(r.Name); exists { // unless it was revoked meanwhile
		t = rotated
	}
	return &gestav1.RotateTokenResponse{Secret: string(secret), Token: s.tokenMessage(&t), SilentNodes: unreachable}, nil
}

// ListTokens lists the tokens.
func (s *Server) ListTokens(ctx context.Context, _ *gestav1.ListTokensRequest) (*gestav1.ListTokensResponse, error) {
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	p := s.Enforcer.Policy()
	list := &gestav1.ListTokensResponse{}
	for i := range p.Tokens {
		list.Tokens = append(list.Tokens, s.tokenMessage(&p.Tokens[i]))
	}
	return list, nil
}

// RevokeToken revokes a token.
func (s *Server) RevokeToken(ctx context.Context, q *gestav1.RevokeTokenRequest) (*gestav1.RevokeTokenResponse, error) {
	if err := s.AuthorizeChange(admin.CallerOf(ctx)); err != nil {
		return nil, err
	}
	name := q.GetName()
	exists := s.Store.Access().Tokens.Has(name) // earlier releases accepted any name
	if err := s.checkNotSecret("name", name); err != nil && !exists {
		return nil, err
	}
	if err := s.checkNotLastAdmin(admin.CallerOf(ctx), "token:"+name); err != nil {
		return nil, err
	}
	unreachable, err := s.change(ctx, authz.Change{Revoke: &name})
	if err != nil {
		return nil, err
	}
	return &gestav1.RevokeTokenResponse{SilentNodes: unreachable, Rules: s.rulesFor("token:" + name)}, nil
}

// checkNotLastAdmin prevents the only admin from revoking their own token in enforced mode.
func (s *Server) checkNotLastAdmin(caller admin.Caller, subject string) error {
	p := s.Enforcer.Policy()
	isOtherAdmin := func(one string) bool { return one != subject && s.canAuthenticate(one) }
	if !p.Enforced || caller.Identity == nil || caller.Identity.Subject != subject || slices.ContainsFunc(p.Admins(), isOtherAdmin) {
		return nil
	}
	return errs.New(errs.Conflict, "cannot revoke %s: it is your own token and there is no other admin; first create another token and a rule that grants it admin, or revoke it with a node's admin.token file", subject)
}

func (s *Server) tokenMessage(t *authz.IssuedToken) *gestav1.AccessToken {
	return &gestav1.AccessToken{
		Name: t.Name, Id: t.ID, Created: timestamppb.New(t.Created), Expires: timestampOrNil(t.Expires), Actor: t.Actor, Rules: s.rulesFor(t.Subject()),
		Rotated: timestampOrNil(t.Rotated), PreviousExpires: timestampOrNil(t.OverlapEnd(s.Clock.Now())),
	}
}

// rulesFor lists the rules that name a subject.
func (s *Server) rulesFor(subject string) (all []string) {
	for _, r := range s.Enforcer.Policy().Rules {
		if slices.Contains(r.Subjects, subject) {
			all = append(all, r.Name)
		}
	}
	return all
}

func timestampOrNil(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

func nameOf(caller admin.Caller) string {
	if caller.Identity != nil && caller.Identity.Subject != "" {
		return caller.Identity.Subject
	}
	return caller.Name
}
