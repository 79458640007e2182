package http

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testkit"
)

// A follow over HTTPS, which uses HTTP/2, survives being idle for longer than the write timeout.
func TestIdleFollowOverHTTPS(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		const answerTime = 50 * time.Millisecond
		f := openWith(t, Settings{WriteTimeout: answerTime}, "a")
		server := &httptest.Server{Listener: testkit.Listen(t, ""), Config: &http.Server{Handler: f.server}}
		server.EnableHTTP2, server.Config.WriteTimeout = true, answerTime
		server.StartTLS()
		server.Client().Transport.(*http.Transport).DialContext = dialContext(t)
		defer server.Close()
		for _, accept := range []string{typeNDJSON, typeSSE} {
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			r, _ := http.NewRequestWithContext(ctx, "GET", server.URL+"/v1/topics/a/events?follow=true&from=end", nil)
			r.Header.Set("Accept", accept)
			resp, err := server.Client().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			if resp.ProtoMajor != 2 {
				t.Fatal("the connection does not use HTTP/2")
			}
			silence := time.NewTimer(4 * answerTime)
			<-silence.C
			f.must(t, "/v1/streams/a/k/events", events)
			lines := bufio.NewScanner(resp.Body)
			for lines.Scan() && !strings.Contains(lines.Text(), `"OrderPlaced"`) {
			}
			if !strings.Contains(lines.Text(), `"OrderPlaced"`) {
				t.Errorf("%s: stream ended after being idle: %v", accept, lines.Err())
			}
			cancel()
			_ = resp.Body.Close()
		}
	})
}

// Any status other than 200 closes an EventSource permanently, so retryable errors are sent in the stream.
func TestRetryableErrorsKeepEventSourceOpen(t *testing.T) {
	f := open(t, "a")
	starting := New(Options{Gateway: f.gw, Logger: slog.New(slog.DiscardHandler)})
	req := func(method, path, accept string) response {
		r := httptest.NewRequest(method, path, nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		starting.ServeHTTP(w, r)
		return response{w.Result(), w.Body.String()}
	}
	for _, path := range []string{"/v1/topics/a/events", "/v1/streams/a/k/events", "/v1/shards/1/events"} {
		a := req("GET", path, typeSSE)
		if a.StatusCode != 200 || a.Header.Get("Content-Type") != typeSSE || !strings.HasPrefix(a.body, "retry: 2000\n\nevent: problem\ndata: {") || !strings.Contains(a.body, `"code":"unavailable"`) {
			t.Errorf("%s: %d %s", path, a.StatusCode, a.body)
		}
		if a := req("GET", path, typeNDJSON); a.StatusCode != 503 {
			t.Errorf("%s as lines: %d %s", path, a.StatusCode, a.body)
		}
	}
	if a := req("GET", "/v1/topics", typeSSE); a.StatusCode != 503 {
		t.Errorf("a list: %d", a.StatusCode)
	}
	f.server.Open(f.gw)
	wantProblem(t, f.do("GET", "/v1/topics/a/events?from=nowhere", "", "Accept", typeSSE), 400, "invalid", "from")
}

// A follow of a topic that does not exist yet waits for it and misses no events.
func TestFollowWaitsForTopic(t *testing.T) {
	f := open(t)
	address := f.listen(t)
	for _, query := range []string{"", "?from=end"} {
		topic := "new" + strings.TrimPrefix(query, "?from=")
		s := subscribe(t, address+"/v1/topics/"+topic+"/events"+query, "")
		f.must(t, "/v1/streams/"+topic+"/k/events", events)
		if e, ok := s.next(); !ok || !strings.Contains(e.data, `"revision":1,`) {
			t.Errorf("%s: %+v", query, e)
		}
		s.close()
	}
	resp, err := http.Get(address + "/v1/topics/later/events?follow=true")
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != 400 { // a page cannot be combined with follow
		t.Errorf("a page: %d", resp.StatusCode)
	}
	for _, path := range []string{"/v1/streams/none/k/events", "/v1/entities/none/k/events"} {
		if p, a := f.page(t, path); len(p.Events) != 0 || p.Empty != noEvents || a.Header.Get("Etag") != `"0"` {
			t.Errorf("%s: %s", path, a.body)
		}
	}
}

// A client that reads the response only after sending its whole body still receives it.
func TestErrorReachesClientStillSending(t *testing.T) {
	f := open(t, "a")
	address := strings.TrimPrefix(f.listen(t), "http://")
	body := strings.Repeat("x", 12<<20)
	for request, want := range map[string]int{
		"POST /v1/streams/a/k/events": 413, "POST /none": 404, "PUT /v1/streams/a/k/events": 405,
	} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		_, err = io.WriteString(conn, request+" HTTP/1.1\r\nHost: here\r\nContent-Type: application/json\r\nContent-Length: 12582912\r\n\r\n"+body)
		if err != nil {
			t.Errorf("%s: while sending: %v", request, err)
		}
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil || resp.StatusCode != want {
			t.Errorf("%s: %+v, %v", request, resp, err)
		}
		_ = conn.Close()
	}
}

