package viewuse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// cluster has two nodes and their Store. The first node runs the cleanup.
type cluster struct {
	t           *testing.T
	nodes       [2]*Tracker
	partitioned atomic.Bool
	stopCleanup context.CancelFunc
	// beforeDeletion, if set, runs between the survey and the deletion that follows from it.
	beforeDeletion func()

	mu      sync.Mutex
	views   map[string]resource.Resource
	index   uint64
	changed chan struct{}
}

func withCluster(t *testing.T, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, views: map[string]resource.Resource{}, changed: make(chan struct{})}
		var muxes [2]peer.Mux
		for i := range c.nodes {
			c.nodes[i] = New(c, func(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
				response, err := muxes[1-i].Serve(ctx, method, body)
				if c.partitioned.Load() {
					err = context.DeadlineExceeded
				}
				return []peer.Result[peer.Raw]{{Response: response, Err: err}}
			})
			c.nodes[i].ServePeers(&muxes[i])
		}
		c.startCleanup()
		test(c)
	})
}

func (c *cluster) startCleanup() {
	ctx, cancel := context.WithCancel(c.t.Context())
	c.stopCleanup = cancel
	go c.nodes[0].RunCleanup(ctx)
}

func (*cluster) Refresh(context.Context) error { return nil }

func (c *cluster) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.views)), c.index, c.changed
}

func (c *cluster) Resource(_, name string) (resource.Resource, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r, exists := c.views[name]
	return r, exists
}

func (c *cluster) ChangeViewUse(_ context.Context, changes []resource.ViewUseChange) error {
	if len(changes) > 0 && changes[0].Delete && c.beforeDeletion != nil {
		c.beforeDeletion()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, change := range changes {
		if r, exists := c.views[change.Name]; !exists || r.Use.Index != change.Expect {
			return errs.New(errs.Conflict, "outdated")
		}
	}
	c.advance()
	for _, change := range changes {
		r := c.views[change.Name]
		r.Use = resource.ViewUse{Services: change.Services, Index: c.index}
		c.views[r.Name] = r
		if change.Delete {
			delete(c.views, r.Name)
		}
	}
	return nil
}

func (c *cluster) advance() {
	c.index++
	close(c.changed)
	c.changed = make(chan struct{})
}

func nameOf(definition int) string { return fmt.Sprintf("v@%012d", definition) }

func (c *cluster) apply(definition int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.advance()
	if name := nameOf(definition); c.views[name].Name == "" {
		versions := []resource.Version{{Change: c.index, Spec: []byte(`{"topic":"t"}`)}}
		c.views[name] = resource.Resource{Kind: resource.KindView, Name: name, ID: fmt.Sprint(c.index), Versions: versions}
	}
}

// begin starts a process on the second node, which does not become ready.
func (c *cluster) begin(service string, definition int) *Hold {
	h := c.nodes[1].Hold(service, []string{nameOf(definition)})
	c.apply(definition)
	if err := h.Record(c.t.Context()); err != nil {
		c.t.Error(err)
	}
	return h
}

func (c *cluster) ready(h *Hold, mayManage bool) *Hold {
	if err := h.Ready(c.t.Context(), func(string) bool { return mayManage }); err != nil {
		c.t.Error(err)
	}
	return h
}

func (c *cluster) start(service string, definition int) *Hold {
	return c.ready(c.begin(service, definition), false)
}

// wantAfter lets time pass, and checks the remaining definitions in their order of preference.
func (c *cluster) wantAfter(d time.Duration, definitions ...int) {
	c.t.Helper()
	<-time.After(d)
	views, _ := c.nodes[0].startedViews()
	var got, want []string
	for _, view := range slices.SortedFunc(slices.Values(views), resource.CompareViews) {
		got = append(got, view.Name)
	}
	for _, definition := range definitions {
		want = append(want, nameOf(definition))
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("got %v, want %v", got, want)
	}
}

func TestViewIsDeletedAnHourAfterItsLastUse(t *testing.T) {
	withCluster(t, func(c *cluster) {
		old := c.start("a", 1)
		c.start("a", 2)
		c.wantAfter(2*time.Hour, 1, 2)
		old.Release()
		c.wantAfter(59*time.Minute, 2, 1)
		c.start("a", 1).Release()
		c.wantAfter(time.Hour, 2, 1)
		c.wantAfter(time.Minute, 2)
		if err := old.Wait(c.t.Context()); errs.CodeOf(err) != errs.Unavailable {
			c.t.Errorf("waiting with a deleted view returned %v, want unavailable", err)
		}
	})
}

func TestStoppedServiceKeepsItsViews(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.start("a", 1).Release()
		c.start("a", 2).Release()
		c.wantAfter(2*time.Hour, 2, 1)
		failing := c.begin("a", 3)
		c.wantAfter(2*time.Hour, 2, 3, 1)
		failing.Release()
		c.ready(c.nodes[0].Hold("a", nil), false) // it has only the name of the service
		c.wantAfter(2*time.Hour, 2, 3, 1)
		c.ready(c.nodes[0].Hold("a", nil), true)
		c.wantAfter(61 * time.Minute)
	})
}

func TestSharedViewWaitsForEachService(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.start("a", 1).Release()
		web := c.start("web", 1)
		handler := c.start("a", 2)
		c.wantAfter(2*time.Hour, 1, 2)
		web.Release()
		c.wantAfter(2*time.Hour, 2, 1)
		handler.Release()
		c.start("web", 2)
		c.wantAfter(61*time.Minute, 2)
	})
}

func TestPartitionDeletesNothing(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.start("a", 1)
		c.apply(2)
		c.ready(c.nodes[0].Hold("a", []string{nameOf(2)}), true)
		c.partitioned.Store(true)
		c.wantAfter(20*time.Second, 1, 2)
		c.wantAfter(2*time.Hour, 2, 1)
		c.partitioned.Store(false)
		c.wantAfter(time.Minute, 1, 2)
	})
}

// After an outage or a restore, the cleanup has only the records, and the clock is ahead of them.
func TestHourStartsAgainAfterAnOutage(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.start("a", 1).Release()
		c.start("a", 2)
		c.wantAfter(59*time.Minute, 2, 1)
		c.stopCleanup()
		c.wantAfter(1000*time.Hour, 2, 1)
		c.startCleanup()
		c.wantAfter(59*time.Minute, 2, 1)
		c.wantAfter(2*time.Minute, 2)
	})
}

func TestStartOvertakesDeletion(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.beforeDeletion = func() { c.start("a", 1) }
		c.start("a", 1).Release()
		c.start("a", 2)
		c.wantAfter(2*time.Hour, 1, 2)
	})
}

func TestFrequentEditsLeaveFewViews(t *testing.T) {
	withCluster(t, func(c *cluster) {
		for definition := range 100 {
			c.start("a", definition).Release()
		}
		c.wantAfter(time.Minute, 99, 98, 97, 96, 95, 94, 93, 92, 91)
	})
}

func TestViewWithoutAServiceIsDeleted(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.apply(1)
		c.wantAfter(59*time.Minute, 1)
		c.wantAfter(2 * time.Minute)
	})
}
