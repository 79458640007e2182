package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// listTopics lists the topics with the given token, or anonymously if it is empty.
func listTopics(t *testing.T, n *testcluster.Node, token string) error {
	t.Helper()
	c := testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Token: token})
	defer c.Close()
	for _, err := range c.Topics(testcluster.Context(t), "") {
		return err
	}
	return nil
}

// A cluster that starts in enforced mode serves only its admin. Once the admin disables access control, it stays
// disabled regardless of the setting.
func TestInitialAccessEnforced(t *testing.T) {
	testkit.Slow(t, "restarts a node three times")
	testcluster.Run(t, func(t *testing.T) {
		const token = "a-token-that-an-operator-has-chosen"
		conf := testcluster.DefaultConfig(t)
		conf.InitialAccess, conf.AdminTokenFile = "closed", filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(conf.AdminTokenFile, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
		n := start(t, conf)
		for range 2 {
			if err := listTopics(t, n, ""); client.CodeOf(err) != client.CodeUnauthenticated {
				t.Errorf("a stranger gets %v", err)
			}
			for _, admin := range []string{token, n.Internals().AdminToken} {
				if err := listTopics(t, n, admin); err != nil {
					t.Errorf("the admin gets %v", err)
				}
			}
			n.Stop()
			n.Start()
		}
		if strings.Contains(n.Log(), "access control is disabled") {
			t.Error("warned that access control is disabled")
		}
		if _, err := gestav1.NewAccessClient(n.Gateway().AdminConn(serverCaller)).OpenAccess(t.Context(), &gestav1.OpenAccessRequest{}); err != nil {
			t.Fatal(err)
		}
		n.Stop()
		n.Start()
		if err := listTopics(t, n, ""); err != nil || !strings.Contains(n.Log(), "access control is disabled") {
			t.Errorf("access control was enabled again, or no warning was logged: %v", err)
		}
	})
}

func TestInitialAccessIgnoredByExistingCluster(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf := testcluster.DefaultConfig(t)
		start(t, conf).Stop()
		conf.InitialAccess = "closed"
		n := start(t, conf)
		if err := listTopics(t, n, ""); err != nil || !strings.Contains(n.Log(), "gesta access enable") {
			t.Errorf("access control is enabled, or no warning was logged: %v", err)
		}
	})
}

// Nodes bootstrap a cluster in enforced mode and admit an added node. A node that loses contact reports the age of its
// rules.
func TestBootstrapInEnforcedMode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, by := newTestCluster(t, "n1", "n2", "n3"), newAuthority(t)
		for _, n := range c.Nodes() {
			by.node(&n.Config)
			n.Config.InitialAccess = "closed"
		}
		c.Launch() // access control applies even before the cluster has formed
		refuses := func(name string) {
			t.Helper()
			_, err := gestav1.NewTopicsClient(c.Node(name).Gateway().AdminConn(gateway.Caller{})).ListTopics(testcluster.Context(t), &gestav1.ListTopicsRequest{})
			if errs.CodeOf(err) != errs.Unauthenticated {
				t.Errorf("an anonymous caller on %s got %v", name, err)
			}
		}
		for _, n := range c.Running() {
			refuses(n.Name)
		}
		c.Await("appends succeed", func() bool { return appendLocally(t, c.Node("n3")) == nil })

		conf := &c.joining("n4", "n1").Config
		by.node(conf)
		add := &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: conf.Cluster.PeerListen}
		if _, err := gestav1.NewClusterClient(c.Node("n2").Gateway().AdminConn(serverCaller)).Add(testcluster.Context(t), add); err != nil {
			t.Fatal(err)
		}
		c.Launch("n4")
		refuses("n4")
		c.Await("n4 is ready", func() bool { return c.isReady("n4") })

		c.Crash("n1", "n2", "n3")
		c.Await("n4 reports the age of its rules", func() bool {
			ready, checks := c.Node("n4").Gateway().Ready()
			return ready && strings.Contains(checks[0].Reason, "access rules were last updated at least ")
		})
	})
}

// Without certificates, the nodes would reject each other.
func TestEnforcedBootstrapRequiresTLS(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		conf := newTestCluster(t, "n1", "n2").Node("n1").Config
		conf.InitialAccess = "closed"
		if err := testcluster.NewNode(t, conf).TryStart(testcluster.Context(t)); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
			t.Error(err)
		}
		conf.InitialAccess = "shut"
		if err := conf.Validate(); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
			t.Error(err)
		}
	})
}
