package client

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// guard admits only calls with the current token, and ends open streams when the token changes.
type guard struct {
	mu      sync.Mutex
	token   string
	changed chan struct{}
	refused int
}

func newGuarded(t *testing.T, token string) (*guard, *fake) {
	t.Helper()
	g := &guard{token: token, changed: make(chan struct{})}
	f := &fake{heads: map[string]uint64{}, ids: map[string]uint64{}, frames: 2, appended: make(chan struct{})}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.serve(t, l, grpc.UnaryInterceptor(g.unary), grpc.StreamInterceptor(g.stream))
	return g, f
}

// set changes the valid token.
func (g *guard) set(token string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.token = token
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *guard) refusals() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.refused
}

var errExpired = failure(codes.Unauthenticated, "unauthenticated", "the token's time is over", map[string]string{"reason": "expired"})

func (g *guard) admit(ctx context.Context) (changed <-chan struct{}, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	sent := metadata.ValueFromIncomingContext(ctx, "authorization")
	if len(sent) != 1 || sent[0] != "Bearer "+g.token {
		g.refused++
		return nil, errExpired
	}
	return g.changed, nil
}

func (g *guard) unary(ctx context.Context, q any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	if _, err := g.admit(ctx); err != nil {
		return nil, err
	}
	return handle(ctx, q)
}

type endedStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s *endedStream) Context() context.Context { return s.ctx }

func (g *guard) stream(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	changed, err := g.admit(s.Context())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- handle(srv, &endedStream{s, ctx}) }()
	select {
	case err := <-ended:
		return err
	case <-changed:
		return errExpired // handle is unblocked when the stream ends
	}
}

func writeToken(t *testing.T, file, token string) {
	t.Helper()
	if err := errors.Join(os.WriteFile(file+".new", []byte(token+"\n"), 0o600), os.Rename(file+".new", file)); err != nil {
		t.Fatal(err)
	}
}

// Every kind of call continues after its token expires if the file has a newer one.
func TestExpiredTokenIsRefreshed(t *testing.T) {
	g, f := newGuarded(t, "first")
	file := filepath.Join(t.TempDir(), "token")
	writeToken(t, file, "first")
	c := newClient(t, Options{TokenSource: TokenFile(file)}, f)
	ctx := t.Context()
	r := c.Read(ctx, StreamScope("t", "k"), ReadOptions{Follow: true})
	defer r.Close()
	for i := range 4 {
		if i > 0 {
			next := fmt.Sprint("token-", i)
			writeToken(t, file, next)
			g.set(next)
		}
		id := fmt.Sprint("e", i)
		if _, err := c.Append(ctx, Append{Topic: "t", Key: "k", Events: []Event{{ID: id, Type: "T"}}}); err != nil {
			t.Fatal(i, err)
		}
		if e, err := r.Next(); err != nil || e.ID != id {
			t.Fatal(i, e, err)
		}
		if _, err := c.CreateTopic(ctx, id); err != nil {
			t.Fatal(i, err)
		}
	}
	p := c.Start(ctx, []Append{{Topic: "t", Key: "k", Events: []Event{{Type: "T"}}}})
	if _, err := p.Wait(ctx); err != nil {
		t.Error(err)
	}
}

// If refreshing the token does not help, the error is returned without retrying indefinitely.
func TestRejectedTokenErrorIsReturned(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	writeToken(t, file, "wrong")
	minted := 0
	for name, o := range map[string]Options{
		"fixed": {Token: "wrong"}, "file": {TokenSource: TokenFile(file)},
		"always another": {TokenSource: func(context.Context) (string, error) { minted++; return fmt.Sprint("wrong-", minted), nil }},
	} {
		g, f := newGuarded(t, "right")
		c := newClient(t, o, f)
		if _, err := c.CreateTopic(t.Context(), "a"); CodeOf(err) != CodeUnauthenticated {
			t.Error(name, err)
		}
		if _, err := c.Append(t.Context(), Append{Topic: "t", Events: []Event{{Type: "T"}}}); CodeOf(err) != CodeUnauthenticated {
			t.Error(name, err)
		}
		r := c.Read(t.Context(), TopicScope("t"), ReadOptions{Follow: true})
		if _, err := r.Next(); CodeOf(err) != CodeUnauthenticated {
			t.Error(name, err)
		}
		r.Close()
		if n := g.refusals(); n > 8 {
			t.Error(name, "asked", n, "times")
		}
	}
}

