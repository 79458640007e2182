package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// listTopics lists the topics with the given token, or anonymously if it is empty.
func (n *Node) lists(t *testing.T, token string) error {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{n.Addr()}, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, err := range c.Topics(within(t), "") {
		return err
	}
	return nil
}

// A cluster that starts in enforced mode serves only its admin. Once the admin disables access control, it stays
// disabled regardless of the setting.
func TestANewClusterBeginsClosed(t *testing.T) {
	const token = "a-token-that-an-operator-has-chosen"
	conf, told := testConfig(t, t.TempDir()), &output{}
	conf.InitialAccess, conf.AdminTokenFile = "closed", filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(conf.AdminTokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	again := func() *Node {
		return start(t, conf, WithLogger(slog.New(slog.NewTextHandler(told, nil))))
	}
	n := again()
	for range 2 {
		if err := n.lists(t, ""); client.CodeOf(err) != client.CodeUnauthenticated {
			t.Errorf("a stranger gets %v", err)
		}
		for _, admin := range []string{token, n.adminAuth.token} {
			if err := n.lists(t, admin); err != nil {
				t.Errorf("the admin gets %v", err)
			}
		}
		closeNode(t, n)
		n = again()
	}
	if told.has("access control is disabled") {
		t.Error("it warns that the cluster is open")
	}
	if _, err := gestav1.NewAccessClient(n.gate.As(serverCaller)).OpenAccess(t.Context(), &gestav1.OpenAccessRequest{}); err != nil {
		t.Fatal(err)
	}
	closeNode(t, n)
	if err := again().lists(t, ""); err != nil || !told.has("access control is disabled") {
		t.Errorf("a cluster that was opened is closed again, or nobody is warned: %v", err)
	}
}

func TestAnOpenClusterStaysOpen(t *testing.T) {
	conf, told := testConfig(t, t.TempDir()), &output{}
	closeNode(t, start(t, conf))
	conf.InitialAccess = "closed"
	n := start(t, conf, WithLogger(slog.New(slog.NewTextHandler(told, nil))))
	if err := n.lists(t, ""); err != nil || !told.has("gesta access enable") {
		t.Errorf("it is closed, or nobody is warned: %v", err)
	}
}

// Nodes bootstrap a cluster in enforced mode and admit an added node. A node that loses contact reports the age of its
// rules.
func TestNodesFoundAClosedCluster(t *testing.T) {
	c, by := newCrew(t, "n1", "n2", "n3"), newAuthority(t)
	for name, conf := range c.conf {
		by.node(&conf)
		conf.InitialAccess = "closed"
		c.conf[name] = conf
	}
	c.start("n1", "n2", "n3")
	refuses := func(name string) {
		t.Helper()
		_, err := gestav1.NewTopicsClient(c.nodes[name].gate.As(gateway.Caller{})).ListTopics(within(t), &gestav1.ListTopicsRequest{})
		if errs.CodeOf(err) != errs.Unauthenticated {
			t.Errorf("a stranger at %s gets %v", name, err)
		}
	}
	for name := range c.nodes {
		refuses(name)
	}
	c.until("appends go on", func() bool { return c.nodes["n3"].appends(t) == nil })

	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	by.node(&conf)
	c.conf["n4"] = conf
	add := &gestav1.ClusterAddRequest{NodeId: "n4", PeerAddress: conf.Cluster.PeerListen}
	if _, err := gestav1.NewClusterClient(c.nodes["n2"].gate.As(serverCaller)).Add(within(t), add); err != nil {
		t.Fatal(err)
	}
	c.start("n4")
	refuses("n4")

	for _, name := range []string{"n1", "n2", "n3"} {
		c.drop(name)
	}
	c.until("n4 says how old its rules are", func() bool {
		ready, checks := c.nodes["n4"].gate.Ready()
		return !ready && strings.Contains(checks[0].Reason, "access rules were last updated at least ")
	})
}

// Without certificates, the nodes would reject each other.
func TestAClosedClusterIsNotFoundedInPlainText(t *testing.T) {
	conf := newCrew(t, "n1", "n2").conf["n1"]
	conf.InitialAccess = "closed"
	if _, err := Start(within(t), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
		t.Error(err)
	}
	conf.InitialAccess = "shut"
	if err := conf.Validate(); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "initial_access" {
		t.Error(err)
	}
}
