package verify

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// cluster simulates two nodes with the source shop and its mirror copy, whose SQLite file is on the second node.
type cluster struct {
	*model
	t         *testing.T
	resources []resource.Resource
	nodes     [2]*Server

	statusMu             sync.Mutex
	source, subscription status
	recovered            chan struct{}
	unreachable          error
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{model: newModel(1, 5, "id"), t: t, source: status{state: "running"}, subscription: status{state: "running"}}
	c.recovered = make(chan struct{})
	c.add(resource.KindSource, "shop", `{"topic":"shop.{table}","postgres":{"url":"postgres://a","tables":["public.*"]}}`)
	c.add(resource.KindSource, "other", `{"topic":"other.{table}","postgres":{"url":"postgres://b","tables":["public.*"]}}`)
	c.add(resource.KindSubscription, "copy", `{"topic":"shop.*","to":{"sqlite":{"file":"copy.db","mirror":true}}}`)
	c.add(resource.KindSubscription, "idle", `{"topic":"none","to":{"sqlite":{"file":"idle.db","mirror":true}}}`)
	c.add(resource.KindSubscription, "plain", `{"topic":"shop.*","to":{"sqlite":{"file":"plain.db","table":"t"}}}`)
	for i := range c.nodes {
		c.nodes[i] = NewServer(Options{
			Store: c, Sources: c, Subscriptions: c, Logger: slog.New(slog.DiscardHandler),
			IsLocalNode: func(string) bool { return i == 1 },
			OpenSource: func(_ context.Context, r *resource.Resource, _ *resource.Source) (tabledef.SourceReader, error) {
				if r.Name != "shop" {
					t.Errorf("connected to the unrelated source %s", r.Name)
				}
				return modelReader{c.model, sourceSide}, c.unreachable
			},
			OpenMirror: func(context.Context, string, *resource.Subscription) (tabledef.RowReader, error) {
				return modelReader{c.model, targetSide}, nil
			},
			CallPeers: func(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
				var mux peer.Mux
				c.nodes[1-i].ServePeers(&mux)
				resp, err := mux.Serve(ctx, method, body)
				return []peer.Result[peer.Raw]{{Err: errs.New(errs.Unsupported, "a starting node")}, {Response: resp, Err: err}}
			},
		})
		t.Cleanup(c.nodes[i].Close)
	}
	return c
}

func (c *cluster) add(kind, name, spec string) {
	c.resources = append(c.resources, resource.Resource{Kind: kind, Name: name, Versions: []resource.Version{{Spec: []byte(spec)}}})
}

func (c *cluster) Refresh(context.Context) error { return nil }

func (c *cluster) Resource(kind, name string) (resource.Resource, bool) {
	for _, r := range c.resources {
		if r.Kind == kind && r.Name == name {
			return r, true
		}
	}
	return resource.Resource{}, false
}

func (c *cluster) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return c.resources[:2], 0, nil
}

func (c *cluster) get(s *status) status {
	c.statusMu.Lock()
	defer c.statusMu.Unlock()
	return *s
}

func (c *cluster) finishSnapshot() {
	c.statusMu.Lock()
	defer c.statusMu.Unlock()
	c.source.snapshot = false
	close(c.recovered)
}

