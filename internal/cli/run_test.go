package cli

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// testServer starts a server for one test and returns its address.
func testServer(t *testing.T) string {
	t.Helper()
	n := newTestNode(t)
	n.Start()
	return n.Addr()
}

// testEnvironment returns the environment of a command that runs in this process, on the test's network.
func testEnvironment(t *testing.T, in io.Reader, out, err io.Writer) Environment {
	env := command.Env{In: in, Out: out, Err: err, Width: 80, Version: "v0.0.0-test", Dial: testkit.Dialer(t)}
	return Environment{Env: env}
}

// outcome is the exit code and output of a command line.
type outcome struct {
	code     int
	out, err string
}

// runCommand runs a command line in this process. If terminal is true, standard output is treated as a terminal.
func runCommand(t *testing.T, terminal bool, in io.Reader, args ...string) outcome {
	t.Helper()
	var out, err bytes.Buffer
	w := testEnvironment(t, in, &out, &err)
	w.OutTerminal = terminal
	code := Run(t.Context(), args, w)
	return outcome{code, out.String(), err.String()}
}

func mustRun(t *testing.T, terminal bool, in io.Reader, args ...string) outcome {
	t.Helper()
	o := runCommand(t, terminal, in, args...)
	if o.code != 0 {
		t.Fatalf("gesta %s: exit code %d\n%s", strings.Join(args, " "), o.code, o.err)
	}
	return o
}

// numbered returns n CloudEvents without IDs.
func numbered(n int) io.Reader {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, `{"specversion":"1.0","source":"s","type":"Counted","subject":"k%d","data":{"n":%d}}`+"\n", i%7, i)
	}
	return strings.NewReader(b.String())
}

func TestTerminalOutputIsPaged(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, numbered(250), "import", "-", "--topic", "t", "--addr", addr)

		first := mustRun(t, true, nil, "read", "t", "--addr", addr)
		if n := strings.Count(first.out, "\n"); n != display.PageRows+1 {
			t.Errorf("%d lines on a terminal, want a header and %d rows", n, display.PageRows)
		}
		_, token, found := strings.Cut(first.err, "--from ")
		token, _, _ = strings.Cut(token, " ")
		if !found || !strings.HasPrefix(token, "pos:") {
			t.Fatalf("no continuation hint: %q", first.err)
		}
		second := mustRun(t, true, nil, "read", "t", "--addr", addr, "--from", token)
		if !strings.Contains(second.out, "{\"n\":100}") || strings.Contains(second.out, "{\"n\":99}") {
			t.Errorf("the second page does not continue where the first ended:\n%.300s", second.out)
		}
		last := mustRun(t, true, nil, "read", "t", "--addr", addr, "--limit", "250")
		if strings.Count(last.out, "\n") != 251 || last.err != "" {
			t.Errorf("with --limit, got %d lines and note %q", strings.Count(last.out, "\n"), last.err)
		}
		if all := mustRun(t, false, nil, "read", "t", "--addr", addr); strings.Count(all.out, "\n") != 251 || all.err != "" {
			t.Errorf("in a pipe, got %d lines and note %q", strings.Count(all.out, "\n"), all.err)
		}
		if streams := mustRun(t, true, nil, "streams", "list", "t", "--addr", addr); strings.Count(streams.out, "\n") != 8 || streams.err != "" {
			t.Errorf("streams:\n%s%s", streams.out, streams.err)
		}
	})
}

func TestImportPreservesFileOrder(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, numbered(6000), "import", "-", "--topic", "t", "--addr", addr)
		got := mustRun(t, false, nil, "read", "t", "-o", "json", "--addr", addr)
		n := 0
		for lines := bufio.NewScanner(strings.NewReader(got.out)); lines.Scan(); n++ {
			if !strings.Contains(lines.Text(), fmt.Sprintf(`"data":{"n":%d}`, n)) {
				t.Fatalf("event %d is %s", n+1, lines.Text())
			}
		}
		if n != 6000 {
			t.Errorf("%d events", n)
		}
	})
}

