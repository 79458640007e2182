package node

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/tlsmux"
)

// A client with a certificate signed by the CA is identified by it, and a client without one can still connect. Both
// negotiate HTTP/2.
func TestOptionalClientCertificates(t *testing.T) {
	c := DefaultConfig()
	c.TLSCert, c.TLSKey = certificate(t)
	own, key := certificate(t)
	c.TLSClientCA = own // self-signed
	if err := c.checkTLS(); err != nil {
		t.Fatal(err)
	}
	s, err := openCertificates(&c, clock.System(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(own, key)
	if err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(c.TLSCert)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	for _, one := range []struct {
		asks  bool
		shown []tls.Certificate
		known bool
	}{{true, []tls.Certificate{pair}, true}, {true, nil, false}, {false, []tls.Certificate{pair}, false}} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		greeted := make(chan error, 1)
		go func() {
			far, err := net.Dial("tcp", l.Addr().String())
			if err == nil {
				config := &tls.Config{ServerName: "127.0.0.1", RootCAs: roots, Certificates: one.shown, NextProtos: []string{"h2"}, MinVersion: tls.VersionTLS12}
				err = tls.Client(far, config).HandshakeContext(testContext(t))
			}
			greeted <- err
		}()
		near, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		server := tls.Server(near, s.server(one.asks))
		if err := errors.Join(server.HandshakeContext(testContext(t)), <-greeted); err != nil {
			t.Fatal(err)
		}
		state := server.ConnectionState()
		if name := authz.NewCredential(func(string) []string { return nil }, &state, "").Certificate; (name != "") != one.known {
			t.Errorf("asked %v: %q", one.asks, name)
		}
		if one.asks && state.NegotiatedProtocol != "h2" {
			t.Errorf("%q is spoken", state.NegotiatedProtocol)
		}
		_ = near.Close()
		_ = l.Close()
	}
	c.TLSCert, c.TLSKey = "", ""
	if c.checkTLS() == nil {
		t.Error("client certificates were accepted without TLS")
	}
}

func TestConnectionIsClosedAfterClientCertificateExpires(t *testing.T) {
	c := DefaultConfig()
	c.TLSCert, c.TLSKey = certificate(t)
	c.TLSClientCA = c.TLSCert
	synctest.Test(t, func(t *testing.T) {
		s, err := openCertificates(&c, clock.System(), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		near, far := net.Pipe()
		defer far.Close()
		go func() { _, _ = far.Write([]byte{0}) }()
		conn, _, err := tlsmux.Detect(&countedConn{Conn: near, connections: &connLimiter{}})
		if err != nil {
			t.Fatal(err)
		}
		config, err := s.server(true).GetConfigForClient(&tls.ClientHelloInfo{Conn: conn})
		if err != nil {
			t.Fatal(err)
		}
		expiry := time.Now().Add(time.Hour)
		if err := config.VerifyConnection(tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{NotAfter: expiry}}}}); err != nil {
			t.Fatal(err)
		}
		if _, err := far.Read(make([]byte, 1)); !errors.Is(err, io.EOF) || time.Since(expiry) != expiredCertGracePeriod {
			t.Errorf("%v after the expiry: %v", time.Since(expiry), err)
		}
	})
}