// If the source fails, the client keeps the previous token. Without one, the call fails with the source's error.
func TestTokenSourceError(t *testing.T) {
	_, f := newGuarded(t, "right")
	file := filepath.Join(t.TempDir(), "token")
	c := newClient(t, Options{TokenSource: TokenFile(file)}, f)
	if _, err := c.CreateTopic(t.Context(), "a"); CodeOf(err) != CodeUnauthenticated || !strings.Contains(err.Error(), file) {
		t.Error(err)
	}
	writeToken(t, file, "right")
	if _, err := c.CreateTopic(t.Context(), "a"); err != nil {
		t.Error(err)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if err := c.tokens.fetch(t.Context()); err == nil {
		t.Error("fetch succeeded for a missing file")
	}
	if _, err := c.CreateTopic(t.Context(), "b"); err != nil {
		t.Error(err)
	}
}

// The token is refreshed periodically, before the server rejects it.
func TestTokenIsRefreshedPeriodically(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		p := newTokenCache(Options{Timeout: time.Second, Logger: slog.New(slog.DiscardHandler), TokenSource: func(context.Context) (string, error) {
			if asked++; asked == 2 {
				return "", errors.New("away")
			}
			return fmt.Sprint("token-", asked), nil
		}})
		go p.runRefresh(t.Context())
		if m, err := (bearer{tokens: p}).GetRequestMetadata(t.Context()); err != nil || m["authorization"] != "Bearer token-1" {
			t.Fatal(m, err)
		}
		for _, want := range []string{"token-1", "token-3"} {
			<-time.After(tokenRefreshInterval)
			synctest.Wait()
			if p.current().text != want {
				t.Error(p.current().text, "is not", want)
			}
		}
	})
}

// The local admin token is sent only to loopback addresses.
func TestLocalTokenIsSentOnlyToLoopback(t *testing.T) {
	p := newTokenCache(Options{LocalTokenSource: func(context.Context) (string, error) { return "admin", nil }})
	for host, want := range map[string]bool{"127.0.0.1": true, "localhost": true, "::1": true, "10.0.0.1": false, "example.org": false} {
		if sent, may := p.sentTo(host, false); sent != want || !may {
			t.Error(host, sent, may)
		}
	}
}

// The client does not switch to a discovered node at which its local admin token is invalid, even if that node is the
// leader.
func TestLocalTokenIsValidOnlyAtItsNode(t *testing.T) {
	closed, open := &gestav1.StatusResponse{NodeId: "n2"}, &gestav1.StatusResponse{NodeId: "n2", Uptime: durationpb.New(time.Second)}
	give := func(token string) TokenSource {
		return func(context.Context) (string, error) { return token, nil }
	}
	for name, c := range map[string]struct {
		o    Options
		want bool // in enforced mode
	}{
		"a node's admin":       {Options{LocalTokenSource: give("admin")}, false},
		"no local token":       {Options{LocalTokenSource: give("")}, true},
		"a token of all nodes": {Options{TokenSource: give("gesta_x")}, true},
		"no credentials":       {Options{}, true},
	} {
		p := newTokenCache(c.o.withDefaults())
		p.ensure(t.Context())
		if !p.validAt(open) || p.validAt(closed) != c.want {
			t.Errorf("%s: open %v, closed %v", name, p.validAt(open), p.validAt(closed))
		}
	}
}

// No common way of logging or formatting a value reveals its token.
func TestTokenIsNotPrinted(t *testing.T) {
	o := Options{Addrs: []string{"127.0.0.1:7070"}, Token: "gesta_marked"}
	p := newTokenCache(o)
	var log strings.Builder
	for _, h := range []slog.Handler{slog.NewTextHandler(&log, nil), slog.NewJSONHandler(&log, nil)} {
		slog.New(h).Info("connecting", "options", o, "address", &o, "proof", p.current(), "bearer", bearer{tokens: p})
	}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s"} {
		_, _ = fmt.Fprintf(&log, verb+verb+verb, o, &o, p.current())
	}
	if strings.Contains(log.String(), "marked") {
		t.Error(log.String())
	}
}
