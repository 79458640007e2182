//go:build unix

package writeside

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// python runs the programs of the Python test application.
type python struct{ dir, installed string }

// installPython installs the application's dependencies, or skips the test.
func installPython(t *testing.T) python {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this machine has no python3")
	}
	cache := os.Getenv("EXAMPLES_CACHE")
	if cache == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			t.Skip("no cache directory to install into; set EXAMPLES_CACHE: ", err)
		}
		cache = filepath.Join(user, "gesta", "examples")
	}
	dir, err := filepath.Abs("testdata/python")
	if err != nil {
		t.Fatal(err)
	}
	p := python{dir, filepath.Join(cache, "chief-of-state")}
	if out, err := exec.Command("sh", filepath.Join(dir, "install.sh"), p.installed).CombinedOutput(); err != nil {
		t.Skipf("cannot install the application's dependencies into %s: %v\n%s", p.installed, err, out)
	}
	return p
}

func (p python) command(program string, args ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(p.installed, "venv", "bin", "python"), append([]string{filepath.Join(p.dir, program)}, args...)...)
	c.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(p.installed, "stubs"), "PYTHONDONTWRITEBYTECODE=1")
	return c
}

// startServer runs a program until the test ends, and returns the port that it prints.
func (p python) startServer(t *testing.T, program string) (port int) {
	t.Helper()
	c := p.command(program)
	c.Stderr = os.Stderr
	out, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill(); _ = c.Wait() })
	lines := bufio.NewScanner(out)
	lines.Scan()
	if port, err = strconv.Atoi(lines.Text()); err != nil {
		t.Fatalf("%s printed %q", program, lines.Text())
	}
	return port
}

// TestPythonApplication runs a Python write handler and client with their own generated stubs, over gRPC and then HTTP.
func TestPythonApplication(t *testing.T) {
	testkit.Slow(t, "installs a Python application")
	p := installPython(t)
	t.Run("gRPC", func(t *testing.T) {
		conn := startWith(t, settings("127.0.0.1", p.startServer(t, "handler.py")))
		if out, err := p.command("client.py", conn.Target()).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	t.Run("HTTP", func(t *testing.T) {
		s := settings("127.0.0.1", p.startServer(t, "webhandler.py"))
		s.WriteSide.HTTP = true
		conn := startWith(t, s)
		if out, err := p.command("webclient.py", conn.web).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
}
