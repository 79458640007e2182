package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/secretfile"
)

// TokenSource returns the current bearer token. The client calls it once a minute, and whenever a server rejects the
// token. If it fails, the client keeps the previous token. An empty token is not sent.
type TokenSource func(ctx context.Context) (string, error)

// TokenFile returns a TokenSource that reads a file which another process renews, as Kubernetes does for service
// account tokens.
func TokenFile(name string) TokenSource {
	return func(context.Context) (string, error) {
		text, err := secretfile.Read(name)
		if err != nil {
			return "", err
		}
		token := strings.TrimSpace(string(text))
		if token == "" {
			return "", fmt.Errorf("token file %s is empty", name)
		}
		return token, nil
	}
}

// tokenRefreshInterval is how often the TokenSource is called while its tokens are accepted.
const tokenRefreshInterval = time.Minute

// secret holds a token and keeps it from being printed. Tokens are compared by pointer.
type secret struct{ text string }

// String returns a placeholder.
func (*secret) String() string { return "(hidden)" }

// GoString returns a placeholder.
func (*secret) GoString() string { return "(hidden)" }

// tokenCache holds and refreshes the client's token. A nil tokenCache has no token.
type tokenCache struct {
	source  TokenSource // nil for a static token
	local   bool        // send the token only to loopback addresses
	timeout time.Duration
	log     *slog.Logger

	token    atomic.Pointer[secret] // nil until the source has returned a token
	fetching chan struct{}          // semaphore held while calling the source
	fetches  atomic.Uint64          // number of calls of the source that have started
}

// newTokenCache returns the tokenCache for o, or nil if o has no credentials.
func newTokenCache(o Options) *tokenCache {
	p := &tokenCache{source: o.TokenSource, timeout: o.Timeout, log: o.Logger, fetching: make(chan struct{}, 1)}
	switch {
	case o.Token != "":
		p.token.Store(&secret{o.Token})
	case o.TokenSource != nil:
	case o.LocalTokenSource != nil:
		p.source, p.local = o.LocalTokenSource, true
	default:
		return nil
	}
	return p
}

// sentTo reports whether the token would be sent to host, and whether that is allowed. It is allowed over TLS or
// loopback.
func (c *tokenCache) sentTo(host string, secure bool) (sent, may bool) {
	if c == nil || c.local && !loopback(host) {
		return false, true
	}
	return true, secure || loopback(host)
}

// validAt reports whether the client's token can be used at the node that returned the status s. Only a local admin
// token is in question, because only the node that issued it accepts it. In enforced mode, a node omits the uptime from
// the status for an unauthenticated caller, so a missing uptime means that it did not accept the token.
func (c *tokenCache) validAt(s *gestav1.StatusResponse) bool {
	if c == nil || !c.local || s.GetUptime() != nil {
		return true
	}
	token := c.current()
	return token == nil || token.text == ""
}

// ensure returns the current token, fetching the first one if necessary. A failure is reported by the call that needs
// the token.
func (c *tokenCache) ensure(ctx context.Context) *secret {
	if c != nil && c.current() == nil {
		_ = c.fetch(ctx)
	}
	return c.current()
}

// refresh fetches the token again. On failure, it keeps the previous one.
func (c *tokenCache) refresh(ctx context.Context) {
	if c != nil && c.source != nil {
		_ = c.fetch(ctx)
	}
}

// current returns the token that is sent with new calls, or nil if none has been fetched.
func (c *tokenCache) current() *secret {
	if c == nil {
		return nil
	}
	return c.token.Load()
}

// runRefresh refreshes the token periodically until ctx is done.
func (c *tokenCache) runRefresh(ctx context.Context) {
	if c == nil || c.source == nil {
		return
	}
	every := time.NewTicker(tokenRefreshInterval)
	defer every.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
		if c.current() == nil {
			continue // no call has been made yet
		}
		if err := c.fetch(ctx); err != nil && ctx.Err() == nil {
			c.log.Warn("failed to refresh token; using the previous one", "reason", err)
		}
	}
}

// renew fetches the token and reports whether it differs from the rejected one. Concurrent callers share one fetch.
func (c *tokenCache) renew(ctx context.Context, refused *secret) bool {
	if c == nil || c.source == nil {
		return false
	}
	if err := c.fetch(ctx); err != nil && ctx.Err() == nil {
		c.log.Warn("token was rejected and could not be refreshed", "reason", err)
	}
	return c.current() != refused
}

// fetch calls the source, unless another goroutine starts a fetch while this one is waiting.
func (c *tokenCache) fetch(ctx context.Context) error {
	before := c.fetches.Load()
	select {
	case c.fetching <- struct{}{}:
		defer func() { <-c.fetching }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.fetches.Load() != before {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	c.fetches.Add(1)
	text, err := c.source(ctx)
	if err != nil {
		return err
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("token contains whitespace or other invalid characters")
	}
	if was := c.current(); was == nil || was.text != text {
		c.token.Store(&secret{text})
	}
	return nil
}

// bearer sends a client's token with every call.
type bearer struct {
	tokens *tokenCache
	secure bool
}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearer) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if b.tokens.current() == nil {
		if err := b.tokens.fetch(ctx); err != nil {
			return nil, status.Error(codes.Unauthenticated, "cannot get a token: "+err.Error())
		}
	}
	token := b.tokens.current()
	if token == nil || token.text == "" {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + token.text}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (b bearer) RequireTransportSecurity() bool { return b.secure }

const (
	minAuthBackoff = time.Second
	maxAuthBackoff = time.Minute
)

// authFailures counts the consecutive authentication failures of a call.
type authFailures int

// shouldRetry reports whether a call that failed with e should be retried with a refreshed token. The first retry is
// immediate, and later ones back off exponentially. established is false if the call has never been accepted; a
// repeated failure is then probably a misconfiguration and is returned to the caller. If ctx is done meanwhile, the
// next attempt detects it.
func (a *authFailures) shouldRetry(ctx context.Context, c *Client, e *Error, used *secret, established bool) bool {
	p := c.tokens
	if e.Code != CodeUnauthenticated || p == nil || p.source == nil {
		return false
	}
	renewed, first := p.renew(ctx, used), *a == 0
	*a++
	if renewed && first {
		return true
	}
	if !established {
		*a = 0
		return false
	}
	d := min(minAuthBackoff<<min(*a-1, 6), maxAuthBackoff)
	p.log.Warn("token was rejected; waiting for a new one", "reason", e, "pause", d)
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	return true
}
