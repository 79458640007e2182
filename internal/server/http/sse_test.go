package http

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testkit"
)

// A reader that repeatedly disconnects and resumes from its last ID gets every event once, in order, during concurrent
// appends.
func TestStreamsAreResumed(t *testing.T) {
	const total = 200
	f := open(t, "a")
	address := f.listen(t)
	var appending sync.WaitGroup
	appending.Go(func() {
		for i := range total {
			f.must(t, fmt.Sprintf("/v1/streams/a/%d/events", i%7), fmt.Sprintf(`{"events":[{"type":"T%d","data":%d}]}`, i%2, i))
		}
	})
	defer appending.Wait()
	last, seen, connections := "", 0, 0
	for seen < total {
		s := subscribe(t, address+"/v1/topics/a/events", last)
		connections++
		for range 1 + connections%20 {
			e, ok := s.next()
			if !ok {
				t.Fatal("the stream ended by itself")
			}
			if e.id != "" {
				last = e.id
			}
			if e.data == "" || e.name != "" {
				continue
			}
			if seen++; !strings.HasPrefix(e.data, fmt.Sprintf(`{"offset":%d,`, seen)) {
				t.Fatalf("event %d is %s", seen, e.data)
			}
			if seen == total {
				break
			}
		}
		s.close()
	}
	t.Logf("%d events over %d connections", seen, connections)
}

func TestStreamSendsLiveEvent(t *testing.T) {
	f := open(t)
	fill(t, f, 1)
	s := subscribe(t, f.listen(t)+"/v1/streams/a/x/events", "")
	defer s.close()
	if e, _ := s.next(); !strings.Contains(e.data, `"id":"x0"`) || e.id == "" || e.name != "" {
		t.Fatalf("%+v", e)
	}
	live, _ := s.next()
	if live.name != "live" || live.data != fmt.Sprintf(`{"position":%q}`, live.id) {
		t.Fatalf("%+v", live)
	}
	fill(t, f, 1)
	if e, _ := s.next(); !strings.Contains(e.data, `"revision":2`) {
		t.Fatalf("%+v", e)
	}
}

// skippingShard is a shard whose reads become live, advance to offset 5 without an event, and then block.
type skippingShard struct{ *gatewaytest.Shard }

func (skippingShard) Read(context.Context, event.ReadSpec) (event.Reader, error) {
	return &skippingReader{}, nil
}

type skippingReader struct{ n int }

func (r *skippingReader) Next(ctx context.Context) (event.Batch, error) {
	at := position.Position{Shard: 1, History: gatewaytest.History, Offset: 4}
	switch r.n++; r.n {
	case 1:
		return event.Batch{Position: at, Live: true}, nil
	case 2:
		at.Offset++
		return event.Batch{Position: at}, nil
	}
	<-ctx.Done()
	return event.Batch{}, ctx.Err()
}

func (*skippingReader) Close() {}

// An idle stream gets heartbeats. If a filter has skipped events, the first heartbeat carries the position to resume
// from.
func TestHeartbeats(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := limits.Default()
		f := openOver(t, Settings{Heartbeat: 10 * time.Millisecond}, skippingShard{gatewaytest.NewShard()}, &l, "a")
		s := subscribe(t, f.listen(t)+"/v1/topics/a/events?type=Two", "")
		defer s.close()
		passed := position.Position{Shard: 1, History: gatewaytest.History, Offset: 5}
		for i, want := range []sseEvent{{comment: true, id: passed.String()}, {comment: true}, {comment: true}} {
			e, ok := s.next()
			if i == 0 && e.name == "live" {
				e, ok = s.next()
			}
			if !ok || e != want {
				t.Fatalf("%+v, want %+v", e, want)
			}
		}
	})
}

// Draining ends streams with a reason.
func TestDrainEndsStreams(t *testing.T) {
	f := open(t, "a")
	s := subscribe(t, f.listen(t)+"/v1/topics/a/events", "")
	defer s.close()
	if e, _ := s.next(); e.name != "live" || f.server.Streams() != 1 {
		t.Fatalf("%+v, %d open", e, f.server.Streams())
	}
	f.server.drain()
	if e, ok := s.next(); !ok || e.name != "problem" || !strings.Contains(e.data, `"reason":"draining"`) {
		t.Fatalf("%+v", e)
	}
	if e, ok := s.next(); ok {
		t.Fatalf("after the end: %+v", e)
	}
}