// waitUntilRunning blocks while a stage is stalled or taking a snapshot.
func (c *cluster) waitUntilRunning(ctx context.Context, s *status) error {
	if c.get(s) != (status{state: "running"}) {
		select {
		case <-c.recovered:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (c *cluster) Drain(ctx context.Context, _ string) error {
	return c.waitUntilRunning(ctx, &c.source)
}

func (c *cluster) ListSources(context.Context, *gestav1.ListSourcesRequest) (*gestav1.ListSourcesResponse, error) {
	s := c.get(&c.source)
	phase := map[bool]string{true: "reading", false: "streaming"}[s.snapshot]
	return &gestav1.ListSourcesResponse{Sources: []*gestav1.SourceStatus{{State: s.state, Phase: phase}}}, nil
}

func (c *cluster) ListSubscriptions(context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) {
	return &gestav1.ListSubscriptionsResponse{Lanes: []*gestav1.SubscriptionLane{{State: c.get(&c.subscription).state}}}, nil
}

func (c *cluster) WaitForSubscription(ctx context.Context, _ *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	if err := c.waitUntilRunning(ctx, &c.subscription); err != nil {
		return nil, err
	}
	_, err := c.catchUp(ctx)
	return nil, err
}

type request = gestav1.VerifySubscriptionRequest

// call sends a request to the node that does not store the file.
func (c *cluster) call(q *request) *gestav1.VerifySubscriptionResponse {
	c.t.Helper()
	response, err := c.nodes[0].VerifySubscription(c.t.Context(), q)
	if err != nil {
		c.t.Fatal(err)
	}
	return response
}

// finish polls a run on each node in turn until it ends.
func (c *cluster) finish(r *gestav1.VerifySubscriptionResponse) *gestav1.VerifySubscriptionResponse {
	c.t.Helper()
	for i := 0; r.GetState() == Running; i++ {
		var err error
		if r, err = c.nodes[i%2].VerifySubscription(c.t.Context(), &request{Name: "copy", Run: r.GetRun()}); err != nil {
			c.t.Fatal(err)
		}
	}
	return r
}

func (c *cluster) expectError(q *request, want errs.Code) {
	c.t.Helper()
	if _, err := c.nodes[0].VerifySubscription(c.t.Context(), q); errs.CodeOf(err) != want {
		c.t.Errorf("%v: got %v, want code %s", q, err, want)
	}
}

func TestInvalidRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.expectError(&request{Name: "nowhere"}, errs.NotFound)
		c.expectError(&request{Name: "plain"}, errs.Invalid)
		c.expectError(&request{Name: "idle"}, errs.NotFound)
		c.expectError(&request{Name: "copy", Tables: []string{"items", "nothing"}}, errs.NotFound)
		c.expectError(&request{Name: "copy", Run: "unknown"}, errs.NotFound)
		c.expectError(&request{Name: "copy", Cancel: true}, errs.Invalid)
	})
}

func TestRunWaitsForALongSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.source.snapshot = true
		c.write(6, &record{id: 6})
		time.AfterFunc(3*idleTimeout, c.finishSnapshot)
		r := c.call(&request{Name: "copy", Tables: []string{"public.items"}})
		if r = c.call(&request{Name: "copy", Run: r.GetRun()}); r.GetState() != Running || r.GetTables()[0].GetReason() == "" {
			t.Errorf("during the snapshot: got %v", r)
		}
		if r = c.finish(r); r.GetState() != Equal || r.GetTables()[0].GetTargetRows() != 6 {
			t.Errorf("got %v", r)
		}
	})
}

func TestStalledMirrorIsStillCompared(t *testing.T) {
	for _, state := range []string{"paused", "stopped", "retrying", "starting"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.source.state, c.subscription.state = state, state
			if r := c.finish(c.call(&request{Name: "copy"})); r.GetState() != Equal {
				t.Errorf("%s: got %v", state, r)
			}
			c.write(6, &record{id: 6})
			r := c.finish(c.call(&request{Name: "copy"}))
			if s := r.GetTables()[0]; r.GetState() != Different || s.GetMissing() != 1 || strings.Count(s.GetReason(), state) != 2 {
				t.Errorf("%s: got %v", state, r)
			}
		})
	}
}

func TestUnreachableSourceIsUnverified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.unreachable = errors.New("connection refused")
		for _, tables := range [][]string{nil, {"items"}} {
			if r := c.finish(c.call(&request{Name: "copy", Tables: tables})); r.GetState() != Unverified {
				t.Errorf("got %v", r)
			}
		}
	})
}

func TestCanceledAndAbandonedRunsFreeTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.source.snapshot = true
		first, second := c.call(&request{Name: "copy"}), c.call(&request{Name: "copy"})
		c.expectError(&request{Name: "copy"}, errs.Busy)
		if r := c.call(&request{Name: "copy", Run: first.GetRun(), Cancel: true}); r.GetState() != Canceled {
			t.Errorf("got %v", r)
		}
		third := c.call(&request{Name: "copy"})
		for range 2 * idleTimeout / pollTimeout {
			c.call(&request{Name: "copy", Run: third.GetRun()})
		}
		c.expectError(&request{Name: "copy", Run: second.GetRun()}, errs.NotFound)
		c.call(&request{Name: "copy"})
	})
}

func TestMayRead(t *testing.T) {
	for _, c := range []struct {
		pattern, template string
		want              bool
	}{
		{"shop.*", "shop.{table}", true}, {"*", "{schema}.{table}.rows", true}, {"shop.orders", "shop.{table}", true},
		{"s*", "shop.{table}", true}, {"*.orders", "shop.{table}", true}, {"shop*", "shop", true},
		{"shop", "shop.{table}", false}, {"shop.*", "store.{table}", false}, {"*.a", "{table}.b", false}, {"a*", "b", false},
	} {
		if got := mayRead(&resource.Subscription{Topic: c.pattern}, c.template); got != c.want {
			t.Errorf("mayRead(%s, %s) = %t", c.pattern, c.template, got)
		}
	}
}
