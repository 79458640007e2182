//go:build unix

package brokers

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

var faultDuration = flag.Duration("last", 0, "how long to inject faults; each fault runs at least once")

const (
	// settleTimeout is how long the system may take to converge on a busy machine.
	settleTimeout = 3 * time.Minute
	// partitions is the number of partitions of each Kafka topic.
	partitions = 3
)

// asGesta is the environment variable that makes the test binary run as gesta.
const asGesta = "BROKERS_TEST_AS_GESTA"

func TestMain(m *testing.M) {
	if os.Getenv(asGesta) != "" {
		os.Exit(cli.Main(os.Args[1:], cli.ProcessEnvironment("v0.0.0-test")))
	}
	_ = os.Setenv(asGesta, "yes")
	os.Exit(m.Run())
}

const resources = `kind: topic
name: payments
kafka: {brokers: [%[1]q], topic: payments, partitions: 3}
---
kind: subscription
name: copies
topic: payments
from: start
to:
  kafka: {brokers: [%[1]q], topic: copies}
---
kind: source
name: back
topic: back
kafka: {brokers: [%[1]q], topic: copies}
`

// testbed holds the processes that the test kills and freezes.
type testbed struct {
	t      *testing.T
	broker *servers.Kafka
	nodes  *localcluster.Fleet
	client *client.Client
}

func TestLogMatchesKafkaAfterFaults(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) { runWithFaults(t, nodes) })
	}
}

func runWithFaults(t *testing.T, nodes int) {
	w := start(t, nodes)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var working sync.WaitGroup
	appends := &history{client: w.client}
	for i := range 6 {
		working.Go(func() { appends.work(ctx, i) })
	}
	working.Go(func() { w.produceExternally(ctx) })
	appends.awaitProgress(t)
	for began, first := time.Now(), true; first || time.Since(began) < *faultDuration; first = false {
		for _, which := range testkit.Random.Perm(faultKinds) {
			w.injectFault(which)
			if testkit.Random.IntN(3) > 0 {
				appends.awaitProgress(t)
			}
		}
	}
	appends.awaitProgress(t)
	cancel()
	working.Wait()
	appends.settle(t)
	t.Logf("%d appends have succeeded", appends.written.Load())
	w.compare(appends)
}

// start runs a broker and nodes until the test ends, and applies the resources.
func start(t *testing.T, nodes int) *testbed {
	// A killed broker can rejoin only after its session expires.
	k, err := servers.StartKafka("broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=500")
	servers.Require(t, err)
	t.Cleanup(k.Stop)
	w := &testbed{t: t, broker: k}
	_, err = kadm.NewClient(w.kafka()).CreateTopic(t.Context(), partitions, 1, nil, "copies")
	must(t, err)
	const free = "127.0.0.1:0"
	w.nodes, err = localcluster.New(localcluster.Options{Program: os.Args[0], Dir: t.TempDir(), Nodes: nodes, GRPC: free, HTTP: free, Peer: free})
	must(t, err)
	t.Cleanup(func() {
		w.logs()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		w.nodes.Close(ctx)
	})
	must(t, w.nodes.StartAll(t.Context()))
	must(t, w.nodes.WaitStable(t.Context()))
	file := filepath.Join(t.TempDir(), "declared.yaml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, resources, k.Addr), 0o600))
	if out, err := w.gesta("apply", file, "--force"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	w.client, err = client.New(client.Options{Addrs: w.nodes.Addrs()})
	must(t, err)
	t.Cleanup(func() { _ = w.client.Close() })
	return w
}

// kafka returns a Kafka client with read-committed isolation.
func (w *testbed) kafka(options ...kgo.Opt) *kgo.Client {
	w.t.Helper()
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.broker.Addr), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())...)
	must(w.t, err)
	w.t.Cleanup(c.Close)
	return c
}

// gesta runs a command against the nodes.
func (w *testbed) gesta(args ...string) ([]byte, error) {
	return exec.Command(os.Args[0], append(args, "--addr", strings.Join(w.nodes.Addrs(), ","))...).CombinedOutput()
}

// faultKinds is the number of faults that injectFault supports.
const faultKinds = 4

// injectFault kills and restarts, or briefly freezes, the broker or a node.
func (w *testbed) injectFault(which int) {
	all := w.nodes.Nodes()
	node := all[testkit.Random.IntN(len(all))]
	frozen := time.Duration(500+testkit.Random.IntN(2500)) * time.Millisecond
	switch which {
	case 0:
		w.t.Log("the broker is killed")
		w.broker.Kill()
		must(w.t, w.broker.Start())
	case 1:
		w.t.Log("the broker is frozen for", frozen)
		must(w.t, w.broker.Freeze(true))
		pause(w.t.Context(), frozen)
		must(w.t, w.broker.Freeze(false))
	case 2:
		w.t.Log("a node is frozen for", frozen, node.ID)
		must(w.t, w.nodes.Freeze(node, true))
		pause(w.t.Context(), frozen)
		must(w.t, w.nodes.Freeze(node, false))
	default:
		w.t.Log("a node is killed:", node.ID)
		must(w.t, w.nodes.Kill(node))
		must(w.t, w.nodes.Start(node))
	}
}

// produceExternally writes directly to the Kafka topic, using both the clients' keys and keys of its own.
func (w *testbed) produceExternally(ctx context.Context) {
	c := w.kafka(kgo.TransactionalID("foreign"), kgo.TransactionTimeout(5*time.Second))
	for n := 0; ctx.Err() == nil; pause(ctx, time.Duration(testkit.Random.IntN(200))*time.Millisecond) {
		if c.BeginTransaction() != nil {
			c = w.kafka(kgo.TransactionalID("foreign"), kgo.TransactionTimeout(5*time.Second))
			continue
		}
		var records []*kgo.Record
		for range 1 + testkit.Random.IntN(3) {
			n++
			records = append(records, &kgo.Record{Topic: "payments", Key: []byte(keyOf(testkit.Random.IntN(2 * keys))), Value: fmt.Appendf(nil, `"foreign %d"`, n)})
		}
		within, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		err := c.ProduceSync(within, records...).FirstErr()
		if pause(ctx, time.Duration(testkit.Random.IntN(100))*time.Millisecond); err == nil {
			_ = c.EndTransaction(within, testkit.Random.IntN(3) > 0) // the final comparison reads the outcome
		} else {
			_ = c.EndTransaction(within, kgo.TryAbort)
		}
		cancel()
	}
}

// logs prints the connector status and the node logs if the test failed.
func (w *testbed) logs() {
	if !w.t.Failed() {
		return
	}
	for _, what := range []string{"sources", "subscriptions"} {
		out, _ := w.gesta(what, "list", "--output", "json")
		w.t.Logf("%s: %s", what, out)
	}
	for _, n := range w.nodes.Nodes() {
		text, _ := os.ReadFile(w.nodes.LogFile(n))
		w.t.Logf("%s:\n%s", n.ID, text[max(0, len(text)-6000):])
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
