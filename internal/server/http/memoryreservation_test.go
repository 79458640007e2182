package http

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/test/testkit"
)

// openWithMemoryLimit returns a server with the smallest shared budgets: 8 MiB each for requests and responses.
func openWithMemoryLimit(t *testing.T) (*fixture, *gateway.Memory) {
	f := openWith(t, Settings{ReadTimeout: 200 * time.Millisecond}, "orders")
	m := gateway.NewMemory(0, f.limits)
	f.server.opts.Memory = m
	return f, m
}

// An announced body reserves no shared budget until it arrives.
func TestAnnouncedBodiesReserveNothing(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f, m := openWithMemoryLimit(t)
		address := f.listen(t)
		for range 5 {
			conn, err := testkit.Dialer(t)(t.Context(), strings.TrimPrefix(address, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_, err = fmt.Fprintf(conn, "POST /v1/streams/orders/a/events HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 4000000\r\n\r\n{")
			if err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait() // the server now waits for the bodies
		f.must(t, "/v1/streams/orders/a/events", `{"events":[{"type":"T","data":"`+strings.Repeat("x", 100_000)+`"}]}`)
		if used := m.Requests.Used(); used != 0 {
			t.Fatalf("%d bytes are reserved although no body arrived", used)
		}
	})
}

func TestSharedRequestBudget(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f, m := openWithMemoryLimit(t)
		address := f.listen(t)
		large := `{"events":[{"type":"T","data":"` + strings.Repeat("x", 100_000) + `"}]}`
		if err := m.Requests.Acquire(8 * limits.MiB); err != nil {
			t.Fatal(err)
		}
		post := func() (status int) {
			resp, err := newClient(t).Post(address+"/v1/streams/orders/a/events", "application/json", strings.NewReader(large))
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			return resp.StatusCode
		}
		if status := post(); status != 429 {
			t.Fatalf("a request beyond the shared budget got status %d", status)
		}
		m.Requests.Release(8 * limits.MiB)
		if status := post(); status != 201 || m.Requests.Used() != 0 {
			t.Fatalf("status %d, with %d bytes reserved", status, m.Requests.Used())
		}
	})
}

// When the shared budget is low, a page is shorter and links to the next.
func TestSharedResponseBudget(t *testing.T) {
	f, m := openWithMemoryLimit(t)
	for range 5 {
		f.must(t, "/v1/streams/orders/a/events", `{"events":[{"type":"T","data":"`+strings.Repeat("x", 400_000)+`"}]}`)
	}
	others := 8*limits.MiB - limits.MiB - 2*requestOverhead
	if err := m.Responses.Acquire(others); err != nil {
		t.Fatal(err)
	}
	p, _ := f.page(t, "/v1/streams/orders/a/events")
	if len(p.Events) != 3 || p.Next == "" {
		t.Fatalf("%d events, next %q", len(p.Events), p.Next)
	}
	if p, _ = f.page(t, p.Next); len(p.Events) != 2 || p.Next != "" {
		t.Fatalf("then %d events, next %q", len(p.Events), p.Next)
	}
	if err := m.Responses.Acquire(limits.MiB); err != nil {
		t.Fatal(err)
	}
	wantProblem(t, f.do("GET", "/v1/streams/orders/a/events", ""), 429, "busy", "")
	if m.Responses.Release(others + limits.MiB); m.Responses.Used() != 0 {
		t.Fatalf("%d bytes were not released", m.Responses.Used())
	}
}
