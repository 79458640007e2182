package client

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/gesta-db/gesta/test/testkit"
)

// logCounter collects log output and counts occurrences in it.
type logCounter struct {
	mu  sync.Mutex
	all bytes.Buffer
}

func (l *logCounter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.Write(b)
}

func (l *logCounter) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.all.String(), text)
}

func TestFollowSurvivesServerRestart(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newFake(t)
		f.fill("t", "a", 1)
		var log logCounter
		c := newClient(t, Options{Timeout: 20 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(&log, nil))}, f)
		r := c.Read(t.Context(), TopicScope("t"), ReadOptions{Follow: true})
		defer r.Close()
		if _, err := r.Next(); err != nil {
			t.Fatal(err)
		}
		next := make(chan error, 1)
		go func() {
			e, err := r.Next()
			if err == nil && e.Offset != 2 {
				err = errors.New("an event was lost or repeated")
			}
			next <- err
		}()
		f.server.Stop()
		select {
		case err := <-next:
			t.Fatalf("the read ended during the outage: %v", err)
		case <-time.After(10 * c.opts.Timeout):
		}
		f.fill("t", "a", 1)
		restartFake(t, f)
		if err := <-next; err != nil {
			t.Error(err)
		}
		if n := log.count("lost its connection"); n != 1 {
			t.Errorf("one outage is logged %d times", n)
		}
	})
}

func TestFollowWaitsForTopic(t *testing.T) {
	t.Parallel()
	for from, want := range map[string]string{"": "", "end": "start", "start": "start", "5": "5"} {
		f := newFake(t)
		missing := failure(codes.NotFound, "not_found", "there is no topic t", map[string]string{"topic": "t"})
		f.rejectRead = []error{missing, missing}
		lives := 0
		c := newClient(t, Options{}, f)
		r := c.Read(t.Context(), TopicScope("t"), ReadOptions{From: from, Follow: true, OnLive: func() { lives++ }})
		if from != "5" {
			f.fill("t", "a", 1)
			if e, err := r.Next(); err != nil || e.Offset != 1 || lives == 0 {
				t.Errorf("from %q: %+v %v, live %d times", from, e, err, lives)
			}
		} else if _, err := r.Next(); CodeOf(err) != CodeInvalid { // the fake does not support revisions
			t.Error(err)
		}
		r.Close()
		if got := f.reads[2].GetFrom(); got != want {
			t.Errorf("a read from %q resumed from %q, want %q", from, got, want)
		}
	}
}

func TestReadOfMissingTopicEnds(t *testing.T) {
	f := newFake(t)
	c := newClient(t, Options{}, f)
	for _, o := range []ReadOptions{{}, {Follow: true, From: "pos:x"}, {Follow: true, From: "id:x"}} {
		f.rejectRead = []error{failure(codes.NotFound, "not_found", "there is no topic t", map[string]string{"topic": "t"})}
		r := c.Read(t.Context(), TopicScope("t"), o)
		if _, err := r.Next(); CodeOf(err) != CodeNotFound {
			t.Errorf("%+v: %v", o, err)
		}
		r.Close()
	}
}

func TestSilentConnectionIsReplaced(t *testing.T) {
	for name, use := range map[string]func(*testing.T, *Client, *fake) func() error{
		"follower": func(t *testing.T, c *Client, f *fake) func() error {
			r := c.Read(t.Context(), ShardScope(1), ReadOptions{Follow: true})
			t.Cleanup(func() { r.Close() })
			if _, err := r.Next(); err != nil {
				t.Fatal(err)
			}
			return func() error {
				f.fill("t", "a", 1)
				e, err := r.Next()
				if err == nil && e.Offset != 2 {
					err = errors.New("an event was lost or repeated")
				}
				return err
			}
		},
		"append": func(t *testing.T, c *Client, _ *fake) func() error {
			put := func() error {
				_, err := c.Append(t.Context(), Append{Topic: "t", Events: []Event{{Type: "T"}}})
				return err
			}
			if err := put(); err != nil {
				t.Fatal(err)
			}
			return put
		},
		"question": func(t *testing.T, c *Client, _ *fake) func() error {
			call := func() error {
				_, err := c.Status(t.Context())
				if CodeOf(err) == CodeUnsupported { // the fake responded
					return nil
				}
				return err
			}
			if err := call(); err != nil {
				t.Fatal(err)
			}
			return call
		},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				f := newFake(t)
				f.fill("t", "a", 1)
				r := newRelay(t, f)
				c := newClient(t, Options{Addrs: []string{r.listener.Addr().String()}, Timeout: longTimeout})
				again := use(t, c, f)
				r.blackhole()
				began := time.Now()
				if err := again(); err != nil {
					t.Fatal(err)
				}
				if took := time.Since(began); took > within {
					t.Errorf("took %v", took)
				}
			})
		})
	}
}

func TestConcurrentReaderClose(t *testing.T) {
	f := newFake(t)
	f.fill("t", "a", 3)
	c := newClient(t, Options{}, f)
	for i := range 50 {
		r, ended := c.Read(t.Context(), TopicScope("t"), ReadOptions{Follow: true}), make(chan error, 1)
		go func() {
			for {
				if _, err := r.Next(); err != nil {
					ended <- err
					return
				}
			}
		}()
		for range i * 10 {
			runtime.Gosched() // vary the timing
		}
		r.Close()
		if err := <-ended; !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
	}
}

func TestClosedClientErrors(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newFake(t)
		c := newClient(t, Options{}, f)
		f.put(t, "a")
		follower := c.Read(t.Context(), ShardScope(1), ReadOptions{Follow: true})
		if _, err := follower.Next(); err != nil {
			t.Fatal(err)
		}
		c.Close()
		ctx := context.Background()
		one := []Append{{Topic: "t", Events: []Event{{Type: "T"}}}}
		for name, call := range map[string]func() error{
			"Append":       func() error { _, err := c.Append(ctx, one[0]); return err },
			"Start":        func() error { _, err := c.Start(ctx, one).Wait(ctx); return err },
			"Execute":      func() error { _, err := c.Execute(ctx, Command{Kind: "k", Name: "n"}); return err },
			"State":        func() error { _, err := c.State(ctx, "k", "a"); return err },
			"DeleteEntity": func() error { _, err := c.DeleteEntity(ctx, Deletion{Kind: "k"}); return err },
			"Read":         func() error { _, err := c.Read(ctx, TopicScope("t"), ReadOptions{}).Next(); return err },
			"Next":         func() error { _, err := follower.Next(); return err },
			"CreateTopic":  func() error { _, err := c.CreateTopic(ctx, "x"); return err },
			"SetCursor":    func() error { _, err := c.SetCursor(ctx, "x", "y"); return err },
			"Status":       func() error { _, err := c.Status(ctx); return err },
			"RemoveNode":   func() error { return c.RemoveNode(ctx, "x") },
			"Serve":        func() error { return c.Serve(ctx, Service{Name: "s"}) },
			"Topics": func() (err error) {
				for _, err = range c.Topics(ctx, "") {
				}
				return err
			},
		} {
			began := time.Now()
			err := call()
			if CodeOf(err) != CodeUnavailable || !strings.Contains(err.Error(), "client is closed") || !errors.Is(err, net.ErrClosed) || errors.Is(err, io.EOF) {
				t.Errorf("%s: %v", name, err)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("%s took %v", name, took)
			}
		}
	})
}
