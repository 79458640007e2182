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

// metadata lets queries find out cheaply whether their tables have the current definitions.
type metadata struct {
	wake chan struct{} // requests a refresh
	// refreshed is set once a refresh has succeeded. Until then, this node's metadata may be older than the file.
	refreshed atomic.Bool
	// failing is set from a failed refresh until one succeeds.
	failing atomic.Bool

	mu   sync.Mutex
	next chan struct{} // closed when the refresh that has yet to start ends; nil if no query waits for it

	comparing sync.Mutex
	compared  atomic.Pointer[comparison]
}

// requestRefresh returns a channel that is closed after a refresh that starts after the call. Concurrent callers share it.
// It returns nil if there is nothing to wait for: on a standalone node, and while the meta group is known to have no leader.
func (s *Store) requestRefresh() <-chan struct{} {
	m := &s.metadata
	if s.o.Meta.IsSoleVoter() && !m.failing.Load() {
		return nil
	}
	if m.failing.Load() && !s.o.Meta.HasLeader() {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.next == nil {
		m.next = make(chan struct{})
		signal(m.wake)
	}
	return m.next
}

// awaitRefresh waits for the result of requestRefresh, and reports whether that timed out. It leaves half of the caller's
// time, because queries do not need the meta group.
func (s *Store) awaitRefresh(ctx context.Context, done <-chan struct{}) (timedOut bool, err error) {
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
	case <-s.stopped:
		return false, errClosed
	case <-timeout:
	case <-ctx.Done():
	}
	return true, nil
}

// serveRefreshes makes the requested refreshes, and repeats a failed one, until ctx is done.
func (s *Store) serveRefreshes(ctx context.Context) {
	m := &s.metadata
	for {
		select {
		case <-m.wake:
		case <-ctx.Done():
			return
		}
		runtime.Gosched() // let the queries that have arrived together share this refresh
		m.mu.Lock()
		done := m.next
		m.next = nil
		m.mu.Unlock()
		err := s.refresh(ctx)
		m.failing.Store(err != nil)
		if err == nil && !m.refreshed.Load() {
			m.refreshed.Store(true)
		}
		if done != nil {
			close(done)
		}
		if err != nil && retry.Sleep(ctx, probeRetryInterval) == nil {
			signal(m.wake)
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

func (s *Store) isCurrent(c *comparison) bool {
	return c != nil && c.catalog == s.Catalog() && c.version == s.o.Meta.ResourceVersion()
}

// compareDefinitions returns the current comparison. It parses resources only after a change. The caller must not hold
// the lock. With strict, it also compares metadata that may be older than the file, which is the source of the access rules.
func (s *Store) compareDefinitions(strict bool) *comparison {
	m := &s.metadata
	if c := m.compared.Load(); s.isCurrent(c) {
		return c
	}
	trusted := m.refreshed.Load() || s.o.Meta.IsSoleVoter()
	if !trusted && !strict {
		return noDifferences
	}
	m.comparing.Lock()
	defer m.comparing.Unlock()
	if c := m.compared.Load(); s.isCurrent(c) {
		return c
	}
	views, version, _ := s.o.Meta.Resources(resource.KindView)
	wanted := map[string]definition{}
	for i := range views {
		d, _ := s.definitionOf(&views[i]) // no table equals the result of a failure
		d.Resource = views[i].ID
		wanted[views[i].Name] = d
	}
	c := &comparison{version: version, differences: map[*table]difference{}}
	s.inspect(func() {
		c.catalog = s.Catalog()
		for _, t := range s.tables {
			if d := differenceOf(t.def, wanted[t.def.Name]); t.def.Serving && d != unchanged {
				c.differences[t] = d
			}
		}
	})
	if trusted {
		m.compared.Store(c)
	} else {
		s.requestRefresh()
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
func (m *metadata) expireDifferences() {
	if c := m.compared.Load(); c != nil && len(c.differences) > 0 {
		m.compared.CompareAndSwap(c, nil)
	}
}
