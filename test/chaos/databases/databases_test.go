package databases

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	workloadDuration = flag.Duration("last", 6*time.Second, "how long to run the workload while killing processes")
	rows             = flag.Int("rows", 50_000, "how many rows a large transaction has")
)

// settleTimeout is how long the target tables may take to catch up on a busy machine.
const settleTimeout = 2 * time.Minute

// minTransactions is the minimum number of transactions in a run, however slow the machine is.
const minTransactions = 100

// asGesta is the environment variable that makes the test binary run as gesta.
const asGesta = "DATABASES_TEST_AS_GESTA"

func TestMain(m *testing.M) {
	if os.Getenv(asGesta) != "" {
		os.Exit(cli.Main(os.Args[1:], cli.ProcessEnvironment("v0.0.0-test")))
	}
	_ = os.Setenv(asGesta, "yes")
	os.Exit(m.Run())
}

const resources = `kind: source
name: shop
topic: "{table}"
postgres:
  url: %[1]s
  tables: [public.orders, public.lines, public.calls]
---
kind: subscription
name: orders
topic: orders
from: start
to:
  postgres:
    url: %[2]s
    table: orders
    upsert: {id: data.key.id}
    columns: data.after
    delete: type == "RowDeleted"
---
kind: subscription
name: lines
topic: lines
from: start
to:
  postgres:
    url: %[2]s
    table: lines
    upsert: {order_id: data.key.order_id, n: data.key.n}
    columns: data.after
    delete: type == "RowDeleted"
---
kind: subscription
name: calls
topic: calls
from: start
to:
  postgres:
    url: %[2]s
    table: calls
`

func TestPostgresReplicationSurvivesKills(t *testing.T) {
	testkit.Chaos(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			if nodes == 1 {
				testkit.Long(t, "repeats the cluster's faults")
			}
			runWithFaults(t, nodes)
		})
	}
}

// testbed holds the processes that the test kills.
type testbed struct {
	t        *testing.T
	from, to *servers.Postgres
	nodes    *localcluster.Fleet
}

