package localcluster

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// The nodes get a certificate and an admin token, which are reused on later runs.
func TestMutualTLSSetup(t *testing.T) {
	o := Options{Dir: t.TempDir(), Nodes: 2, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0", MutualTLS: true}
	var before []byte
	for range 2 {
		f, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.LoadX509KeyPair(filepath.Join(o.Dir, certFile), filepath.Join(o.Dir, keyFile))
		if err != nil {
			t.Fatal(err)
		}
		if err := pair.Leaf.VerifyHostname("127.0.0.1"); err != nil || !slices.Contains(f.o.Args, "--tls-peer-ca") {
			t.Error(err, f.o.Args)
		}
		token, err := os.ReadFile(filepath.Join(o.Dir, tokenFile))
		if err != nil || before != nil && string(before) != string(token) {
			t.Errorf("another token: %v", err)
		}
		before = token
	}
}
