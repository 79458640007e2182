//go:build linux

package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/client"
)

// node is a server process, with a client of its own.
type node struct {
	*client.Client
	binary, dir, id  string
	grpc, http, peer string
	args             []string
	cgroup           string // the control group that limits the process's memory, if any

	process *os.Process
	exited  chan struct{}
	ended   usage // of the node's earlier processes
}

// newNode returns a stopped node. A directory that exists keeps its addresses, because the cluster has stored them.
func newNode(binary, dir, id string, args ...string) (*node, error) {
	n := &node{binary: binary, dir: filepath.Join(dir, id), id: id, args: args}
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return nil, err
	}
	file := filepath.Join(n.dir, "addresses")
	addresses, err := os.ReadFile(file)
	if os.IsNotExist(err) {
		addresses, err = freeAddresses(3)
	}
	if err != nil {
		return nil, err
	}
	if _, err := fmt.Sscan(string(addresses), &n.grpc, &n.http, &n.peer); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return n, os.WriteFile(file, addresses, 0o600)
}

func freeAddresses(count int) (lines []byte, err error) {
	for range count {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		lines = fmt.Appendln(lines, l.Addr())
	}
	return lines, nil
}

// scheduleErasures sets erase_every on all nodes. Earlier releases ignore the variable, but would refuse the flag.
func scheduleErasures(every time.Duration) { os.Setenv("GESTA_ERASE_EVERY", every.String()) }

func (n *node) options() client.Options { return client.Options{Addrs: []string{n.grpc}} }

// start runs the node until /ready answers. It joins the cluster of first, which may be the node itself.
func (n *node) start(ctx context.Context, first *node) error {
	log, err := os.OpenFile(filepath.Join(n.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	membership := "--join=" + first.peer
	if first == n {
		membership = "--initial-members=" + n.id + "=" + n.peer
	}
	cmd := exec.Command(n.binary, "serve", "--data", filepath.Join(n.dir, "data"), "--node-id", n.id, membership,
		"--grpc", n.grpc, "--http", n.http, "--peer-listen", n.peer)
	cmd.Args = append(cmd.Args, n.args...)
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	n.process, n.exited = cmd.Process, exited
	go func() {
		cmd.Wait()
		close(exited)
	}()
	if n.cgroup != "" {
		pid := []byte(strconv.Itoa(n.process.Pid))
		if err := os.WriteFile(filepath.Join(n.cgroup, "cgroup.procs"), pid, 0); err != nil {
			return err
		}
	}
	if err := until(ctx, n.ready); err != nil {
		return err
	}
	n.Client, err = client.New(n.options())
	return err
}

func (n *node) ready() (bool, error) {
	select {
	case <-n.exited:
		return false, fmt.Errorf("the node has exited; see %s/log", n.dir)
	default:
	}
	r, err := http.Get("http://" + n.http + "/ready")
	if err != nil {
		return false, nil // not listening yet
	}
	return r.StatusCode == http.StatusOK, r.Body.Close()
}

// stop shuts the node down, if it runs.
func (n *node) stop() {
	if n.process == nil {
		return
	}
	if n.Client != nil {
		n.Close()
	}
	if used, err := n.usage(); err == nil {
		n.ended = used
	}
	n.process.Signal(syscall.SIGTERM)
	<-n.exited
	n.process, n.Client = nil, nil
}

// limitMemory creates a control group for the node, of version 1 or 2, below a parent.
func (n *node) limitMemory(parent string, bytes int64) error {
	n.cgroup = filepath.Join(parent, "gesta-"+n.id)
	if err := os.MkdirAll(n.cgroup, 0o755); err != nil {
		return err
	}
	for _, name := range []string{"memory.max", "memory.limit_in_bytes"} {
		file := filepath.Join(n.cgroup, name)
		if _, err := os.Stat(file); err == nil {
			return os.WriteFile(file, strconv.AppendInt(nil, bytes, 10), 0)
		}
	}
	return fmt.Errorf("%s is not a control group with the memory controller", parent)
}

// until polls a condition. The interval is a tenth of the time that has passed, from 10 ms to a second.
func until(ctx context.Context, holds func() (bool, error)) error {
	start := time.Now()
	for {
		if ok, err := holds(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(min(max(time.Since(start)/10, 10*time.Millisecond), time.Second)):
		}
	}
}
