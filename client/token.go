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

// TokenSource gives the token that a client sends, as it is now. It is asked each minute, and after each answer that the token is not accepted.
// While it fails, the last token stays. An empty one is not sent.
type TokenSource func(ctx context.Context) (string, error)

// TokenFile is a TokenSource that reads a file, which somebody else renews: Kubernetes does so for the tokens of its pods.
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

// askEvery is how often a source is asked while its tokens are accepted.
const askEvery = time.Minute

// secret is a token as the client keeps it. Its address says which one it is, and nothing prints it.
type secret struct{ text string }

// String hides it.
func (*secret) String() string { return "(hidden)" }

// GoString hides it too.
func (*secret) GoString() string { return "(hidden)" }

// proof is what a client shows of itself. A nil one shows nothing.
type proof struct {
	source  TokenSource // nil: the token stays as it is
	local   bool        // it is for servers on this machine alone
	timeout time.Duration
	log     *slog.Logger

	token  atomic.Pointer[secret] // nil: the source has given none yet
	asking chan struct{}          // has one while the source is asked
	asked  atomic.Uint64          // how often that was begun
}

// proofOf is that of a client with these options.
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

// sentTo reports whether servers at a host get the token, and whether they may: it is for this machine alone, or travels by TLS.
func (p *proof) sentTo(host string, secure bool) (sent, may bool) {
	if p == nil || p.local && !loopback(host) {
		return false, true
	}
	return true, secure || loopback(host)
}

// countsAt reports whether a node that describes itself takes the client for whom the others do. The token of one node's admin proves nothing at
// another, and a closed cluster tells a stranger no more than names.
func (p *proof) countsAt(s *gestav1.StatusResponse) bool {
	if p == nil || !p.local || s.GetUptime() != nil {
		return true
	}
	token := p.now()
	return token == nil || token.text == ""
}

// ready is now for who is about to call: it asks for the first token. Why there is none is said by the call.
func (p *proof) ready(ctx context.Context) *secret {
	if p != nil && p.now() == nil {
		_ = p.ask(ctx)
	}
	return p.now()
}

// refresh gets the token from its source again. While that fails, the last one stays.
func (p *proof) refresh(ctx context.Context) {
	if p != nil && p.source != nil {
		_ = p.ask(ctx)
	}
}

// now is the token that is sent with the calls of this moment; nil: none was asked for yet.
func (p *proof) now() *secret {
	if p == nil {
		return nil
	}
	return p.token.Load()
}

// keep asks the source each minute until ctx ends.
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
			continue // nobody has called yet
		}
		if err := p.ask(ctx); err != nil && ctx.Err() == nil {
			p.log.Warn("failed to refresh token; using the previous one", "reason", err)
		}
	}
}

// newer reports whether there is another token than the one that was refused, and gets it. Those who ask at the same time ask the source once.
func (p *proof) newer(ctx context.Context, refused *secret) bool {
	if p == nil || p.source == nil {
		return false
	}
	if err := p.ask(ctx); err != nil && ctx.Err() == nil {
		p.log.Warn("token was rejected and could not be refreshed", "reason", err)
	}
	return p.now() != refused
}

// ask gets the token from the source, unless somebody else does so in the meantime.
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

// GetRequestMetadata is that of credentials.PerRPCCredentials.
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

// RequireTransportSecurity is that of credentials.PerRPCCredentials.
func (b bearer) RequireTransportSecurity() bool { return b.secure }

const (
	firstRefusal   = time.Second
	longestRefusal = time.Minute
)

// refusals are the answers in a row that a token is not accepted, to a call that goes on for as long as its caller wants.
type refusals int

// goOn reports whether a call that ended with e is made again, with a newer token: at once, and after pauses that grow while those are refused
// too. lasting is false for who has not been accepted yet: what is refused then is more likely a mistake, and is returned. That ctx has ended is
// seen by the next attempt.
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
