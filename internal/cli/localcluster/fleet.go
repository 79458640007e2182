// Package localcluster runs the nodes of a cluster as processes on the local machine, for gesta dev, benchmarks and
// tests. Nodes can be stopped gracefully, killed and restarted. Start reading at [New] and [Fleet].
//
// Each node has its own data directory and log file under one parent directory. The nodes' ports are recorded there
// too, so a restarted cluster keeps its addresses. Each node runs in its own process group, so a Ctrl-C in the terminal
// reaches it only once, through the Fleet.
//
// Close leaves no process behind. If the parent process is killed, the nodes are killed too on Linux, but keep running
// on other systems.
package localcluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/gesta-db/gesta/internal/base/ports"
)

// Options configures a Fleet.
type Options struct {
	Program string   // path of the gesta binary
	Args    []string // extra flags for gesta serve, passed to every node
	Dir     string   // parent of the nodes' data directories
	Nodes   int
	// GRPC, HTTP and Peer are the first node's addresses, and the other nodes use consecutive ports. Port 0 selects a
	// free port for each node. The addresses apply only if Dir is new.
	GRPC, HTTP, Peer string
	// MutualTLS makes the nodes authenticate each other, so that access control can be enabled.
	MutualTLS bool
	// Log, if not nil, returns a writer that receives a copy of a node's log.
	Log func(node string) io.Writer
	// OnExit, if not nil, is called when a node exits unexpectedly. The error names the node and the cause.
	OnExit func(fault error)
}

// Node is one server process.
type Node struct {
	ID   string `json:"id"`
	GRPC string `json:"grpc"`
	HTTP string `json:"http"`
	Peer string `json:"peer"`

	process   *exec.Cmd     // nil if the node is not running
	exited    chan struct{} // closed when the process has exited
	shouldRun bool          // false once a stop or kill has been requested
	fault     error         // the cause of an unexpected exit
}

// Fleet manages the node processes of a local cluster.
type Fleet struct {
	o     Options
	mu    sync.Mutex
	nodes []*Node

	releasePorts []func() // release the ports that were reserved for port 0
}

// portsFile is the name of the file that records the nodes' addresses.
const portsFile = "nodes.json"

// New creates a cluster's configuration in o.Dir, or loads an existing one. It does not start any node.
func New(o Options) (*Fleet, error) {
	if err := os.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, err
	}
	f := &Fleet{o: o}
	text, err := os.ReadFile(filepath.Join(o.Dir, portsFile))
	switch {
	case err == nil:
		err = json.Unmarshal(text, &f.nodes)
	case os.IsNotExist(err):
		err = f.assignAddresses()
	}
	if err == nil && len(f.nodes) != o.Nodes {
		err = fmt.Errorf("%s contains a cluster of %d nodes, not %d; use another directory, or delete this one", o.Dir, len(f.nodes), o.Nodes)
	}
	if err == nil && o.MutualTLS {
		err = f.setUpAuth()
	}
	return f, err
}

func (f *Fleet) assignAddresses() error {
	for i := range f.o.Nodes {
		n := &Node{ID: "n" + strconv.Itoa(i+1)}
		for _, a := range []struct {
			to    *string
			first string
		}{{&n.GRPC, f.o.GRPC}, {&n.HTTP, f.o.HTTP}, {&n.Peer, f.o.Peer}} {
			addr, err := f.addrOf(a.first, i)
			if err != nil {
				return err
			}
			*a.to = addr
		}
		f.nodes = append(f.nodes, n)
	}
	text, err := json.Marshal(f.nodes)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(f.o.Dir, portsFile), append(text, '\n'), 0o644)
}

// addrOf returns the address of node i, whose port is i above that of first. For port 0 it reserves a free port.
func (f *Fleet) addrOf(first string, i int) (string, error) {
	host, port, err := net.SplitHostPort(first)
	if err != nil {
		return "", fmt.Errorf("%q is not HOST:PORT", first)
	}
	n, err := strconv.Atoi(port)
	if err != nil {
		return "", fmt.Errorf("%q has no port", first)
	}
	if n > 0 {
		addr := net.JoinHostPort(host, strconv.Itoa(n+i))
		return addr, checkFree(addr)
	}
	n, release, err := ports.Reserve(host, 1)
	if err != nil {
		return "", err
	}
	f.releasePorts = append(f.releasePorts, release)
	return net.JoinHostPort(host, strconv.Itoa(n)), nil
}

// checkFree returns an error if a node could not listen on addr.
func checkFree(addr string) error {
	err := ports.Check(addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("cannot listen on %s: %w", addr, syscall.EADDRINUSE)
	}
	return err
}

// Nodes returns all nodes.
func (f *Fleet) Nodes() []*Node { return f.nodes }

