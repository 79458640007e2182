package oidc

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Identify returns the identity for a token, without Addr and Program. The id is unique to the token and the issuer
// configuration that validated it, and is not secret. Identify returns the error from Verify, or Unauthenticated if t
// is not a JSON Web Token or no issuer is configured.
func (s *Issuers) Identify(ctx context.Context, t authz.Token, wait bool) (identity *authz.Identity, id string, err error) {
	if !IsJWT(t) || len(s.configured()) == 0 {
		return nil, "", errs.New(errs.Unauthenticated, "unrecognized token: it is neither a Gesta token (prefix gesta_) nor a JWT from a configured issuer").With("reason", "unknown_token")
	}
	p, err := s.Verify(ctx, t, wait)
	if err != nil {
		return nil, "", err
	}
	return &authz.Identity{Subject: p.Subject, Groups: p.Groups, GroupsNote: p.groupsNote, AuthMethod: "a token from issuer " + p.Issuer, TokenID: p.ID, Expires: p.Expires}, p.ID + " " + p.TokenID, nil
}
