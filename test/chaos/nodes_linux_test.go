package chaos

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
)

// Every node listens on these ports in its own network namespace.
const (
	grpcPort = 7070
	httpPort = 7080
	peerPort = 7090
)

// readyTimeout is how long a node may take to become ready on a busy machine. healTimeout is how long a cluster may
// take to recover after a fault is removed.
const (
	readyTimeout = 2 * time.Minute
	healTimeout  = 10 * time.Second
)

// binary returns the path of "gesta", or of "faulty", which is the same program with a small page cache, and with a disk
// and a clock that can be made to fail.
func binary(t *testing.T, name string) string {
	t.Helper()
	return testbin.Build(t, map[string]string{"gesta": "cmd/gesta", "faulty": "test/chaos/faulty"}[name])
}

// node holds a node's namespaces, address and data directory, which persist across restarts of its process.
type node struct {
	t            *testing.T
	number       int
	name         string
	ip           string
	namespacePID int // ID of the process that keeps the namespaces alive
	data         string
	flags        []string
	joinFlags    []string // flags for bootstrapping or joining the cluster
	log          logBuffer
	timeline     *timeline
	keys         *keyring
	faulty       bool

	cmd  *exec.Cmd
	done chan struct{}
	up   chan struct{}
}

// logBuffer is a log that is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) add(s string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.WriteString(s)
	l.text.WriteByte('\n')
}

func (l *logBuffer) tail(n int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.text.String()
	return s[max(0, len(s)-n):]
}

// holdNamespaces starts a process that keeps new namespaces alive until the test ends or the test process exits. It
// returns the process ID.
func holdNamespaces(t *testing.T) int {
	t.Helper()
	cmd := exec.Command("unshare", "--net", "--mount", "--propagation", "private", "sh", "-c", "echo here; exec cat >/dev/null")
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("unshare: %v", err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = cmd.Wait() })
	return cmd.Process.Pid
}

// commandInNamespaces returns a command that runs in the node's namespaces.
func (n *node) commandInNamespaces(name string, args ...string) *exec.Cmd {
	proc := fmt.Sprintf("/proc/%d/ns/", n.namespacePID)
	return exec.Command("nsenter", append([]string{"--net=" + proc + "net", "--mount=" + proc + "mnt", name}, args...)...)
}

func (n *node) launch() {
	n.t.Helper()
	n.log.add("--- started")
	n.timeline.logf("%s is started", n.name)
	args := []string{"serve", "--data", n.data, "--node-id", n.name, "--log-format", "json",
		"--grpc", fmt.Sprint(n.ip, ":", grpcPort), "--http", fmt.Sprint(n.ip, ":", httpPort), "--peer-listen", fmt.Sprint(n.ip, ":", peerPort)}
	args = append(append(append(args, n.joinFlags...), n.keys.flags()...), n.flags...)
	n.cmd = n.commandInNamespaces(binary(n.t, "faulty"), args...)
	if n.faulty {
		_ = os.Remove(n.socket())
		n.cmd.Env = append(os.Environ(), "FAULTY_CONTROL="+n.socket())
	}
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := n.cmd.StderrPipe()
	if err != nil {
		n.t.Fatal(err)
	}
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.done, n.up = make(chan struct{}), make(chan struct{})
	go n.follow(n.cmd, out, n.done, n.up)
}

// follow collects the node's log. It closes up when the node is ready and done when it exits.
func (n *node) follow(cmd *exec.Cmd, out io.Reader, done, up chan struct{}) {
	defer close(done)
	in := bufio.NewScanner(out)
	in.Buffer(nil, 1<<20)
	signaled := false
	for in.Scan() {
		var line struct{ Msg string }
		if json.Unmarshal(in.Bytes(), &line) == nil && line.Msg == "ready" && !signaled {
			signaled = true
			close(up)
		}
		n.log.add(in.Text())
	}
	n.log.add(fmt.Sprint("--- ended: ", cmd.Wait()))
}

// start starts the nodes concurrently and waits until all are ready.
func (c *cluster) start(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		n.launch()
	}
	for _, n := range nodes {
		select {
		case <-n.up:
		case <-n.done:
			c.t.Fatalf("%s ended:\n%s", n.name, n.log.tail(4000))
		case <-time.After(readyTimeout):
			c.t.Fatalf("%s is not ready after %v:\n%s", n.name, readyTimeout, n.log.tail(4000))
		}
	}
}

