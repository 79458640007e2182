//go:build unix

package wrap

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestMain makes the test's executable act as the server when the launcher runs it.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "gesta" {
		reportSignals()
	}
	os.Exit(m.Run())
}

// reportSignals prints each signal and each line of input. It exits with 7 after SIGTERM.
func reportSignals() {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			fmt.Println(lines.Text())
		}
	}()
	fmt.Println(os.Getpid())
	for s := range signals {
		fmt.Println(s)
		if s == syscall.SIGTERM {
			os.Exit(7)
		}
	}
}

// launcher is a running launcher, which leads its own process group as it would in a terminal.
type launcher struct {
	*exec.Cmd
	t      *testing.T
	input  io.Writer
	output *bufio.Reader
	server int // process ID
}

func startLauncher(t *testing.T, program string) *launcher {
	t.Helper()
	output, outputWriter, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	l := &launcher{Cmd: exec.Command(program), t: t, output: bufio.NewReader(output)}
	l.Stdout, l.Stderr = outputWriter, outputWriter
	l.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if l.input, err = l.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := l.Start(); err != nil {
		t.Fatal(err)
	}
	outputWriter.Close()
	t.Cleanup(func() {
		output.Close()
		if t.Failed() {
			_ = syscall.Kill(-l.Process.Pid, syscall.SIGKILL) // the group may be empty
		}
	})
	if err := output.SetReadDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := fmt.Fscanln(l.output, &l.server); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l *launcher) signal(pid int, s syscall.Signal) {
	l.t.Helper()
	if err := syscall.Kill(pid, s); err != nil {
		l.t.Fatal(err)
	}
}

func (l *launcher) expect(want string) {
	l.t.Helper()
	if got, err := l.output.ReadString('\n'); got != want+"\n" {
		l.t.Fatalf("the server printed %q (%v), want %q", got, err, want)
	}
}

// expectEnd waits until both processes have exited, and checks the remaining output and the launcher's status.
func (l *launcher) expectEnd(wantOutput, wantStatus string) {
	l.t.Helper()
	rest, err := io.ReadAll(l.output)
	if err != nil || strings.TrimSpace(string(rest)) != wantOutput {
		l.t.Fatalf("the server printed %q (%v), want %q", rest, err, wantOutput)
	}
	if err := l.Wait(); fmt.Sprint(err) != wantStatus {
		l.t.Errorf("the launcher ended with %v, want %s", err, wantStatus)
	}
}

// awaitForwarding returns when the launcher has started its watchdog.
func (l *launcher) awaitForwarding() {
	l.t.Helper()
	l.signal(l.Process.Pid, syscall.SIGHUP)
	l.expect("hangup")
}

func TestLauncher(t *testing.T) {
	p := describe(t)
	p.Binaries, p.Local = []Binary{{host, os.Args[0]}}, true
	write(t, p)
	dir := filepath.Join(t.TempDir(), "my project")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(p.To + "/*.tgz")
	npmInstall(t, dir, serveRegistry(t, t.TempDir()), files...)

	for name, test := range map[string]func(*launcher){
		"input reaches the server": func(l *launcher) {
			fmt.Fprintln(l.input, "select 1")
			l.expect("select 1")
			l.signal(l.server, syscall.SIGTERM)
			l.expectEnd("terminated", "exit status 7")
		},
		"each signal to the launcher is forwarded": func(l *launcher) {
			for range 2 {
				l.signal(l.Process.Pid, syscall.SIGINT)
				l.expect("interrupt")
			}
			l.signal(l.Process.Pid, syscall.SIGTERM)
			l.expectEnd("terminated", "exit status 7")
		},
		"each Ctrl-C arrives once": func(l *launcher) {
			for range 2 {
				l.signal(-l.Process.Pid, syscall.SIGINT)
				l.expect("interrupt")
				l.signal(l.Process.Pid, syscall.SIGINT) // the copy from `npm run`
			}
			l.signal(l.Process.Pid, syscall.SIGTERM)
			l.expectEnd("terminated", "exit status 7")
		},
		"the signal that kills the server also kills the launcher": func(l *launcher) {
			l.signal(l.server, syscall.SIGKILL)
			l.expectEnd("", "signal: killed")
		},
		"the server does not outlive a killed launcher": func(l *launcher) {
			l.signal(l.Process.Pid, syscall.SIGKILL)
			l.expectEnd("", "signal: killed")
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := startLauncher(t, dir+"/node_modules/.bin/gesta")
			l.awaitForwarding()
			test(l)
		})
	}
}
