//go:build unix

package committed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const token = "test-token"

// server is one node.
type server struct {
	addr, log string
	env       []string
	cmd       *exec.Cmd
	running   atomic.Bool
}

// deployment is a single node or a cluster.
type deployment struct {
	t       *testing.T
	servers []*server
	scheme  string
	client  *http.Client
	turn    atomic.Uint32
}

// deploy returns a deployment that has not been started. env holds further variables for each node.
func deploy(t *testing.T, nodes int, env ...string) *deployment {
	d := &deployment{t: t, scheme: "http", client: &http.Client{Timeout: testkit.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}}
	var peers []string
	for i := range nodes {
		if nodes > 1 {
			peers = append(peers, fmt.Sprintf("%d=http://%s", i+1, testkit.FreeAddr(t)))
		}
	}
	for i := range nodes {
		dir := t.TempDir()
		s := &server{addr: testkit.FreeAddr(t), log: filepath.Join(dir, "log")}
		s.env = append([]string{
			"COMMITTED_API_ADDR=" + s.addr, "COMMITTED_API_TOKEN=" + token, "COMMITTED_DATA_DIR=" + filepath.Join(dir, "data"),
			"COMMITTED_NODE_ID=" + strconv.Itoa(i+1), "COMMITTED_PEERS=" + strings.Join(peers, ","), "COMMITTED_MAX_PROPOSAL_BYTES=2000000",
		}, env...)
		d.servers = append(d.servers, s)
	}
	t.Cleanup(func() {
		d.stop(syscall.SIGKILL)
		for _, s := range d.servers {
			if log, _ := os.ReadFile(s.log); t.Failed() {
				t.Logf("log of %s:\n%s", s.addr, log[max(0, len(log)-8000):])
			}
		}
	})
	return d
}

// command returns a command of the mode with a node's environment.
func (d *deployment) command(s *server, args ...string) *exec.Cmd {
	cmd := exec.Command(testbin.Gesta(d.t), append([]string{"as", "committed"}, args...)...)
	cmd.Env = s.env
	return cmd
}

// launch starts the nodes that are not running.
func (d *deployment) launch() {
	for _, s := range d.servers {
		if s.running.Load() {
			continue
		}
		log, err := os.OpenFile(s.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		must(d.t, err)
		s.cmd = d.command(s, "node")
		s.cmd.Stdout, s.cmd.Stderr = log, log
		must(d.t, s.cmd.Start())
		must(d.t, log.Close())
		s.running.Store(true)
	}
}

// start is like launch, but waits until all nodes are ready.
func (d *deployment) start() {
	d.launch()
	for _, s := range d.servers {
		eventually(d.t, func() (bool, any) {
			r := d.send(s, "GET", "/ready", "")
			return r.status == http.StatusOK, r
		})
	}
}

// stop sends a signal to the given nodes, or else to all, and waits for them to exit.
func (d *deployment) stop(signal syscall.Signal, only ...*server) {
	var exited sync.WaitGroup
	for _, s := range d.servers {
		if len(only) > 0 && !slices.Contains(only, s) || !s.running.Swap(false) {
			continue
		}
		exited.Go(func() {
			_ = s.cmd.Process.Signal(signal) // Wait reports a process that has already ended
			defer time.AfterFunc(testkit.Timeout, func() { _ = s.cmd.Process.Kill() }).Stop()
			if err := s.cmd.Wait(); err != nil && signal != syscall.SIGKILL {
				d.t.Errorf("node %s did not shut down cleanly: %v", s.addr, err)
			}
		})
	}
	exited.Wait()
}

// killLeader kills the leader of a cluster, which it learns from the status of any syncable.
func (d *deployment) killLeader() {
	if len(d.servers) == 1 {
		return
	}
	var syncables []struct{ ID string }
	var status struct{ OwnerNode int }
	d.get(d.t, "/v1/syncable", &syncables)
	if len(syncables) == 0 {
		d.t.Error("no syncable reports the leader")
		return
	}
	testkit.Eventually(d.t, "a leader", func() bool {
		d.get(d.t, "/v1/syncable/"+syncables[0].ID+"/status", &status)
		return status.OwnerNode != 0
	})
	d.stop(syscall.SIGKILL, d.servers[status.OwnerNode-1])
}

// response is the outcome of a request. Its status is 0 if there was no response.
type response struct {
	status int
	header http.Header
	body   string
}

func (r response) String() string { return fmt.Sprint(r.status, " ", r.body) }

// send sends a request with the token to one node. header holds pairs of names and values.
func (d *deployment) send(s *server, method, path, body string, header ...string) response {
	q, err := http.NewRequest(method, d.scheme+"://"+s.addr+path, strings.NewReader(body))
	if err != nil {
		return response{body: err.Error()}
	}
	q.Header.Set("Authorization", "Bearer "+token)
	for pair := range slices.Chunk(header, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	r, err := d.client.Do(q)
	if err != nil {
		return response{body: err.Error()}
	}
	defer r.Body.Close()
	text, _ := io.ReadAll(r.Body) // a truncated body fails the comparison
	return response{r.StatusCode, r.Header, string(text)}
}

// call sends a request to the running nodes in turn, and repeats it until the response has the wanted status. A busy
// machine can cause an election, or make a database miss the deadline of a check.
func (d *deployment) call(t *testing.T, want int, method, path, body string, header ...string) (r response) {
	t.Helper()
	logged := false
	eventually(t, func() (bool, any) {
		r = d.send(d.next(), method, path, body, header...)
		if r.status != want && !logged {
			logged = true
			t.Logf("repeating %s %s after %s", method, path, r)
		}
		return r.status == want, fmt.Sprintf("%s %s returned %s, want status %d", method, path, r, want)
	})
	return r
}

func (d *deployment) next() *server {
	for range d.servers {
		if s := d.servers[int(d.turn.Add(1))%len(d.servers)]; s.running.Load() {
			return s
		}
	}
	return d.servers[0]
}

func (d *deployment) get(t *testing.T, path string, into any) {
	t.Helper()
	must(t, json.Unmarshal([]byte(d.call(t, http.StatusOK, "GET", path, "").body), into))
}

// expectError checks that a request fails with the given status and code, and with a message that contains a text.
func (d *deployment) expectError(t *testing.T, method, path, body string, status int, code, text string) {
	t.Helper()
	eventually(t, func() (bool, any) {
		var problem struct{ Code, Message string }
		r := d.send(d.next(), method, path, body)
		if r.status/100 == 2 {
			t.Fatalf("%s %s returned %s, want %s", method, path, r, code)
		}
		_ = json.Unmarshal([]byte(r.body), &problem) // anything else fails the comparison
		return r.status == status && problem.Code == code && strings.Contains(problem.Message, text),
			fmt.Sprintf("%s %s returned %s, want %d %s with %q", method, path, r, status, code, text)
	})
}

// eventually polls until check succeeds. If it never does, the test fails with the last description.
func eventually(t *testing.T, check func() (ok bool, description any)) {
	t.Helper()
	var description any
	succeeds := func() (ok bool) {
		ok, description = check()
		return ok
	}
	if !testkit.PollFor(testkit.Timeout, succeeds) { // long intervals, because many scenarios wait at once
		t.Fatalf("timed out: %.3000s", fmt.Sprint(description))
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// canonical returns a JSON value with sorted keys and its exact digits.
func canonical(text []byte) string {
	var value any
	d := json.NewDecoder(bytes.NewReader(text))
	if d.UseNumber(); d.Decode(&value) != nil {
		return string(text)
	}
	sorted, _ := json.Marshal(value)
	return string(sorted)
}
