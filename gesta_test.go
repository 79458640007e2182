package gesta_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
)

type count struct{ N int }

type add struct{ N int }

type added struct{ N int }

// counters returns a counter kind. Special command values make it reject, panic or hang.
func counters(hang <-chan struct{}) *client.Entity[count, add, added] {
	return &client.Entity[count, add, added]{
		Kind: "counter",
		Decide: func(s count, c add, about *client.About) (d client.Decision[added], err error) {
			switch {
			case c.N == 0:
				return d, client.Reject("nothing", "add something").With("n", strconv.Itoa(s.N))
			case c.N == 13:
				panic("thirteen")
			case c.N == 99:
				<-hang
			}
			return client.Decision[added]{Events: []added{added(c)}, Reply: s.N + c.N}, nil
		},
		Fold:     func(s count, e added) count { s.N += e.N; return s },
		Commands: client.Commands[add]{"Add": add{}}, Events: client.Events[added]{"Added": {0: added{}}},
		SnapshotEvery: 4, Timeout: time.Minute,
	}
}

// smallLimits holds settings that keep the data directory small.
var smallLimits = map[string]string{"limits.commit_bytes": "2MiB", "limits.commit_events": "256", "limits.segment_bytes": "16MiB"}

func open(t *testing.T, data string) *gesta.Node {
	t.Helper()
	n, err := gesta.Open(t.Context(), gesta.Options{Data: data, Settings: smallLimits})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return n
}

