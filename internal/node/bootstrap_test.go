package node

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// A node that has been notified of its removal repeatedly can still be closed when a listener fails.
func TestRemovedNodeStops(t *testing.T) {
	n, err := Start(testContext(t), testConfig(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	for range cap(n.failed) {
		n.fail(errs.New(errs.Unavailable, "the node was removed"))
	}
	if err := n.listeners.byName("http").Close(); err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	go func() { closed <- n.Close(canceledContext()) }()
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-testContext(t).Done():
		t.Fatal("the node did not stop")
	}
}

// An initial member must be listed with its real address. Otherwise it would bootstrap the cluster alone.
func TestCheckListed(t *testing.T) {
	for _, c := range []struct {
		listed, is string
		ok         bool
	}{
		{"10.0.0.1:7090", "10.0.0.1:7090", true},
		{"10.0.0.1:7099", "10.0.0.1:7090", false},
		{"10.0.0.2:7090", "10.0.0.1:7090", false},
		{"n1:7090", "10.0.0.1:7090", true},
		{"n1:7099", "10.0.0.1:7090", false},
		{"n1:7090", "n1.gesta.svc:7090", true},
		{"[::0:1]:7090", "[::1]:7090", true},
	} {
		err := checkListed(meta.Member{Node: "n1", Peer: c.is}, []cluster.Seed{{Node: "n2", Addr: "10.0.0.9:1"}, {Node: "n1", Addr: c.listed}})
		if (err == nil) != c.ok {
			t.Errorf("listed at %s, advertised at %s: %v", c.listed, c.is, err)
		}
	}
}