func TestEventDataIsEscapedForTerminals(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		evil := "\x1b[31m\a\r\n\u009b2J\u202e"
		mustRun(t, false, strings.NewReader(evil), "append", "t/k"+"\u202e", "Red\u0085", "-", "--addr", addr, "--meta", "m=\x1b[0m")
		for _, args := range [][]string{{"read", "t"}, {"read", "t", "-o", "json"}, {"streams", "list", "t"}, {"streams", "list", "t", "-o", "json"},
			{"append", "t/\x1b[31m", "T\u202e", "--expect", "4"}, {"read", "\x1b[31m"}, {"\x1b[31m"}} {
			o := runCommand(t, true, nil, append(args, "--addr", addr)...)
			for _, line := range strings.Split(o.out+o.err, "\n") {
				if !usertext.IsVisible(line) {
					t.Errorf("gesta %q printed %q", args, line)
				}
			}
		}
	})
}

// outputFollower reads the output of a long-running command line by line.
type outputFollower struct {
	lines *bufio.Scanner
	end   context.CancelFunc
	done  chan int
}

func follow(t *testing.T, args ...string) *outputFollower {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r, w := io.Pipe()
	f := &outputFollower{lines: bufio.NewScanner(r), end: cancel, done: make(chan int, 1)}
	go func() {
		f.done <- Run(ctx, args, testEnvironment(t, nil, w, io.Discard))
		w.Close()
	}()
	t.Cleanup(cancel)
	return f
}

// next reads one line and checks that it contains text.
func (f *outputFollower) next(t *testing.T, text string) {
	t.Helper()
	if !f.lines.Scan() || !strings.Contains(f.lines.Text(), text) {
		t.Fatalf("got %q, want a line with %q", f.lines.Text(), text)
	}
}

func TestFollowPrintsEventsImmediately(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		add := func(n int) {
			mustRun(t, false, nil, "append", "t/k", "Counted", fmt.Sprintf(`{"n":%d}`, n), "--addr", addr)
		}
		for n := range 5 {
			add(n)
		}
		f := follow(t, "read", "t", "--tail", "2", "--follow", "--addr", addr)
		f.next(t, "offset")
		f.next(t, `{"n":3}`)
		f.next(t, `{"n":4}`)
		for n := 5; n < 8; n++ {
			add(n)
			f.next(t, fmt.Sprintf(`{"n":%d}`, n))
		}
		f.end()
		if code := <-f.done; code != 0 {
			t.Errorf("the interrupted follower exited with %d", code)
		}
	})
}

func TestFollowWaitsOnEmptyStream(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, nil, "topics", "create", "t", "--addr", addr)
		f := follow(t, "read", "t/k", "-o", "json", "--tail", "3", "-f", "--addr", addr)
		mustRun(t, false, nil, "append", "t/other", "No", "--addr", addr)
		mustRun(t, false, nil, "append", "t/k", "Yes", "--addr", addr)
		f.next(t, `"type":"Yes"`)
		f.end()
		if code := <-f.done; code != 0 {
			t.Errorf("ended with %d", code)
		}
	})
}

func TestMultiShardReadShowsShardColumn(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, nil, "shards", "add", "--addr", addr)
		mustRun(t, false, nil, "topics", "create", "t", "--partitions", "2", "--addr", addr)
		for n := range 6 {
			mustRun(t, false, nil, "append", fmt.Sprintf("t/k%d", n), "Counted", "{}", "--addr", addr)
		}
		for _, how := range [][]string{{"--by-time"}, {"--tail", "6"}} {
			rows := strings.Split(strings.TrimSpace(mustRun(t, true, nil, append([]string{"read", "t", "--addr", addr}, how...)...).out), "\n")
			shards := map[string]int{}
			for _, row := range rows[1:] {
				shards[strings.Fields(row)[0]]++
			}
			if !strings.HasPrefix(rows[0], "shard") || shards["1"] == 0 || shards["2"] == 0 || shards["1"]+shards["2"] != 6 {
				t.Errorf("%v: %q: %v", how, rows[0], shards)
			}
		}
		var keys []string
		for line := range strings.Lines(mustRun(t, false, nil, "read", "t", "--by-time", "-o", "json", "--addr", addr).out) {
			_, rest, _ := strings.Cut(line, `"subject":"`)
			keys = append(keys, rest[:2])
		}
		if got := strings.Join(keys, " "); got != "k0 k1 k2 k3 k4 k5" {
			t.Errorf("ordered by time, got %s", got)
		}
		if out := mustRun(t, true, nil, "read", "t/k1", "--addr", addr).out; strings.Contains(out, "shard") {
			t.Errorf("a stream is in one shard: %s", out)
		}
	})
}

