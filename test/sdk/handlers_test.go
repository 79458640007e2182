//go:build unix

package sdk

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/testbin"
	"github.com/gesta-db/gesta/internal/testkit"
)

// root is the repository root.
var root, _ = filepath.Abs("../..") // fails only if the working directory was removed

// language holds the commands that install and run one language's example. Each takes the installation directory.
type language struct {
	name       string
	needs      []string
	installCmd func(dir string) *exec.Cmd
	handler    func(dir string) *exec.Cmd
	search     func(dir string) *exec.Cmd // the read side, without arguments
	tests      func(dir string) *exec.Cmd
}

func languages() []language {
	return []language{
		{
			name: "python", needs: []string{"python3"},
			installCmd: func(dir string) *exec.Cmd { return exec.Command("sh", root+"/examples/python/install.sh", dir) },
			handler: func(dir string) *exec.Cmd {
				return withEnv(exec.Command(dir+"/venv/bin/python", root+"/examples/python/handler.py"), "PYTHONPATH="+dir+"/stubs", "PYTHONDONTWRITEBYTECODE=1")
			},
			search: func(string) *exec.Cmd { return exec.Command("python3", root+"/examples/python/search.py") },
			tests: func(dir string) *exec.Cmd {
				c := exec.Command(dir+"/venv/bin/python", "-m", "unittest", "-q", "test_account")
				c.Dir = root + "/examples/python"
				return withEnv(c, "PYTHONDONTWRITEBYTECODE=1")
			},
		},
		{
			name: "typescript", needs: []string{"node", "npm"},
			installCmd: func(dir string) *exec.Cmd {
				return exec.Command("sh", root+"/examples/typescript/install.sh", dir)
			},
			handler: func(dir string) *exec.Cmd {
				return withEnv(exec.Command("node", dir+"/out/src/handler.js"), "GESTA_PROTO="+dir+"/proto")
			},
			search: func(dir string) *exec.Cmd { return exec.Command("node", dir+"/out/src/search.js") },
			tests:  func(dir string) *exec.Cmd { return exec.Command("node", "--test", dir+"/out/src") },
		},
	}
}

func withEnv(c *exec.Cmd, env ...string) *exec.Cmd {
	c.Env = append(os.Environ(), env...)
	return c
}

func TestHandlers(t *testing.T) {
	for _, l := range languages() {
		t.Run(l.name, func(t *testing.T) {
			dir := l.install(t)
			t.Run("own tests", func(t *testing.T) {
				if out, err := l.tests(dir).CombinedOutput(); err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
			})
			t.Run("conformance", func(t *testing.T) { l.testConformance(t, dir) })
			t.Run("server", func(t *testing.T) { l.testWithServer(t, dir) })
		})
	}
}

// install installs the example's dependencies and returns their directory, or skips the test.
func (l language) install(t *testing.T) string {
	t.Helper()
	testkit.Slow(t, "installs the example's dependencies")
	for _, tool := range l.needs {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip("missing program: " + tool)
		}
	}
	cache := os.Getenv("EXAMPLES_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			t.Skip("no cache directory; set EXAMPLES_CACHE: ", err)
		}
		cache = filepath.Join(user, "gesta", "examples")
	}
	dir := filepath.Join(cache, l.name)
	began := time.Now()
	if out, err := l.installCmd(dir).CombinedOutput(); err != nil {
		t.Skipf("cannot install the %s handler's dependencies into %s: %v\n%s", l.name, dir, err, out)
	}
	t.Logf("installed in %s (%v)", dir, time.Since(began).Round(time.Millisecond))
	return dir
}

// start runs a handler until the test ends, then checks that it exits cleanly on SIGTERM.
func (l language) start(t *testing.T, dir, addr string) {
	t.Helper()
	cmd := l.handler(dir)
	cmd.Env = append(cmd.Env, "GESTA_ADDR="+addr)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		timeout := time.NewTimer(15 * time.Second)
		defer timeout.Stop()
		select {
		case err := <-exited:
			if err != nil {
				t.Errorf("the handler exited with %v", err)
			}
		case <-timeout.C:
			t.Error("the handler did not exit after SIGTERM")
			_ = cmd.Process.Kill()
			<-exited
		}
		if t.Failed() {
			t.Logf("handler output:\n%s", out.String())
		}
	})
}

