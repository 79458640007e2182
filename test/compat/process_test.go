package compat

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// process is a running gesta server of any version.
type process struct {
	cmd        *exec.Cmd
	grpc, http string
}

// serve starts a server on free ports, and waits until it is ready.
func serve(t *testing.T, program, data string, flags ...string) *process {
	t.Helper()
	return start(t, program, nil, append([]string{"serve", "--data", data}, flags...)...)
}

// start runs a command that starts a server, with exactly the given environment, and waits until the server is ready.
func start(t *testing.T, program string, env []string, args ...string) *process {
	t.Helper()
	args = append(args, "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0", "--log-format", "json")
	p := &process{cmd: exec.Command(program, args...)}
	p.cmd.Env = append([]string{}, env...)
	log, err := p.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.cmd.Stdout = os.Stderr
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = p.cmd.Process.Kill(), p.cmd.Wait() }) // both fail if it has been stopped
	var logged []string
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		// The server logs the ports that it was assigned.
		var line struct{ GRPC, HTTP string }
		if json.Unmarshal(lines.Bytes(), &line) == nil && hasAssignedPort(line.GRPC) && hasAssignedPort(line.HTTP) {
			p.grpc, p.http = line.GRPC, line.HTTP
			go func() {
				for lines.Scan() { // a full pipe would block the server
				}
			}()
			p.awaitReady(t)
			return p
		}
		logged = append(logged, lines.Text())
	}
	t.Fatalf("%s exited before it was ready: %v\n%s", program, p.cmd.Wait(), strings.Join(logged, "\n"))
	return nil
}

func (p *process) awaitReady(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*testTimeout)
	defer cancel()
	until(t, ctx, "the server is ready", func() bool {
		response, err := http.Get("http://" + p.http + "/ready")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
}

func hasAssignedPort(addr string) bool {
	return strings.HasPrefix(addr, "127.0.0.1:") && addr != "127.0.0.1:0"
}

// stop shuts the server down gracefully, and kill simulates a crash.
func (p *process) stop(t *testing.T) { p.end(t, syscall.SIGTERM) }
func (p *process) kill(t *testing.T) { p.end(t, syscall.SIGKILL) }

func (p *process) end(t *testing.T, how os.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(how); err != nil {
		t.Fatal(err)
	}
	if _, err := p.cmd.Process.Wait(); err != nil {
		t.Fatal(err)
	}
}
