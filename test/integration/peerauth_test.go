package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// authority issues certificates for test nodes.
type authority struct{ *testkit.CA }

func newAuthority(t *testing.T) *authority { return &authority{testkit.NewCA(t)} }

// node configures a node with a certificate for its peer host.
func (a *authority) node(c *node.Config) {
	host, _, _ := net.SplitHostPort(c.Cluster.PeerListen)
	a.issueFor(c, host)
}

func (a *authority) issueFor(c *node.Config, host string) {
	c.TLSCert, c.TLSKey = a.Sign(&x509.Certificate{IPAddresses: []net.IP{net.ParseIP(host)}})
	c.Cluster.PeerCA = a.File
}

// enforce enables access control, overriding every safety check that can be overridden.
func enforce(t *testing.T, n *testcluster.Node) error {
	caller := admin.WithCaller(testcluster.Context(t), gateway.Caller{Local: true, Identity: authz.Server()})
	_, err := n.Internals().Authn.CloseAccess(caller, &gestav1.CloseAccessRequest{Force: true})
	return err
}

// appendLocally appends an event as the embedding program, which is never denied.
func appendLocally(t *testing.T, n *testcluster.Node) error {
	_, err := gestav1.NewLogClient(n.Connect()).Append(testcluster.Context(t), &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{
		{Topic: "orders", Key: "a", Events: []*gestav1.Event{{Type: "Placed"}}},
	}})
	return err
}

// Enforcing access control without mutual TLS would stop the cluster, so it is refused even with force.
func TestPlaintextClusterCannotEnforce(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		err := enforce(t, c.Node("n1"))
		if errs.CodeOf(err) != errs.Conflict {
			t.Fatal(err)
		}
		for _, wantText := range []string{"node n1 ", "node n2 ", "node n3 ", "tls.peer_ca"} {
			if !strings.Contains(err.Error(), wantText) {
				t.Errorf("%q is missing: %v", wantText, err)
			}
		}
		if c.Host("n1").AccessEnforced() {
			t.Error("access control was enabled")
		}
	})
}

func TestSingleNodeEnforcesWithoutCertificate(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.DefaultConfig(t)
		c.Cluster.PeerListen = testkit.Addr(t)
		n := start(t, c)
		if err := enforce(t, n); err != nil {
			t.Fatal(err)
		}
		if err := appendLocally(t, n); err != nil {
			t.Error(err)
		}
	})
}

// In enforced mode, the cluster admits only nodes whose certificate matches the host of a member or of an added node.
func TestEnforcedClusterAuthenticatesPeers(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
		for _, n := range c.Nodes() {
			by.node(&n.Config)
		}
		c.Start()
		if err := enforce(t, c.Node("n1")); err != nil {
			t.Fatal(err)
		}
		c.Await("all nodes are in enforced mode", func() bool {
			return c.Host("n1").AccessEnforced() && c.Host("n2").AccessEnforced() && c.Host("n3").AccessEnforced()
		})
		c.Crash("n3")
		c.Start("n3")
		c.Await("appends succeed", func() bool { return appendLocally(t, c.Node("n3")) == nil })

		c.checkRejectedWithoutCert("n3")

		conf := c.joining("n4", "n1").Config
		conf.Cluster.JoinWait = true
		by.issueFor(&conf, "192.0.2.7") // like a client's certificate
		for _, plain := range []bool{false, true} {
			outsider, wantText := conf, "does not match the host of any cluster member"
			if plain {
				outsider.TLSCert, outsider.TLSKey, outsider.Cluster.PeerCA, wantText = "", "", "", "waiting to join a cluster"
			}
			outsider.Data = t.TempDir()
			c.checkNotAdmitted(outsider, wantText)
		}
		if _, err := gestav1.NewClusterClient(c.Node("n2").Gateway().AdminConn(gateway.Caller{Identity: authz.Server()})).Add(testcluster.Context(t), &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: conf.Cluster.PeerListen}); err != nil {
			t.Fatal(err)
		}
		by.node(&conf)
		c.Node("n4").Config = conf
		c.Start("n4")
		c.Await("n4 appends", func() bool { return appendLocally(t, c.Node("n4")) == nil })
	})
}

// awaitMembers waits until a node knows the given number of members.
func (c *testCluster) awaitMembers(name string, members int) {
	c.t.Helper()
	c.Await(name+" knows all members", func() bool { return len(c.Host(name).Meta().Members()) == members })
}

// checkRejectedWithoutCert restarts a member without its certificate, checks that it reports why it is rejected, and
// then restores it.
func (c *testCluster) checkRejectedWithoutCert(name string) {
	c.t.Helper()
	was := c.Node(name).Config
	plain := was
	plain.TLSCert, plain.TLSKey, plain.Cluster.PeerCA = "", "", ""
	c.Crash(name)
	c.Node(name).Config = plain
	c.Launch(name)
	c.Await(name+" reports why it is rejected", func() bool {
		ready, checks := c.Node(name).Gateway().Ready()
		return !ready && strings.Contains(checks[0].Reason, "has no peer certificate")
	})
	c.Crash(name)
	c.Node(name).Config = was
	c.Start(name)
}

// checkNotAdmitted starts a node that must not be admitted, and waits until its log gives the expected reason.
func (c *testCluster) checkNotAdmitted(conf node.Config, wantText string) {
	c.t.Helper()
	ctx, cancel := context.WithCancel(testcluster.Context(c.t))
	defer cancel()
	n := testcluster.NewNode(c.t, conf)
	ended := startInBackground(ctx, n)
	awaitLog(c.t, n, wantText)
	cancel()
	if err := <-ended; err == nil {
		c.t.Error("the node was admitted")
	}
}

// A plaintext cluster migrates to TLS one node at a time, and serves both TLS and plaintext clients throughout.
func TestRollingMigrationToTLS(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
		c.Start()
		names := []string{"n1", "n2", "n3"}
		for i, name := range names {
			conf := c.Node(name).Config
			by.node(&conf)
			conf.TLSMode = "prefer"
			c.Node(name).Config = conf
			c.Crash(name)
			c.Launch(name)
			for j, asked := range names {
				c.Await(fmt.Sprintf("%s answers after %s has changed", asked, name), func() bool { return isReady(c.Node(asked)) })
				put(t, dial(t, c.Node(asked)), "orders", "plain")
				if j <= i {
					put(t, dialTLS(t, c.Node(asked)), "orders", "secured")
				}
			}
		}
		if err := enforce(t, c.Node("n1")); err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			c.Node(name).Config.TLSMode = "require"
			c.Crash(name)
			c.Start(name)
			c.Await(name+" appends", func() bool { return appendLocally(t, c.Node(name)) == nil })
		}
		if status, _ := get(t, c.Node("n1"), "/health"); status == http.StatusOK {
			t.Error("a plaintext connection was accepted")
		}
	})
}

func isReady(n *testcluster.Node) bool { ready, _ := n.Gateway().Ready(); return ready }

// dialTLS connects to a node over TLS.
func dialTLS(t *testing.T, n *testcluster.Node) gestav1.LogClient {
	t.Helper()
	// the certificate is for the peer host
	unverified := credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})
	return gestav1.NewLogClient(testcluster.DialGRPC(t, n.Addr(), grpc.WithTransportCredentials(unverified)))
}
