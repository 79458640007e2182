package cli

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cli/command"
)

func TestDevReportsAddressInUse(t *testing.T) {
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

func TestDevCommands(t *testing.T) {
	t.Setenv("GESTA_LIMITS_COMMIT_BYTES", "2MiB")
	t.Setenv("GESTA_LIMITS_COMMIT_EVENTS", "256")
	t.Setenv("GESTA_LIMITS_SEGMENT_BYTES", "16MiB")
	program, err := exec.LookPath("gesta")
	if err != nil {
		t.Fatal(err)
	}
	var out, fault bytes.Buffer
	w := Environment{Env: command.Env{In: strings.NewReader("kill 1\nstart 1\nstop 1\nstart 1\nstart 2\nstatus\nquit\n"), Out: &out, Err: &fault, Width: 80, Environ: os.Environ(), Program: program}}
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

const anyDevPorts = "--grpc=127.0.0.1:0 --http=127.0.0.1:0 --peer=127.0.0.1:0"

// devCommand returns a gesta dev command for one node on free ports.
func devCommand(t *testing.T, dir string) *exec.Cmd {
	t.Helper()
	program, err := exec.LookPath("gesta")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, append([]string{"dev", "--nodes=1", "--data=" + dir}, strings.Fields(anyDevPorts)...)...)
	cmd.Env = append(os.Environ(), "GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB")
	return cmd
}

func TestKilledDevLeavesNoProcesses(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux kills child processes when their parent exits")
	}
	dir := t.TempDir()
	cmd := devCommand(t, dir)
	keys, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer keys.Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	output := bufio.NewReader(out)
	first, _ := output.ReadString('\n')
	_, addr, _ := strings.Cut(first, "gRPC ")
	addr, _, _ = strings.Cut(addr, ",")
	for line := first; !strings.Contains(line, "is ready"); {
		if line, err = output.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	node, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if err := errors.Join(cmd.Process.Kill(), node.SetDeadline(time.Now().Add(10*time.Second))); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // the error only reports the kill
	if _, err := io.Copy(io.Discard, node); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the node is still running")
	}
}
