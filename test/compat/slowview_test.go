package compat

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testcluster"
)

// slowView is a view of states that takes seconds to build, and that is queried throughout a rolling upgrade.
type slowView struct {
	t   *testing.T
	ctx context.Context
	f   *localcluster.Fleet

	folding sync.Mutex // held by each fold, and by the test to keep a build from finishing
}

const (
	slowEvents   = 100
	slowFold     = 20 * time.Millisecond
	slowResource = "{kind: view, name: slow, topic: slow, with_state: true, history: true, columns: {n: state.N}}"
)

func startSlowView(t *testing.T, ctx context.Context, f *localcluster.Fleet) *slowView {
	v := &slowView{t: t, ctx: ctx, f: f}
	c := dial(t, f.Addrs()...)
	for range slowEvents {
		added := client.Event{Type: "Added", ContentType: typeJSON, Data: []byte(`{"N":1}`)}
		_, err := c.Append(ctx, client.Append{Topic: "slow", Key: "a", Events: []client.Event{added}})
		must(t, err)
	}
	kind := &client.Entity[number, number, number]{
		Kind:     "slow",
		Commands: client.Commands[number]{"Add": {}},
		Events:   client.Events[number]{"Added": {0: {}}},
		Decide: func(_, c number, _ *client.About) (client.Decision[number], error) {
			return client.Decision[number]{Events: []number{c}}, nil
		},
		Fold: func(s, e number) number {
			v.folding.Lock()
			defer v.folding.Unlock()
			<-time.After(slowFold)
			return number{s.N + e.N}
		},
	}
	testcluster.Serve(t, c, client.Service{Name: "slow", Kinds: []client.Kind{kind}})
	gesta(t, f.Addrs()[0], slowResource, "apply", "-")
	for _, n := range f.Nodes() {
		v.awaitBuilt(n)
	}

	ctx, stop := context.WithCancel(ctx)
	var queries sync.WaitGroup
	queries.Go(func() {
		for ctx.Err() == nil {
			v.query(c)
			<-time.After(100 * time.Millisecond)
		}
	})
	t.Cleanup(func() { stop(); queries.Wait() })
	return v
}

func (v *slowView) query(c *client.Client) {
	result, err := c.Query(context.WithoutCancel(v.ctx), client.Query{SQL: "select n from slow"})
	if err != nil {
		v.t.Errorf("the slow view does not answer: %v", err)
	} else if fmt.Sprint(result.Rows) != fmt.Sprint([][]int{{slowEvents}}) {
		v.t.Errorf("the slow view has the rows %v and the warnings %q, want %d", result.Rows, result.Warnings, slowEvents)
	}
}

// isBuilt reports whether a node has its own complete copy of the view.
func (v *slowView) isBuilt(c *client.Client) bool {
	views, _, err := c.Views(v.ctx, "slow")
	return err == nil && views[0].State == "ready"
}

func (v *slowView) awaitBuilt(n *localcluster.Node) {
	c := dialOnly(v.t, n)
	until(v.t, v.ctx, n.ID+" has built the slow view", func() bool { return v.isBuilt(c) })
}

// startDuringBuild starts a node that must rebuild the view. It must forward queries, and become ready only afterwards.
func (v *slowView) startDuringBuild(n *localcluster.Node) {
	t := v.t
	var c *client.Client
	func() {
		v.folding.Lock()
		defer v.folding.Unlock()
		must(t, v.f.Start(n))
		c = dialOnly(t, n)
		until(t, v.ctx, n.ID+" reports that it is rebuilding its views", func() bool {
			response, err := http.Get("http://" + n.HTTP + "/ready")
			if err != nil {
				return false
			}
			defer response.Body.Close()
			if response.StatusCode == http.StatusOK {
				t.Fatalf("%s is ready before it has rebuilt its views", n.ID)
			}
			body, _ := io.ReadAll(response.Body)
			return strings.Contains(string(body), "rebuilding its views")
		})
		v.query(c)
	}()
	must(t, v.f.WaitReady(v.ctx, n))
	if !v.isBuilt(c) {
		t.Errorf("%s is ready without the slow view", n.ID)
	}
}

// check verifies that every node has built the view, and answers.
func (v *slowView) check() {
	for _, n := range v.f.Nodes() {
		v.awaitBuilt(n)
		v.query(dialOnly(v.t, n))
	}
}