func (n *node) running() bool {
	if n.done == nil {
		return false
	}
	select {
	case <-n.done:
		return false
	default:
		return true
	}
}

// signal sends a signal to the node's process if it is running.
func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if n.running() {
		n.timeline.logf("%s gets %v", n.name, s)
		if err := n.cmd.Process.Signal(s); err != nil && n.running() {
			n.t.Errorf("signal %v to %s: %v", s, n.name, err)
		}
	}
}

// kill sends SIGKILL and waits for the node to exit.
func (n *node) kill() {
	n.t.Helper()
	if n.running() {
		n.signal(syscall.SIGKILL)
		<-n.done
	}
}

// stop shuts the node down gracefully.
func (n *node) stop() {
	n.t.Helper()
	if !n.running() {
		return
	}
	n.signal(syscall.SIGTERM)
	select {
	case <-n.done:
	case <-time.After(readyTimeout):
		n.t.Errorf("%s does not stop:\n%s", n.name, n.log.tail(4000))
		n.kill()
	}
}

// close kills all nodes, and prints their logs if the test failed.
func (c *cluster) close() {
	for _, n := range append(c.nodes, c.spare) {
		n.kill()
		if c.t.Failed() {
			c.t.Logf("log of %s:\n%s", n.name, n.log.tail(8000))
		}
	}
}

func (n *node) addr() string { return fmt.Sprint(n.ip, ":", grpcPort) }

// addrs returns the addresses of all nodes, starting with the node at index first.
func (c *cluster) addrs(first int) (all []string) {
	for i := range c.nodes {
		all = append(all, c.nodes[(first+i)%len(c.nodes)].addr())
	}
	return all
}

// dial returns a client that is closed when the test ends.
func (c *cluster) dial(addrs ...string) *client.Client {
	c.t.Helper()
	cl, err := client.New(client.Options{Addrs: addrs, TLS: c.keys.config()})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// get sends an HTTP GET request to the node.
func (n *node) get(path string) (status int, body string, err error) {
	h := http.Client{Timeout: 500 * time.Millisecond, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: n.keys.config()}}
	scheme := "http"
	if n.keys != nil {
		scheme = "https"
	}
	res, err := h.Get(fmt.Sprintf("%s://%s:%d%s", scheme, n.ip, httpPort, path))
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	all, err := io.ReadAll(res.Body)
	return res.StatusCode, string(all), err
}

// gauge returns the value of a node's metric for shard 1, and whether it could be read.
func (n *node) gauge(name string) (v float64, ok bool) {
	_, metrics, err := n.get("/metrics")
	if err != nil {
		return 0, false
	}
	for in := bufio.NewScanner(strings.NewReader(metrics)); in.Scan(); {
		if rest, found := strings.CutPrefix(in.Text(), name+"{"); found && strings.Contains(rest, `shard="1"`) {
			_, err := fmt.Sscan(rest[strings.LastIndexByte(rest, ' ')+1:], &v)
			return v, err == nil
		}
	}
	return 0, false
}

// leader waits for a node to report that it leads shard 1. If several do, it returns the one with the highest term.
func (c *cluster) leader() *node {
	c.t.Helper()
	for end := time.Now().Add(readyTimeout); time.Now().Before(end); runFor(20 * time.Millisecond) {
		var best *node
		maxTerm := 0.0
		for _, n := range c.nodes {
			if leads, ok := n.gauge("gesta_shard_leader"); ok && leads == 1 {
				if term, _ := n.gauge("gesta_shard_term"); term > maxTerm {
					best, maxTerm = n, term
				}
			}
		}
		if best != nil {
			return best
		}
	}
	c.t.Fatalf("no node leads shard 1 after %v", readyTimeout)
	return nil
}

// follower returns a node that does not lead shard 1.
func (c *cluster) follower() *node {
	c.t.Helper()
	leader := c.leader()
	return c.nodes[(slices.Index(c.nodes, leader)+1)%len(c.nodes)]
}
