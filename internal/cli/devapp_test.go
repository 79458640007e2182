//go:build unix

package cli

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// project is a directory in which a test runs gesta dev.
type project struct {
	t   *testing.T
	dir string
}

func newProject(t *testing.T) project {
	testkit.Slow(t, "starts nodes as processes")
	t.Parallel()
	p := project{t, filepath.Join(t.TempDir(), "my shop")}
	if err := os.Mkdir(p.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p project) write(name, text string) {
	p.t.Helper()
	// A process that another test forks would inherit the open file, which then could not be executed.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	file := filepath.Join(p.dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
		p.t.Fatal(err)
	}
}

func (p project) has(name string) bool {
	_, err := os.Stat(filepath.Join(p.dir, name))
	return err == nil
}

// command returns a command that runs in the project, in a session of its own and without a terminal.
func (p project) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "GESTA_DEV_GRPC=127.0.0.1:0", "GESTA_DEV_HTTP=127.0.0.1:0", "GESTA_DEV_PEER=127.0.0.1:0",
		"GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return cmd
}

// transcript collects the output of a process and of all its descendants.
type transcript struct {
	t     *testing.T
	mu    sync.Mutex
	text  bytes.Buffer
	read  int           // the end of the last match of expect
	ended chan struct{} // closed when no process has the output open
}

func newTranscript(t *testing.T, output io.ReadCloser) *transcript {
	s := &transcript{t: t, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		_, _ = io.Copy(s, output) // a terminal reports its end as an error
	}()
	t.Cleanup(func() { output.Close() })
	return s
}

func (s *transcript) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *transcript) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *transcript) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// expect waits for a text that follows the previously expected one.
func (s *transcript) expect(text string) {
	s.t.Helper()
	testkit.Poll(func() bool { return s.hasEnded() || strings.Contains(s.String()[s.read:], text) })
	at := strings.Index(s.String()[s.read:], text)
	if at < 0 {
		s.t.Fatalf("expected %q after byte %d of:\n%s", text, s.read, s)
	}
	s.read += at + len(text)
}

// process is a command that a test has started.
type process struct {
	*transcript
	cmd *exec.Cmd
}

// launch starts a command, closes the file that it inherits, and collects what it writes to output.
func launch(t *testing.T, cmd *exec.Cmd, inherited, output *os.File) process {
	t.Helper()
	if err := errors.Join(cmd.Start(), inherited.Close()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it has exited unless the test failed
		_ = cmd.Wait()
	})
	return process{newTranscript(t, output), cmd}
}

func (p project) start(cmd *exec.Cmd) process {
	p.t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		p.t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = w, w
	return launch(p.t, cmd, w, r)
}

func (p project) dev(args ...string) process {
	p.t.Helper()
	return p.start(p.command("gesta", append([]string{"dev"}, args...)...))
}

func (p process) signal(sig os.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil {
		p.t.Fatal(err)
	}
}

// expectExit checks the exit code, that no descendant is left, and that the output has the strings in this order.
func (p process) expectExit(code int, texts ...string) {
	p.t.Helper()
	if !testkit.Poll(p.hasEnded) {
		p.t.Fatalf("a process is still running:\n%s", p)
	}
	_ = p.cmd.Wait() // the error only repeats the exit code
	if got := p.cmd.ProcessState.ExitCode(); got != code {
		p.t.Fatalf("exit code %d, want %d:\n%s", got, code, p)
	}
	for _, text := range texts {
		p.expect(text)
	}
}

func TestDevRunsApplication(t *testing.T) {
	p := newProject(t)
	cmd := p.command("gesta", "dev", "--", "sh", "-c", `read line; echo "$line $1 [$GESTA_TOKEN$GESTA_DATA] $OWN"
		gesta append orders/1 Placed {} && gesta timers advance 1h && gesta whoami && exit 7`, "sh", "--help, me")
	cmd.Env = append(cmd.Env, "GESTA_ADDR=127.0.0.1:1", "GESTA_TOKEN=secret", "GESTA_DATA=other", "GESTA_CONFIG=missing.yaml", "OWN=kept")
	cmd.Stdin = strings.NewReader("typed\n")
	first := p.start(cmd)
	first.expectExit(7, "console at http://127.0.0.1:", "data in gesta-dev/single", "typed --help, me [] kept", "advanced the clock", "admin")
	if strings.Contains(first.String(), "level=") || p.has("other") {
		t.Errorf("the node logged to the terminal, or used GESTA_DATA:\n%s", first)
	}
	log, err := os.ReadFile(filepath.Join(p.dir, "gesta-dev", "single.log"))
	if err != nil || !bytes.Contains(log, []byte("refold=true")) || !bytes.Contains(log, []byte("msg=stopped")) {
		t.Errorf("expected the log of a node that refolds and has stopped; got %v:\n%s", err, log)
	}
	p.dev("--logs", "--nodes=1", "--", "sh", "-c", "gesta read orders; kill -KILL $$").expectExit(128+9, "msg=ready", "Placed")
}

