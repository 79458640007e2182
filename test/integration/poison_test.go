package integration

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// poison is the deposit that crashes a handler process.
const poison = -99

// attachCrashingHandler attaches a handler that disconnects abruptly when it receives the poison command. If the client
// attaches to another node, as it does after a temporary rejection, it is replaced.
func attachCrashingHandler(t *testing.T, n *testcluster.Node, ended *atomic.Int32) {
	t.Helper()
	c := n.Client()
	a := account()
	decide := a.Decide
	over := make(chan struct{})
	t.Cleanup(func() { close(over) })
	a.Decide = func(s balance, d deposit, about *client.About) (client.Decision[deposited], error) {
		if d.N == poison {
			ended.Add(1)
			go func() { _ = c.Close() }()
			<-over
		}
		return decide(s, d, about)
	}
	taken := make(chan string, 64)
	s := client.Service{Name: "accounts", Kinds: []client.Kind{a}, OnAttach: func(node string) { taken <- node }}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- c.Serve(ctx, s) }()
	t.Cleanup(cancel)
	select {
	case node := <-taken:
		if node != n.ID() {
			cancel() // a crash of another cause would delay the quarantine
			<-served
			attachCrashingHandler(t, n, ended)
		}
	case <-testcluster.Context(t).Done():
		t.Fatal("the handler does not attach")
	}
}

// TestPoisonAcrossNodes repeatedly sends a command that crashes its handler, through every node. Only two handlers may
// crash in the whole cluster, and the others must keep serving.
func TestPoisonAcrossNodes(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		var ended atomic.Int32
		for _, name := range []string{"n1", "n2", "n3"} {
			attachCrashingHandler(t, c.Node(name), &ended)
		}
		attachCrashingHandler(t, c.Node("n3"), &ended)
		c.awaitServed("account", 3)
		a := account()
		for i := range 9 {
			from := c.Client(fmt.Sprint("n", i%3+1))
			_, err := a.Send(testcluster.Context(t), from, "ann", deposit{poison}, "the-same-id")
			if e := wantCode(t, err, client.CodeInternal); e.Details["reason"] != "handler_failed" {
				t.Errorf("%+v", e)
			}
			if n := ended.Load(); n != 2 {
				t.Fatalf("%d handlers crashed in %d calls", n, i+1)
			}
			if _, err := a.Send(testcluster.Context(t), from, fmt.Sprint("bob", i), deposit{1}, ""); err != nil {
				t.Errorf("others are not served: %v", err)
			}
		}
	})
}

// TestPoisonedWebhook checks that a webhook that aborts the connection is retried only once, like a crashing handler.
func TestPoisonedWebhook(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var asked atomic.Int32
		s := testcluster.ServeHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			asked.Add(1)
			panic(http.ErrAbortHandler)
		}))
		file := filepath.Join(t.TempDir(), "webhooks.json")
		if err := os.WriteFile(file, fmt.Appendf(nil, `{"handlers":[{"url":%q,"service":"s","kinds":[{"name":"account"}]}]}`, s.URL), 0o600); err != nil {
			t.Fatal(err)
		}
		config := testcluster.DefaultConfig(t)
		config.Webhooks = file
		c := start(t, config).Client()
		for range 5 {
			_, err := c.Execute(testcluster.Context(t), client.Command{Kind: "account", Key: "ann", Name: "Deposit"})
			if e := wantCode(t, err, client.CodeInternal); e.Details["reason"] != "handler_failed" {
				t.Errorf("%+v", e)
			}
		}
		if n := asked.Load(); n != 2 {
			t.Errorf("the webhook was called %d times", n)
		}
	})
}
