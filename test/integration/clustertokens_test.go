package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// A token created on one node is immediately valid on all nodes, and is rejected by all once revoked. Appends through
// followers keep working.
func TestTokensAreValidOnAllNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
		for _, n := range c.Nodes() {
			by.node(&n.Config)
			// TLS between peers only
			n.Config.Cluster.PeerCert, n.Config.Cluster.PeerKey, n.Config.TLSCert, n.Config.TLSKey = n.Config.TLSCert, n.Config.TLSKey, "", ""
		}
		c.Start()
		calls := gestav1.NewAccessClient(c.Node("n1").Gateway().AdminConn(serverCaller))
		closed, err := calls.CloseAccess(testcluster.Context(t), &gestav1.CloseAccessRequest{Force: true})
		if err != nil || len(closed.GetSilentNodes()) != 0 {
			t.Fatal(closed, err)
		}
		apply := "kind: access\nname: writers\nsubjects: [token:writer]\nactions: [read, append]\ntopics: [orders]\n"
		resources := gestav1.NewResourcesClient(c.Node("n2").Gateway().AdminConn(serverCaller))
		if _, err := resources.ApplyResources(testcluster.Context(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(apply)}}}); err != nil {
			t.Fatal(err)
		}
		made, err := calls.CreateToken(testcluster.Context(t), &gestav1.CreateTokenRequest{Name: "writer"})
		if err != nil || len(made.GetSilentNodes()) != 0 {
			t.Fatal(made.GetSilentNodes(), err)
		}
		write := func(node, topic string) error {
			w := testcluster.NewClient(t, client.Options{Addrs: []string{c.Node(node).Addr()}, Token: made.GetSecret()})
			defer w.Close()
			_, err = w.Append(testcluster.Context(t), client.Append{Topic: topic, Key: node, Events: []client.Event{{Type: "Placed"}}})
			return err
		}
		for _, member := range c.Running() {
			if err := write(member.Name, "orders"); err != nil {
				t.Errorf("%s: %v", member.Name, err)
			}
			if err := write(member.Name, "payroll"); client.CodeOf(err) != client.CodeForbidden || !strings.Contains(err.Error(), "token:writer") {
				t.Errorf("%s does not name the denied subject: %v", member.Name, err)
			}
		}
		revoked, err := calls.RevokeToken(testcluster.Context(t), &gestav1.RevokeTokenRequest{Name: "writer"})
		if err != nil || len(revoked.GetSilentNodes()) != 0 {
			t.Fatal(revoked, err)
		}
		for _, member := range c.Running() {
			if err := write(member.Name, "orders"); client.CodeOf(err) != client.CodeUnauthenticated {
				t.Errorf("%s accepted a revoked token: %v", member.Name, err)
			}
		}
	})
}
