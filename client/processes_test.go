package client

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// longTimeout is a call timeout that only a broken cluster exceeds.
const longTimeout = testkit.Timeout

// testCluster is a cluster of three gesta processes on fixed ports. The client's tests must not import the server, or
// every program that uses the client would download the server's dependencies.
type testCluster struct {
	t       *testing.T
	members []string
	nodes   map[string]*nodeProcess
}

type nodeProcess struct {
	dir, addr, peer string
	cmd             *exec.Cmd
}

func startTestCluster(t *testing.T) *testCluster {
	t.Helper()
	testkit.Slow(t, "starts a cluster")
	c := &testCluster{t: t, nodes: map[string]*nodeProcess{}}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := &nodeProcess{dir: t.TempDir(), addr: testkit.FreeAddr(t), peer: testkit.FreeAddr(t)}
		c.nodes[name], c.members = n, append(c.members, name+"="+n.peer)
	}
	for name := range c.nodes {
		c.launch(name)
		t.Cleanup(func() {
			c.kill(name)
			if log, _ := os.ReadFile(filepath.Join(c.nodes[name].dir, "log")); t.Failed() {
				t.Logf("log of %s:\n%s", name, log)
			}
		})
	}
	for name := range c.nodes {
		c.awaitReady(name)
	}
	return c
}

// start restarts a stopped node and waits until it is ready.
func (c *testCluster) start(name string) {
	c.t.Helper()
	c.launch(name)
	c.awaitReady(name)
}

func (c *testCluster) launch(name string) {
	c.t.Helper()
	n := c.nodes[name]
	log, err := os.OpenFile(filepath.Join(n.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	n.cmd = exec.Command(testbin.Gesta(c.t), "serve", "--data", filepath.Join(n.dir, "data"), "--node-id", name,
		"--grpc", n.addr, "--http", "127.0.0.1:0", "--peer-listen", n.peer, "--initial-members", strings.Join(c.members, ","))
	n.cmd.Env = []string{"GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB"}
	n.cmd.Stdout, n.cmd.Stderr = log, log
	if err := n.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *testCluster) awaitReady(name string) {
	c.t.Helper()
	probe := newClient(c.t, Options{Addrs: []string{c.nodes[name].addr}})
	defer probe.Close()
	testkit.Eventually(c.t, name+" is ready", func() bool {
		status, err := probe.Status(c.t.Context())
		return err == nil && status.NodeID == name && status.Ready
	})
}

// kill stops a node as a crash would. It does nothing if the node has already stopped.
func (c *testCluster) kill(name string) {
	_ = c.nodes[name].cmd.Process.Kill()
	_ = c.nodes[name].cmd.Wait()
}

// drainAndStop shuts a node down gracefully.
func (c *testCluster) drainAndStop(name string) {
	c.t.Helper()
	if err := c.nodes[name].cmd.Process.Signal(syscall.SIGTERM); err != nil {
		c.t.Fatal(err)
	}
	if err := c.nodes[name].cmd.Wait(); err != nil {
		c.t.Errorf("stop %s: %v", name, err)
	}
}

// forceRecovery turns a stopped node into a separate cluster while the others keep running.
func (c *testCluster) forceRecovery(name string) {
	c.t.Helper()
	out, err := exec.Command(testbin.Gesta(c.t), "recover", filepath.Join(c.nodes[name].dir, "data"),
		"--accept-loss-of-acknowledged-events", "--allow-reachable-nodes").CombinedOutput()
	if err != nil {
		c.t.Fatalf("recover %s: %v\n%s", name, err, out)
	}
}
