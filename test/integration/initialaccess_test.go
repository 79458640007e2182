package integration

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// listTopics lists the topics with the given token, or anonymously if it is empty.
func listTopics(t *testing.T, n *node.Node, token string) error {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{n.Addr()}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, err := range c.Topics(testContext(t), "") {
		return err
	}
	return nil
}

// A cluster that starts in enforced mode serves only its admin. Once the admin disables access control, it stays
// disabled regardless of the setting.
func TestInitialAccessEnforced(t *testing.T) {
	const token = "a-token-that-an-operator-has-chosen"
	conf, logged := testConfig(t, t.TempDir()), &output{}
	conf.InitialAccess, conf.AdminTokenFile = "closed", filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(conf.AdminTokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	again := func() *node.Node {
		return start(t, conf, node.WithLogger(slog.New(slog.NewTextHandler(logged, nil))))
	}
	n := again()
	for range 2 {
		if err := listTopics(t, n, ""); client.CodeOf(err) != client.CodeUnauthenticated {
			t.Errorf("a stranger gets %v", err)
		}
		for _, admin := range []string{token, n.Internals().AdminToken} {
			if err := listTopics(t, n, admin); err != nil {
				t.Errorf("the admin gets %v", err)
			}
		}
		closeNode(t, n)
		n = again()
	}
	if logged.has("access control is disabled") {
		t.Error("warned that access control is disabled")
	}
	if _, err := gestav1.NewAccessClient(n.Gateway().AdminConn(serverCaller)).OpenAccess(t.Context(), &gestav1.OpenAccessRequest{}); err != nil {
		t.Fatal(err)
	}
	closeNode(t, n)
	if err := listTopics(t, again(), ""); err != nil || !logged.has("access control is disabled") {
		t.Errorf("access control was enabled again, or no warning was logged: %v", err)
	}
}

func TestInitialAccessIgnoredByExistingCluster(t *testing.T) {
	conf, logged := testConfig(t, t.TempDir()), &output{}
	closeNode(t, start(t, conf))
	conf.InitialAccess = "closed"
	n := start(t, conf, node.WithLogger(slog.New(slog.NewTextHandler(logged, nil))))
	if err := listTopics(t, n, ""); err != nil || !logged.has("gesta access enable") {
		t.Errorf("access control is enabled, or no warning was logged: %v", err)
	}
}

// Nodes bootstrap a cluster in enforced mode and admit an added node. A node that loses contact reports the age of its
// rules.
func TestBootstrapInEnforcedMode(t *testing.T) {
	c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
	for name, conf := range c.conf {
		by.node(&conf)
		conf.InitialAccess = "closed"
		c.conf[name] = conf
	}
	c.launch("n1", "n2", "n3") // access control applies even before the cluster has formed
	refuses := func(name string) {
		t.Helper()
		_, err := gestav1.NewTopicsClient(c.nodes[name].Gateway().AdminConn(gateway.Caller{})).ListTopics(testContext(t), &gestav1.ListTopicsRequest{})
		if errs.CodeOf(err) != errs.Unauthenticated {
			t.Errorf("an anonymous caller on %s got %v", name, err)
		}
	}
	for name := range c.nodes {
		refuses(name)
	}
	c.waitUntil("appends succeed", func() bool { return appendLocally(t, c.nodes["n3"]) == nil })

	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	by.node(&conf)
	c.conf["n4"] = conf
	add := &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: conf.Cluster.PeerListen}
	if _, err := gestav1.NewClusterClient(c.nodes["n2"].Gateway().AdminConn(serverCaller)).Add(testContext(t), add); err != nil {
		t.Fatal(err)
	}
	c.start("n4")
	refuses("n4")
	c.waitUntil("n4 is ready", func() bool { return c.isReady("n4") })

	for _, name := range []string{"n1", "n2", "n3"} {
		c.kill(name)
	}
	c.waitUntil("n4 reports the age of its rules", func() bool {
		ready, checks := c.nodes["n4"].Gateway().Ready()
		return ready && strings.Contains(checks[0].Reason, "access rules were last updated at least ")
	})
}

// Without certificates, the nodes would reject each other.
func TestEnforcedBootstrapRequiresTLS(t *testing.T) {
	conf := newTestCluster(t, "n1", "n2").conf["n1"]
	conf.InitialAccess = "closed"
	if _, err := node.Start(testContext(t), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
		t.Error(err)
	}
	conf.InitialAccess = "shut"
	if err := conf.Validate(); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
		t.Error(err)
	}
}
