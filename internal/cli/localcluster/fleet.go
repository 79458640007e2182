// Package localcluster runs the nodes of one cluster as processes of this machine, to try it and to measure it: nodes can be stopped well,
// killed and started again.
//
// Each node has a folder of its own below one, and ports of its own, which are written down there: a cluster that is started again has
// the addresses it had. Each node's log is a file beside its folder. The nodes are processes of the same binary, in process groups of
// their own, so that an interrupt typed at the terminal reaches them only through their fleet, once.
//
// It promises that Close leaves no process behind. When the fleet is itself killed, Linux kills its nodes too; elsewhere they go on.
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

	"github.com/gesta-db/gesta/internal/ports"
)

// Options is what a fleet is made of.
type Options struct {
	Program string   // the binary
	Args    []string // more flags of gesta serve, for every node
	Dir     string   // below it each node has a folder
	Nodes   int
	// GRPC, HTTP and Peer are where the first node listens; the others listen at the next ports. Used when Dir is new; a port 0 lets
	// the system choose all.
	GRPC, HTTP, Peer string
	// Proved has the nodes prove themselves to each other, so that the cluster can be closed.
	Proved bool
	// Log, which may be nil, gives where a node's log goes besides its file.
	Log func(node string) io.Writer
	// Ended, which may be nil, is told which node ended although nobody asked for it, and why.
	Ended func(fault error)
}

// Node is one process.
type Node struct {
	ID   string `json:"id"`
	GRPC string `json:"grpc"`
	HTTP string `json:"http"`
	Peer string `json:"peer"`

	process *exec.Cmd     // nil: it does not run
	ended   chan struct{} // closed when the process is gone
	wanted  bool          // it runs because it should; false: its end was asked for
	fault   error         // why it ended although it should run
}

// Fleet is the nodes.
type Fleet struct {
	o     Options
	mu    sync.Mutex
	nodes []*Node

	releasePorts []func() // release the ports that were reserved for port 0
}

// portsFile keeps the addresses.
const portsFile = "nodes.json"

// New prepares a fleet, or finds the one that is in the folder; it starts nothing.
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
		err = f.found()
	}
	if err == nil && len(f.nodes) != o.Nodes {
		err = fmt.Errorf("%s contains a cluster of %d nodes, not %d; use another directory, or delete this one", o.Dir, len(f.nodes), o.Nodes)
	}
	if err == nil && o.Proved {
		err = f.prove()
	}
	return f, err
}

func (f *Fleet) found() error {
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

// Nodes lists the nodes.
func (f *Fleet) Nodes() []*Node { return f.nodes }

// Find gives a node by its id or its number.
func (f *Fleet) Find(name string) (*Node, error) {
	for _, n := range f.nodes {
		if n.ID == name || n.ID == "n"+name {
			return n, nil
		}
	}
	return nil, fmt.Errorf("node %q not found; the nodes are numbered 1 to %d", name, len(f.nodes))
}

// Addrs are the nodes' addresses for clients, those that run first.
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
	if err := f.Ready(ctx, f.nodes...); err != nil {
		return err
	}
	return f.Settled(ctx)
}

// Running tells whether a node's process is there.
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
	began, err := log.Seek(0, io.SeekEnd)
	if err != nil {
		return errors.Join(err, log.Close())
	}
	cmd := f.command(n, log)
	if err := cmd.Start(); err != nil {
		return errors.Join(err, log.Close())
	}
	n.process, n.ended, n.wanted, n.fault = cmd, make(chan struct{}), true, nil
	go f.wait(n, cmd, log, began)
	return nil
}

// LogFile is where a node's log is.
func (f *Fleet) LogFile(n *Node) string { return filepath.Join(f.o.Dir, n.ID+".log") }

func (f *Fleet) command(n *Node, log *os.File) *exec.Cmd {
	var list []string
	for _, o := range f.nodes {
		list = append(list, o.ID+"="+o.Peer)
	}
	args := append([]string{"serve", "--data", filepath.Join(f.o.Dir, n.ID), "--node-id", n.ID, "--grpc", n.GRPC, "--http", n.HTTP,
		"--peer-listen", n.Peer, "--initial-members", strings.Join(list, ",")}, f.o.Args...)
	cmd := exec.Command(f.o.Program, args...)
	cmd.SysProcAttr = apart()
	cmd.Stdout = log
	if f.o.Log != nil {
		cmd.Stdout = io.MultiWriter(log, f.o.Log(n.ID))
	}
	cmd.Stderr = cmd.Stdout
	return cmd
}

// wait takes in the end of a process, whose part of the log began at an offset.
func (f *Fleet) wait(n *Node, cmd *exec.Cmd, log *os.File, began int64) {
	exit := cmd.Wait()
	f.mu.Lock()
	unasked := n.wanted
	if unasked {
		n.fault = fmt.Errorf("%s exited: %s; see its log at %s", n.ID, lastWord(log, began, exit), f.LogFile(n))
	}
	n.process = nil
	fault, ended := n.fault, n.ended // from here on the node may be started again
	f.mu.Unlock()
	_ = log.Close() // nothing more is written
	if unasked && f.o.Ended != nil {
		f.o.Ended(fault)
	}
	close(ended)
}

// lastWord is why a process ended: what gesta said last, or else how it ended.
func lastWord(log *os.File, began int64, exit error) string {
	text, _ := io.ReadAll(io.NewSectionReader(log, began, 1<<30)) // without it the exit says enough
	if at := bytes.LastIndex(text, []byte("gesta: ")); at >= 0 {
		line, _, _ := strings.Cut(string(text[at:]), "\n")
		return strings.TrimPrefix(line, "gesta: ")
	}
	if exit == nil {
		return "exit status 0"
	}
	return exit.Error()
}

// Kill ends a node's process at once, as a crash does, and waits until it is gone.
func (f *Fleet) Kill(n *Node) error { return f.end(n, os.Kill) }

// Stop lets a node drain and stop, and waits until it is gone.
func (f *Fleet) Stop(n *Node) error { return f.end(n, polite()) }

// polite asks a process to stop. Where no signal does, it is killed: nodes bear that.
func polite() os.Signal {
	if runtime.GOOS == "windows" {
		return os.Kill
	}
	return syscall.SIGTERM
}

func (f *Fleet) end(n *Node, sig os.Signal) error {
	f.mu.Lock()
	cmd, ended := n.process, n.ended
	n.wanted = false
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

// Close stops all nodes. Those that run when ctx ends are killed.
func (f *Fleet) Close(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { f.endAll(f.Kill) })()
	f.endAll(f.Stop)
	for _, release := range f.releasePorts {
		release()
	}
}

func (f *Fleet) endAll(end func(*Node) error) {
	var ending sync.WaitGroup
	for _, n := range f.nodes {
		ending.Go(func() { _ = end(n) }) // one that does not run has ended
	}
	ending.Wait()
}
