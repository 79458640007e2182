package node

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"sync"
	"testing"
)

// secret matches Gesta tokens and JWTs.
var secret = regexp.MustCompile(`gesta_[a-z2-7]{20,}|eyJ[\w-]{8,}\.[\w-]{8,}`)

// leakedLines holds the log lines from any test in this package that contained a secret, with the secret redacted.
var spoken struct {
	sync.Mutex
	lines []string
}

// maxLeakedLines limits leakedLines, because every test may log the same line.
const mostSpoken = 20

// secretScanner is a writer that scans log lines for secrets.
type searched struct{ to io.Writer }

// Write implements io.Writer.
func (s searched) Write(line []byte) (int, error) {
	if secret.Match(line) {
		spoken.Lock()
		if len(spoken.lines) < mostSpoken {
			spoken.lines = append(spoken.lines, string(secret.ReplaceAll(line, []byte("***"))))
		}
		spoken.Unlock()
	}
	return s.to.Write(line)
}

// scannedLog returns the default logger for test nodes. It scans debug-level logs for secrets and discards them.
func searchedLog() Option {
	return WithLogger(slog.New(slog.NewTextHandler(searched{io.Discard}, &slog.HandlerOptions{Level: slog.LevelDebug})))
}

// TestMain fails the run if any test's node has logged a secret.
func TestMain(m *testing.M) {
	code := m.Run()
	spoken.Lock()
	defer spoken.Unlock()
	for _, line := range spoken.lines {
		fmt.Fprint(os.Stderr, "a secret was logged: ", line)
		code = max(code, 1)
	}
	os.Exit(code)
}
