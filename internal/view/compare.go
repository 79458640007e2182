package view

import (
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// difference is how a table differs from its resource.
type difference int

const (
	unchanged difference = iota
	redefined
	deleted // or renamed
)

// comparison has the differences between the tables of a catalog and one version of the resources. It is immutable.
type comparison struct {
	catalog     *tables.Catalog
	version     uint64
	differences map[*tables.Table]difference // without the unchanged tables
}

// noDifferences is the comparison while this node's metadata cannot be trusted.
var noDifferences = &comparison{}

// comparer lets queries find out cheaply whether their tables have the current definitions.
type comparer struct {
	o         *Options
	tables    *tables.Set
	refresher *refresher

	mu   sync.Mutex // lets one caller compute a comparison for all
	last atomic.Pointer[comparison]
}

func (m *comparer) isCurrent(c *comparison) bool {
	return c != nil && c.catalog == m.tables.Catalog() && c.version == m.o.Meta.ResourceVersion()
}

// compare returns the current comparison. It parses resources only after a change. The caller must not hold
// the set's lock. With strict, it also compares metadata that may be older than the file, which is the source of the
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
	wanted := map[string]tables.Definition{}
	for i := range views {
		d, _ := m.tables.DefinitionOf(&views[i]) // no table equals the result of a failure
		d.Resource = views[i].ID
		wanted[views[i].Name] = d
	}
	c := &comparison{version: version, differences: map[*tables.Table]difference{}}
	m.tables.Inspect(func() {
		c.catalog = m.tables.Catalog()
		for _, t := range m.tables.All() {
			if d := differenceOf(t.Def, wanted[t.Def.Name]); t.Def.Serving && d != unchanged {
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
func differenceOf(have, want tables.Definition) difference {
	want.Spec.Indexes = have.Spec.Indexes
	// Adding `search: [text]` changes no result, so queries get no warning. A statement that needs the new full-text
	// table waits for it in Resolve.
	if len(have.Spec.Search) == 0 {
		want.Spec.Search = have.Spec.Search
	}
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