// A stream without follow sends an end event.
func TestStreamWithoutFollowEnds(t *testing.T) {
	f := open(t)
	fill(t, f, 2)
	address := f.listen(t)
	for query, want := range map[string]int{"?follow=false": 4, "?limit=3": 3, "?direction=backwards": 4} {
		s := subscribe(t, address+"/v1/topics/a/events"+query, "")
		n := 0
		for {
			e, ok := s.next()
			if !ok {
				t.Fatalf("%s: no end", query)
			}
			if e.name == "end" {
				break
			}
			n++
		}
		if _, more := s.next(); n != want || more {
			t.Errorf("%s: %d events, want %d; more after the end: %v", query, n, want, more)
		}
		s.close()
	}
}

// Timeouts apply to the request and to each chunk, not to a streaming response as a whole.
func TestStreamsOutliveTimeouts(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := openWith(t, Settings{HeaderTimeout: 30 * time.Millisecond, ReadTimeout: 30 * time.Millisecond, WriteTimeout: 60 * time.Millisecond, Heartbeat: 20 * time.Millisecond}, "a")
		s := subscribe(t, f.listen(t)+"/v1/topics/a/events", "")
		defer s.close()
		for range 10 {
			if _, ok := s.next(); !ok {
				t.Fatal("cut off")
			}
		}
		f.must(t, "/v1/streams/a/x/events", events)
		for {
			e, ok := s.next()
			if !ok {
				t.Fatal("cut off")
			}
			if strings.Contains(e.data, "OrderPlaced") {
				return
			}
		}
	})
}

// A body that never arrives times out.
func TestSlowBodies(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := openWith(t, Settings{ReadTimeout: 20 * time.Millisecond}, "a")
		address := f.listen(t)
		for path := range appendBodies {
			r, closeIt := newPipe()
			resp, err := newClient(t).Post(address+path, "application/json", r)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			closeIt()
			a := response{resp, string(body)}
			wantProblem(t, a, http.StatusRequestTimeout, "unavailable", "body")
			if reason := sharedContract().check(f.pattern(resp.Request), "POST", "application/json", "", false, a); reason != "" {
				t.Error(reason)
			}
		}
	})
}

// A request with a truncated body gets a response, whether or not the body is needed, and its connection is closed.
func TestTruncatedBodies(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := openWith(t, Settings{ReadTimeout: 20 * time.Millisecond}, "a")
		address := strings.TrimPrefix(f.listen(t), "http://")
		for request, want := range map[string]int{
			"POST /v1/commits": 408, "POST /v1/cluster/nodes/n1/drain": 204, "GET /v1/topics": 200, "GET /health": 200, "GET /none": 404,
			"GET /v1/topics/a/events?follow=true": 408,
		} {
			conn, err := testkit.Dialer(t)(t.Context(), address)
			if err != nil {
				t.Fatal(err)
			}
			_ = conn.SetDeadline(time.Now().Add(testTimeout))
			_, _ = io.WriteString(conn, request+" HTTP/1.1\r\nHost: here\r\nAccept: text/event-stream, */*\r\nContent-Type: application/json\r\nContent-Length: 10\r\n\r\n{")
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Errorf("%s: %v", request, err)
			} else if resp.StatusCode != want || !resp.Close {
				t.Errorf("%s: %d, want %d; closed: %v", request, resp.StatusCode, want, resp.Close)
			}
			_ = conn.Close()
		}
	})
}

// An irrelevant request body does not end a stream.
func TestStreamAfterRequestBody(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := openWith(t, Settings{ReadTimeout: 20 * time.Millisecond, Heartbeat: 20 * time.Millisecond}, "a")
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, "GET", f.listen(t)+"/v1/topics/a/events", strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Accept", "text/event-stream")
		resp, err := newClient(t).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		s := &sse{resp: resp, lines: bufio.NewScanner(resp.Body), cancel: cancel}
		for range 5 {
			if _, ok := s.next(); !ok {
				t.Fatal("cut off")
			}
		}
	})
}
