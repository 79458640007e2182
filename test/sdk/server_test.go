//go:build unix

package sdk

import (
	"context"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// startServer runs the real binary on a new data directory until the test ends. env overrides its settings.
func startServer(t *testing.T, env ...string) (grpc, http string) {
	t.Helper()
	return startServerOf(t, build(t)+"/gesta", env...)
}

// startServerOf is like startServer, but runs the given binary.
func startServerOf(t *testing.T, program string, env ...string) (grpc, http string) {
	t.Helper()
	grpc, http = testkit.FreeAddr(t), testkit.FreeAddr(t)
	cmd := withEnv(exec.Command(program, "serve", "--data", filepath.Join(t.TempDir(), "data"), "--grpc", grpc, "--http", http),
		"GESTA_LIMITS_COMMIT_BYTES=2MiB", "GESTA_LIMITS_COMMIT_EVENTS=256", "GESTA_LIMITS_SEGMENT_BYTES=16MiB")
	cmd = withEnv(cmd, env...)
	log := &readyLog{ready: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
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
