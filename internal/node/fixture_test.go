package node

import (
	"bytes"
	"context"
	"crypto/x509"
	"io"
	"net"
	"os"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// canceledContext returns a canceled context. A node that is closed with it does not transfer leadership.
func canceledContext() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// authority issues certificates for test nodes.
type authority struct{ *testkit.CA }

func newAuthority(t *testing.T) *authority { return &authority{testkit.NewCA(t)} }

// node configures a node with a certificate for its peer host.
func (a *authority) node(c *Config) {
	host, _, _ := net.SplitHostPort(c.Cluster.PeerListen)
	a.issueFor(c, host)
}

func (a *authority) issueFor(c *Config, host string) {
	c.TLSCert, c.TLSKey = a.Sign(&x509.Certificate{IPAddresses: []net.IP{net.ParseIP(host)}})
	c.Cluster.PeerCA = a.File
}

// output is a concurrency-safe buffer that collects everything that a node emits.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) has(s string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Contains(o.text.Bytes(), []byte(s))
}

// scannedLog returns the default logger for test nodes. It scans debug-level logs for secrets and discards them.
func scannedLog() Option { return WithLogger(testkit.ScannedLogger(io.Discard)) }

// TestMain fails the run if any test's node has logged a secret.
func TestMain(m *testing.M) { os.Exit(testkit.RunAndCheckLogs(m)) }
