package integration

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
)

// A token created on one node is immediately valid on all nodes, and is rejected by all once revoked. Appends through
// followers keep working.
func TestTokensAreValidOnAllNodes(t *testing.T) {
	c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
	for name, conf := range c.conf {
		by.node(&conf)
		// TLS between peers only
		conf.Cluster.PeerCert, conf.Cluster.PeerKey, conf.TLSCert, conf.TLSKey = conf.TLSCert, conf.TLSKey, "", ""
		c.conf[name] = conf
	}
	c.start("n1", "n2", "n3")
	c.awaitMembers("n1", 3)
	calls := gestav1.NewAccessClient(c.nodes["n1"].Gateway().AdminConn(serverCaller))
	closed, err := calls.CloseAccess(testContext(t), &gestav1.CloseAccessRequest{Force: true})
	if err != nil || len(closed.GetSilentNodes()) != 0 {
		t.Fatal(closed, err)
	}
	apply := "kind: access\nname: writers\nsubjects: [token:writer]\nactions: [read, append]\ntopics: [orders]\n"
	resources := gestav1.NewResourcesClient(c.nodes["n2"].Gateway().AdminConn(serverCaller))
	if _, err := resources.ApplyResources(testContext(t), &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{{Text: []byte(apply)}}}); err != nil {
		t.Fatal(err)
	}
	made, err := calls.CreateToken(testContext(t), &gestav1.CreateTokenRequest{Name: "writer"})
	if err != nil || len(made.GetSilentNodes()) != 0 {
		t.Fatal(made.GetSilentNodes(), err)
	}
	write := func(node, topic string) error {
		w, err := client.New(client.Options{Addrs: []string{c.nodes[node].Addr()}, Token: made.GetSecret()})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		_, err = w.Append(testContext(t), client.Append{Topic: topic, Key: node, Events: []client.Event{{Type: "Placed"}}})
		return err
	}
	for node := range c.nodes {
		if err := write(node, "orders"); err != nil {
			t.Errorf("%s: %v", node, err)
		}
		if err := write(node, "payroll"); client.CodeOf(err) != client.CodeForbidden || !strings.Contains(err.Error(), "token:writer") {
			t.Errorf("%s does not name the denied subject: %v", node, err)
		}
	}
	revoked, err := calls.RevokeToken(testContext(t), &gestav1.RevokeTokenRequest{Name: "writer"})
	if err != nil || len(revoked.GetSilentNodes()) != 0 {
		t.Fatal(revoked, err)
	}
	for node := range c.nodes {
		if err := write(node, "orders"); client.CodeOf(err) != client.CodeUnauthenticated {
			t.Errorf("%s accepted a revoked token: %v", node, err)
		}
	}
}
