package builds

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/test/testcluster"
)

// The freshness of a query.
const (
	fresh = false
	stale = true
)

var nodeOptions = []node.Option{node.WithViews(viewnode.Start), node.WithStallThreshold(15 * time.Second)}

func onNode(t *testing.T, test func(*testing.T, *testcluster.Node)) {
	testcluster.Run(t, func(t *testing.T) { test(t, testcluster.StartNode(t, nodeOptions...)) })
}

func onCluster(t *testing.T, test func(*testing.T, *testcluster.Cluster)) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Options = nodeOptions
		c.Start()
		test(t, c)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, code errs.Code, text string) {
	t.Helper()
	if err == nil {
		t.Fatalf("got no error, want %s with %q", code, text)
	}
	if e, ok := rpc.FromStatus(err); !ok || e.Code != code || !strings.Contains(e.Message, text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// expectMessage checks that one of the messages contains a text or, if that is empty, that there are none.
func expectMessage(t *testing.T, messages []string, text string) {
	t.Helper()
	if !strings.Contains(strings.Join(messages, "\n"), text) || (text == "" && len(messages) > 0) {
		t.Errorf("got %q, want %q", messages, text)
	}
}

func expectRehearsal(t *testing.T, n *testcluster.Node, b build, failure string) {
	t.Helper()
	failures, err := b.connect(t, n).rehearse()
	must(t, err)
	expectMessage(t, failures, failure)
}

// expectRefusal checks that both calls refuse a build for the same reason, and change nothing.
func expectRefusal(t *testing.T, n *testcluster.Node, b build, code errs.Code, text string) {
	t.Helper()
	expectNoChange(t, n, func() {
		t.Helper()
		expectRehearsal(t, n, b, text)
		expectError(t, b.connect(t, n).apply(nil), code, text)
	})
}

func expectNoChange(t *testing.T, n *testcluster.Node, action func()) {
	t.Helper()
	describe := func() string {
		m := n.Host().Meta()
		must(t, m.Refresh(t.Context()))
		return fmt.Sprintf("version %d, topics %v", m.ResourceVersion(), m.TopicNames())
	}
	before := describe()
	action()
	if after := describe(); after != before {
		t.Errorf("the metadata changed from %s to %s", before, after)
	}
}

func apply(t *testing.T, n *testcluster.Node, resources ...string) {
	t.Helper()
	_, _, err := n.Client().Apply(t.Context(), []client.Declarations{{Text: []byte(strings.Join(resources, "\n---\n"))}})
	must(t, err)
}

// stop kills the only process of a node, and waits until the node has noticed.
func stop(p *process, n *testcluster.Node) {
	p.kill()
	n.Await("the handler has detached", func() bool { return len(n.Gateway().Deployment("user").StateVersions) == 0 })
}
