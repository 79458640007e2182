package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// backgroundCommand is a command that runs in the background.
type backgroundCommand struct {
	out   *signalingWriter
	err   *signalingWriter
	ended chan int
}

func run(t *testing.T, in io.Reader, awaited string, args ...string) *backgroundCommand {
	t.Helper()
	r := &backgroundCommand{
		out: &signalingWriter{text: "specversion", seen: make(chan struct{})}, err: &signalingWriter{text: awaited, seen: make(chan struct{})},
		ended: make(chan int, 1),
	}
	go func() {
		r.ended <- Run(t.Context(), args, testEnvironment(t, in, r.out, r.err))
		if pipe, ok := in.(io.Closer); ok {
			_ = pipe.Close() // unblocks any writer
		}
	}()
	return r
}

func TestImportSurvivesServerRestart(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		server := testcluster.StartNode(t)
		in, feeder := io.Pipe()
		r := run(t, in, "created topic", "import", "-", "--topic", "t", "--addr", server.Config.GRPC)
		if _, err := io.Copy(feeder, numbered(3)); err != nil {
			t.Fatal(err)
		}
		<-r.err.seen
		waits := &signalingWriter{text: "gesta: ", seen: make(chan struct{})}
		r.err.forward(waits)
		server.Crash()
		line := `{"specversion":"1.0","source":"s","type":"Late","subject":"k"}` + "\n"
		if _, err := io.Copy(feeder, strings.NewReader(strings.Repeat(line, 3))); err != nil {
			t.Fatal(err)
		}
		<-waits.seen
		server.Start()
		if err := feeder.Close(); err != nil {
			t.Fatal(err)
		}
		if code := <-r.ended; code != 0 || !strings.Contains(r.err.String(), "t: 6 events imported, 0 already present") {
			t.Errorf("exit code %d: %s", code, r.err)
		}
		if output := r.err.String(); strings.Count(output, "gesta: ") != 1 {
			t.Errorf("one outage has more than one line: %s", output)
		}
	})
}

func TestFollowerWaitsForTopicAndServer(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		server := testcluster.StartNode(t)
		addr := server.Config.GRPC
		r := run(t, nil, "lost its connection", "read", "t", "--follow", "--from", "end", "--cursor", "c", "-o", "json", "--addr", addr)
		server.Settle() // the follower is waiting for the topic
		mustRun(t, false, nil, "append", "t/k", "First", "{}", "--addr", addr)
		<-r.out.seen
		limited := run(t, nil, "lost its connection", "read", "t", "--follow", "--timeout", "2s", "-o", "json", "--addr", addr)
		<-limited.out.seen
		server.Crash()
		<-r.err.seen
		if code := <-limited.ended; code != 4 || !strings.Contains(limited.err.String(), "timed out after 2s (--timeout)") {
			t.Errorf("the follower with --timeout exited with %d: %s", code, limited.err)
		}
		server.Start()
		second := &signalingWriter{text: "Second", seen: make(chan struct{})}
		r.out.forward(second)
		mustRun(t, false, nil, "append", "t/k", "Second", "{}", "--addr", addr)
		<-second.seen
	})
}

// forward copies all future writes to another writer.
func (w *signalingWriter) forward(to io.Writer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.next = to
}

func TestCursorAdvancesPastFilteredEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, numbered(20), "import", "-", "--topic", "t", "--addr", addr)
		for _, how := range [][]string{{"--type", "None"}, {"--from", "end"}, {"--type", "Counted", "--where", "data.n == 2"}} {
			mustRun(t, false, nil, append([]string{"read", "t", "--cursor", "c", "--addr", addr, "-o", "json"}, how...)...)
			if got := mustRun(t, false, nil, "cursors", "get", "c", "--addr", addr).out; !strings.Contains(got, "offset    22") { // with the import's two records
				t.Errorf("%v: %s", how, got)
			}
			mustRun(t, false, nil, "cursors", "delete", "c", "--addr", addr)
		}
	})
}
