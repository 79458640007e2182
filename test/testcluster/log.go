package testcluster

import (
	"os"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/test/testkit"
)

// reportedLines is the number of log lines that a failed test prints for each node.
const reportedLines = 30

// Log returns what the node has logged in all its runs, unless an option replaced its logger.
func (n *Node) Log() string {
	n.log.mu.Lock()
	defer n.log.mu.Unlock()
	return n.log.text.String()
}

// reportLog prints the end of the log if the test has failed, or all of it if GESTA_TEST_LOG is set.
func (n *Node) reportLog() {
	text := n.Log()
	if os.Getenv("GESTA_TEST_LOG") == "" {
		if !n.t.Failed() {
			return
		}
		lines := strings.SplitAfter(text, "\n")
		text = strings.Join(lines[max(len(lines)-1-reportedLines, 0):], "")
	}
	n.t.Logf("log of node %q (TEST_SEED=%d):\n%s", n.Name, testkit.Seed(), text)
}

type logBuffer struct {
	mu     sync.Mutex
	text   strings.Builder
	paused bool
}

func (l *logBuffer) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paused {
		return len(line), nil
	}
	return l.text.Write(line)
}

// pause records a reason, and discards all lines until resume is called.
func (l *logBuffer) pause(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text.WriteString(reason + "\n")
	l.paused = true
}

func (l *logBuffer) resume() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.paused = false
}
