//go:build unix

package compat

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// These tests run a "gesta as" mode from the release's binary, and then from the current code with the same variables
// and data. The clients and handlers of Chief of State and Goethe implement protocols that do not change, so
// they are built once, from the working tree.

func TestChiefOfStateUpgrade(t *testing.T) {
	testkit.Slow(t, "runs a released binary")
	t.Parallel()
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		t.Parallel()
		bank, dir := testbin.Build(t, "test/apps/cosbank"), t.TempDir()
		statement := filepath.Join(dir, "statement")
		writeSide, readSide := startHandler(t, bank, "writeside"), startHandler(t, bank, "readside", statement)
		var addr, probes string
		startMode := func(program string) *process {
			addr, probes = testkit.FreeAddr(t), testkit.FreeAddr(t)
			return start(t, program, []string{
				"COS_ADDRESS=127.0.0.1", "COS_PORT=" + portOf(addr), "COS_NUM_SHARDS=3", "GESTA_PROBES=" + probes,
				"COS_WRITE_SIDE_HOST=127.0.0.1", "COS_WRITE_SIDE_PORT=" + portOf(writeSide), "COS_READ_SIDE_ENABLED=true",
				"COS_READ_SIDE_CONFIG__HOST__statement=127.0.0.1", "COS_READ_SIDE_CONFIG__PORT__statement=" + portOf(readSide),
			}, "as", "chief-of-state", "run", "--data", filepath.Join(dir, "data"))
		}
		expect := func(want string, args ...string) {
			t.Helper()
			if got := execute(t, bank, []string{"COS=" + addr}, "", args...); strings.TrimSpace(got.stdout) != want {
				t.Fatalf("cosbank %v: got %+v, want %q", args, got, want)
			}
		}

		old := startMode(r.binary(t))
		expect("a has 200 at revision 1", "open", "a", "200")
		expect("a has 250 at revision 2", "credit", "a", "50")
		awaitDelivery(t, old.grpc, "statement")
		old.stop(t)

		upgraded := startMode(current(t))
		expect("a has 250 at revision 2", "get", "a")
		expect("a has 220 at revision 3", "debit", "a", "30")
		expect("", "debit", "a", "999")
		gesta(t, upgraded.grpc, "", "subscriptions", "wait", "statement")
		if text, err := os.ReadFile(statement); err != nil || strings.Count(string(text), "\n") != 3 {
			t.Errorf("the read side should have received 3 events: %v\n%s", err, text)
		}
		expectEvents(t, awaitEvents(t, upgraded.grpc, "chief-of-state", 3),
			"a bank.v1.AccountOpened", "a bank.v1.AccountCredited", "a bank.v1.AccountDebited")
		httpGet(t, probes, "/alive")
		httpGet(t, probes, "/ready")
		upgraded.stop(t)
	})
}

func TestGoetheUpgrade(t *testing.T) {
	testkit.Slow(t, "runs a released binary")
	t.Parallel()
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		t.Parallel()
		goethecall, data := testbin.Build(t, "test/apps/goethecall"), t.TempDir()
		var addr, metrics string
		startMode := func(program string) *process {
			addr, metrics = testkit.FreeAddr(t), testkit.FreeAddr(t)
			env := []string{"PORT=" + portOf(addr), "GOETHE_PROMETHEUS_PORT=" + portOf(metrics), "STORAGE_FILE=" + data}
			p := start(t, program, env, "as", "goethe")
			awaitGoethe(t, goethecall, addr)
			return p
		}
		call := func(args ...string) string {
			t.Helper()
			got := execute(t, goethecall, []string{"GOETHE_SERVER=" + addr}, "", args...)
			if got.exit != 0 {
				t.Fatalf("goethecall %v: %s", args, got.stderr)
			}
			return got.stdout
		}
		topics := []string{"orders", "Not A Topic Name"} // the second is stored as a key of another topic

		old, confirmed := startMode(r.binary(t)), map[string]string{}
		for _, topic := range topics {
			call("produce", topic, "first")
			call("produce", topic, "second")
			confirmed[topic] = call("consume", topic, "billing")
		}
		released := metricKind.FindAllString(httpGet(t, metrics, "/metrics"), -1)
		old.stop(t)

		upgraded := startMode(current(t))
		for _, topic := range topics {
			call("produce", topic, "third")
			rest, all := call("consume", topic, "billing"), call("consume", topic, "audit")
			_, fromSecond, _ := strings.Cut(all, "\n") // a consumer resumes at the last event that it confirmed
			if strings.Count(all, "\n") != 3 || !strings.HasPrefix(all, confirmed[topic]) || rest != fromSecond {
				t.Errorf("topic %q: consumed %q before and %q after the upgrade, of %q", topic, confirmed[topic], rest, all)
			}
		}
		now := httpGet(t, metrics, "/metrics")
		for _, line := range released {
			if strings.Contains(line, "goethe_") && !strings.Contains(now, line) {
				t.Errorf("the metrics lack %q", line)
			}
		}
		upgraded.stop(t)
	})
}

