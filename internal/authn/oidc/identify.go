package oidc

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
)

// Identify gives the identity that a token proves, without where it comes from. The id tells the token from all others, and by which declaration it
// was judged; it is no secret. The error is that of Find, or unauthenticated for what is no such token.
func (s *Issuers) Identify(ctx context.Context, t authz.Token, wait bool) (who *authz.Identity, id string, err error) {
	if !Is(t) || len(s.declared()) == 0 {
		return nil, "", errs.New(errs.Unauthenticated, "unrecognized token: it is neither a Gesta token (prefix gesta_) nor a JWT from a configured issuer").With("reason", "unknown_token")
	}
	p, err := s.Find(ctx, t, wait)
	if err != nil {
		return nil, "", err
	}
	return &authz.Identity{Subject: p.Subject, Groups: p.Groups, By: "a token from issuer " + p.Issuer, TokenID: p.ID, Until: p.Until}, p.ID + " " + p.Token, nil
}
