// Package process starts servers, measures their resource usage, and stops them by process ID.
package process

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Spec describes a process to start.
type Spec struct {
	Path string
	Args []string
	Dir  string
	Env  []string            // added to the current environment
	User *syscall.Credential // nil means the current user
	Stop os.Signal           // shutdown signal; nil means SIGTERM
	Line func(line string)   // called with each line of output; may be nil
}

// Server is a running process.
type Server struct {
	spec   Spec
	cmd    *exec.Cmd
	lines  *lines
	exited chan struct{}
	err    error
}

// Start starts a process. The caller must call Stop.
func Start(s Spec) (*Server, error) {
	cmd := exec.Command(s.Path, s.Args...)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), s.Env...)
	if s.User != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.User}
	}
	out := &lines{onLine: s.Line}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Server{spec: s, cmd: cmd, lines: out, exited: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return p, nil
}

// Pid returns the process ID.
func (p *Server) Pid() int { return p.cmd.Process.Pid }

// Exited returns a channel that is closed when the process exits for any reason.
func (p *Server) Exited() <-chan struct{} { return p.exited }

// stopTimeout is how long a server may take to shut down before it is killed.
const stopTimeout = 30 * time.Second

// Stop sends the shutdown signal, and kills the process if it does not exit in time.
func (p *Server) Stop() {
	stop := p.spec.Stop
	if stop == nil {
		stop = syscall.SIGTERM
	}
	p.cmd.Process.Signal(stop) // fails only if the process has exited
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
		p.cmd.Process.Kill()
		<-p.exited
	}
}

// Kill terminates the process immediately, simulating a crash.
func (p *Server) Kill() {
	p.cmd.Process.Kill() // fails only if the process has exited
	<-p.exited
}

// Failure returns an error with the exit status and the last lines of output.
func (p *Server) Failure() error {
	return fmt.Errorf("%s exited (%v); output: %s", p.spec.Path, p.err, p.lines.last())
}

// lines splits output into lines and keeps the last ones.
type lines struct {
	mu      sync.Mutex
	partial []byte
	recent  []string
	onLine  func(string)
}

const maxRecentLines = 8

var _ io.Writer = (*lines)(nil)

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partial = append(l.partial, b...)
	for {
		line, rest, ok := bytes.Cut(l.partial, []byte("\n"))
		if !ok {
			return len(b), nil
		}
		l.add(string(line))
		l.partial = slices.Clone(rest)
	}
}

func (l *lines) add(line string) {
	l.recent = append(l.recent, line)
	if len(l.recent) > maxRecentLines {
		l.recent = l.recent[1:]
	}
	if l.onLine != nil {
		l.onLine(line)
	}
}

func (l *lines) last() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.recent, "\n")
}

// The ports of FreePort lie between those of Gesta's tests and the ephemeral range. The kernel could give an ephemeral
// port to an outgoing connection before the server binds it.
const firstPort, portCount = 32000, 768

var (
	portOffset = rand.Int64N(portCount) // keeps concurrent processes apart
	portsTried atomic.Int64
)

// FreePort returns a free loopback port. It cycles through the ports, so that servers that start together get different
// ones.
func FreePort() (port int, err error) {
	for range portCount {
		port = firstPort + int((portOffset+portsTried.Add(1))%portCount)
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			return port, l.Close()
		}
	}
	return 0, fmt.Errorf("no free port between %d and %d: %w", firstPort, firstPort+portCount-1, err)
}
