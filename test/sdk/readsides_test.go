//go:build unix

package sdk

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

const accountSearch = `
kind: subscription
name: account-search
topic: account
with_state: true
to: {consumers: {ack_timeout: 1s}}
`

func TestGoReadSide(t *testing.T) {
	testSearch(t, func() *exec.Cmd { return exec.Command(build(t) + "/search") })
}

// testSearch checks that a read side finds the right accounts after it is killed and restarted.
func testSearch(t *testing.T, search func() *exec.Cmd) {
	s := newShell(t)
	s.start(exec.Command(build(t)+"/bank", "serve"))
	bank := func(args ...string) { s.run(exec.Command(build(t)+"/bank", args...)) }
	bank("open", "ann", "Ann")
	bank("open", "bob", "Bob Hannigan")

	declaration := filepath.Join(s.dir, "search.yaml")
	if err := os.WriteFile(declaration, []byte(accountSearch), 0o600); err != nil {
		t.Fatal(err)
	}
	s.run(exec.Command(build(t)+"/gesta", "apply", declaration))
	expect := func(want string) {
		t.Helper()
		s.run(exec.Command(build(t)+"/gesta", "subscriptions", "wait", "account-search", "--timeout", testkit.Timeout.String()))
		if got := s.run(withArgs(search(), "find", "ANN")); got != want {
			t.Fatalf("found\n%swant\n%s", got, want)
		}
	}
	kill := s.start(withArgs(search(), "serve"))
	bank("deposit", "ann", "50", "d-1")
	expect("ann Ann 50\nbob Bob Hannigan 0\n")

	kill()
	bank("withdraw", "ann", "50", "w-1")
	bank("close", "ann")
	bank("deposit", "bob", "7", "d-2")
	kill = s.start(withArgs(search(), "serve"))
	expect("bob Bob Hannigan 7\n")

	// The read model can be deleted and rebuilt from the log.
	kill()
	kept, err := filepath.Glob(filepath.Join(s.dir, "accounts.*"))
	if err != nil || len(kept) == 0 {
		t.Fatal(kept, err)
	}
	for _, name := range kept {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	s.run(exec.Command(build(t)+"/gesta", "subscriptions", "restart", "account-search", "--yes"))
	s.start(withArgs(search(), "serve"))
	expect("bob Bob Hannigan 7\n")
}

func withArgs(cmd *exec.Cmd, args ...string) *exec.Cmd {
	cmd.Args = append(cmd.Args, args...)
	return cmd
}

// shell runs commands in a temporary directory against one server.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func newShell(t *testing.T) *shell {
	t.Helper()
	grpc, http := startServer(t)
	return &shell{t: t, dir: t.TempDir(), env: []string{"GESTA_ADDR=" + grpc, "GESTA_URL=http://" + http}}
}

// run runs a command and returns its output.
func (s *shell) run(cmd *exec.Cmd) string {
	s.t.Helper()
	cmd.Dir = s.dir
	out, err := withEnv(cmd, s.env...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return string(out)
}

// start runs a command until kill is called or the test ends.
func (s *shell) start(cmd *exec.Cmd) (kill func()) {
	s.t.Helper()
	log, err := os.CreateTemp(s.dir, "log")
	if err != nil {
		s.t.Fatal(err)
	}
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	if err := withEnv(cmd, s.env...).Start(); err != nil {
		s.t.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	s.t.Cleanup(func() {
		kill()
		if output, err := os.ReadFile(log.Name()); s.t.Failed() {
			s.t.Logf("output of %v:\n%s%v", cmd.Args, output, err)
		}
		log.Close()
	})
	return kill
}
