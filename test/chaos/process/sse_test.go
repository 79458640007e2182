package process

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
)

// TestServerSentEventsResumeAfterRestarts follows a shard with Last-Event-ID, like a browser, across graceful restarts
// and a kill under load. Every event, including every acknowledged one, must arrive exactly once and in order.
func TestServerSentEventsResumeAfterRestarts(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	bin := testbin.Gesta(t)
	data := filepath.Join(t.TempDir(), "data")
	f := &follower{}
	acked := &tally{}
	for _, end := range []os.Signal{os.Interrupt, os.Kill, os.Interrupt} {
		s := serve(t, bin, data)
		stop := acked.appends(t, s.addr)
		f.follow(t, s, f.offset+200, end)
		stop()
	}
	s := serve(t, bin, data)
	last := lastOffset(t, s.addr)
	f.follow(t, s, last, os.Interrupt)
	if f.offset != last || acked.last > last || acked.n == 0 {
		t.Fatalf("followed up to %d of %d; %d were acknowledged, the last at %d", f.offset, last, acked.n, acked.last)
	}
	t.Logf("%d events over 3 restarts, %d acknowledged", f.offset, acked.n)
}

// tally counts acknowledged appends.
type tally struct {
	mu   sync.Mutex
	n    int
	last uint64
}

// appends appends concurrently until stop is called.
func (a *tally) appends(t *testing.T, addr string) (stop func()) {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	for caller := range 4 {
		callers.Go(func() {
			for ctx.Err() == nil {
				res, err := c.Append(ctx, client.Append{Topic: "sse", Key: fmt.Sprint(caller), Events: []client.Event{{Type: "T", Data: []byte(`{}`)}}})
				if err != nil {
					return
				}
				a.mu.Lock()
				a.n++
				a.last = max(a.last, res.Streams[0].LastOffset)
				a.mu.Unlock()
			}
		})
	}
	return func() { cancel(); callers.Wait(); c.Close() }
}

// follower tracks the last event ID, like a browser's EventSource.
type follower struct {
	lastID string
	offset uint64
}

// follow resumes from the last event ID. At offset until, it signals the server, and keeps reading until both the
// stream and the server have ended.
func (f *follower) follow(t *testing.T, s *server, until uint64, signal os.Signal) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.http+"/v1/shards/1/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Accept", "text/event-stream")
	if f.lastID != "" {
		q.Header.Set("Last-Event-ID", f.lastID)
	}
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(q)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("GET: %s", resp.Status)
	}
	signalled := false
	lines, block := bufio.NewScanner(resp.Body), []string{}
	for lines.Scan() {
		if lines.Text() != "" {
			block = append(block, lines.Text())
			continue
		}
		f.dispatch(t, block)
		block = block[:0]
		if !signalled && f.offset >= until {
			signalled = true
			if err := s.cmd.Process.Signal(signal); err != nil {
				t.Fatal(err)
			}
		}
	}
	if !signalled {
		t.Fatalf("the stream ended at offset %d: %v", f.offset, lines.Err())
	}
	select {
	case <-s.done:
	case <-ctx.Done():
		t.Fatalf("the server did not exit:\n%s", s.log)
	}
}

// dispatch handles one complete event. An event that a broken connection truncated is never dispatched.
func (f *follower) dispatch(t *testing.T, block []string) {
	t.Helper()
	name, data := "", ""
	for _, line := range block {
		field, value, _ := strings.Cut(line, ": ")
		switch field {
		case "id":
			f.lastID = value
		case "event":
			name = value
		case "data":
			data = value
		}
	}
	if name != "" || data == "" {
		return
	}
	var e struct{ Offset uint64 }
	if err := json.Unmarshal([]byte(data), &e); err != nil {
		t.Fatal(err)
	}
	if e.Offset != f.offset+1 {
		t.Fatalf("offset %d was followed by offset %d", f.offset, e.Offset)
	}
	f.offset = e.Offset
}

// lastOffset returns the offset of the shard's latest event.
func lastOffset(t *testing.T, addr string) uint64 {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	r := c.Read(t.Context(), client.ShardScope(1), client.ReadOptions{Backwards: true, Limit: 1})
	defer r.Close()
	e, err := r.Next()
	if err != nil {
		t.Fatal(err)
	}
	return e.Offset
}