func TestInterruptedImportReportsProgress(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		ctx, interrupt := context.WithCancel(t.Context())
		in, feeder := io.Pipe() // stays open, so the import is waiting for input when interrupted
		defer feeder.Close()
		stderr := &signalingWriter{text: "created topic", seen: make(chan struct{})}
		ended := make(chan int)
		var out bytes.Buffer
		go func() {
			ended <- Run(ctx, []string{"import", "-", "--topic", "t", "--addr", addr}, testEnvironment(t, in, &out, stderr))
		}()
		if _, err := io.Copy(feeder, numbered(3)); err != nil {
			t.Fatal(err)
		}
		<-stderr.seen
		interrupt()
		if code := <-ended; code != command.ExitInterrupted {
			t.Errorf("exit code %d", code)
		}
		if text := stderr.String(); !strings.Contains(text, "interrupted: run the same import again") || !strings.Contains(text, " imported, 0 already present") {
			t.Errorf("said %q", text)
		}
	})
}

// signalingWriter is a writer that signals when a given text has been written.
type signalingWriter struct {
	mu       sync.Mutex
	b        bytes.Buffer
	text     string
	seen     chan struct{}
	signaled bool
	next     io.Writer // receives a copy of later writes
}

func (w *signalingWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.b.Write(p)
	if w.next != nil {
		_, _ = w.next.Write(p)
	}
	if !w.signaled && strings.Contains(w.b.String(), w.text) {
		w.signaled = true
		close(w.seen)
	}
	return len(p), nil
}

func (w *signalingWriter) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.b.String()
}

func TestOversizedLineStopsImport(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		great := fmt.Sprintf(`{"specversion":"1.0","source":"s","type":"T","subject":"k","data":"%s"}`+"\n", strings.Repeat("x", 2<<20))
		lines := io.MultiReader(numbered(3), strings.NewReader(great), numbered(5))
		o := runCommand(t, false, lines, "import", "-", "--topic", "t", "--addr", addr)
		if o.code != 2 || !strings.Contains(o.err, "too_large: line 4 of standard input") {
			t.Errorf("exit code %d, %s", o.code, o.err)
		}
		if got := mustRun(t, false, nil, "read", "t", "-o", "json", "--addr", addr); strings.Count(got.out, "\n") != 3 {
			t.Errorf("%d events were written, want the 3 before the invalid line", strings.Count(got.out, "\n"))
		}
	})
}

func TestServerStopsOnSignalDuringStartup(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var stderr bytes.Buffer
	w := Environment{Env: command.Env{Out: io.Discard, Err: &stderr, Width: 80}}
	if code := Run(ctx, []string{"serve", "--data", filepath.Join(t.TempDir(), "data"), "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0"}, w); code != 0 {
		t.Errorf("exit code %d, output %s", code, &stderr)
	}
}

func TestImportIsIdempotentBeyondDeduplicationWindow(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newTestNode(t)
		n.Config.Limits.IDWindowEvents = 1000
		n.Start()
		load := func(topic string, lines io.Reader) string {
			return runCommand(t, false, lines, "import", "-", "--topic", topic, "--addr", n.Addr()).err
		}
		load("t", numbered(100))
		mustRun(t, false, nil, "append", "t/k1", "Else", "--addr", n.Addr())
		load("other", numbered(1000))

		if got := load("t", numbered(150)); !strings.Contains(got, "50 events imported, 100 already present") {
			t.Errorf("a longer file, after the deduplication window: %s", got)
		}
		event := `{"specversion":"1.0","id":"1","source":"s","type":"T","subject":"k1","data":%d}` + "\n"
		load("t", strings.NewReader(fmt.Sprintf(event, 1)))
		load("other", strings.NewReader(strings.ReplaceAll(fmt.Sprintf(event, 2), `"id":"1"`, `"id":"2"`)))
		load("third", numbered(1000))
		if got := load("t", strings.NewReader(fmt.Sprintf(event, 2))); !strings.Contains(got, `"1" and different content`) {
			t.Errorf("an old id with new content: %s", got)
		}
	})
}