// drainingChild is a grandchild of gesta dev that outlives its parent, and needs the node while it stops.
const drainingChild = `#!/bin/sh
trap 'gesta append orders/1 Drained {} && echo drained; exit' INT TERM HUP
echo serving
while :; do sleep 1; done
`

func TestDevForwardsSignals(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) { // as under nohup; a child would inherit that, but it does not inherit a handler
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(sig.String(), func(t *testing.T) {
			p := newProject(t)
			p.write("child", drainingChild)
			dev := p.dev("--", "sh", "-c", "./child; echo unreachable")
			dev.expect("serving")
			dev.signal(sig)
			dev.expectExit(128+int(sig), "drained")
		})
	}
}

func TestDevStopsProcessesThatOutliveCommand(t *testing.T) {
	p := newProject(t)
	p.write("child", drainingChild)
	p.dev("--", "sh", "-c", "{ ./child >output & }; until grep -qs serving output; do sleep 0.1; done").expectExit(0)
	if output, err := os.ReadFile(filepath.Join(p.dir, "output")); !bytes.Contains(output, []byte("drained")) {
		t.Errorf("expected the child to drain; got %v: %s", err, output)
	}
}

const stubbornApplication = `trap "" TERM; sleep 1000 & echo serving; wait`

func TestDevKillsApplicationAtSecondSignal(t *testing.T) {
	dev := newProject(t).dev("--", "sh", "-c", stubbornApplication)
	dev.expect("serving")
	testkit.Eventually(t, "gesta dev exits", func() bool {
		_ = dev.cmd.Process.Signal(syscall.SIGTERM) // it may have exited
		return dev.hasEnded()
	})
	dev.expectExit(128 + 9)
}

func TestDevKillsApplicationAfterTimeout(t *testing.T) {
	testkit.Long(t, "waits for the timeout")
	dev := newProject(t).dev("--", "sh", "-c", stubbornApplication)
	dev.expect("serving")
	dev.signal(syscall.SIGTERM)
	dev.expectExit(128 + 9)
}

func TestDevReset(t *testing.T) {
	p := newProject(t)
	p.write("gesta-dev/n1/node.yaml", "")
	p.write("stale", "#!/moved/bin/python\n")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()

	running := p.dev("--reset", "--", "sh", "-c", "gesta append orders/1 Placed {} && echo serving && exec sleep 1000")
	running.expect("serving")
	p.dev("--", "true").expectExit(4, "in use", "--data")
	p.dev("--reset", "--", "true").expectExit(4, "in use", "--data")
	running.signal(syscall.SIGTERM)
	running.expectExit(128 + 15)

	p.dev("--reset", "--", "no-such-program").expectExit(6, "no-such-program")
	p.dev("--reset", "--", "./stale").expectExit(6, "interpreter")
	p.dev("--reset", "--http", taken.Addr().String(), "--", "true").expectExit(4, "in use", "--http")
	p.dev("--", "gesta", "read", "orders").expectExit(0, "Placed")

	p.dev("--reset", "--", "gesta", "read", "orders").expectExit(6, "not_found")
	leftovers, _ := filepath.Glob(filepath.Join(p.dir, "gesta-dev", "reset-*"))
	if len(leftovers) > 0 || !p.has("gesta-dev/n1/node.yaml") {
		t.Errorf("expected only the node's directory to be deleted, and no leftovers; got %v", leftovers)
	}

	p.write("notes/single/todo.txt", "")
	p.dev("--reset", "--data", "notes", "--", "true").expectExit(2, "todo.txt")
	if !p.has("notes/single/todo.txt") {
		t.Error("--reset deleted a directory that is not a node's")
	}
}

func TestDevRejectsCommandLine(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "unused")
	for _, c := range []struct {
		args   []string
		code   int
		remedy string
	}{
		{[]string{"--reset"}, 2, "gesta dev --reset -- COMMAND"},
		{[]string{"--refold", "--"}, 2, "gesta serve --refold"},
		{[]string{"--nodes=3", "--", "true"}, 2, "omit --nodes"},
		{[]string{"--peer=127.0.0.1:0", "--", "true"}, 2, "omit --peer"},
		{[]string{"uvicorn", "app:app", "--reload"}, 2, "gesta dev -- uvicorn app:app --reload"},
		{[]string{"--rest", "--", "true"}, 2, "unknown flag --rest"},
		{[]string{"--", "npm run dev"}, 6, "separate argument"},
		{[]string{"--", "./doc.go"}, 2, "make it executable"},
	} {
		o := runCommand(t, false, nil, append([]string{"dev", "--data", dir, "--grpc=127.0.0.1:0", "--http=127.0.0.1:0"}, c.args...)...)
		if o.code != c.code || !strings.Contains(o.err, c.remedy) {
			t.Errorf("%q: exit code %d, %s; want %d and %q", c.args, o.code, o.err, c.code, c.remedy)
		}
	}
	if _, err := os.Stat(dir); err == nil {
		t.Error("a rejected command line created the directory")
	}
}