// upgradeBKES uses the current generated client. TestSerializedNames checks that its protocol has not changed.
func upgradeBKES(t *testing.T, r release, broker string) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*testTimeout)
	defer cancel()
	data, key := t.TempDir(), []byte("account")
	startMode := func(program string) (*process, bkespb.BkesClient) {
		addr := testkit.FreeAddr(t)
		env := []string{"KAFKA_TOPIC=bank_" + r.name, "KAFKA_BROKERS=" + broker, "API_PORT=" + portOf(addr), "DATA_PATH=" + data}
		p := start(t, program, env, "as", "bkes", "--reply-bytes", "65536")
		conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
			grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return p, bkespb.NewBkesClient(conn)
	}

	old, c := startMode(r.binary(t))
	if reply, err := c.Start(ctx, &bkespb.StartRequest{Key: key, Value: []byte("opened")}); reply.GetSuccess() == nil {
		t.Fatalf("Start: %v, %v", reply, err)
	}
	old.stop(t)

	upgraded, c := startMode(current(t))
	if reply, err := c.Start(ctx, &bkespb.StartRequest{Key: key, Value: []byte("again")}); reply.GetError() == nil {
		t.Errorf("Start of an existing key: %v, %v", reply, err)
	}
	if reply, err := c.Add(ctx, &bkespb.AddRequest{Key: key, Value: []byte("credited"), Order: 1}); reply.GetSuccess() == nil {
		t.Errorf("Add: %v, %v", reply, err)
	}
	reply, err := c.Retrieve(ctx, &bkespb.RetrieveRequest{Key: key})
	must(t, err)
	var values []string
	for _, record := range reply.GetSuccess().GetRecords() {
		values = append(values, string(record.GetValue()))
	}
	if !slices.Equal(values, []string{"opened", "credited"}) {
		t.Errorf("Retrieve: %v", reply)
	}
	upgraded.stop(t)
}

// startHandler runs a handler of cosbank until the test ends, and returns its address.
func startHandler(t *testing.T, bank, role string, args ...string) string {
	cmd := exec.CommandContext(t.Context(), bank, append([]string{role, "127.0.0.1:0"}, args...)...)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	line, err := bufio.NewReader(out).ReadString('\n')
	must(t, err)
	return strings.TrimSpace(line[strings.LastIndex(line, " "):])
}

// awaitGoethe waits until the port serves calls. It opens before the node has opened its log.
func awaitGoethe(t *testing.T, goethecall, addr string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	until(t, ctx, addr+" serves calls", func() bool {
		return execute(t, goethecall, []string{"GOETHE_SERVER=" + addr}, "", "produce", "probe", "x").exit == 0
	})
}

// httpGet returns the body of a response, which must have status 200.
func httpGet(t *testing.T, addr, path string) string {
	t.Helper()
	response, err := http.Get("http://" + addr + path)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: status %d, %v", path, response.StatusCode, err)
	}
	return string(body)
}
