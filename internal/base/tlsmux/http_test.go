package tlsmux_test

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gesta-db/gesta/internal/base/tlsmux"
)

// serve answers with the protocol by which a request came.
func serve(t *testing.T, plain bool) (addr string, tlsClient *http.Client) {
	t.Helper()
	pattern := httptest.NewTLSServer(nil) // for its certificate
	t.Cleanup(pattern.Close)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{TLSConfig: &tls.Config{Certificates: pattern.TLS.Certificates}, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, map[bool]string{true: "tls ", false: "plain "}[r.TLS != nil]+r.Proto)
	})}
	ended := make(chan error, 1)
	go func() { ended <- tlsmux.ServeHTTP(s, l, plain) }()
	t.Cleanup(func() {
		if _, err := net.Dial("tcp", l.Addr().String()); err != nil { // an idle connection must not block Close
			t.Error(err)
		}
		_ = s.Close()
		if err := <-ended; err != http.ErrServerClosed {
			t.Error(err)
		}
	})
	client := pattern.Client()
	client.Transport.(*http.Transport).ForceAttemptHTTP2 = true
	t.Cleanup(client.CloseIdleConnections)
	return l.Addr().String(), client
}

func get(c *http.Client, url string) string {
	r, err := c.Get(url)
	if err != nil {
		return "refused"
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body)
	return string(text)
}

func TestServesTLSAndPlaintextOnOneAddress(t *testing.T) {
	addr, tlsClient := serve(t, true)
	silent, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if got := get(tlsClient, "https://"+addr); got != "tls HTTP/2.0" {
		t.Error(got)
	}
	if got := get(http.DefaultClient, "http://"+addr); got != "plain HTTP/1.1" {
		t.Error(got)
	}
}

func TestRejectsPlaintextUnlessAllowed(t *testing.T) {
	addr, tlsClient := serve(t, false)
	if got := get(tlsClient, "https://"+addr); got != "tls HTTP/2.0" {
		t.Error(got)
	}
	if got := get(http.DefaultClient, "http://"+addr); got == "plain HTTP/1.1" {
		t.Error(got)
	}
}
