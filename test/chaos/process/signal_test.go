package process

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
)

func TestServerSurvivesClosedLogPipe(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGINT")
	}
	cmd := exec.Command(testbin.Gesta(t), "serve", "--data", filepath.Join(t.TempDir(), "data"), "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0")
	log, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(log); lines.Scan() && !strings.Contains(lines.Text(), `"msg":"ready"`); {
	}
	log.Close()
	if err := cmd.Process.Signal(os.Interrupt); err != nil { // makes the server write to its log
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("the server exited with %v", err)
	}
}
