//go:build unix

package committed

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// deployTLS starts a node that requires client certificates.
func deployTLS(t *testing.T, env ...string) *deployment {
	ca := testkit.NewCA(t)
	cert, key := ca.Sign(&x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	d := deploy(t, 1, append(env, "COMMITTED_HTTP_TLS_CERT_FILE="+cert, "COMMITTED_HTTP_TLS_KEY_FILE="+key, "COMMITTED_HTTP_TLS_CLIENT_CA_FILE="+ca.File)...)
	pair, err := tls.LoadX509KeyPair(cert, key)
	must(t, err)
	authority, err := os.ReadFile(ca.File)
	must(t, err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AppendCertsFromPEM(authority)
	d.scheme, d.client.Transport.(*http.Transport).TLSClientConfig = "https", config
	d.start()
	return d
}

// TestWebhooks covers the request format and dead letters, on a node with TLS.
func TestWebhooks(t *testing.T) {
	testkit.Slow(t, "a syncable is stuck only after 30 seconds")
	t.Parallel()
	const secret = "value-from-the-environment"
	d := deployTLS(t, "HOOK_SECRET="+secret)
	s, hook := &scenario{deployment: d, t: t, name: "orders"}, receive(t)
	s.post("type/@", "[type]\nname = 'Orders'")
	s.post("syncable/@", webhook("@", hook.URL)+"method = 'put'\nheaders = [{name = 'X-Key', value = '$$ ${HOOK_SECRET}'}]")
	hook.reject("poison", http.StatusUnprocessableEntity)
	hook.reject("stuck", http.StatusGone)
	propose := func(keys ...string) {
		var entities []string
		for _, key := range keys {
			entities = append(entities, fmt.Sprintf(`{"typeId": "orders", "key": %q, "data": 1}`, key))
		}
		s.proposeOnce(strings.Join(entities, ","))
	}
	propose("poison", "shared")
	propose("poison", "other", "shared")
	propose("")
	hook.expect(t, "upsert  1")
	if first := hook.deliveries()[0]; first.method != "PUT" || first.header.Get("X-Key") != "$ "+secret || first.header.Get("Content-Type") != "application/json" {
		t.Errorf("the request is %s with the header %v", first.method, first.header)
	}
	s.awaitStatus("syncable/@", `"caughtUp":true,"deadLetters":2,"ownerNode":1,`)
	s.expectError(t, "POST", "/v1/syncable/orders/deadletter", "", http.StatusConflict, "not_stuck", "")
	propose("stuck")
	propose("last")
	s.awaitStatus("syncable/@", `"stuck":true`)
	s.call(t, http.StatusAccepted, "POST", "/v1/syncable/orders/deadletter", "")
	hook.expect(t, "upsert  1", "upsert last 1")

	var letters, page []struct {
		Index uint64
		Kind  string
	}
	if s.get(t, "/v1/syncable/orders/errors", &letters); len(letters) != 3 || letters[0].Kind != "permanent" || letters[2].Kind != "manual" {
		t.Fatalf("the dead letters are %v", letters)
	}
	if s.get(t, fmt.Sprint("/v1/syncable/orders/errors?limit=1&since=", letters[0].Index), &page); len(page) != 1 || page[0] != letters[1] {
		t.Errorf("the second page is %v", page)
	}
	replay := func(i int) string { return fmt.Sprint("/v1/syncable/orders/replay/", letters[i].Index) }
	s.expectError(t, "POST", replay(2), "", http.StatusBadGateway, "replay_failed", "410")
	for range 2 {
		s.call(t, http.StatusOK, "POST", fmt.Sprint("/v1/syncable/orders/deadletter/", letters[1].Index, "/acknowledge"), "")
	}
	s.expectError(t, "POST", "/v1/syncable/orders/deadletter/1/acknowledge", "", http.StatusNotFound, "not_dead_lettered", "")
	s.awaitStatus("syncable/@", fmt.Sprint(`"deadLetters":2,"ownerNode":1,"acknowledgedDeadLetters":1,"lastDeadLetterIndex":`, letters[2].Index))
	hook.reject("poison", 0)
	s.call(t, http.StatusOK, "POST", replay(1), "")
	s.expectError(t, "POST", replay(1), "", http.StatusNotFound, "not_dead_lettered", "")
	hook.expect(t, "upsert  1", "upsert last 1", "upsert other 1; upsert poison 1; upsert shared 1")
	s.awaitStatus("syncable/@", `"deadLetters":2,"ownerNode":1,"acknowledgedDeadLetters":0`)
	if key := hook.deliveries()[2].header.Get("Idempotency-Key"); key != fmt.Sprint(letters[1].Index) {
		t.Errorf("the Idempotency-Key is %s, want the index %d", key, letters[1].Index)
	}

	node := d.servers[0]
	testkit.Eventually(t, "the health check to pass", func() bool { return d.command(node, "healthcheck").Run() == nil })
	d.client.Transport.(*http.Transport).TLSClientConfig.Certificates = nil
	if r := d.send(node, "GET", "/health", ""); r.status != 0 {
		t.Errorf("a client without a certificate got %s", r)
	}
	d.stop(syscall.SIGTERM)
	if check := d.command(node, "healthcheck"); check.Run() == nil || check.ProcessState.ExitCode() != 1 {
		t.Errorf("the health check of a stopped node ended with %s", check.ProcessState)
	}
	must(t, filepath.WalkDir(filepath.Dir(node.log), func(path string, _ os.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); strings.Contains(string(text), secret) {
			t.Errorf("%s contains the value of a variable", path)
		}
		return err
	}))
}

func TestCommandLine(t *testing.T) {
	testkit.Slow(t, "starts nodes")
	t.Parallel()
	d := deploy(t, 1, "COMMITTED_OTEL=1")
	node, old := d.servers[0], t.TempDir()
	must(t, os.Mkdir(filepath.Join(old, "raft"), 0o700))
	peer := testkit.Listen(t, "")
	defer peer.Close()
	for _, c := range []struct{ variable, command, want string }{
		{"COMMITTED_DATA_DIR=" + old, "node", "a data directory of Committed"},
		{"COMMITTED_PEERS=1=http://" + peer.Addr().String(), "node", "already in use"},
		{"COMMITTED_SCRUB_INTERVAL=often", "node", "COMMITTED_SCRUB_INTERVAL"},
		{"A=1", "member", "gesta cluster"},
		{"A=1", "nod", "the commands are node and healthcheck"},
	} {
		cmd := d.command(node, c.command)
		cmd.Env = append(slices.Clone(cmd.Env), c.variable)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), c.want) {
			t.Errorf("%s with %s ended with %v: %s", c.command, c.variable, err, out)
		}
	}
	_, port, _ := net.SplitHostPort(node.addr)
	node.env = append(node.env, "COMMITTED_API_ADDR=:"+port, "GESTA_BIND=127.0.0.1")
	d.start()
	version, err := d.command(node, "--version").Output()
	if want := d.call(t, http.StatusOK, "GET", "/version", "").body; err != nil || canonical(version) != canonical([]byte(want)) {
		t.Errorf("--version printed %s, %v; want %s", version, err, want)
	}
	log, err := os.ReadFile(node.log)
	if text := string(log); err != nil || strings.Count(text, "COMMITTED_OTEL") != 1 || !strings.Contains(text, "Committed clients on a loopback address") {
		t.Errorf("the log is %s, %v", text, err)
	}
}
