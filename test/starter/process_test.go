//go:build unix

package starter

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gesta-db/gesta/test/testkit"
)

// A process is a command that runs in the background. It has its own session, which identifies its descendants even
// after their parents have exited.
type process struct {
	t      *testing.T
	pid    int
	log    string
	exited chan struct{}
}

// start runs a shell command until it is interrupted, or the test ends.
func (p *project) start(script string, env ...string) *process {
	p.t.Helper()
	log, err := os.Create(filepath.Join(p.t.TempDir(), "output"))
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	cmd := p.command("exec "+script, env...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	running := &process{t: p.t, pid: cmd.Process.Pid, log: log.Name(), exited: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // an interrupted application chooses its own exit code
		close(running.exited)
	}()
	p.t.Cleanup(func() {
		for pid := range running.survivors() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if p.t.Failed() {
			p.t.Logf("output of %s:\n%s", script, running.output())
		}
	})
	return running
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log) // a missing file reads as no output
	return string(text)
}

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// await waits for a condition, which may require the process to start or reload. It fails at once if the process exits.
func (p *process) await(description string, condition func() bool) {
	p.t.Helper()
	isMet := testkit.PollFor(testkit.StartTimeout, func() bool {
		if p.hasExited() {
			p.t.Fatalf("the process exited while the test waited for: %s", description)
		}
		return condition()
	})
	if !isMet {
		p.t.Fatalf("timed out after %v waiting for: %s", testkit.StartTimeout, description)
	}
}

// awaitOutput waits until the process has printed a text.
func (p *process) awaitOutput(text string) {
	p.t.Helper()
	p.await("the output "+text, func() bool { return strings.Contains(p.output(), text) })
}

// interrupt signals the process group as Ctrl-C does, and checks that no process remains.
func (p *process) interrupt() {
	p.t.Helper()
	if err := syscall.Kill(-p.pid, syscall.SIGINT); err != nil {
		p.t.Fatal(err)
	}
	if !testkit.Poll(func() bool { return p.hasExited() && len(p.survivors()) == 0 }) {
		p.t.Fatalf("these processes remain after Ctrl-C: %v", p.survivors())
	}
}

// survivors returns the command line of each process in the session, except for zombies.
func (p *process) survivors() map[int]string {
	out, err := exec.Command("ps", "-A", "-o", "pid=,stat=,args=").Output()
	if err != nil {
		p.t.Fatal(err)
	}
	found := map[int]string{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		pid, _ := strconv.Atoi(fields[0])
		if session, err := unix.Getsid(pid); err == nil && session == p.pid && fields[1][0] != 'Z' {
			found[pid] = strings.Join(fields[2:], " ")
		}
	}
	return found
}
