// Package candidate runs a handler program for a rehearsal. The program attaches to a loopback server that implements
// only Runtime.Attach and Builds.StartBuild, so it receives no commands and can write nothing through that address.
package candidate

import (
	"context"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

const (
	// stopTimeout is how long the program has to exit before it is killed.
	stopTimeout = 2 * time.Second
	// maxOutputBytes limits the retained output of the program. It fits a typical stack trace.
	maxOutputBytes = 4 << 10
)

// withheld lists the variables through which the CLI reaches the real server.
var withheld = []string{"GESTA_ADDR", "GESTA_TOKEN", "GESTA_TOKEN_FILE", "GESTA_CREDENTIALS", "GESTA_DATA", "GESTA_TLS_CA"}

// Environ returns the environment of a program that must use the server at addr instead of the user's own.
func Environ(environ []string, addr string) []string {
	environ = slices.DeleteFunc(slices.Clone(environ), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return slices.Contains(withheld, name)
	})
	return append(environ, "GESTA_ADDR="+addr)
}

// Process is a running candidate. It is safe for concurrent use.
type Process struct {
	*Server
	cmd    *exec.Cmd
	output tail
	exited chan struct{}
}

// Start runs a program in its own process group. timeout limits the wait for it to attach, and for each result. fail is
// called when the program exits or violates the protocol, and should cancel the calls in flight.
func Start(args, environ []string, timeout time.Duration, fail context.CancelCauseFunc) (*Process, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, errs.New(errs.Internal, "cannot listen for the candidate: %w", err)
	}
	p := &Process{Server: Serve(l, timeout, fail), cmd: exec.Command(args[0], args[1:]...), exited: make(chan struct{})}
	p.cmd.Env = append(Environ(environ, l.Addr().String()), "GESTA_REHEARSAL=1")
	p.cmd.Stdout = &p.output
	p.cmd.Stderr = &p.output
	p.cmd.SysProcAttr = localcluster.SysProcAttr()
	p.cmd.WaitDelay = time.Second // a child may keep the output open
	if err := p.cmd.Start(); err != nil {
		p.Stop()
		return nil, errs.New(errs.NotFound, "cannot start the candidate: %w", err)
	}
	go func() {
		defer close(p.exited)
		_ = p.cmd.Wait() // any exit is premature, whatever its status
		fail(errs.New(errs.Internal, "the candidate exited (%v)%s; it must serve its handlers until it is stopped",
			p.cmd.ProcessState, p.describeInterrupted()))
	}()
	return p, nil
}

// Close ends the program and its children.
func (p *Process) Close() {
	p.Stop()
	terminateGroup(p.cmd.Process)
	select {
	case <-p.exited:
	case <-time.After(stopTimeout):
	}
	killGroup(p.cmd.Process)
	<-p.exited
}

// Output returns the last lines that the program has printed. mayQuoteData is true once it has been sent a task.
func (p *Process) Output() (lines []string, mayQuoteData bool) {
	p.output.mu.Lock()
	defer p.output.mu.Unlock()
	lines = strings.FieldsFunc(string(p.output.text), func(r rune) bool { return r == '\n' || r == '\r' })
	return lines, p.lastTaskID.Load() > 0
}

// tail is a writer that retains the last maxOutputBytes.
type tail struct {
	mu   sync.Mutex
	text []byte
}

// Write implements io.Writer.
func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, b...)
	t.text = t.text[max(0, len(t.text)-maxOutputBytes):]
	return len(b), nil
}