// everyState is a script for an optional feature that the examples implement: returning the state after each event.
const everyState = `
> {"tasks": [{"id": 1, "kind": "account", "key": "eve", "session": 1, "base": "TASK_BASE_COLD", "state_at": 1, "every_state": true, "commands": [{"name": "Open", "payload": {"data": {"owner": "Eve"}}}, {"name": "Deposit", "payload": {"data": {"amount": 5}}}, {"name": "Withdraw", "payload": {"data": {"amount": 5}}}, {"name": "Close"}]}]}
< {"task_id": 1, "decisions": [{"acceptance": {"state": {"data": {"owner": "Eve"}, "revision": 1}}}, {"acceptance": {"state": {"data": {"balance": 5}, "revision": 2}}}, {"acceptance": {"state": {"revision": 3}}}, {"acceptance": {"state": {"data": {"owner": "Eve"}}, "delete": true}}]}
`

func (l language) testConformance(t *testing.T, dir string) {
	server, err := conformance.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	server.Timeout = testkit.Timeout // the first step includes the startup of the interpreter
	l.start(t, dir, server.Addr())
	scripts, err := conformance.Scripts()
	if err != nil {
		t.Fatal(err)
	}
	every, err := conformance.Parse("every state", everyState)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range append(scripts, every) {
		if err := server.Play(t.Context(), s); err != nil {
			t.Fatal(err) // later scripts would run against a different connection
		}
	}
}

// testWithServer runs the handler against a real server.
func (l language) testWithServer(t *testing.T, dir string) {
	addr, _ := startServer(t)
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	l.start(t, dir, addr)
	execute := func(command, data, id string) (client.Outcome, error) {
		return c.Execute(t.Context(), client.Command{Kind: "account", Key: "ann", Name: command, ID: id, Payload: client.Payload{Data: []byte(data)}})
	}
	type summary struct{ Balance, Available int }
	for _, s := range []struct {
		command, data, id string
		want              summary
	}{
		{"Open", `{"owner":"Ann","limit":100}`, "", summary{0, 100}},
		{"Deposit", `{"amount":50}`, "d-1", summary{50, 150}},
		{"Hold", `{"id":"h","amount":30}`, "", summary{50, 120}},
		{"Deposit", `{"amount":50}`, "d-1", summary{50, 150}},
		{"Capture", `{"id":"h"}`, "", summary{20, 120}},
	} {
		out, err := execute(s.command, s.data, s.id)
		var got summary
		if err == nil {
			err = out.Reply.Into(&got)
		}
		if err != nil || got != s.want {
			t.Fatalf("%s %s: %+v %v", s.command, s.data, got, err)
		}
	}
	_, err = execute("Withdraw", `{"amount":121}`, "")
	if no := client.RejectionOf(err); no == nil || no.Code != "insufficient_funds" || no.Details["available"] != "120" {
		t.Errorf("%v", err)
	}
	then, err := c.State(t.Context(), "account", "ann", client.AtRevision(3))
	var state struct {
		Balance int
		Holds   map[string]int
	}
	if err == nil {
		err = json.Unmarshal(then.Data, &state)
	}
	if err != nil || state.Balance != 50 || state.Holds["h"] != 30 {
		t.Errorf("%+v %v", state, err)
	}
}

// startServer runs the real binary on a new data directory until the test ends.
func startServer(t *testing.T) (grpc, http string) {
	t.Helper()
	grpc, http = testkit.FreeAddr(t), testkit.FreeAddr(t)
	cmd := withEnv(exec.Command(build(t)+"/gesta", "serve", "--data", filepath.Join(t.TempDir(), "data")),
		"GESTA_GRPC="+grpc, "GESTA_HTTP="+http, "GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB")
	log := &readyLog{ready: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	select {
	case <-log.ready:
	case <-ctx.Done():
		t.Fatalf("the server is not ready; output:\n%s", log)
	}
	return grpc, http
}

// readyLog collects a server's log and closes ready when the server logs that it is ready.
type readyLog struct {
	mu    sync.Mutex
	text  strings.Builder
	once  sync.Once
	ready chan struct{}
}

var readyLine = regexp.MustCompile(`"msg":"ready"|msg=ready`)

func (l *readyLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.Write(b)
	if readyLine.MatchString(l.text.String()) {
		l.once.Do(func() { close(l.ready) })
	}
	return len(b), nil
}

func (l *readyLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// build builds the binary and the Go examples, once for all tests, and returns their directory.
func build(t *testing.T) string {
	t.Helper()
	testkit.Slow(t, "installs and runs the examples in every language")
	testbin.Build(t, "examples/bank")
	testbin.Build(t, "examples/search")
	return filepath.Dir(testbin.Gesta(t))
}
