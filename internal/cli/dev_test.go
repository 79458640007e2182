package cli

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cli/command"
)

func TestDevNamesTheAddressThatIsInUse(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	addr, dir := taken.Addr().String(), t.TempDir()
	was := `[{"id":"n1","grpc":"` + addr + `","http":"127.0.0.1:0","peer":"127.0.0.1:0"}]`
	if err := os.WriteFile(filepath.Join(dir, "nodes.json"), []byte(was), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--data", filepath.Join(dir, "new"), "--grpc", addr}, {"--data", dir}} {
		o := runCommand(t, false, strings.NewReader(""), append([]string{"dev", "--nodes", "1"}, args...)...)
		if o.code != 4 || !strings.Contains(o.err, addr) || strings.Contains(o.out, "ready") {
			t.Errorf("%v: exit code %d, %s%s", args, o.code, o.out, o.err)
		}
	}
}

// TestMain lets the test binary act as gesta, for the nodes that gesta dev starts.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(Main(os.Args[1:], Process("v0.0.0-test")))
	}
	os.Exit(m.Run())
}

func TestDevCommands(t *testing.T) {
	t.Setenv("GESTA_LIMITS_COMMIT_BYTES", "2MiB")
	t.Setenv("GESTA_LIMITS_COMMIT_EVENTS", "256")
	t.Setenv("GESTA_LIMITS_SEGMENT_BYTES", "16MiB")
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var out, fault bytes.Buffer
	w := World{Env: command.Env{In: strings.NewReader("kill 1\nstart 1\nstop 1\nstart 1\nstart 2\nstatus\nquit\n"), Out: &out, Err: &fault, Width: 80, Environ: os.Environ(), Program: program}}
	args := []string{"dev", "--nodes=1", "--data=" + t.TempDir(), "--grpc=127.0.0.1:0", "--http=127.0.0.1:0", "--peer=127.0.0.1:0"}
	if code := Run(t.Context(), args, w); code != 0 {
		t.Fatalf("exit code %d\n%s%s", code, &out, &fault)
	}
	rest := out.String()
	for _, want := range []string{"Console: http://127.0.0.1:", "1 node is ready", "n1 was killed", "n1 is ready again", "n1 has stopped", "n1 is ready again", `node "2" not found`, "n1 is running"} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, &out)
		}
		rest = after
	}
}