// Find returns the node with the given ID or number.
func (f *Fleet) Find(name string) (*Node, error) {
	for _, n := range f.nodes {
		if n.ID == name || n.ID == "n"+name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("node %q not found; the nodes are numbered 1 to %d", name, len(f.nodes))
}

// Addrs returns the nodes' gRPC addresses, with those of running nodes first.
func (f *Fleet) Addrs() (addrs []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, run := range []bool{true, false} {
		for _, n := range f.nodes {
			if (n.process != nil) == run {
				addrs = append(addrs, n.GRPC)
			}
		}
	}
	return addrs
}

// StartAll starts every node and waits until all are ready.
func (f *Fleet) StartAll(ctx context.Context) error {
	for _, n := range f.nodes {
		if err := f.Start(n); err != nil {
			return err
		}
	}
	if err := f.WaitReady(ctx, f.nodes...); err != nil {
		return err
	}
	return f.WaitStable(ctx)
}

// Running reports whether a node's process is running.
func (f *Fleet) Running(n *Node) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return n.process != nil
}

// Start starts a node's process.
func (f *Fleet) Start(n *Node) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n.process != nil {
		return fmt.Errorf("%s is already running", n.ID)
	}
	for _, addr := range []string{n.GRPC, n.HTTP, n.Peer} {
		if err := checkFree(addr); err != nil {
			return err
		}
	}
	log, err := os.OpenFile(f.LogFile(n), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	logStart, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return errors.Join(err, log.Close())
	}
	cmd := f.command(n, log)
	if err := cmd.Start(); err != nil {
		return errors.Join(err, log.Close())
	}
	n.process, n.exited, n.shouldRun, n.fault = cmd, make(chan struct{}), true, nil
	go f.wait(n, cmd, log, logStart)
	return nil
}

// LogFile returns the path of a node's log file.
func (f *Fleet) LogFile(n *Node) string { return filepath.Join(f.o.Dir, n.ID+".log") }

func (f *Fleet) command(n *Node, log *os.File) *exec.Cmd {
	var list []string
	for _, o := range f.nodes {
		list = append(list, o.ID+"="+o.Peer)
	}
	args := append([]string{"serve", "--data", filepath.Join(f.o.Dir, n.ID), "--node-id", n.ID, "--grpc", n.GRPC, "--http", n.HTTP,
		"--peer-listen", n.Peer, "--initial-members", strings.Join(list, ",")}, f.o.Args...)
	cmd := exec.Command(f.o.Program, args...)
	cmd.SysProcAttr = SysProcAttr()
	cmd.Stdout = log
	if f.o.Log != nil {
		cmd.Stdout = io.MultiWriter(log, f.o.Log(n.ID))
	}
	cmd.Stderr = cmd.Stdout
	return cmd
}

// wait waits for a node's process to exit and records the result. The process's output starts at offset logStart.
func (f *Fleet) wait(n *Node, cmd *exec.Cmd, log *os.File, logStart int64) {
	exit := cmd.Wait()
	f.mu.Lock()
	unexpected := n.shouldRun
	if unexpected {
		n.fault = fmt.Errorf("%s exited: %s; see its log at %s", n.ID, exitReason(log, logStart, exit), f.LogFile(n))
	}
	n.process = nil
	fault, ended := n.fault, n.exited // copied, because the node may be restarted after the unlock
	f.mu.Unlock()
	_ = log.Close() // all writes have completed
	if unexpected && f.o.OnExit != nil {
		f.o.OnExit(fault)
	}
	close(ended)
}

// exitReason returns the last error message that the process logged or, if there is none, its exit status.
func exitReason(log *os.File, logStart int64, exit error) string {
	text, _ := io.ReadAll(io.NewSectionReader(log, logStart, 1<<30)) // on error, fall back to the exit status
	if at := bytes.LastIndex(text, []byte("gesta: ")); at >= 0 {
		line, _, _ := strings.Cut(string(text[at:]), "\n")
		return strings.TrimPrefix(line, "gesta: ")
	}
	if exit == nil {
		return "exit status 0"
	}
	return exit.Error()
}

// Kill kills a node's process to simulate a crash, and waits for it to exit.
func (f *Fleet) Kill(n *Node) error { return f.signalAndWait(n, os.Kill) }

// Stop shuts a node down gracefully, and waits for it to exit.
func (f *Fleet) Stop(n *Node) error { return f.signalAndWait(n, stopSignal()) }

// stopSignal returns the signal for a graceful shutdown. Windows has none, so the node is killed, which it tolerates.
func stopSignal() os.Signal {
	if runtime.GOOS == "windows" {
		return os.Kill
	}
	return syscall.SIGTERM
}

func (f *Fleet) signalAndWait(n *Node, sig os.Signal) error {
	f.mu.Lock()
	cmd, ended := n.process, n.exited
	n.shouldRun = false
	f.mu.Unlock()
	if cmd == nil {
		return fmt.Errorf("%s is not running", n.ID)
	}
	if err := cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-ended
	return nil
}

// Close stops all nodes gracefully. Any that are still running when ctx is done are killed.
func (f *Fleet) Close(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { f.forAll(f.Kill) })()
	f.forAll(f.Stop)
	for _, release := range f.releasePorts {
		release()
	}
}

func (f *Fleet) forAll(end func(*Node) error) {
	var ending sync.WaitGroup
	for _, n := range f.nodes {
		ending.Go(func() { _ = end(n) }) // the node may already have exited
	}
	ending.Wait()
}
