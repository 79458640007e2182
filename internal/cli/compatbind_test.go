package cli

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/compatcmd"
	"github.com/gesta-db/gesta/test/testkit"
)

// sharedLog is a log that one goroutine reads while a server writes to it.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// A mode that is bound to the loopback address opens no other port and does not warn about exposure.
func TestModesBoundToLoopback(t *testing.T) {
	for _, mode := range []string{"goethe", "chief-of-state --probes 0.0.0.0:0"} {
		ctx, stop := context.WithCancel(t.Context())
		var log sharedLog
		args := append(strings.Fields("as "+mode+" --bind 127.0.0.1 --grpc 127.0.0.1:0 --http 127.0.0.1:0 --data"), t.TempDir())
		ended := make(chan int, 1)
		go func() {
			ended <- Run(ctx, args, Environment{Env: command.Env{Out: io.Discard, Err: &log, Environ: []string{"PORT=0", "PROMETHEUS_PORT=0", "COS_PORT=0"}}})
		}()
		testkit.Eventually(t, "the node is ready", func() bool { return len(ended) > 0 || strings.Contains(log.String(), `"msg":"ready"`) })
		stop()
		code, text := <-ended, log.String()
		if code != 0 || strings.Contains(text, "without TLS") || strings.Count(text, `"msg":"listening"`) < 2 ||
			strings.Contains(text, `"addr":"[::]`) || strings.Contains(text, `"addr":"0.0.0.0`) {
			t.Errorf("%s ended with %d:\n%s", mode, code, text)
		}
	}
}

func TestModeBinding(t *testing.T) {
	for _, c := range []struct {
		bind, want string
		warns      bool
	}{
		{"", ":1337", true}, {"10.0.0.7", "10.0.0.7:1337", true}, {"localhost", "localhost:1337", false},
		{"::1", "[::1]:1337", false}, {"[::1]", "[::1]:1337", false},
	} {
		addr, disabled := ":1337", ""
		if err := (&compatcmd.ModeBinding{Bind: c.bind}).Rebind(&addr, &disabled); err != nil || addr != c.want || disabled != "" {
			t.Errorf("--bind %s gives %q and %q, %v", c.bind, addr, disabled, err)
		}
		var log bytes.Buffer
		compatcmd.LogPlaintext(slog.New(slog.NewTextHandler(&log, nil)), "Goethe", addr, disabled)
		if strings.Contains(log.String(), "level=WARN") != c.warns {
			t.Errorf("--bind %s logs %s", c.bind, &log)
		}
	}
	if err := (&compatcmd.ModeBinding{Bind: "127.0.0.1:1337"}).Rebind(); err == nil {
		t.Error("an address with a port was accepted")
	}
}
