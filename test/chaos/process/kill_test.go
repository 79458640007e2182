package process

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// killRounds is how often the server is killed. It is enough to hit every phase of a batch without making the test
// slow.
const killRounds = 12

// TestAcknowledgedWritesSurviveKill repeatedly kills the real binary under load, on one data directory. Every
// acknowledged event must end up at its acknowledged position, exactly once and in each client's order, and gesta check
// must pass.
func TestAcknowledgedWritesSurviveKill(t *testing.T) {
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	bin := testbin.Gesta(t)
	data := filepath.Join(t.TempDir(), "data")
	acked := map[string]ack{}
	rng := testkit.Random
	for round := range killRounds {
		s := serve(t, bin, data)
		load(t, s, round, acked, time.Duration(50+rng.IntN(250))*time.Millisecond)
	}
	s := serve(t, bin, data)
	verify(t, s.addr, acked)
	s.end(t, os.Interrupt)
	if out, err := exec.Command(bin, "check", data).CombinedOutput(); err != nil {
		t.Fatalf("gesta check: %v\n%s", err, out)
	}
}

// ack is the acknowledged position of an event.
type ack struct {
	key              string
	revision, offset uint64
}

// server is a running gesta serve process.
type server struct {
	cmd  *exec.Cmd
	addr string // gRPC address
	http string
	log  *strings.Builder
	done chan struct{}
}

// serve starts a server and waits until it logs that it is ready.
func serve(t testing.TB, bin, data string, more ...string) *server {
	t.Helper()
	args := append([]string{"serve", "--data", data, "--http", "127.0.0.1:0", "--log-format", "json"}, more...)
	if len(more) == 0 {
		args = append(args, "--grpc", "127.0.0.1:0")
	}
	s := &server{cmd: exec.Command(bin, args...), log: &strings.Builder{}, done: make(chan struct{})}
	out, err := s.cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.cmd.Process.Kill(); <-s.done })
	ready := make(chan [2]string, 1)
	go s.follow(out, ready)
	select {
	case at := <-ready:
		s.addr, s.http = at[0], at[1]
	case <-s.done:
		t.Fatalf("the server exited:\n%s", s.log)
	case <-time.After(testkit.Timeout):
		t.Fatalf("the server is not ready:\n%s", s.log)
	}
	return s
}

// follow collects the server's log, and sends the addresses from its "ready" line.
func (s *server) follow(out io.Reader, ready chan<- [2]string) {
	defer close(s.done)
	defer s.cmd.Wait()
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		var line struct{ Msg, GRPC, HTTP string }
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Msg == "ready" {
			ready <- [2]string{line.GRPC, line.HTTP}
		}
		s.log.WriteString(lines.Text() + "\n")
	}
}

func (s *server) end(t testing.TB, signal os.Signal) {
	t.Helper()
	if err := s.cmd.Process.Signal(signal); err != nil {
		t.Fatal(err)
	}
	select {
	case <-s.done:
	case <-time.After(testkit.Timeout):
		t.Fatalf("the server did not exit:\n%s", s.log)
	}
}

// load appends concurrently until it kills the server, and records the acknowledged events. Failed appends are ignored,
// because they may or may not have been written.
func load(t *testing.T, s *server, round int, acked map[string]ack, until time.Duration) {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{s.addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithCancel(t.Context())
	var mu sync.Mutex
	before := len(acked)
	var callers sync.WaitGroup
	for caller := range 16 {
		callers.Go(func() {
			key := fmt.Sprintf("caller-%d", caller)
			for n := 0; ctx.Err() == nil; n++ {
				id := fmt.Sprintf("%d-%d-%d", round, caller, n)
				res, err := c.Append(ctx, client.Append{Topic: "kill", Key: key, Events: []client.Event{{ID: id, Type: "Acknowledged", Data: []byte(`{}`)}}})
				if err != nil {
					return
				}
				mu.Lock()
				acked[id] = ack{key: key, revision: res.Streams[0].LastRevision, offset: res.Streams[0].LastOffset}
				mu.Unlock()
			}
		})
	}
	testkit.Eventually(t, "an append is acknowledged", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(acked) > before
	})
	<-time.After(until)
	s.end(t, os.Kill)
	cancel()
	callers.Wait()
}

// verify reads the whole log and checks it against the acknowledgments.
func verify(t *testing.T, addr string, acked map[string]ack) {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	seen := map[string]bool{}
	revisions := map[string]uint64{}
	offset := uint64(0)
	r := c.Read(t.Context(), client.ShardScope(1), client.ReadOptions{})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		offset++
		revisions[e.Key]++
		if e.Offset != offset || e.Revision != revisions[e.Key] {
			t.Fatalf("event %s has offset %d and revision %d, want %d and %d", e.ID, e.Offset, e.Revision, offset, revisions[e.Key])
		}
		if seen[e.ID] {
			t.Fatalf("event %s is duplicated", e.ID)
		}
		seen[e.ID] = true
		if a, ok := acked[e.ID]; ok && (a.key != e.Key || a.revision != e.Revision || a.offset != e.Offset) {
			t.Fatalf("event %s was acknowledged as %+v and is at revision %d, offset %d", e.ID, a, e.Revision, e.Offset)
		}
	}
	for id, a := range acked {
		if !seen[id] {
			t.Fatalf("event %s was acknowledged as %+v and is lost", id, a)
		}
	}
	if len(acked) < killRounds {
		t.Fatalf("only %d events were acknowledged; too few for a meaningful test", len(acked))
	}
	t.Logf("%d rounds: %d acknowledged, %d in the log", killRounds, len(acked), len(seen))
}
