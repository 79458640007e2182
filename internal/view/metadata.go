package view

import (
	"context"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/resource"
)

// maxRefreshes is the number of concurrent refreshes. With only one, a query would wait for the rest of that in progress
// and then for its own.
const maxRefreshes = 4

// refresher brings this node's metadata up to date for queries, which share its requests to the meta group.
type refresher struct {
	meta    Meta
	stopped <-chan struct{}
	wake    chan struct{} // requests a refresh
	// refreshed is set once a refresh has succeeded. Until then, this node's metadata may be older than the file.
	refreshed atomic.Bool
	// failing is set from a failed refresh until one succeeds.
	failing atomic.Bool

	mu   sync.Mutex
	next chan struct{} // closed when the refresh that has yet to start ends; nil if no query waits for it
}

// request returns a channel that is closed after a refresh that starts after the call. Concurrent callers share it.
// It returns nil if there is nothing to wait for: on a standalone node, and while the meta group is known to have no leader.
func (r *refresher) request() <-chan struct{} {
	if r.meta.IsSoleVoter() && !r.failing.Load() {
		return nil
	}
	if r.failing.Load() && !r.meta.HasLeader() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = make(chan struct{})
		signal(r.wake)
	}
	return r.next
}

// await waits for the result of request, and reports whether that timed out. It leaves half of the caller's
// time, because queries do not need the meta group.
func (r *refresher) await(ctx context.Context, done <-chan struct{}) (timedOut bool, err error) {
	if done == nil {
		return false, nil
	}
	var timeout <-chan time.Time
	if deadline, ok := ctx.Deadline(); ok {
		timeout = time.After(time.Until(deadline) / 2)
	}
	select {
	case <-done:
		return false, nil
	case <-r.stopped:
		return false, errClosed
	case <-timeout:
	case <-ctx.Done():
	}
	return true, nil
}

// run makes the requested refreshes, and repeats a failed one, until ctx is done.
func (r *refresher) run(ctx context.Context) {
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		runtime.Gosched() // let the queries that have arrived together share this refresh
		r.mu.Lock()
		done := r.next
		r.next = nil
		r.mu.Unlock()
		err := refreshMeta(ctx, r.meta)
		r.failing.Store(err != nil)
		if err == nil && !r.refreshed.Load() {
			r.refreshed.Store(true)
		}
		if done != nil {
			close(done)
		}
		if err != nil && retry.Sleep(ctx, probeRetryInterval) == nil {
			signal(r.wake)
		}
	}
}

// difference is how a table differs from its resource.
type difference int

const (
	unchanged difference = iota
	redefined
	deleted // or renamed
)

// comparison has the differences between the tables of a catalog and one version of the resources. It is immutable.
type comparison struct {
	catalog     *Catalog
	version     uint64
	differences map[*table]difference // without the unchanged tables
}

// noDifferences is the comparison while this node's metadata cannot be trusted.
var noDifferences = &comparison{}

// comparer lets queries find out cheaply whether their tables have the current definitions.
type comparer struct {
	o         *Options
	tables    *tableSet
	refresher *refresher

	mu   sync.Mutex // lets one caller compute a comparison for all
	last atomic.Pointer[comparison]
}

func (m *comparer) isCurrent(c *comparison) bool {
	return c != nil && c.catalog == m.tables.catalog.Load() && c.version == m.o.Meta.ResourceVersion()
}

// compare returns the current comparison. It parses resources only after a change. The caller must not hold
// tableSet.mu. With strict, it also compares metadata that may be older than the file, which is the source of the
// access rules.
func (m *comparer) compare(strict bool) *comparison {
	if c := m.last.Load(); m.isCurrent(c) {
		return c
	}
	trusted := m.refresher.refreshed.Load() || m.o.Meta.IsSoleVoter()
	if !trusted && !strict {
		return noDifferences
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.last.Load(); m.isCurrent(c) {
		return c
	}
	views, version, _ := m.o.Meta.Resources(resource.KindView)
	wanted := map[string]definition{}
	for i := range views {
		d, _ := m.tables.definitionOf(m.o, &views[i]) // no table equals the result of a failure
		d.Resource = views[i].ID
		wanted[views[i].Name] = d
	}
	c := &comparison{version: version, differences: map[*table]difference{}}
	m.tables.inspect(func() {
		c.catalog = m.tables.catalog.Load()
		for _, t := range m.tables.all {
			if d := differenceOf(t.def, wanted[t.def.Name]); t.def.Serving && d != unchanged {
				c.differences[t] = d
			}
		}
	})
	if trusted {
		m.last.Store(c)
	} else {
		m.refresher.request()
	}
	return c
}

// differenceOf compares what determines the results of queries, which indexes and rebuilds do not.
func differenceOf(have, want definition) difference {
	want.Spec.Indexes = have.Spec.Indexes
	switch {
	case have.Resource != want.Resource:
		return deleted
	case have.Schemas != want.Schemas || !reflect.DeepEqual(have.Spec, want.Spec):
		return redefined
	}
	return unchanged
}

// expireDifferences has tables that differ compared again, because a definition also depends on inputs without a version.
func (m *comparer) expireDifferences() {
	if c := m.last.Load(); c != nil && len(c.differences) > 0 {
		m.last.CompareAndSwap(c, nil)
	}
}
