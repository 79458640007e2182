// Package view gives queries a consistent snapshot of the views, and reports their status. Every node keeps the views'
// tables in a SQLite file. They are a function of the retained log, so the file can be deleted at any time.
//
// [Store.Snapshot] guarantees that a query sees the requested position under the current definitions, or receives a
// warning or an error that says why not; freshness.go has the rule. The package neither runs nor authorizes queries.
//
// [Open] connects the packages that do the remaining work: maintain, tables, indexes, rowmap and dbfile. Start with
// DESIGN.md, which describes them and their locks.
package view

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// Meta is the cluster's metadata.
type Meta interface {
	tables.Resources
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	// IsSoleVoter reports whether Refresh has nothing to wait for, and HasLeader whether this node knows the leader.
	IsSoleVoter() bool
	HasLeader() bool
	// IsUpgraded reports whether no member can run the previous release.
	IsUpgraded() bool
	ResourceVersion() uint64
	RebuildView(ctx context.Context, name string) error
}

// Options holds the dependencies of a Store.
type Options struct {
	// Dir is the directory of the file. It is created when the first view is.
	Dir string
	// Node is this node's ID, and Cluster returns the cluster's.
	Node    string
	Cluster func() string
	Meta    Meta
	Router  *router.Router
	// Topic looks up a topic in memory.
	Topic    func(name []byte) (router.Topic, bool)
	Feed     *feed.Feed
	Coverage *coveragelog.Log
	Schemas  func() event.SchemaView
	States   maintain.States
	// CheckSpace returns an error while views must not grow, so that the log keeps the remaining disk space.
	CheckSpace func() error
	Peers      peer.Broadcaster
	Health     *health.Registry
	Logger     *slog.Logger
	Sizes
}

// Sizes holds the sizes that tests lower. The zero value selects those of a node.
type Sizes struct {
	Batching maintain.Batching
	// CachePages is the size of the cache that queries share.
	CachePages int
}

// Store maintains this node's views. It is safe for concurrent use. It only connects the parts that do the work and
// serves queries from them: only queries refer to it, and only rebuilt ever changes.
type Store struct {
	o       *Options
	stop    context.CancelFunc
	stopped chan struct{}
	rebuilt atomic.Bool // see watchRebuild

	tables     *tables.Set
	dir        *dbfile.Dir
	readers    *dbfile.Readers
	waiters    *tables.Waiters
	refresher  *refresher
	comparer   *comparer
	prober     *prober
	reporter   *reporter
	reconciler *maintain.Reconciler
}

// Open starts to maintain the views. It never fails: problems with the file are reported by queries and as health problems.
func Open(o Options) *Store {
	ctx, stop := context.WithCancel(context.Background())
	s := &Store{o: &o, stop: stop, stopped: make(chan struct{})}
	s.tables = tables.NewSet(tables.Options{
		Meta: o.Meta, Topic: o.Topic, Coverage: o.Coverage, Schemas: o.Schemas, States: o.States, CheckSpace: o.CheckSpace,
		Health: o.Health, Logger: o.Logger, Stopped: s.stopped,
		Probes: func() uint64 { return s.prober.findings.count }, Warnings: s.staleWarnings,
	})
	s.readers = &dbfile.Readers{}
	s.dir = &dbfile.Dir{
		Path: o.Dir, Node: o.Node, Cluster: o.Cluster, Logger: o.Logger, Readers: s.readers, CachePages: o.CachePages,
	}
	s.waiters = &tables.Waiters{}
	s.refresher = &refresher{meta: o.Meta, wake: make(chan struct{}, 1), stopped: s.stopped}
	s.comparer = &comparer{o: s.o, tables: s.tables, refresher: s.refresher}
	s.prober = &prober{feed: o.Feed, tables: s.tables, refresher: s.refresher}
	s.reporter = newReporter(s.o, s.tables)
	s.reconciler = maintain.NewReconciler(maintain.Options{
		Meta: o.Meta, Router: o.Router, Topic: o.Topic, Feed: o.Feed, Coverage: o.Coverage, States: o.States,
		CheckSpace: o.CheckSpace, Logger: o.Logger, Batching: o.Batching,
		Dir: s.dir, Tables: s.tables, Waiters: s.waiters,
		Refresh: func(ctx context.Context) error { return refreshMeta(ctx, o.Meta) },
		Probe:   s.prober.run,
		Reconciled: func(views []resource.Resource) {
			s.reporter.updateProblems(views)
			s.comparer.expireDifferences()
		},
	})
	s.reconciler.Resume(ctx) // at once, because stale queries must not wait for a quorum
	unregister := o.Health.Register(func() []health.Problem {
		return append(s.reporter.healthCheck(), s.dir.HealthCheck()...)
	})
	go func() {
		defer close(s.stopped)
		defer unregister()
		var workers sync.WaitGroup
		defer workers.Wait()
		for range maxRefreshes {
			workers.Go(func() { s.refresher.run(ctx) })
		}
		workers.Go(func() { s.watchRebuild(ctx) })
		s.reconciler.Run(ctx)
	}()
	return s
}

// Coverage returns what a shard's log covers.
func (s *Store) Coverage(shard uint32) *coveragelog.Shard { return s.o.Coverage.Shard(shard) }

// Close stops maintaining the views and closes the file.
func (s *Store) Close() {
	s.stop()
	<-s.stopped
}

// CurrentCatalog is like Catalog, but does not lag behind this node's metadata in what the plain names refer to.
func (s *Store) CurrentCatalog() *tables.Catalog {
	s.tables.UpdateStartedViews()
	return s.Catalog()
}

// Erased reports which removals this node's files reflect.
func (s *Store) Erased() (all []receipt.ViewProgress) {
	s.tables.Inspect(func() {
		if !s.dir.IsClean() {
			all = append(all, receipt.ViewProgress{})
		}
		all = append(all, s.tables.Erased()...)
	})
	return all
}

// WatchKey returns the watch of a key, for Request.Key. The caller must pass it to UnwatchKey.
func (s *Store) WatchKey(key string) *tables.KeyWatch { return s.tables.WatchKey(key) }

// UnwatchKey undoes WatchKey.
func (s *Store) UnwatchKey(w *tables.KeyWatch) { s.tables.UnwatchKey(w) }

// staleWarnings returns the warnings of a stale query of one table. The caller holds the lock.
func (s *Store) staleWarnings(t *tables.Table) []notice.Notice {
	alone := &Snapshot{store: s, demand: tables.Demand{Tables: []*tables.Table{t}}, stale: true}
	return alone.assess(true, noDifferences).warnings
}
