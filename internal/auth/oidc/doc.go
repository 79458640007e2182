// Package oidc authenticates JSON Web Tokens from the configured OpenID Connect providers, for package authn.
//
// It guarantees the following:
//   - A token is valid only if a key of its issuer signed it with one of that key's algorithms; "none" and shared
//     secrets are never accepted. It must name a configured audience and be within its validity period, allowing one
//     minute of clock skew.
//   - Subjects have the form user:NAME/… and group:NAME/…, where NAME is the issuer resource, so one issuer cannot
//     impersonate another's users.
//   - Keys are fetched every 15 minutes, and at most once a minute when a token names an unknown key. Concurrent
//     callers share one fetch. If fetching fails, cached keys stay valid for one day, even across a restart.
//   - Keys of unsupported types are skipped, and the others are used.
//   - A token that cannot be validated because keys are missing fails with unavailable, never unauthenticated.
//   - Errors state the cause, but reveal the issuer's configuration only for tokens that the issuer signed.
//
// Package jwkset parses the keys. go-jose is not used because it rejects padded base64 parameters, which some providers
// publish. Fetches are not shared through singleflight, because a rate-limited caller must be able to join a running
// fetch without starting one.
//
// The caller stores the issuer resources and cached keys, and package authz decides on permissions. Start reading at
// [Issuers.Verify].
package oidc
