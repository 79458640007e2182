// Package process starts servers, measures their resource usage, and stops them by process ID.
package process

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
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
	spec  Spec
	cmd   *exec.Cmd
	lines *lines
	ended chan struct{}
	err   error
}

// Start starts a process. The caller must call Stop.
func Start(s Spec) (*Server, error) {
	cmd := exec.Command(s.Path, s.Args...)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), s.Env...)
	if s.User != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: s.User}
	}
	out := &lines{each: s.Line}
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Server{spec: s, cmd: cmd, lines: out, ended: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// Pid returns the process ID.
func (p *Server) Pid() int { return p.cmd.Process.Pid }

// Ended returns a channel that is closed when the process exits for any reason.
func (p *Server) Ended() <-chan struct{} { return p.ended }

// patience is how long a server may take to shut down before it is killed.
const patience = 30 * time.Second

// Stop sends the shutdown signal, and kills the process if it does not exit in time.
func (p *Server) Stop() {
	stop := p.spec.Stop
	if stop == nil {
		stop = syscall.SIGTERM
	}
	p.cmd.Process.Signal(stop) // fails only if the process has exited
	select {
	case <-p.ended:
	case <-time.After(patience):
		p.cmd.Process.Kill()
		<-p.ended
	}
}

// Kill terminates the process immediately, simulating a crash.
func (p *Server) Kill() {
	p.cmd.Process.Kill() // fails only if the process has exited
	<-p.ended
}

// Failure returns an error with the exit status and the last lines of output.
func (p *Server) Failure() error {
	return fmt.Errorf("%s exited (%v); output: %s", p.spec.Path, p.err, p.lines.last())
}

// lines splits output into lines and keeps the last ones.
type lines struct {
	mu   sync.Mutex
	part []byte
	kept []string
	each func(string)
}

const linesKept = 8

var _ io.Writer = (*lines)(nil)

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.part = append(l.part, b...)
	for {
		line, rest, ok := bytes.Cut(l.part, []byte("\n"))
		if !ok {
			return len(b), nil
		}
		l.keep(string(line))
		l.part = slices.Clone(rest)
	}
}

func (l *lines) keep(line string) {
	l.kept = append(l.kept, line)
	if len(l.kept) > linesKept {
		l.kept = l.kept[1:]
	}
	if l.each != nil {
		l.each(line)
	}
}

func (l *lines) last() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.kept, "\n")
}

// FreePort returns a free loopback port.
func FreePort() (int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}