// start runs count nodes until the test ends.
func (w *testbed) start(count int) {
	w.t.Helper()
	var err error
	w.nodes, err = localcluster.New(localcluster.Options{Program: os.Args[0], Dir: w.t.TempDir(), Nodes: count, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	must(w.t, err)
	w.t.Cleanup(func() {
		w.logs()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		w.nodes.Close(ctx)
	})
	must(w.t, w.nodes.StartAll(w.t.Context()))
	must(w.t, w.nodes.WaitStable(w.t.Context()))
}

// apply applies resources. It uses --force because the connection check may time out on a busy machine.
func (w *testbed) apply(text string) {
	w.t.Helper()
	file := filepath.Join(w.t.TempDir(), "declared.yaml")
	must(w.t, os.WriteFile(file, []byte(text), 0o600))
	if out, err := w.gesta("apply", file, "--force"); err != nil {
		w.t.Fatalf("%v: %s", err, out)
	}
}

// gesta runs a command against the nodes.
func (w *testbed) gesta(args ...string) ([]byte, error) {
	return exec.Command(os.Args[0], append(args, "--addr", strings.Join(w.nodes.Addrs(), ","))...).CombinedOutput()
}

func runWithFaults(t *testing.T, nodes int) {
	w := &testbed{t: t, from: database(t, "wal_level=logical"), to: database(t)}
	run(t, w.from, calls)
	run(t, w.from, "insert into orders select n, 'there before', n, now(), repeat(md5(n::text), 100) from generate_series(1, 1000) n")
	w.start(nodes)
	w.apply(fmt.Sprintf(resources, w.from.URL, w.to.URL))

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var working sync.WaitGroup
	app := &shop{url: w.from.URL}
	for i := range uint64(3) {
		working.Go(func() { app.work(ctx, rand.New(rand.NewPCG(i, uint64(nodes)))) })
	}
	for began := time.Now(); time.Since(began) < *workloadDuration || app.committed.Load() < minTransactions; pause(ctx, time.Duration(testkit.Random.IntN(1500))*time.Millisecond) {
		w.kill()
	}
	cancel()
	working.Wait()
	t.Logf("the application committed %d transactions", app.committed.Load())
	w.compare()
	w.checkExactlyOnce()
}

// kill kills and restarts a random database or node.
func (w *testbed) kill() {
	switch which := testkit.Random.IntN(4); which {
	case 0, 1:
		server := []*servers.Postgres{w.from, w.to}[which]
		w.t.Log("a database is killed:", []string{"the source", "the target"}[which])
		server.Kill()
		must(w.t, server.Start())
	default:
		all := w.nodes.Nodes()
		node := all[testkit.Random.IntN(len(all))]
		w.t.Log("a node is killed:", node.ID)
		must(w.t, w.nodes.Kill(node))
		must(w.t, w.nodes.Start(node))
	}
}

// compare waits until both databases have the same rows.
func (w *testbed) compare() {
	w.t.Helper()
	deadline := time.Now().Add(settleTimeout)
	for _, table := range []string{"orders", "lines"} {
		want := rowsOf(w.t, w.from, "select t::text from "+table+" t")
		for {
			got := rowsOf(w.t, w.to, "select t::text from "+table+" t")
			different := difference(want, got)
			if different == "" {
				w.t.Logf("%s: %d rows are the same", table, len(want))
				break
			}
			if time.Now().After(deadline) {
				w.t.Fatalf("%s has %d rows, and its copy %d:\n%s", table, len(want), len(got), different)
			}
			pause(w.t.Context(), 200*time.Millisecond)
		}
	}
}

// checkExactlyOnce waits until the row of every transaction has arrived, and checks that none arrived twice.
func (w *testbed) checkExactlyOnce() {
	w.t.Helper()
	want := rowsOf(w.t, w.from, "select id::text from calls")
	for deadline := time.Now().Add(settleTimeout); ; pause(w.t.Context(), 200*time.Millisecond) {
		different := difference(want, rowsOf(w.t, w.to, "select key from calls"))
		if different == "" {
			break
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("of %d transactions some are missing:\n%s", len(want), different)
		}
	}
	if twice := rowsOf(w.t, w.to, "select key || ' ' || type from calls group by key, type having count(*) > 1"); len(twice) > 0 {
		w.t.Fatalf("%d events were delivered twice: %v", len(twice), twice)
	}
}

// difference lists up to ten rows that only one side has.
func difference(want, got map[string]bool) string {
	var b strings.Builder
	shown := 0
	for side, sets := range map[string][2]map[string]bool{"only in the source": {want, got}, "only in the target": {got, want}} {
		for row := range sets[0] {
			if !sets[1][row] && shown < 10 {
				fmt.Fprintf(&b, "%s: %.200s\n", side, row)
				shown++
			}
		}
	}
	return b.String()
}

func rowsOf(t *testing.T, p *servers.Postgres, sql string) map[string]bool {
	t.Helper()
	db, err := pgx.Connect(t.Context(), p.URL)
	must(t, err)
	defer db.Close(context.Background())
	found, err := db.Query(t.Context(), sql)
	must(t, err)
	all, err := pgx.CollectRows(found, pgx.RowTo[string])
	must(t, err)
	set := make(map[string]bool, len(all))
	for _, row := range all {
		set[row] = true
	}
	return set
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

func database(t *testing.T, settings ...string) *servers.Postgres {
	t.Helper()
	p, err := servers.StartPostgres(settings...)
	servers.Require(t, err)
	t.Cleanup(p.Stop)
	run(t, p, schema)
	return p
}

func run(t *testing.T, p *servers.Postgres, sql string) {
	t.Helper()
	db, err := pgx.Connect(t.Context(), p.URL)
	must(t, err)
	defer db.Close(context.Background())
	_, err = db.Exec(t.Context(), sql)
	must(t, err)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