// With HTTP/2, one connection carries all of a client's requests, so an error must not close it.
func TestErrorKeepsHTTP2Connection(t *testing.T) {
	var connections atomic.Int32
	server := httptest.NewUnstartedServer(open(t, "a").server)
	server.EnableHTTP2 = true
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			connections.Add(1)
		}
	}
	server.StartTLS()
	defer server.Close()
	for range 5 {
		resp, err := server.Client().Post(server.URL+"/none", typeJSON, strings.NewReader(events))
		if err != nil || resp.ProtoMajor != 2 || resp.StatusCode != http.StatusNotFound {
			t.Fatalf("%+v, %v", resp, err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("5 refusals took %d connections", n)
	}
}

// A client that sends Expect: 100-continue gets its error immediately.
func TestExpectContinue(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := open(t, "a")
		conn, err := testkit.Dialer(t)(t.Context(), strings.TrimPrefix(f.listen(t), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(5 * time.Second)) // shorter than the read timeout
		_, _ = io.WriteString(conn, "POST /v1/commits HTTP/1.1\r\nHost: here\r\nExpect: 100-continue\r\nContent-Length: 99999999\r\n\r\n")
		if resp, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil || resp.StatusCode != 413 && resp.StatusCode != 415 {
			t.Errorf("%+v, %v", resp, err)
		}
	})
}

// Paging ends in both directions, even for clients that compute their own starting points.
func TestPaginationTerminates(t *testing.T) {
	f := open(t)
	fill(t, f, 2)
	for path, want := range map[string]int{"/v1/streams/a/x/events": 2, "/v1/shards/1/events": 4, "/v1/topics/a/events": 4} {
		for _, direction := range []string{"forwards", "backwards"} {
			next := path + "?limit=1&direction=" + direction
			seen := 0
			for ; next != "" && seen < 10; seen++ {
				p, _ := f.page(t, next)
				next = p.Next
			}
			if seen != want {
				t.Errorf("%s %s: %d pages, want %d", path, direction, seen, want)
			}
		}
	}
	for _, path := range []string{"/v1/streams/a/x/events?direction=backwards&from=0", "/v1/shards/1/events?direction=backwards&from=0", "/v1/streams/a/x/events?from=3"} {
		if p, a := f.page(t, path); len(p.Events) != 0 || p.Next != "" || p.Empty != noEvents {
			t.Errorf("%s: %s", path, a.body)
		}
	}
}

// An empty page reports whether its filter excluded every event.
func TestEmptyPageReason(t *testing.T) {
	f := open(t, "empty")
	fill(t, f, 1)
	for path, want := range map[string]string{
		"/v1/topics/a/events?type=OrderPlacd": noMatch, "/v1/topics/empty/events?type=One": noEvents, "/v1/topics/a/events?type=One": "",
		"/v1/streams/a/x/events?where=data>5": noMatch, "/v1/streams/a/none/events?where=data>5": noEvents, "/v1/streams/none/x/events?type=One": noEvents,
		"/v1/topics/a/events?from=end&type=One": noEvents, "/v1/topics/a/events?direction=backwards&tag=x": noMatch, "/v1/shards/1/events?key_prefix=z": noMatch,
	} {
		if p, a := f.page(t, path); p.Empty != want {
			t.Errorf("%s: %q, want %q: %s", path, p.Empty, want, a.body)
		}
	}
}

// electingShard is a shard whose reads block until a leader is elected.
type electingShard struct {
	*gatewaytest.Shard
	elected chan struct{}
}

func (s electingShard) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	select {
	case <-s.elected:
		return s.Shard.Read(ctx, spec)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A follow receives its headers before there is a leader, and continues once there is one.
func TestHeadersAreSentBeforeLeaderElection(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := limits.Default()
		shard := electingShard{gatewaytest.NewShard(), make(chan struct{})}
		f := openOver(t, Settings{Heartbeat: 20 * time.Millisecond}, shard, &l, "a")
		s := subscribe(t, f.listen(t)+"/v1/topics/a/events", "")
		defer s.close()
		if e, ok := s.next(); !ok || !e.comment {
			t.Fatalf("%+v", e)
		}
		close(shard.elected)
		for e, ok := s.next(); e.name != "live"; e, ok = s.next() {
			if !ok {
				t.Fatal("the stream ended")
			}
		}
	})
}
