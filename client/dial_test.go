package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/test/testkit"
)

// startProxy starts an HTTP CONNECT proxy that requires a password.
func startProxy(t *testing.T) *url.URL {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := proxyAuth(r); r.Method != http.MethodConnect || user != "ann" || password != "secret" {
			http.Error(w, "who are you?", http.StatusProxyAuthRequired)
			return
		}
		out, err := net.Dial("tcp", r.Host)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer out.Close()
		in, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer in.Close()
		_, _ = io.WriteString(in, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(out, in); out.Close() }()
		_, _ = io.Copy(in, out)
	}))
	t.Cleanup(s.Close)
	at, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func proxyAuth(r *http.Request) (user, password string, ok bool) {
	r.Header.Set("Authorization", r.Header.Get("Proxy-Authorization"))
	return r.BasicAuth()
}

func TestProxy(t *testing.T) {
	echo := httptest.NewServer(http.NotFoundHandler())
	defer echo.Close()
	proxy := startProxy(t)
	proxy.User = url.UserPassword("ann", "secret")
	conn, err := dialVia(t.Context(), proxy, echo.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if resp, err := io.ReadAll(conn); err != nil || !strings.Contains(string(resp), "404 Not Found") {
		t.Errorf("%s %v", resp, err)
	}
}

func TestProxyErrorNamesProxy(t *testing.T) {
	rejecting := startProxy(t)
	unreachable := &url.URL{Scheme: "http", Host: testkit.FreeAddr(t)}
	for want, proxy := range map[string]*url.URL{"407 Proxy Authentication Required": rejecting, "connection refused": unreachable} {
		_, err := dialVia(t.Context(), proxy, "db.example.org:7070")
		message := hint("db.example.org:7070", status.New(codes.Unavailable, "connection error"), &connError{errors.New("x"), err})
		if !strings.Contains(message, "through proxy "+proxy.Host) || !strings.Contains(message, want) || !strings.Contains(message, "NO_PROXY") {
			t.Error(message)
		}
		if proxy == unreachable && !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("%v does not wrap its cause", err)
		}
	}
}

// A custom dialer receives the address exactly as it was configured.
func TestCustomDialer(t *testing.T) {
	asked := make(chan string, 64)
	c, err := New(Options{Addrs: []string{"far.invalid:7070"}, Dial: func(_ context.Context, addr string) (net.Conn, error) {
		select {
		case asked <- addr:
		default:
		}
		return nil, syscall.EHOSTUNREACH
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() { _, _ = c.Append(ctx, Append{Topic: "orders", Events: []Event{{Type: "Happened"}}}) }()
	if addr := <-asked; addr != "far.invalid:7070" {
		t.Fatalf("dialer was called with %s", addr)
	}
}
