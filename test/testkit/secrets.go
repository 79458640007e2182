package testkit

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

// leakedLines holds the log lines that contained a secret, with the secret redacted.
var leakedLines struct {
	sync.Mutex
	lines []string
}

// maxLeakedLines limits leakedLines, because every test may log the same line.
const maxLeakedLines = 20

// secretScanner is a writer that scans log lines for secrets.
type secretScanner struct{ to io.Writer }

// Write implements io.Writer.
func (s secretScanner) Write(line []byte) (int, error) {
	if secret.Match(line) {
		leakedLines.Lock()
		if len(leakedLines.lines) < maxLeakedLines {
			leakedLines.lines = append(leakedLines.lines, string(secret.ReplaceAll(line, []byte("***"))))
		}
		leakedLines.Unlock()
	}
	return s.to.Write(line)
}

// ScannedLogger returns a debug-level logger that writes to w and records every line that contains a secret.
func ScannedLogger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(secretScanner{w}, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// RunAndCheckLogs runs a package's tests and returns the exit code. The run fails if a ScannedLogger saw a secret.
func RunAndCheckLogs(m *testing.M) int {
	code := m.Run()
	leakedLines.Lock()
	defer leakedLines.Unlock()
	for _, line := range leakedLines.lines {
		fmt.Fprint(os.Stderr, "a secret was logged: ", line)
		code = max(code, 1)
	}
	return code
}
