package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// TokenSource returns the current bearer token. The client calls it once a minute, and whenever a server rejects the
// token. If it fails, the client keeps the previous token. An empty token is not sent.
type TokenSource func(ctx context.Context) (string, error)

// TokenFile returns a TokenSource that reads a file which another process renews, as Kubernetes does for service
// account tokens.
func TokenFile(name string) TokenSource {
	return func(context.Context) (string, error) {
		text, err := os.ReadFile(name)
		if err != nil {
			return "", err
		}
		token := strings.TrimSpace(strings.TrimPrefix(string(text), "\ufeff"))
		if token == "" {
			return "", fmt.Errorf("token file %s is empty", name)
		}
		return token, nil
	}
}

// tokenRefreshInterval is how often the TokenSource is called while its tokens are accepted.
const askEvery = time.Minute

// secret holds a token and keeps it from being printed. Tokens are compared by pointer.
type secret struct{ text string }

// String returns a placeholder.
func (*secret) String() string { return "(hidden)" }

// GoString returns a placeholder.
func (*secret) GoString() string { return "(hidden)" }

// tokenCache holds and refreshes the client's token. A nil tokenCache has no token.
type proof struct {
	source  TokenSource // nil for a static token
	local   bool        // send the token only to loopback addresses
	timeout time.Duration
	log     *slog.Logger

	token  atomic.Pointer[secret] // nil until the source has returned a token
	asking chan struct{}          // semaphore held while calling the source
	asked  atomic.Uint64          // number of calls of the source that have started
}

// newTokenCache returns the tokenCache for o, or nil if o has no credentials.
func proofOf(o Options) *proof {
	p := &proof{source: o.TokenSource, timeout: o.Timeout, log: o.Logger, asking: make(chan struct{}, 1)}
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
func (p *proof) sentTo(host string, secure bool) (sent, may bool) {
	if p == nil || p.local && !loopback(host) {
		return false, true
	}
	return true, secure || loopback(host)
}

// validAt reports whether the node that returned s accepts the client's identity. A local admin token is valid only at
// its own node, and in enforced mode a node returns only its names, without the uptime, to an unauthenticated caller.
func (p *proof) countsAt(s *gestav1.StatusResponse) bool {
	if p == nil || !p.local || s.GetUptime() != nil {
		return true
	}
	token := p.now()
	return token == nil || token.text == ""
}

// ensure returns the current token, fetching the first one if necessary. A failure is reported by the call that needs
// the token.
func (p *proof) ready(ctx context.Context) *secret {
	if p != nil && p.now() == nil {
		_ = p.ask(ctx)
	}
	return p.now()
}

// refresh fetches the token again. On failure, it keeps the previous one.
func (p *proof) refresh(ctx context.Context) {
	if p != nil && p.source != nil {
		_ = p.ask(ctx)
	}
}

// current returns the token that is sent with new calls, or nil if none has been fetched.
func (p *proof) now() *secret {
	if p == nil {
		return nil
	}
	return p.token.Load()
}

// runRefresh refreshes the token periodically until ctx is done.
func (p *proof) keep(ctx context.Context) {
	if p == nil || p.source == nil {
		return
	}
	every := time.NewTicker(askEvery)
	defer every.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
		if p.now() == nil {
			continue // no call has been made yet
		}
		if err := p.ask(ctx); err != nil && ctx.Err() == nil {
			p.log.Warn("failed to refresh token; using the previous one", "reason", err)
		}
	}
}

// renew fetches the token and reports whether it differs from the rejected one. Concurrent callers share one fetch.
func (p *proof) newer(ctx context.Context, refused *secret) bool {
	if p == nil || p.source == nil {
		return false
	}
	if err := p.ask(ctx); err != nil && ctx.Err() == nil {
		p.log.Warn("token was rejected and could not be refreshed", "reason", err)
	}
	return p.now() != refused
}

// fetch calls the source, unless another goroutine starts a fetch while this one is waiting.
func (p *proof) ask(ctx context.Context) error {
	before := p.asked.Load()
	select {
	case p.asking <- struct{}{}:
		defer func() { <-p.asking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if p.asked.Load() != before {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	p.asked.Add(1)
	text, err := p.source(ctx)
	if err != nil {
		return err
	}
	if strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return errors.New("token contains whitespace or other invalid characters")
	}
	if was := p.now(); was == nil || was.text != text {
		p.token.Store(&secret{text})
	}
	return nil
}

// bearer sends a client's token with every call.
type bearer struct {
	proof  *proof
	secure bool
}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (b bearer) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	if b.proof.now() == nil {
		if err := b.proof.ask(ctx); err != nil {
			return nil, status.Error(codes.Unauthenticated, "cannot get a token: "+err.Error())
		}
	}
	token := b.proof.now()
	if token == nil || token.text == "" {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + token.text}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials.
func (b bearer) RequireTransportSecurity() bool { return b.secure }

const (
	firstRefusal   = time.Second
	longestRefusal = time.Minute
)

// authFailures counts the consecutive authentication failures of a call.
type refusals int

// shouldRetry reports whether a call that failed with e should be retried with a refreshed token. The first retry is
// immediate, and later ones back off exponentially. established is false if the call has never been accepted; a
// repeated failure is then probably a misconfiguration and is returned to the caller. If ctx is done meanwhile, the
// next attempt detects it.
func (n *refusals) goOn(ctx context.Context, c *Client, e *Error, used *secret, lasting bool) bool {
	p := c.proof
	if e.Code != CodeUnauthenticated || p == nil || p.source == nil {
		return false
	}
	renewed, first := p.newer(ctx, used), *n == 0
	*n++
	if renewed && first {
		return true
	}
	if !lasting {
		*n = 0
		return false
	}
	d := min(firstRefusal<<min(*n-1, 6), longestRefusal)
	p.log.Warn("token was rejected; waiting for a new one", "reason", e, "pause", d)
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	select {
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	return true
}
