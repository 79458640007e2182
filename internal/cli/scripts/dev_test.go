package scripts

import (
	"bufio"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"
)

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

func TestDevLeavesNoNodeBehindWhenItIsKilled(t *testing.T) {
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
