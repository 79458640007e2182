//go:build unix

package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/cli/backupcmd"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const testBackupKey = "a key of sufficient length"

// restoreTest runs commands against an encrypted backup. Its directory holds the secrets and the data directories.
type restoreTest struct {
	*testing.T
	dir string
}

func newRestoreTest(t *testing.T) restoreTest {
	testkit.Slow(t, "backs up and restores a server")
	t.Parallel()
	r := restoreTest{t, t.TempDir()}
	r.write("key", testBackupKey+"\n")
	return r
}

func (r restoreTest) path(name string) string { return filepath.Join(r.dir, name) }

func (r restoreTest) write(name, text string) {
	if err := os.WriteFile(r.path(name), []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
}

// want runs a command, checks its exit code and that its output contains a text, and returns its standard output.
func (r restoreTest) want(code int, text string, args ...string) string {
	r.Helper()
	o := runWithEnv(r.T, nil, nil, args...)
	if o.code != code || !strings.Contains(o.out+o.err, text) || strings.Contains(o.out+o.err, testBackupKey) {
		r.Fatalf("gesta %s: want exit code %d and %q, got %+v", strings.Join(args, " "), code, text, o)
	}
	return o.out
}

// serve starts a node, and returns it with a function that runs a command against it.
func (r restoreTest) serve(data, peer string) (*testcluster.Node, func(text string, args ...string) string) {
	r.Helper()
	n := newTestNode(r.T)
	n.Config.Data = r.path(data)
	n.Config.Cluster.PeerListen = peer
	secrets := redact.Store{Dir: r.dir, Env: func(string) (string, bool) { return "", false }}
	n.Options = []node.Option{node.WithSecrets(secrets.Get), backupcmd.S3Option(secrets)}
	n.Start()
	return n, func(text string, args ...string) string {
		r.Helper()
		return r.want(0, text, append(args, "--addr", n.Addr(), "--token-file", filepath.Join(n.Config.Data, "admin.token"), "--timeout", "2m")...)
	}
}

// backUp starts a node with a backup to a location, and creates the restore points "one" and "two" after one event each.
func (r restoreTest) backUp(to, peer string) (*testcluster.Node, func(text string, args ...string) string) {
	r.Helper()
	n, online := r.serve("original", peer)
	r.write("backup.yaml", "kind: backup\nname: offsite\nevery: 1s\nencryption: {key: {secret: key}}\nto: "+to+"\n")
	online("", "append", "orders/one", "OrderPlaced")
	online("", "apply", r.path("backup.yaml"))
	online("", "backup", "create", "one")
	online("", "append", "orders/two", "OrderPlaced")
	online("", "tokens", "create", "shop")
	online("", "backup", "create", "two")
	return n, online
}

// wantFirstEventOnly starts the restored node and reads from it.
func (r restoreTest) wantFirstEventOnly() {
	r.Helper()
	_, online := r.serve("restored", "")
	if events := online(`"one"`, "read", "orders", "-o", "json"); strings.Count(events, "\n") != 1 {
		r.Fatalf("restored %s", events)
	}
}

func TestRestoreFromDirectory(t *testing.T) {
	r := newRestoreTest(t)
	repository := t.TempDir()
	n, online := r.backUp(fmt.Sprintf("{directory: %q}", repository), testkit.FreeAddr(t))
	online("point two", "backup", "list")
	online("intact", "backup", "verify")
	offline := func(code int, text, command string, args ...string) string {
		t.Helper()
		return r.want(code, text, slices.Concat([]string{"backup", command, "--from", repository, "--key-file", r.path("key")}, args)...)
	}
	one := []string{"--at", "one", "--data", r.path("restored")}
	offline(5, "--keep-tokens", "restore", append(one, "--yes")...)
	offline(5, "--allow-reachable-nodes", "restore", append(one, "--drop-tokens", "--yes")...)
	n.Crash()

	var plan restore.Plan
	if err := json.Unmarshal([]byte(offline(2, "add --yes", "restore", append(one, "--drop-tokens", "-o", "json")...)), &plan); err != nil {
		t.Fatal(err)
	}
	if len(plan.Shards) != 1 || plan.Shards[0].LastOffset >= plan.Shards[0].BackedUpOffset || !slices.Equal(plan.Tokens, []string{"shop"}) {
		t.Errorf("the plan is %+v", &plan)
	}
	if _, err := os.Stat(r.path("restored")); err == nil {
		t.Fatal("the directory was created without a confirmed restore")
	}
	offline(2, "a time with a zone", "restore", "--at", "2026-03-01T12:00:00", "--data", r.path("restored"))
	offline(2, "requires --at latest", "restore", append(one, "--each-shard-latest")...)
	offline(6, "no restore point three", "restore", "--at", "three", "--data", r.path("restored"))
	offline(5, "not empty", "restore", "--at", "one", "--data", r.path("original"))
	offline(0, "restored 1 shard", "restore", append(one, "--drop-tokens", "--yes")...)
	r.want(0, "no corruption found", "check", r.path("restored"))
	r.wantFirstEventOnly()

	offline(0, "point one", "list")
	offline(0, "no corruption found", "verify", "--restore")
	offline(0, `"state":"intact"`, "verify", "--restore", "--at", "one", "-o", "json")
	r.want(2, "--key-file", "backup", "list", "--from", repository)
	r.want(2, "--key-file must name a readable file", "backup", "list", "--from", repository, "--key-file", testBackupKey)
	r.want(6, "cannot open", "backup", "list", "--from", r.path("missing"))
	r.want(6, "not_found", "backup", "list", "--from", t.TempDir())
	r.want(2, "require --from", "backup", "verify", "--restore")

	chunks, err := filepath.Glob(filepath.Join(repository, "*", "log", "0001", "*"))
	if err != nil || len(chunks) == 0 {
		t.Fatal(chunks, err)
	}
	for _, chunk := range chunks {
		if err := os.Remove(chunk); err != nil {
			t.Fatal(err)
		}
	}
	offline(1, "/log/0001/", "verify")
	offline(1, "/log/0001/", "restore", "--at", "two", "--data", r.path("incomplete"), "--keep-tokens", "--yes")
}

func TestRestoreFromS3(t *testing.T) {
	r := newRestoreTest(t)
	server, err := servers.StartS3()
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	r.write("s3", server.AccessKeyID+":"+server.SecretAccessKey+"\n")
	r.backUp(fmt.Sprintf("{s3: {bucket: %s, prefix: acme/gesta, endpoint: %q, credentials: {secret: s3}}}", server.Bucket, server.Endpoint), "")
	from := []string{"--from", "s3://" + server.Bucket + "/acme/gesta/", "--endpoint", server.Endpoint, "--key-file", r.path("key"), "--credentials-file"}
	r.want(2, "ACCESS_KEY_ID:SECRET_ACCESS_KEY", slices.Concat([]string{"backup", "list"}, from, []string{r.path("key")})...)
	from = append(from, r.path("s3"))
	r.want(0, "point two", append([]string{"backup", "list"}, from...)...)
	r.want(0, "restored 1 shard", append([]string{"backup", "restore", "--at", "one", "--data", r.path("restored"), "--keep-tokens", "--yes"}, from...)...)
	r.wantFirstEventOnly()
}
