//go:build unix

package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// articleHook is an HTTP handler that folds like articleKind.
type articleHook struct {
	declares, returns int    // state versions
	fraction          string // follows the number of edits
	checkReplay       bool
	before            func(key string) // may be nil
}

// start starts the handler, and returns the path of a file that describes it.
func (h articleHook) start(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Key    string
			State  struct{ Data article }
			Events []struct{ Data article }
		}
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			return // the request was canceled
		}
		if h.before != nil {
			h.before(q.Key)
		}
		s := q.State.Data
		for _, e := range q.Events {
			s = article{Title: e.Data.Title, Edits: s.Edits + 1}
		}
		fmt.Fprintf(w, `{"state": {"type": "article", "version": %d, "data": {"edits": %d%s, "title": %q}}}`,
			h.returns, s.Edits, h.fraction, s.Title)
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "webhooks.json")
	text := fmt.Appendf(nil, `{"handlers": [{"url": %q, "service": "blog", "timeout": "1m",
		"kinds": [{"name": "article", "check_replay": %t, "state": {"name": "article", "version": %d}}]}]}`,
		server.URL, h.checkReplay, h.declares)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// deploy restarts a node with the handler.
func (h articleHook) deploy(t *testing.T, n *testcluster.Node) *blog {
	n.Stop()
	n.Config.Webhooks = h.start(t)
	n.Start()
	return blogOn(t, n)
}

func TestHandlerThatReturnsAnUndeclaredVersion(t *testing.T) {
	n := newTestNode(t)
	n.Start()
	wrong := articleHook{declares: 0, returns: 1}
	b := wrong.deploy(t, n)
	b.appendLarge("a", "Edited", "one")
	b.apply("{kind: view, name: titles, topic: article, with_state: true, columns: {title: state.title}}")
	b.apply("{kind: view, name: pinned, topic: article, with_state: true, state_version: 0, columns: {title: state.title}}")
	await := func(view, text string) {
		n.Await(view+" has the status "+text, func() bool {
			all, _, err := b.db.Views(t.Context(), view)
			return err == nil && strings.Contains(all[0].State+all[0].Reason+fmt.Sprint(all[0].Rows, all[0].Warnings), text)
		})
	}
	await("titles", "ready1 [view titles has rows from a handler that declares state version 0")
	await("pinned", "declares state version 0, but returns version 1")

	b = articleHook{declares: 0, returns: 0}.deploy(t, n)
	await("pinned", "ready1 []")
	b = articleHook{declares: 1, returns: 1}.deploy(t, n)
	await("titles", "ready1 []")
	b.rehearse("--webhooks "+wrong.start(t), 1, "the candidate returned state version 1")
}

func TestImportedSnapshotOfAnOlderVersionIsNotStale(t *testing.T) {
	n := newTestNode(t)
	n.Start()
	b := articleHook{declares: 2, returns: 2}.deploy(t, n)
	data := []byte(`{"title":"one"}`)
	b.must(b.db.Append(t.Context(), client.Append{
		Topic: "article", Key: "a", FirstRevision: 5,
		Events: []client.Event{{Type: "Edited", ContentType: "application/json", Data: data}},
		States: []client.EntityState{{Type: "article", Version: 1, ContentType: "application/json", Data: data}},
	}))
	b.apply("{kind: view, name: titles, topic: article, with_state: true, columns: {title: state.title}}")
	b.must(nil, b.db.RebuildView(t.Context(), "titles"))
	n.Await("the view is ready without warnings", func() bool {
		all, _, err := b.db.Views(t.Context(), "titles")
		return err == nil && all[0].State == "ready" && len(all[0].Warnings) == 0
	})
}

func TestSnapshotsAreComparedAsByTheServer(t *testing.T) {
	n := newTestNode(t)
	n.Start()
	b := blogOn(t, n)
	b.deploy()
	b.edit("a", "one", "two", "three")
	hook := articleHook{declares: 1, returns: 1, fraction: ".0"}
	b.rehearse("--webhooks "+hook.start(t), 0)
	hook.checkReplay = true
	b.rehearse("--webhooks "+hook.start(t), 1, "changed 1 the encoding")
	b.detach()

	for fraction, want := range map[string]int{"": 0, ".0": 1} {
		b = articleHook{declares: 1, returns: 1, fraction: fraction}.deploy(t, n)
		if code := b.run(t.Context(), io.Discard, "verify", "article"); code != want {
			t.Errorf("verifying 3 against 3%s: got exit code %d, want %d", fraction, code, want)
		}
	}
}

// textWatcher is a writer that calls found for each write that contains text.
type textWatcher struct {
	text  string
	found func()
}

func (w textWatcher) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.found()
	}
	return len(p), nil
}

func TestRehearsalShowsProgress(t *testing.T) {
	b := newFilledBlog(t)
	shown := make(chan struct{})
	release := sync.OnceFunc(func() { close(shown) })
	defer release()
	hook := articleHook{declares: 1, returns: 1, before: func(key string) {
		if key == "b" {
			<-shown
		}
	}}
	env := command.Env{Out: io.Discard, Err: textWatcher{"50 %", release}, ErrTerminal: true, Width: 120}
	args := []string{"entities", "rehearse", "--addr", b.addr, "--webhooks", hook.start(t)}
	if code := Run(t.Context(), args, Environment{Env: env}); code != 0 {
		t.Errorf("got exit code %d", code)
	}
}

func TestRehearsalContinuesAfterAFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	c := testcluster.New(t, "n1", "n2", "n3")
	c.Start()
	leader := c.Node(c.Leader(1))
	addrs := []string{leader.Addr()}
	for _, n := range c.Running() {
		if n != leader {
			addrs = append(addrs, n.Addr())
		}
	}
	b := blogOn(t, leader)
	b.addr = strings.Join(addrs, ",")
	b.db = testcluster.NewClient(t, client.Options{Addrs: addrs})
	b.deploy()
	defer b.detach()
	for i := range 20 {
		b.edit(fmt.Sprint(i), "one")
	}
	crash := sync.OnceFunc(leader.Crash)
	hook := articleHook{declares: 1, returns: 1, before: func(string) { crash() }}
	b.rehearse("-o json --webhooks "+hook.start(t), 0, `"passed":20`, `"compared":20`)
}