func reply(t *testing.T, out client.Outcome, err error) (n int) {
	t.Helper()
	if err == nil {
		err = out.Reply.Into(&n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestEmbeddedCaller(t *testing.T) {
	db := open(t, t.TempDir()).Client()
	if _, err := db.EnsureResources(t.Context(), "{kind: audit, name: main, callers: [notes], topic: audit}"); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Append(t.Context(), client.Append{Topic: "notes", Events: []client.Event{{Type: "Noted"}}}); err != nil {
		t.Fatal(err)
	}
	for _, topic := range []string{"notes", "audit"} {
		r := db.Read(t.Context(), client.TopicScope(topic), client.ReadOptions{})
		if e, err := r.Next(); err != nil || e.Caller.Subject != "server" {
			t.Errorf("%s: %+v, %v", topic, e, err)
		}
		_ = r.Close()
	}
}

// An embedded node decides commands in-process, and retains its data across a restart.
func TestNode(t *testing.T) {
	data, kind := t.TempDir(), counters(nil)
	n := open(t, data)
	if err := n.Handle(t.Context(), client.Service{Name: "counters", Kinds: []client.Kind{kind}}); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= 10; i++ {
		out, err := kind.Send(t.Context(), n.Client(), "a", add{i}, fmt.Sprint("c", i))
		if got := reply(t, out, err); got != i*(i+1)/2 || out.Revision != uint64(i) || out.Repeated {
			t.Fatal(i, got, out)
		}
	}
	_, err := kind.Send(t.Context(), n.Client(), "a", add{0}, "")
	if no := client.RejectionOf(err); no == nil || no.Code != "nothing" || no.Details["n"] != "55" {
		t.Fatal(err)
	}
	if _, err := kind.Send(t.Context(), n.Client(), "a", add{13}, ""); client.CodeOf(err) != client.CodeInternal {
		t.Fatal(err)
	}
	if err := n.Close(context.Background()); err != nil {
		t.Fatal(err)
	}
	if err := n.Handle(t.Context(), client.Service{Name: "counters", Kinds: []client.Kind{kind}}); client.CodeOf(err) != client.CodeUnavailable {
		t.Fatal(err)
	}
	n = open(t, data)
	if err := n.Handle(t.Context(), client.Service{Name: "counters", Kinds: []client.Kind{kind}}); err != nil {
		t.Fatal(err)
	}
	out, err := kind.Send(t.Context(), n.Client(), "a", add{3}, "c3")
	if got := reply(t, out, err); got != 6 || !out.Repeated {
		t.Fatal(got, out)
	}
	s, revision, err := kind.State(t.Context(), n.Client(), "a", client.AtRevision(9))
	if err != nil || s.N != 45 || revision != 9 {
		t.Fatal(s, revision, err)
	}
}

// A hanging command blocks no other, and concurrent commands for many entities are each decided once.
func TestNodeUnderLoad(t *testing.T) {
	hang := make(chan struct{})
	kind := counters(hang)
	n := open(t, t.TempDir())
	if err := n.Handle(t.Context(), client.Service{Name: "counters", Kinds: []client.Kind{kind}}); err != nil {
		t.Fatal(err)
	}
	var hung, callers sync.WaitGroup
	hung.Go(func() {
		if _, err := kind.Send(t.Context(), n.Client(), "hangs", add{99}, ""); err != nil {
			t.Error(err)
		}
	})
	for caller := range 16 {
		callers.Go(func() {
			for i := range 50 {
				if _, err := kind.Send(t.Context(), n.Client(), fmt.Sprint("k", (caller+i)%8), add{1}, fmt.Sprint(caller, "-", i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	callers.Wait()
	close(hang)
	hung.Wait()
	sum := 0
	for i := range 8 {
		s, _, err := kind.State(t.Context(), n.Client(), fmt.Sprint("k", i))
		if err != nil {
			t.Fatal(err)
		}
		sum += s.N
	}
	if sum != 16*50 {
		t.Errorf("%d commands had an effect, of %d", sum, 16*50)
	}
}

func TestOpenErrors(t *testing.T) {
	for name, o := range map[string]gesta.Options{
		"no directory":    {},
		"unknown setting": {Data: t.TempDir(), Settings: map[string]string{"limits.nothing": "1"}},
		"bad value":       {Data: t.TempDir(), Settings: map[string]string{"limits.commit_bytes": "many"}},
		"bad address":     {Data: t.TempDir(), GRPC: "nowhere"},
	} {
		if n, err := gesta.Open(t.Context(), o); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("%s: %v", name, err)
			if err == nil {
				_ = n.Close(context.Background())
			}
		}
	}
	n := open(t, t.TempDir())
	var clientError *client.Error
	if err := n.Handle(t.Context(), client.Service{Name: "Not A Name", Kinds: []client.Kind{counters(nil)}}); !errors.As(err, &clientError) || clientError.Code != client.CodeInvalid || clientError.Details["field"] != "hello.service" {
		t.Error(err)
	}
	if err := n.Handle(t.Context(), client.Service{Name: "one", Kinds: []client.Kind{counters(nil)}}); err != nil {
		t.Fatal(err)
	}
	if err := n.Handle(t.Context(), client.Service{Name: "two", Kinds: []client.Kind{counters(nil)}}); client.CodeOf(err) != client.CodeExists {
		t.Error(err)
	}
}

// Errors refer to fields of Options, not to command-line flags.
func TestErrorsNameOptions(t *testing.T) {
	for want, o := range map[string]gesta.Options{
		`Options.Data is empty`:                 {},
		`Options.GRPC is 0.0.0.0:7070`:          {Data: t.TempDir(), GRPC: "0.0.0.0:7070"},
		`set Options.Settings["tls.cert"] and `: {Data: t.TempDir(), GRPC: "0.0.0.0:7070"},
	} {
		if _, err := gesta.Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "--") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Close returns when its context is done, regardless of the caller, concurrent calls and hanging handlers.
func TestCloseHonorsContext(t *testing.T) {
	for name, caller := range map[string]func(n *gesta.Node, close func()){
		"a program": func(_ *gesta.Node, close func()) { close() },
		"several": func(_ *gesta.Node, close func()) {
			var all sync.WaitGroup
			for range 3 {
				all.Go(close)
			}
			all.Wait()
		},
		"a handler's OnAttach": func(n *gesta.Node, close func()) {
			closed := make(chan struct{}, 1)
			_ = n.Handle(t.Context(), client.Service{Name: "late", Kinds: []client.Kind{unservedKind()}, OnAttach: func(string) { close(); closed <- struct{}{} }})
			<-closed
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hang := make(chan struct{})
			kind, data := counters(hang), t.TempDir()
			n, err := gesta.Open(t.Context(), gesta.Options{Data: data, Settings: smallLimits})
			if err != nil {
				t.Fatal(err)
			}
			if err := n.Handle(t.Context(), client.Service{Name: "counters", Kinds: []client.Kind{kind}}); err != nil {
				t.Fatal(err)
			}
			var sent sync.WaitGroup
			sent.Go(func() {
				if _, err := kind.Send(t.Context(), n.Client(), "hangs", add{99}, ""); err == nil {
					t.Error("a command that hung was decided")
				}
			})
			caller(n, func() {
				ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
				defer cancel()
				began := time.Now()
				err := n.Close(ctx)
				if took := time.Since(began); took > 5*time.Second {
					t.Errorf("it took %v: %v", took, err)
				}
				if err != nil && !errors.Is(err, context.DeadlineExceeded) {
					t.Error(err)
				}
			})
			close(hang)
			sent.Wait()
			if err := n.Close(context.Background()); err != nil {
				t.Error(err)
			}
			open(t, data)
		})
	}
}

// unservedKind returns a kind that no other service serves.
func unservedKind() client.Kind {
	kind := counters(nil)
	kind.Kind = "late"
	return kind
}

func TestErrorsWrapCauses(t *testing.T) {
	n := open(t, t.TempDir())
	if _, err := gesta.Open(t.Context(), gesta.Options{Data: t.TempDir(), GRPC: n.Addr()}); client.CodeOf(err) != client.CodeUnavailable || !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("an address in use: %v", err)
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := gesta.Open(t.Context(), gesta.Options{Data: filepath.Join(file, "data")}); !errors.Is(err, syscall.ENOTDIR) {
		t.Errorf("a directory inside a file: %v", err)
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := gesta.Open(gone, gesta.Options{Data: t.TempDir()}); !errors.Is(err, context.Canceled) {
		t.Errorf("a canceled context: %v", err)
	}
	if err := n.Handle(gone, client.Service{Name: "counters", Kinds: []client.Kind{counters(nil)}}); err != nil && !errors.Is(err, context.Canceled) {
		t.Errorf("Handle with a canceled context: %v", err)
	}
	if _, err := n.Client().Append(gone, client.Append{Topic: "a", Events: []client.Event{{Type: "T"}}}); !errors.Is(err, context.Canceled) {
		t.Errorf("Append with a canceled context: %v", err)
	}
}
