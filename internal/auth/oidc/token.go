package oidc

import (
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxTokenBytes limits the size of a token.
const maxTokenBytes = 32 << 10

// algorithms lists the supported signature algorithms, all of which are asymmetric.
var algorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"}

// canonicalAlgorithm maps Ed25519, the name that RFC 9864 introduces for EdDSA with that curve, to the older name.
func canonicalAlgorithm(name string) string {
	if name == "Ed25519" {
		return "EdDSA"
	}
	return name
}

// parsedToken is a decoded token that has not been verified.
type parsedToken struct {
	text        string
	key         string
	algorithm   string
	claims      []byte    // a JSON object
	keysFetched time.Time // fetch time of the keys that it was checked against
	standardClaims
}

// standardClaims holds the registered claims that are validated for every token.
type standardClaims struct {
	Issuer    string    `json:"iss"`
	Audience  audience  `json:"aud"`
	Expires   *unixTime `json:"exp"`
	NotBefore *unixTime `json:"nbf"`
}

// stringClaim is an optional string in the header. A value of any other type decodes as "".
type stringClaim string

func (t *stringClaim) UnmarshalJSON(b []byte) error {
	var s string
	_ = json.Unmarshal(b, &s)
	*t = stringClaim(s)
	return nil
}

// audience is the aud claim: a string or a list of strings.
type audience []string

func (a *audience) UnmarshalJSON(b []byte) error {
	var one string
	if json.Unmarshal(b, &one) == nil && one != "" {
		*a = audience{one}
		return nil
	}
	*a = nil
	return json.Unmarshal(b, (*[]string)(a))
}

// unixTime is a number of seconds, which may have a fraction.
type unixTime struct{ time.Time }

func (t *unixTime) UnmarshalJSON(b []byte) error {
	var seconds float64
	err := json.Unmarshal(b, &seconds)
	const latest = 253402300799 // the year 9999
	t.Time = time.Unix(int64(min(max(seconds, 0), latest)), 0)
	return err
}

// IsJWT reports whether a token looks like a JSON Web Token, from any issuer.
func IsJWT(t authz.Token) bool {
	return strings.Count(string(t), ".") == 2 && strings.HasPrefix(string(t), "ey")
}

// parseToken decodes a token without verifying it.
func parseToken(t authz.Token) (*parsedToken, error) {
	if len(t) > maxTokenBytes {
		return nil, errInvalidToken("malformed", "the token has %d bytes, which exceeds the maximum of %d; configure the issuer to omit unneeded claims", len(t), maxTokenBytes)
	}
	parts := strings.Split(string(t), ".")
	var header struct {
		Algorithm string          `json:"alg"`
		Key       stringClaim     `json:"kid"`
		Critical  json.RawMessage `json:"crit"`
	}
	s := &parsedToken{text: string(t)}
	head, err := base64.RawURLEncoding.DecodeString(parts[0])
	if err == nil {
		err = json.Unmarshal(head, &header)
	}
	if err == nil {
		s.claims, err = base64.RawURLEncoding.DecodeString(parts[1])
	}
	if err == nil {
		err = json.Unmarshal(s.claims, &s.standardClaims)
	}
	switch {
	case err != nil:
		return nil, errMalformed(head, s.claims)
	case header.Critical != nil:
		return nil, errInvalidToken("malformed", "the token has a crit header, which is not supported")
	case !slices.Contains(algorithms, header.Algorithm):
		return nil, errInvalidToken("algorithm", "unsupported token signing algorithm %.40q; supported algorithms are %s", header.Algorithm, strings.Join(algorithms, ", "))
	}
	s.key, s.algorithm = string(header.Key), canonicalAlgorithm(header.Algorithm)
	return s, nil
}

// errMalformed returns the error for a token that cannot be decoded. It names a registered claim of the wrong type.
func errMalformed(header, claims []byte) error {
	for _, c := range []struct {
		in                 []byte
		name, want, reason string
		into               any
	}{
		{header, "alg", "a string", "malformed", new(string)},
		{claims, "exp", "a JSON number of seconds", "malformed", new(unixTime)},
		{claims, "nbf", "a JSON number of seconds", "malformed", new(unixTime)},
		{claims, "aud", "a string or a list of strings", "malformed", new(audience)},
		{claims, "iss", "a string", "issuer", new(string)},
	} {
		var all map[string]json.RawMessage
		_ = json.Unmarshal(c.in, &all)
		if value, ok := all[c.name]; ok && json.Unmarshal(value, c.into) != nil {
			return errInvalidToken(c.reason, "malformed token: the %s claim must be %s, but is %s; correct the issuer's configuration", c.name, c.want, jsonType(value))
		}
	}
	return errInvalidToken("malformed", "malformed token: expected an unmodified JSON Web Token")
}

// signedBy reports whether one of the keys signed the token, and whether any of them matches the token's key ID.
func (s *parsedToken) signedBy(all []key) (signed, named bool) {
	dot := strings.LastIndexByte(s.text, '.')
	signature, err := base64.RawURLEncoding.Strict().DecodeString(s.text[dot+1:])
	for _, k := range all {
		if s.key != "" && s.key != k.id {
			continue
		}
		named = true
		if !slices.Contains(k.algorithms, s.algorithm) {
			continue
		}
		if err == nil && jwt.GetSigningMethod(s.algorithm).Verify(s.text[:dot], signature, k.public) == nil {
			return true, true
		}
	}
	return false, named
}

// errInvalidToken returns an Unauthenticated error with the given reason.
func errInvalidToken(reason, format string, args ...any) *errs.Error {
	return errs.New(errs.Unauthenticated, format, args...).With("reason", reason)
}
