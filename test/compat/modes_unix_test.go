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

// These tests start a "gesta as" mode on the data of each release, with the variables that the release had. The clients and
// handlers of Chief of State and Goethe implement protocols that do not change, so they are built from the working tree.

// bankMode is Chief of State mode with the handlers of cosbank.
type bankMode struct {
	*process
	t                    *testing.T
	client, addr, probes string
}

// startBank keeps the data in dir, and has the read side append its events to the file statement there.
func startBank(t *testing.T, program, dir string) *bankMode {
	b := &bankMode{t: t, client: testbin.Build(t, "test/apps/cosbank"), addr: testkit.FreeAddr(t), probes: testkit.FreeAddr(t)}
	writeSide := startHandler(t, b.client, "writeside")
	readSide := startHandler(t, b.client, "readside", filepath.Join(dir, "statement"))
	b.process = start(t, program, []string{
		"COS_ADDRESS=127.0.0.1", "COS_PORT=" + portOf(b.addr), "COS_NUM_SHARDS=3", "GESTA_PROBES=" + b.probes,
		"COS_WRITE_SIDE_HOST=127.0.0.1", "COS_WRITE_SIDE_PORT=" + portOf(writeSide), "COS_READ_SIDE_ENABLED=true",
		"COS_READ_SIDE_CONFIG__HOST__statement=127.0.0.1", "COS_READ_SIDE_CONFIG__PORT__statement=" + portOf(readSide),
	}, "as", "chief-of-state", "run", "--data", filepath.Join(dir, "data"))
	return b
}

func (b *bankMode) expect(want string, args ...string) {
	b.t.Helper()
	if got := execute(b.t, b.client, []string{"COS=" + b.addr}, "", args...); strings.TrimSpace(got.stdout) != want {
		b.t.Fatalf("cosbank %v: got %+v, want %q", args, got, want)
	}
}

func recordChiefOfState(t *testing.T, r release) {
	dir := t.TempDir()
	b := startBank(t, r.binary(t), dir)
	b.expect("a has 200 at revision 1", "open", "a", "200")
	b.expect("a has 250 at revision 2", "credit", "a", "50")
	awaitDelivery(t, b.grpc, "statement")
	b.stop(t)
	saveArchive(t, r.path("chief-of-state"), dir)
}

func TestChiefOfStateUpgrade(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		t.Parallel()
		dir := r.unpack(t, "chief-of-state.tar.gz")
		b := startBank(t, current(t), dir)
		b.expect("a has 250 at revision 2", "get", "a")
		b.expect("a has 220 at revision 3", "debit", "a", "30")
		b.expect("", "debit", "a", "999")
		gesta(t, b.grpc, "", "subscriptions", "wait", "statement")
		if text, err := os.ReadFile(filepath.Join(dir, "statement")); err != nil || strings.Count(string(text), "\n") != 3 {
			t.Errorf("the read side should have received 3 events: %v\n%s", err, text)
		}
		expectEvents(t, awaitEvents(t, b.grpc, "chief-of-state", 3),
			"a bank.v1.AccountOpened", "a bank.v1.AccountCredited", "a bank.v1.AccountDebited")
		httpGet(t, b.probes, "/alive")
		httpGet(t, b.probes, "/ready")
		b.stop(t)
	})
}

// goetheMode is Goethe mode with the client goethecall.
type goetheMode struct {
	*process
	t                     *testing.T
	client, addr, metrics string
}

// goetheRecording is the content of goethe.json.
type goetheRecording struct {
	Confirmed map[string]string `json:"confirmed"` // by topic, what the consumer billing has received
	Metrics   []string          `json:"metrics"`
}

func startGoethe(t *testing.T, program, dir string) *goetheMode {
	g := &goetheMode{t: t, client: testbin.Build(t, "test/apps/goethecall"), addr: testkit.FreeAddr(t), metrics: testkit.FreeAddr(t)}
	g.process = start(t, program, []string{
		"PORT=" + portOf(g.addr), "GOETHE_PROMETHEUS_PORT=" + portOf(g.metrics), "STORAGE_FILE=" + filepath.Join(dir, "data"),
	}, "as", "goethe")
	awaitGoethe(t, g.client, g.addr)
	return g
}

func (g *goetheMode) call(args ...string) string {
	g.t.Helper()
	got := execute(g.t, g.client, []string{"GOETHE_SERVER=" + g.addr}, "", args...)
	if got.exit != 0 {
		g.t.Fatalf("goethecall %v: %s", args, got.stderr)
	}
	return got.stdout
}

func recordGoethe(t *testing.T, r release) {
	dir := t.TempDir()
	g := startGoethe(t, r.binary(t), dir)
	recording := goetheRecording{Confirmed: map[string]string{}}
	for _, topic := range []string{"orders", "Not A Topic Name"} { // the second is stored as a key of another topic
		g.call("produce", topic, "first")
		g.call("produce", topic, "second")
		recording.Confirmed[topic] = g.call("consume", topic, "billing")
	}
	for _, line := range metricKind.FindAllString(httpGet(t, g.metrics, "/metrics"), -1) {
		if strings.Contains(line, "goethe_") {
			recording.Metrics = append(recording.Metrics, line)
		}
	}
	g.stop(t)
	saveArchive(t, r.path("goethe"), dir)
	saveJSON(t, r.path("goethe.json"), recording)
}

func TestGoetheUpgrade(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		t.Parallel()
		var was goetheRecording
		r.decode(t, "goethe.json", &was)
		g := startGoethe(t, current(t), r.unpack(t, "goethe.tar.gz"))
		for topic, confirmed := range was.Confirmed {
			g.call("produce", topic, "third")
			rest, all := g.call("consume", topic, "billing"), g.call("consume", topic, "audit")
			_, fromSecond, _ := strings.Cut(all, "\n") // a consumer resumes at the last event that it confirmed
			if strings.Count(all, "\n") != 3 || !strings.HasPrefix(all, confirmed) || rest != fromSecond {
				t.Errorf("topic %q: consumed %q before and %q after the upgrade, of %q", topic, confirmed, rest, all)
			}
		}
		now := httpGet(t, g.metrics, "/metrics")
		for _, line := range was.Metrics {
			if !strings.Contains(now, line) {
				t.Errorf("the metrics lack %q", line)
			}
		}
		g.stop(t)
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
